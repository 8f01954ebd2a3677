//! A SQLite index of all runs, campaigns, classes and grades in a store.
//!
//! A refresh compares the modification times and sizes of files, and reads only those that changed.
//! The index is rebuilt from scratch after any error.
//!
//! The index is kept outside the store, which may come from someone else. A crafted database could
//! forge results or make a query run forever.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use checker::Verdict;
use rusqlite::{Connection, OptionalExtension, Result, Row, TransactionBehavior, params};
use serde::Deserialize;

use super::scan::{IndexedBatch, IndexedRun, Scan, Source};
use super::search;

/// Changes with the contents of the rows, so that no index of another version is read.
const VERSION: u32 = 3;
const SCHEMA: &str = "
    PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS sources (path TEXT PRIMARY KEY, stamp INTEGER) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS batches (source TEXT PRIMARY KEY, json TEXT);
    CREATE TABLE IF NOT EXISTS runs (source TEXT, path TEXT, time_ms INTEGER, workload TEXT,
        program TEXT, seed TEXT, verdict INTEGER, cause TEXT, anomalies TEXT, summary TEXT,
        item TEXT, words TEXT, options BLOB);
    CREATE INDEX IF NOT EXISTS runs_by_source ON runs (source);
    CREATE INDEX IF NOT EXISTS runs_by_time ON runs (time_ms);
    CREATE INDEX IF NOT EXISTS runs_by_kind ON runs (workload, anomalies);";
/// The conditions of a `RunFilter`, except the verdict.
const FILTER_SQL: &str = "FROM runs WHERE +time_ms >= ?1 AND (?2 IS NULL OR workload = ?2)
    AND (?3 IS NULL OR instr(program, ?3)) AND (?4 IS NULL OR seed = ?4)
    AND (?5 IS NULL OR cause = ?5 OR instr(' ' || anomalies || ' ', ' ' || ?5 || ' '))
    AND (?6 IS NULL OR instr(path, ?6 || '/') = 1)
    AND (?7 IS NULL OR NOT EXISTS (SELECT 1 FROM json_each(?7) WHERE NOT instr(words, value)))";
/// The value in the column `verdict` of a run that has none yet.
const RUNNING: u8 = 3;
/// Finds the run before one that is not part of a batch.
const PREVIOUS_RUN_SQL: &str = "SELECT other.path FROM runs AS own JOIN runs AS other
    USING (workload, program, item, options) WHERE own.source = ?1 AND item = ''
    AND other.seed != '' AND other.source = other.path AND other.time_ms < own.time_ms
    ORDER BY other.time_ms DESC LIMIT 1";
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
    /// Words that the row of a run or its path must all contain. Ignores case and accents.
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

/// The names by which the indexed runs can be filtered.
#[derive(Debug, Default)]
pub struct IndexedNames {
    /// The names of all workloads.
    pub workloads: BTreeSet<String>,
    /// All kinds of anomalies.
    pub anomalies: BTreeSet<String>,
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

    let mut page = match index.runs(filter) {
        Ok(page) => page,
        Err(_) => {
            index.rebuild()?;
            index.runs(filter)?
        }
    };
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

/// The directory of the indexes among the user's caches.
pub const INDEX_CACHE: &str = "index";

/// Returns the path of the index of the store at `root`, and creates its private directory.
fn prepare_file(root: &Path, cache_dir: &Path) -> Option<PathBuf> {
    let root = root.canonicalize().ok()?;
    let name = blake3::hash(root.as_os_str().as_encoded_bytes());

    let dir = cache_dir.join(INDEX_CACHE);
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&dir)
        .ok()?;
    Some(dir.join(format!("{name}-{VERSION}.sqlite")))
}

/// Opens the index in `file`, or an empty one in memory if there is no file.
fn open_database(file: Option<&Path>) -> Result<Connection> {
    let db = match file {
        Some(file) => Connection::open(file)?,
        None => Connection::open_in_memory()?,
    };
    db.execute_batch(SCHEMA)?;
    Ok(db)
}

/// Like [`open_database`], but deletes the file first.
fn recreate_database(file: Option<&Path>) -> Result<Connection> {
    if let Some(file) = file {
        let _ = fs::remove_file(file);
    }
    open_database(file)
}

/// Deletes the rows of the directory `path`.
fn delete_source(db: &Connection, path: &str) -> Result<()> {
    for statement in [
        "DELETE FROM runs WHERE source = ?1",
        "DELETE FROM batches WHERE source = ?1",
        "DELETE FROM sources WHERE path = ?1",
    ] {
        db.prepare_cached(statement)?.execute([path])?;
    }
    Ok(())
}

/// Inserts the rows of a directory.
fn insert_source(db: &Connection, source: &Source) -> Result<()> {
    db.prepare_cached("INSERT INTO sources VALUES (?1, ?2)")?
        .execute(params![source.path, source.stamp])?;

    if let Some(batch) = &source.batch
        && let Ok(json) = crate::json::to_line(batch)
    {
        db.execute("INSERT INTO batches VALUES (?1, ?2)", [&source.path, &json])?;
    }

    let mut insert = db.prepare_cached("INSERT INTO runs VALUES (?,?,?,?,?,?,?,?,?,?,?,?,?)")?;
    for run in &source.runs {
        insert.execute(params![
            source.path,
            run.path,
            run.time_ms,
            run.workload,
            run.program,
            run.seed,
            if run.is_running {
                RUNNING
            } else {
                run.verdict as u8
            },
            run.cause,
            run.anomalies,
            run.summary,
            run.item,
            search::words_of(run),
            blake3::hash(run.options.as_bytes()).as_bytes()
        ])?;
    }
    Ok(())
}

/// Returns the query for one page of runs, which has the parameters of `FILTER_SQL`.
fn page_query(filter: &RunFilter, verdict: Option<Verdict>) -> String {
    let condition = match verdict {
        Some(verdict) => format!("AND verdict = {}", verdict as u8),
        None => String::new(),
    };
    let direction = if filter.is_ascending { "ASC" } else { "DESC" };
    let order = if filter.sort == SortKey::Time {
        format!("time_ms {direction}")
    } else {
        let column: &str = filter.sort.into();
        format!("{column} {direction}, time_ms DESC")
    };

    format!(
        "SELECT path, time_ms, workload, program, seed, verdict, cause, anomalies, summary, item
         {FILTER_SQL} {condition} ORDER BY {order}, rowid {direction} LIMIT {} OFFSET {}",
        filter.limit, filter.offset
    )
}

/// Converts a row that [`page_query`] selects.
fn run_from_row(row: &Row<'_>) -> Result<IndexedRun> {
    let verdict: u8 = row.get(5)?;
    Ok(IndexedRun {
        path: row.get(0)?,
        time_ms: row.get(1)?,
        workload: row.get(2)?,
        program: row.get(3)?,
        seed: row.get(4)?,
        verdict: *VERDICTS
            .get(usize::from(verdict))
            .unwrap_or(&Verdict::Unknown),
        is_running: verdict == RUNNING,
        cause: row.get(6)?,
        anomalies: row.get(7)?,
        summary: row.get(8)?,
        item: row.get(9)?,
        options: String::new(),
    })
}

impl Index {
    /// Opens the index of the store at `root`, without refreshing it. A damaged index is replaced.
    /// Without a writable `cache_dir`, the index is kept in memory.
    pub fn open(root: &Path, cache_dir: Option<&Path>) -> Result<Self> {
        let file = cache_dir.and_then(|dir| prepare_file(root, dir));
        let db = open_database(file.as_deref())
            .or_else(|_| recreate_database(file.as_deref()))
            .or_else(|_| open_database(None))?;
        Ok(Self {
            root: root.to_owned(),
            file,
            db: Mutex::new(db),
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
        self.rebuild_in(self.file.as_deref())
            .or_else(|_| self.rebuild_in(None))
    }

    /// Reads the whole store into a new database, which is in memory if there is no `file`.
    fn rebuild_in(&self, file: Option<&Path>) -> Result<()> {
        let db = recreate_database(file)?;
        *self.db() = db;
        self.scan()
    }

    /// Returns the stamp of each indexed directory, by path.
    fn stamps(&self) -> Result<BTreeMap<String, i64>> {
        let db = self.db();
        let mut select = db.prepare("SELECT path, stamp FROM sources")?;
        let mut rows = select.query([])?;

        let mut stamps = BTreeMap::new();
        while let Some(row) = rows.next()? {
            stamps.insert(row.get(0)?, row.get(1)?);
        }
        Ok(stamps)
    }

    fn scan(&self) -> Result<()> {
        let mut changed = Vec::new();
        let mut on_change = |source: Source| -> Result<()> {
            let is_batch = source.batch.is_some();
            changed.push(source);
            if is_batch || changed.len() == SOURCES_PER_TRANSACTION {
                self.replace(&changed, &[])?;
                changed.clear();
            }
            Ok(())
        };

        let mut scan = Scan {
            root: &self.root,
            unseen: self.stamps()?,
            on_change: &mut on_change,
        };
        scan.visit("", 0, None)?;

        let deleted: Vec<String> = scan.unseen.into_keys().collect();
        self.replace(&changed, &deleted)
    }

    /// Replaces the rows of the `changed` directories and removes those of the `deleted` ones.
    fn replace(&self, changed: &[Source], deleted: &[String]) -> Result<()> {
        let mut db = self.db();
        let transaction = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
        for source in changed {
            delete_source(&transaction, &source.path)?;
        }
        for path in deleted {
            delete_source(&transaction, path)?;
        }
        for source in changed {
            insert_source(&transaction, source)?;
        }
        transaction.commit()
    }

    /// Returns one page of the runs that match `filter`. Takes time linear in the number of runs.
    pub fn runs(&self, filter: &RunFilter) -> Result<RunPage> {
        let since_ms = filter.since_s.saturating_mul(1000);
        let words = filter.text.as_deref().map(search::parse_query);
        let parameters = params![
            since_ms,
            filter.workload,
            filter.program,
            filter.seed,
            filter.cause,
            filter.within,
            words
        ];
        let verdict = VERDICTS
            .into_iter()
            .find(|verdict| filter.verdict.as_deref() == Some(verdict.as_str()));

        let db = self.db();
        let count_query = format!(
            "SELECT total(verdict = 0), total(verdict = 1), total(verdict = 2), \
             total(verdict = {RUNNING}) {FILTER_SQL}"
        );
        let sums: [f64; 4] = db.query_row(&count_query, parameters, |row| {
            Ok([row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?])
        })?;
        let [counts @ .., running] = sums.map(|sum| sum as u64);
        let total = match verdict {
            Some(verdict) => counts[verdict as usize],
            None => counts.iter().sum::<u64>() + running,
        };

        let runs = db
            .prepare(&page_query(filter, verdict))?
            .query_map(parameters, run_from_row)?
            .collect::<Result<_>>()?;
        Ok(RunPage {
            runs,
            counts,
            total,
        })
    }

    /// Returns all campaigns, classes and grades, newest first.
    pub fn batches(&self) -> Result<Vec<IndexedBatch>> {
        let texts = self
            .db()
            .prepare("SELECT json FROM batches")?
            .query_map([], |row| row.get(0))?
            .collect::<Result<Vec<String>>>()?;

        let mut batches: Vec<IndexedBatch> = texts
            .iter()
            .filter_map(|text| serde_json::from_slice(text.as_bytes()).ok())
            .collect();
        batches.sort_by(|left, right| {
            right
                .time_ms
                .cmp(&left.time_ms)
                .then_with(|| right.path.cmp(&left.path))
        });
        Ok(batches)
    }

    /// Returns the path of the latest result before the one at `path` that tests the same thing.
    pub fn previous(&self, path: &str) -> Result<Option<String>> {
        let batches = self.batches()?;
        let Some(position) = batches.iter().position(|batch| batch.path == path) else {
            return self
                .db()
                .query_row(PREVIOUS_RUN_SQL, [path], |row| row.get(0))
                .optional();
        };

        let key = |batch: &IndexedBatch| {
            let IndexedBatch {
                name,
                program,
                shard,
                ..
            } = batch.clone();
            (batch.kind, name, program, shard)
        };
        let mut earlier = batches[position + 1..].iter();
        let previous =
            earlier.find(|batch| batch.progress.is_none() && key(batch) == key(&batches[position]));
        Ok(previous.map(|batch| batch.path.clone()))
    }

    /// Returns the names of all workloads, and of all kinds of anomalies.
    pub fn names(&self) -> Result<IndexedNames> {
        let rows = self
            .db()
            .prepare("SELECT DISTINCT workload, anomalies FROM runs")?
            .query_map([], |row| row.try_into())?
            .collect::<Result<Vec<(String, String)>>>()?;

        let mut names = IndexedNames::default();
        for (workload, anomalies) in rows {
            if !workload.is_empty() {
                names.workloads.insert(workload);
            }
            for kind in anomalies.split_whitespace() {
                names.anomalies.insert(kind.to_owned());
            }
        }
        Ok(names)
    }
}
