//! A SQLite index of all runs, campaigns, classes and grades in a store.
//!
//! A refresh compares the modification times and sizes of files, and reads only those that changed.
//! The index is rebuilt from scratch after any error.
//!
//! The index is kept outside the store, which may come from someone else. A crafted database could
//! forge results or make a query run forever.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use checker::Verdict;
use rusqlite::{Connection, Result, TransactionBehavior, params};
use serde::Deserialize;

use super::scan::{IndexedBatch, IndexedRun, Scan, Source};

const SCHEMA: &str = "
    PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS sources (path TEXT PRIMARY KEY, stamp INTEGER) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS batches (source TEXT PRIMARY KEY, json TEXT);
    CREATE TABLE IF NOT EXISTS runs (source TEXT, path TEXT, time_ms INTEGER, workload TEXT,
        program TEXT, seed TEXT, verdict INTEGER, cause TEXT, anomalies TEXT, summary TEXT);
    CREATE INDEX IF NOT EXISTS runs_by_source ON runs (source);
    CREATE INDEX IF NOT EXISTS runs_by_time ON runs (time_ms);
    CREATE INDEX IF NOT EXISTS runs_by_kind ON runs (workload, anomalies);";
/// The conditions of a `RunFilter`, except the verdict.
const FILTER_SQL: &str = "FROM runs WHERE +time_ms >= ?1 AND (?2 IS NULL OR workload = ?2)
    AND (?3 IS NULL OR instr(program, ?3)) AND (?4 IS NULL OR seed = ?4)
    AND (?5 IS NULL OR cause = ?5 OR instr(' ' || anomalies || ' ', ' ' || ?5 || ' '))
    AND (?6 IS NULL OR instr(path, ?6 || '/') = 1)
    AND (?7 IS NULL OR instr(lower(workload || ' ' || program || ' ' || anomalies || ' ' || summary
        || ' ' || path), lower(?7)) OR seed = ?8)";
/// Number of changed directories per transaction. Queries can run between two transactions.
const SOURCES_PER_TRANSACTION: usize = 500;
const VERDICTS: [Verdict; 3] = [Verdict::Valid, Verdict::Unknown, Verdict::Invalid];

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
    /// Any anomaly of the run, or the check that failed.
    pub cause: Option<String>,
    /// The seed, in the hexadecimal form that documents use.
    pub seed: Option<String>,
    /// The directory that contains the run, relative to the root of the store.
    pub within: Option<String>,
    /// A seed, or a substring of the workload, program, anomalies, summary or path. Ignores the
    /// case of ASCII letters.
    pub text: Option<String>,
    /// The column to sort by. Ties are broken by time, newest first.
    pub sort: SortKey,
    /// Whether to sort in ascending order.
    pub is_ascending: bool,
    /// Number of matching runs to skip.
    pub offset: u32,
    /// Maximum number of runs to return.
    pub limit: u32,
}

/// A column by which runs can be sorted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum SortKey {
    /// The finish time.
    #[default]
    Time,
    /// The workload name.
    Workload,
    /// The program.
    Program,
    /// The verdict, from valid to invalid.
    Verdict,
    /// The most serious anomaly.
    Anomalies,
}

/// One page of the runs that match a filter.
#[derive(Debug, Clone, Default)]
pub struct RunPage {
    /// The runs on this page, in the requested order.
    pub runs: Vec<IndexedRun>,
    /// The number of valid, unknown and invalid runs that match, ignoring the filter's verdict.
    pub counts: [u64; 3],
    /// The number of runs that match the whole filter.
    pub total: u64,
}

/// Returns the newest `filter.limit` matching runs, oldest first, and the total number of matches.
/// Refreshes the index first.
///
/// # Errors
///
/// Fails only if SQLite also fails with an in-memory database, which is the last fallback.
pub fn list_runs(
    root: &Path,
    cache_dir: Option<&Path>,
    filter: &RunFilter,
) -> Result<(Vec<IndexedRun>, u64)> {
    let index = Index::open(root, cache_dir)?;
    index.refresh()?;
    let mut page = index
        .runs(filter)
        .or_else(|_| index.rebuild().and_then(|()| index.runs(filter)))?;
    page.runs.reverse();
    Ok((page.runs, page.total))
}

/// The index of one store. Queries do not touch the result files, and can run during a refresh.
///
/// All methods fail only if SQLite does.
#[derive(Debug)]
pub struct Index {
    root: PathBuf,
    /// The database file, if there is a place for one.
    file: Option<PathBuf>,
    db: Mutex<Connection>,
}

fn initialize(db: Connection) -> Result<Connection> {
    db.execute_batch(SCHEMA).map(|()| db)
}

/// Returns the path of the index of the store at `root`, and creates its private directory.
fn prepare_file(root: &Path, cache_dir: &Path) -> Option<PathBuf> {
    let root = root.canonicalize().ok()?;
    let name = blake3::hash(root.as_os_str().as_encoded_bytes());

    let dir = cache_dir.join("index");
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&dir)
        .ok()?;
    Some(dir.join(format!("{name}.sqlite")))
}

/// Opens the index file. If `is_fresh` is set, deletes it first.
fn open_file(file: Option<&Path>, is_fresh: bool) -> Result<Connection> {
    let Some(file) = file else {
        return initialize(Connection::open_in_memory()?);
    };
    if is_fresh {
        let _ = fs::remove_file(file);
    }
    Connection::open(file).and_then(initialize)
}

impl Index {
    /// Opens the index of the store at `root`, without refreshing it. A damaged index is replaced.
    /// Without a writable `cache_dir`, the index is kept in memory.
    pub fn open(root: &Path, cache_dir: Option<&Path>) -> Result<Self> {
        let file = cache_dir.and_then(|dir| prepare_file(root, dir));
        let db = open_file(file.as_deref(), false).or_else(|_| open_file(file.as_deref(), true));
        Ok(Self {
            root: root.to_owned(),
            file,
            db: Mutex::new(db.or_else(|_| initialize(Connection::open_in_memory()?))?),
        })
    }

    fn db(&self) -> MutexGuard<'_, Connection> {
        self.db.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Updates the index. This costs a few `stat` calls per run or batch, plus reading the files
    /// that changed.
    pub fn refresh(&self) -> Result<()> {
        self.scan().or_else(|_| self.rebuild())
    }

    /// Discards the index and reads the whole store.
    pub fn rebuild(&self) -> Result<()> {
        let scan_into = |db: Connection| {
            *self.db() = db;
            self.scan()
        };
        let on_disk = open_file(self.file.as_deref(), true).and_then(scan_into);
        on_disk.or_else(|_| scan_into(initialize(Connection::open_in_memory()?)?))
    }

    fn scan(&self) -> Result<()> {
        let known = (self.db().prepare("SELECT path, stamp FROM sources")?)
            .query_map([], |row| row.try_into())?
            .collect::<Result<Vec<(String, i64)>>>()?;
        let mut changed = Vec::new();
        let mut scan = Scan {
            root: &self.root,
            unseen: known.into_iter().collect(),
            on_change: &mut |source: Source| {
                let is_batch = source.batch.is_some();
                changed.push(source);
                match is_batch || changed.len() == SOURCES_PER_TRANSACTION {
                    true => self.replace(&std::mem::take(&mut changed), &[]),
                    false => Ok(()),
                }
            },
        };
        scan.visit("", 0, false)?;
        let deleted: Vec<String> = scan.unseen.into_keys().collect();
        self.replace(&changed, &deleted)
    }

    /// Replaces the rows of the `changed` directories and removes those of the `deleted` ones.
    fn replace(&self, changed: &[Source], deleted: &[String]) -> Result<()> {
        let mut db = self.db();
        let db = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
        for path in changed.iter().map(|source| &source.path).chain(deleted) {
            db.prepare_cached("DELETE FROM runs WHERE source = ?1")?
                .execute([path])?;
            db.prepare_cached("DELETE FROM batches WHERE source = ?1")?
                .execute([path])?;
            db.prepare_cached("DELETE FROM sources WHERE path = ?1")?
                .execute([path])?;
        }
        for Source {
            path,
            stamp,
            batch,
            runs,
        } in changed
        {
            db.prepare_cached("INSERT INTO sources VALUES (?1, ?2)")?
                .execute(params![path, stamp])?;
            if let Some(json) = batch.as_ref().and_then(|it| serde_json::to_string(it).ok()) {
                db.execute("INSERT INTO batches VALUES (?1, ?2)", [path, &json])?;
            }
            let mut insert = db.prepare_cached("INSERT INTO runs VALUES (?,?,?,?,?,?,?,?,?,?)")?;
            for run in runs {
                let IndexedRun {
                    workload,
                    program,
                    seed,
                    cause,
                    anomalies,
                    summary,
                    ..
                } = run;
                let (time_ms, verdict) = (run.time_ms, run.verdict as u8);
                insert.execute(params![
                    path, run.path, time_ms, workload, program, seed, verdict, cause, anomalies,
                    summary
                ])?;
            }
        }
        db.commit()
    }

    /// Returns one page of the runs that match `filter`. Takes time linear in the number of runs.
    pub fn runs(&self, filter: &RunFilter) -> Result<RunPage> {
        let RunFilter {
            workload,
            program,
            cause,
            seed,
            within,
            text,
            offset,
            limit,
            ..
        } = filter;
        let as_seed = text.as_ref().map(|text| match text.parse::<u64>() {
            Ok(number) => format!("{number:#x}"),
            Err(_) => text.clone(),
        });
        let since_ms = filter.since_s.saturating_mul(1000);
        let values = params![
            since_ms, workload, program, seed, cause, within, text, as_seed
        ];
        let db = self.db();
        let sums = "SELECT total(verdict = 0), total(verdict = 1), total(verdict = 2)";
        let counts: (f64, f64, f64) =
            db.query_row(&format!("{sums} {FILTER_SQL}"), values, |row| {
                row.try_into()
            })?;
        let counts = <[f64; 3]>::from(counts).map(|count| count as u64);
        let verdict = VERDICTS
            .iter()
            .position(|it| filter.verdict.as_deref() == Some(it.as_str()));
        let condition = verdict.map_or(String::new(), |verdict| format!("AND verdict = {verdict}"));
        let column = match filter.sort {
            SortKey::Time => "time_ms",
            other => other.into(),
        };
        let direction = if filter.is_ascending { "ASC" } else { "DESC" };
        let ties = if filter.sort == SortKey::Time {
            ""
        } else {
            "time_ms DESC,"
        };
        let mut select = db.prepare(&format!(
            "SELECT path, time_ms, workload, program, seed, verdict, cause, anomalies, summary
             {FILTER_SQL} {condition} ORDER BY {column} {direction}, {ties} rowid {direction}
             LIMIT {limit} OFFSET {offset}"
        ))?;
        let rows = select.query_map(values, |row| {
            Ok(IndexedRun {
                path: row.get(0)?,
                time_ms: row.get(1)?,
                workload: row.get(2)?,
                program: row.get(3)?,
                seed: row.get(4)?,
                verdict: VERDICTS[usize::from(row.get::<_, u8>(5)?) % VERDICTS.len()],
                cause: row.get(6)?,
                anomalies: row.get(7)?,
                summary: row.get(8)?,
            })
        });
        Ok(RunPage {
            runs: rows?.collect::<Result<_>>()?,
            total: verdict.map_or(counts.iter().sum(), |verdict| counts[verdict]),
            counts,
        })
    }

    /// Returns all campaigns, classes and grades, newest first.
    pub fn batches(&self) -> Result<Vec<IndexedBatch>> {
        let texts = (self.db().prepare("SELECT json FROM batches")?)
            .query_map([], |row| row.get(0))?
            .collect::<Result<Vec<String>>>()?;
        let mut all: Vec<IndexedBatch> = texts
            .iter()
            .flat_map(|text| serde_json::from_str(text))
            .collect();
        all.sort_by(|a, b| (b.time_ms, &b.path).cmp(&(a.time_ms, &a.path)));
        Ok(all)
    }

    /// Returns the names of all workloads, and of all kinds of anomalies.
    pub fn names(&self) -> Result<[BTreeSet<String>; 2]> {
        let pairs = (self
            .db()
            .prepare("SELECT DISTINCT workload, anomalies FROM runs")?)
        .query_map([], |row| row.try_into())?
        .collect::<Result<Vec<(String, String)>>>()?;
        let workloads = pairs
            .iter()
            .map(|(name, _)| name)
            .filter(|name| !name.is_empty());
        let kinds = pairs.iter().flat_map(|(_, kinds)| kinds.split_whitespace());
        Ok([
            workloads.cloned().collect(),
            kinds.map(str::to_owned).collect(),
        ])
    }
}
