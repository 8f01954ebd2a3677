//! A SQLite index of all runs.
//!
//! The index is refreshed before each query by comparing the modification times and sizes of files.
//! It is rebuilt from scratch after any error.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rusqlite::{Connection, Result, TransactionBehavior, params};
use serde::Serialize;

use crate::campaign::{CampaignDir, RECORDS_FILE, RUNS_DIR};
use crate::document::VerdictDocument;
use crate::run_dir::{PLAN_FILE, PROGRAMS_DIR, VERDICT_FILE, read_json};

const INDEX_FILE: &str = "index.sqlite";
const SCHEMA: &str = "
    PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS sources (path TEXT PRIMARY KEY, stamp INTEGER) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS runs (source TEXT, path TEXT, time_s INTEGER, workload TEXT,
        program TEXT, seed TEXT, verdict TEXT, cause TEXT, summary TEXT);
    CREATE INDEX IF NOT EXISTS runs_by_source ON runs (source);";
const FILTER_SQL: &str = "FROM runs WHERE time_s >= ?1 AND coalesce(workload = ?2, 1)
    AND coalesce(instr(program, ?3), 1) AND coalesce(verdict = ?4, 1)
    AND coalesce(cause = ?5, 1) AND coalesce(seed = ?6, 1)";
/// Maximum directory depth to search. The deepest runs are those of nested suites under
/// `grade --all`.
const MAX_DEPTH: usize = 12;

/// Criteria for listing runs. A field that is `None` matches every run.
#[derive(Debug, Clone, Default)]
pub struct RunFilter {
    /// The earliest finish time, in seconds since the Unix epoch.
    pub since_s: i64,
    /// The workload name.
    pub workload: Option<String>,
    /// A substring of the program's command line or name.
    pub program: Option<String>,
    /// The verdict: `valid`, `invalid` or `unknown`.
    pub verdict: Option<String>,
    /// The anomaly or check that failed.
    pub cause: Option<String>,
    /// The seed, in the hexadecimal form that documents use.
    pub seed: Option<String>,
    /// Maximum number of runs to return.
    pub limit: u32,
}

/// The indexed information about one run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct IndexedRun {
    /// The run directory, relative to the root of the store.
    pub path: String,
    /// The workload name.
    pub workload: String,
    /// The program's command, or its name in a campaign.
    pub program: String,
    /// The seed.
    pub seed: String,
    /// The verdict: `valid`, `invalid` or `unknown`.
    pub verdict: String,
    /// The anomaly or check that failed.
    pub cause: String,
    /// A short explanation of the verdict.
    pub summary: String,
}

/// Returns the newest `filter.limit` matching runs, oldest first, and the total number of matches.
///
/// Refreshes the index first. This costs a few `stat` calls per run or campaign, and reads only the
/// files that have changed.
///
/// # Errors
///
/// Fails only if SQLite also fails with an in-memory database, which is the last fallback.
pub fn list_runs(root: &Path, filter: &RunFilter) -> Result<(Vec<IndexedRun>, u32)> {
    let (file, run_query) = (root.join(INDEX_FILE), |db| query(db, root, filter));
    let rebuild = |_| {
        // If the file cannot be removed, the store is read-only and the in-memory fallback is used.
        let _ = fs::remove_file(&file);
        run_query(Connection::open(&file)?)
    };
    Connection::open(&file)
        .and_then(run_query)
        .or_else(rebuild)
        .or_else(|_| run_query(Connection::open_in_memory()?))
}

fn query(mut db: Connection, root: &Path, filter: &RunFilter) -> Result<(Vec<IndexedRun>, u32)> {
    db.execute_batch(SCHEMA)?;
    let update = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let known = update
        .prepare("SELECT path, stamp FROM sources")?
        .query_map([], |row| row.try_into())?
        .collect::<Result<Vec<(String, i64)>>>()?;
    let mut indexer = Indexer {
        db: &update,
        root,
        unseen: known.into_iter().collect(),
    };
    indexer.visit("", 0)?;
    for deleted in indexer.unseen.keys() {
        indexer.remove_source(deleted)?;
    }
    update.commit()?;
    let RunFilter {
        since_s,
        workload,
        program,
        verdict,
        cause,
        seed,
        limit,
    } = filter;
    let values = params![since_s, workload, program, verdict, cause, seed];
    let count = db.query_row(&format!("SELECT count(*) {FILTER_SQL}"), values, |row| {
        row.get(0)
    })?;
    let mut newest = db.prepare(&format!(
        "SELECT path, workload, program, seed, verdict, cause, summary {FILTER_SQL}
         ORDER BY time_s DESC, path DESC LIMIT {limit}"
    ))?;
    let rows = newest.query_map(values, |row| {
        let (path, workload, program, seed, verdict, cause, summary) = row.try_into()?;
        Ok(IndexedRun {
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

/// Walks the store and updates the index.
struct Indexer<'a> {
    db: &'a Connection,
    root: &'a Path,
    /// The indexed directories that have not been visited yet. Each maps to a fingerprint of the
    /// modification time and size of its verdict, records or plan file.
    unseen: BTreeMap<String, i64>,
}

impl Indexer<'_> {
    fn visit(&mut self, path: &str, depth: usize) -> Result<()> {
        let dir = self.root.join(path);
        let mut files = [VERDICT_FILE, RECORDS_FILE, PLAN_FILE].into_iter();
        if let Some((name, file)) =
            files.find_map(|name| Some((name, fs::metadata(dir.join(name)).ok()?)))
        {
            let stamp = (file.mtime() << 30 | file.mtime_nsec()).wrapping_add_unsigned(file.len());
            if self.unseen.remove(path) != Some(stamp) {
                self.remove_source(path)?;
                self.db
                    .prepare_cached("INSERT INTO sources VALUES (?1, ?2)")?
                    .execute(params![path, stamp])?;
                self.index_source(path, name, file.mtime())?;
            }
            return Ok(());
        }
        for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if depth < MAX_DEPTH
                && name != PROGRAMS_DIR
                && entry.file_type().is_ok_and(|kind| kind.is_dir())
            {
                self.visit(&Path::new(path).join(name).to_string_lossy(), depth + 1)?;
            }
        }
        Ok(())
    }

    fn remove_source(&self, source: &str) -> Result<usize> {
        self.db
            .prepare_cached("DELETE FROM runs WHERE source = ?1")?
            .execute([source])?;
        self.db
            .prepare_cached("DELETE FROM sources WHERE path = ?1")?
            .execute([source])
    }

    fn index_source(&self, source: &str, file: &str, time_s: i64) -> Result<()> {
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
        if file == RECORDS_FILE
            && let Ok(records) = CampaignDir(&dir).read()
        {
            return records.non_control_runs().try_for_each(|(cell, run)| {
                let path = format!("{source}/{RUNS_DIR}/{}", run.id);
                add(
                    path.trim_start_matches('/'),
                    [
                        &cell.workload,
                        &cell.program,
                        &run.seed,
                        run.verdict.as_str(),
                        &run.cause,
                        &run.summary,
                    ],
                )
            });
        }
        match read_json::<VerdictDocument>(&dir.join(VERDICT_FILE)) {
            Ok(run) => add(
                source,
                [
                    &run.workload,
                    &run.bin.join(" "),
                    &run.seed,
                    run.verdict.as_str(),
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
