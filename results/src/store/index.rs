//! An index of all runs in SQLite. It is brought up to date before each query, by the times and
//! sizes of files, and made anew if anything is wrong with it.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rusqlite::{Connection, Result, TransactionBehavior, params};
use serde::Serialize;

use crate::campaign::{CampaignDir, RECORDS, RUNS};
use crate::document::VerdictDocument;
use crate::run_dir::{PLAN, PROGRAMS, VERDICT, read_json};

const FILE: &str = "index.sqlite";
const SCHEMA: &str = "
    PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS sources (path TEXT PRIMARY KEY, stamp INTEGER) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS runs (source TEXT, path TEXT, time_s INTEGER, workload TEXT,
        program TEXT, seed TEXT, verdict TEXT, cause TEXT, summary TEXT);
    CREATE INDEX IF NOT EXISTS runs_by_source ON runs (source);";
const MATCHING: &str = "FROM runs WHERE time_s >= ?1 AND coalesce(workload = ?2, 1)
    AND coalesce(instr(program, ?3), 1) AND coalesce(verdict = ?4, 1)
    AND coalesce(cause = ?5, 1) AND coalesce(seed = ?6, 1)";
/// Runs lie at most this deep: those of suites in suites of a class.
const MAX_DEPTH: usize = 12;

/// Which runs are listed; what is not said does not matter.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// The earliest end, in seconds since 1970.
    pub since_s: i64,
    /// The workload.
    pub workload: Option<String>,
    /// A part of the program's command or name.
    pub program: Option<String>,
    /// The verdict.
    pub verdict: Option<String>,
    /// The anomaly or check that failed.
    pub cause: Option<String>,
    /// The seed, as in documents.
    pub seed: Option<String>,
    /// Maximum number of runs.
    pub limit: u32,
}

/// A run in a list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Listed {
    /// Its directory, below the store.
    pub path: String,
    /// The workload.
    pub workload: String,
    /// The program's command, or its name in a campaign.
    pub program: String,
    /// The seed.
    pub seed: String,
    /// The verdict.
    pub verdict: String,
    /// The anomaly or check that failed.
    pub cause: String,
    /// Why.
    pub summary: String,
}

/// The newest runs that a filter lets through, the newest last, and the number of all such.
///
/// Takes a look at one file for each run and campaign, and reads those that have changed.
///
/// # Errors
/// When SQLite fails even without a file.
pub fn list(root: &Path, filter: &Filter) -> Result<(Vec<Listed>, u32)> {
    let (file, ask) = (root.join(FILE), |db| query(db, root, filter));
    let anew = |_| {
        // If it stays, the store is read-only, and the index is made in memory.
        let _ = fs::remove_file(&file);
        ask(Connection::open(&file)?)
    };
    Connection::open(&file)
        .and_then(ask)
        .or_else(anew)
        .or_else(|_| ask(Connection::open_in_memory()?))
}

fn query(mut db: Connection, root: &Path, filter: &Filter) -> Result<(Vec<Listed>, u32)> {
    db.execute_batch(SCHEMA)?;
    let update = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let known = update
        .prepare("SELECT path, stamp FROM sources")?
        .query_map([], |row| row.try_into())?
        .collect::<Result<Vec<(String, i64)>>>()?;
    let mut walk = Walk {
        db: &update,
        root,
        unseen: known.into_iter().collect(),
    };
    walk.visit("", 0)?;
    for gone in walk.unseen.keys() {
        walk.forget(gone)?;
    }
    update.commit()?;
    let Filter {
        since_s,
        workload,
        program,
        verdict,
        cause,
        seed,
        limit,
    } = filter;
    let values = params![since_s, workload, program, verdict, cause, seed];
    let count = db.query_row(&format!("SELECT count(*) {MATCHING}"), values, |row| {
        row.get(0)
    })?;
    let mut newest = db.prepare(&format!(
        "SELECT path, workload, program, seed, verdict, cause, summary {MATCHING}
         ORDER BY time_s DESC, path DESC LIMIT {limit}"
    ))?;
    let rows = newest.query_map(values, |row| {
        let (path, workload, program, seed, verdict, cause, summary) = row.try_into()?;
        Ok(Listed {
            path,
            workload,
            program,
            seed,
            verdict,
            cause,
            summary,
        })
    });
    let mut rows = rows?.collect::<Result<Vec<_>>>()?;
    rows.reverse();
    Ok((rows, count))
}

/// A walk through the store that updates the index.
struct Walk<'a> {
    db: &'a Connection,
    root: &'a Path,
    /// The sources in the index that the walk has not met, with their stamps.
    unseen: BTreeMap<String, i64>,
}

impl Walk<'_> {
    fn visit(&mut self, path: &str, depth: usize) -> Result<()> {
        let dir = self.root.join(path);
        let mut files = [VERDICT, RECORDS, PLAN].into_iter();
        if let Some((name, file)) =
            files.find_map(|name| Some((name, fs::metadata(dir.join(name)).ok()?)))
        {
            let stamp = (file.mtime() << 30 | file.mtime_nsec()).wrapping_add_unsigned(file.len());
            if self.unseen.remove(path) != Some(stamp) {
                self.forget(path)?;
                self.db
                    .prepare_cached("INSERT INTO sources VALUES (?1, ?2)")?
                    .execute(params![path, stamp])?;
                self.read(path, name, file.mtime())?;
            }
            return Ok(());
        }
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if depth < MAX_DEPTH
                && name != PROGRAMS
                && entry.file_type().is_ok_and(|kind| kind.is_dir())
            {
                self.visit(&Path::new(path).join(name).to_string_lossy(), depth + 1)?;
            }
        }
        Ok(())
    }

    fn forget(&self, source: &str) -> Result<usize> {
        self.db
            .prepare_cached("DELETE FROM runs WHERE source = ?1")?
            .execute([source])?;
        self.db
            .prepare_cached("DELETE FROM sources WHERE path = ?1")?
            .execute([source])
    }

    fn read(&self, source: &str, file: &str, time_s: i64) -> Result<()> {
        let mut insert = self
            .db
            .prepare_cached("INSERT INTO runs VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)")?;
        let mut add =
            |path: &str, [workload, program, seed, verdict, cause, summary]: [&str; 6]| {
                insert
                    .execute(params![
                        source, path, time_s, workload, program, seed, verdict, cause, summary
                    ])
                    .map(drop)
            };
        let dir = self.root.join(source);
        if file == RECORDS
            && let Ok(records) = CampaignDir(&dir).read()
        {
            return records.counted().try_for_each(|(cell, run)| {
                let path = format!("{source}/{RUNS}/{}", run.id);
                add(
                    path.trim_start_matches('/'),
                    [
                        &cell.workload,
                        &cell.program,
                        &run.seed,
                        run.verdict.word(),
                        &run.cause,
                        &run.summary,
                    ],
                )
            });
        }
        match read_json::<VerdictDocument>(&dir.join(VERDICT)) {
            Ok(run) => add(
                source,
                [
                    &run.workload,
                    &run.bin.join(" "),
                    &run.seed,
                    run.verdict.word(),
                    run.cause(),
                    &run.summary,
                ],
            ),
            Err(_) => add(
                source,
                ["", "", "", "unknown", "", "the run did not finish"],
            ),
        }
    }
}
