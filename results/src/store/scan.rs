//! Walks a store and reads the results that changed since they were last indexed.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use checker::Verdict;
use serde::{Deserialize, Serialize};

use crate::campaign::{
    CampaignDocument, Category, MANIFEST_FILE, RECORDS_FILE, RUNS_DIR, Records, Shard,
};
use crate::document::FindingKey;
use crate::document::{ClassDocument, GradeDocument, Submission};
use crate::outcome::{CLASS_FILE, CommandOutcome, GRADE_FILE, ResultDocument, SUBMISSIONS_DIR};
use crate::progress::Progress;
use crate::quote::escape_and_truncate_end;
use crate::run_dir::{
    DirLock, PLAN_FILE, PROGRAMS_DIR, VERDICT_FILE, read_verdict, readable_entries,
};

/// Maximum directory depth to search. The deepest runs are those of nested suites in a class.
const MAX_DEPTH: usize = 12;
/// Maximum length of an indexed summary.
const MAX_SUMMARY_CHARS: usize = 400;

/// The indexed information about one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct IndexedRun {
    /// The run directory, relative to the root of the store.
    pub path: String,
    /// The finish time, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The workload name.
    pub workload: String,
    /// The program's command, or its name in a campaign.
    pub program: String,
    /// The seed. Empty if the run has no readable verdict.
    pub seed: String,
    /// The verdict.
    pub verdict: Verdict,
    /// The anomaly or check that failed.
    pub cause: String,
    /// All kinds of anomalies in the run, separated by spaces, with safety violations first.
    pub anomalies: String,
    /// A short explanation of the verdict.
    pub summary: String,
    /// Whether a command is still executing the run, so that it has no verdict yet.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_running: bool,
    /// The item of a grade that the run belongs to, after the submission if that is in a class.
    #[serde(skip)]
    pub item: String,
    /// The options as JSON. Only runs with the same ones are compared.
    #[serde(skip)]
    pub options: String,
}

impl IndexedRun {
    /// Returns the name of the run in a list.
    pub(crate) fn label(&self) -> String {
        let seed = crate::seed::display(&self.seed);
        match self.item.as_str() {
            _ if self.seed.is_empty() => self.path.clone(),
            "" => format!("{}, seed {seed}", self.workload),
            item => format!("{item}: {}, seed {seed}", self.workload),
        }
    }

    /// Returns the label of its verdict, or of its state if it has none yet.
    #[must_use]
    pub fn status(&self) -> &'static str {
        if self.is_running {
            "running"
        } else {
            self.verdict.label()
        }
    }
}

/// The type of a result that consists of many runs.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr,
)]
#[strum(serialize_all = "lowercase")]
pub enum BatchKind {
    /// The result of `campaign`.
    Campaign,
    /// The result of `grade --all`.
    Class,
    /// The result of `grade`.
    #[default]
    Grade,
}

/// The indexed information about a campaign, a class or a grade.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct IndexedBatch {
    /// The directory, relative to the root of the store.
    pub path: String,
    /// The command that produced it.
    pub kind: BatchKind,
    /// The name of the campaign or suite.
    pub name: String,
    /// The start of a campaign, or else the time of the last change, in ms since the Unix epoch.
    pub time_ms: i64,
    /// The git commit of a campaign.
    pub commit: Option<String>,
    /// The verdict, or `None` if the result cannot be read. `summary` then holds the error.
    pub verdict: Option<Verdict>,
    /// The number of runs, submissions or items that passed, are unknown and failed.
    pub counts: [u64; 3],
    /// The finished part, if the command is still running.
    pub progress: Option<Progress>,
    /// The program of a grade, or a hash of the location of a class.
    pub program: String,
    /// Whether the page of a grade leaves out anything, so that the staff has another.
    pub has_staff_page: bool,
    /// A short description of the result.
    pub summary: String,
    /// The kinds of anomalies in a campaign, with safety violations first.
    pub anomalies: Vec<String>,
    /// The shard of a campaign, unless it is the whole campaign.
    pub shard: Option<String>,
}

/// The current contents of one directory of the store.
pub(super) struct Source {
    pub(super) path: String,
    /// A fingerprint of the modification times and sizes of the files that were read.
    pub(super) stamp: i64,
    pub(super) batch: Option<IndexedBatch>,
    pub(super) runs: Vec<IndexedRun>,
}

/// A walk over the store. Symbolic links are not followed.
pub(super) struct Scan<'a, E> {
    pub(super) root: &'a Path,
    /// The stamps of the indexed directories that have not been visited yet, by path.
    pub(super) unseen: BTreeMap<String, i64>,
    /// Receives each directory that is new or has changed.
    pub(super) on_change: &'a mut dyn FnMut(Source) -> Result<(), E>,
}

/// The metadata that shows whether a file has changed.
#[derive(Clone, Copy, Default)]
struct FileVersion {
    /// The modification time, in milliseconds since the Unix epoch.
    time_ms: i64,
    /// A fingerprint of the modification time and the size.
    stamp: i64,
}

/// Returns the version of a file, or `None` if it cannot be accessed.
fn stat(file: &Path) -> Option<FileVersion> {
    const NANOSECOND_BITS: u32 = 30;

    let metadata = fs::symlink_metadata(file).ok()?;
    let seconds = metadata.mtime();
    let nanoseconds = metadata.mtime_nsec();
    let packed_time = (seconds << NANOSECOND_BITS) | nanoseconds;
    Some(FileVersion {
        time_ms: seconds
            .saturating_mul(1000)
            .saturating_add(nanoseconds / 1_000_000),
        stamp: packed_time.wrapping_add_unsigned(metadata.len()),
    })
}

/// The signs that a directory holds a batch.
struct BatchMarker {
    /// The kind of result file. It is `None` if a running command has not written one yet.
    kind: Option<BatchKind>,
    /// The version of the result file, or else of the directory.
    version: FileVersion,
    is_running: bool,
}

impl BatchMarker {
    /// Returns `None` unless `dir` has the result file of a batch or is locked.
    fn find(dir: &Path) -> Option<Self> {
        for (name, kind) in [
            (MANIFEST_FILE, BatchKind::Campaign),
            (CLASS_FILE, BatchKind::Class),
            (GRADE_FILE, BatchKind::Grade),
        ] {
            if let Some(version) = stat(&dir.join(name)) {
                return Some(Self {
                    kind: Some(kind),
                    version,
                    is_running: DirLock::is_locked(dir),
                });
            }
        }

        if !DirLock::is_locked(dir) {
            return None;
        }
        Some(Self {
            kind: None,
            version: stat(dir).unwrap_or_default(),
            is_running: true,
        })
    }

    /// Returns a fingerprint that also changes when a submission, a run or the command finishes.
    fn stamp(&self, dir: &Path) -> i64 {
        let mut stamp = self.version.stamp;
        if self.is_running {
            stamp ^= 1;
        }

        for submission in readable_entries(&dir.join(SUBMISSIONS_DIR)) {
            if let Some(grade) = stat(&submission.path().join(GRADE_FILE)) {
                stamp = stamp.wrapping_add(grade.stamp);
            }
        }
        if let Some(records) = stat(&dir.join(RECORDS_FILE)) {
            stamp = stamp.wrapping_add(records.stamp);
        }
        stamp
    }
}

impl<E> Scan<'_, E> {
    /// Visits the directory `path` and everything below it. `batch` is the path of the enclosing
    /// class or grade, whose parts are not listed as batches of their own.
    pub(super) fn visit(&mut self, path: &str, depth: usize, batch: Option<&str>) -> Result<(), E> {
        let dir = self.root.join(path);
        if let Some(version) = stat(&dir.join(VERDICT_FILE)) {
            return self.update_run(path, batch, version, false);
        }
        if let Some(version) = stat(&dir.join(PLAN_FILE)) {
            return self.update_run(path, batch, version, DirLock::is_locked(&dir));
        }

        let marker = if batch.is_some() {
            None
        } else {
            BatchMarker::find(&dir)
        };
        if let Some(marker) = &marker {
            self.update_batch(&dir, path, marker)?;
            // The runs of a campaign come from its records.
            if marker.kind == Some(BatchKind::Campaign) {
                return Ok(());
            }
        }
        if depth >= MAX_DEPTH {
            return Ok(());
        }

        let batch = batch.or(marker.map(|_| path));
        for entry in readable_entries(&dir) {
            let Ok(name) = entry.file_name().into_string() else {
                continue;
            };
            let is_ignored = name.starts_with('.') || name == PROGRAMS_DIR;
            if !is_ignored && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                let child = Path::new(path).join(name);
                self.visit(&child.to_string_lossy(), depth + 1, batch)?;
            }
        }
        Ok(())
    }

    /// Marks the run at `path` as seen, and reports it if it has changed.
    fn update_run(
        &mut self,
        path: &str,
        batch: Option<&str>,
        version: FileVersion,
        is_running: bool,
    ) -> Result<(), E> {
        let stamp = version.stamp ^ i64::from(is_running);
        if self.unseen.remove(path) == Some(stamp) {
            return Ok(());
        }

        let mut run = read_run(&self.root.join(path), path, version.time_ms);
        run.item = batch.map_or_else(String::new, |batch| name_item(&run, batch));
        if is_running {
            run.is_running = true;
            run.summary.clear();
        }
        (self.on_change)(Source {
            path: path.to_owned(),
            stamp,
            batch: None,
            runs: vec![run],
        })
    }

    /// Marks the batch in `dir` as seen, and reports it if it has changed.
    fn update_batch(&mut self, dir: &Path, path: &str, marker: &BatchMarker) -> Result<(), E> {
        let stamp = marker.stamp(dir);
        let indexed_stamp = self.unseen.remove(path);
        if indexed_stamp == Some(stamp) {
            return Ok(());
        }

        let (batch, runs) = read_batch(dir, path, marker);
        (self.on_change)(Source {
            path: path.to_owned(),
            stamp,
            batch: Some(batch),
            runs,
        })
    }
}

/// Returns the submission and the item of a run in the class or the grade at the path `batch`.
fn name_item(run: &IndexedRun, batch: &str) -> String {
    let path = run.path[batch.len()..].trim_start_matches('/');
    let path = path.strip_suffix(&format!("/{}", run.seed)).unwrap_or(path);
    match path.strip_prefix(&format!("{SUBMISSIONS_DIR}/")) {
        Some(in_class) => Submission::name_of_dir(in_class),
        None => path.to_owned(),
    }
}

/// Joins the kinds of a run's anomalies with spaces, most serious first.
fn join_kinds<'a>(verdict: Verdict, keys: impl Iterator<Item = &'a FindingKey>) -> String {
    let mut kinds: Vec<&str> = keys.map(|key| key.kind.as_str()).collect();
    kinds.dedup();
    kinds.sort_by_cached_key(|kind| Category::new(verdict, kind));
    kinds.join(" ")
}

fn read_run(dir: &Path, path: &str, time_ms: i64) -> IndexedRun {
    let mut indexed = IndexedRun {
        path: path.to_owned(),
        time_ms,
        verdict: Verdict::Unknown,
        ..IndexedRun::default()
    };
    let run = match read_verdict(dir) {
        Ok(run) => run,
        Err(error) => {
            indexed.summary = if dir.join(VERDICT_FILE).exists() {
                error.to_string()
            } else {
                "the run did not finish".to_owned()
            };
            return indexed;
        }
    };
    IndexedRun {
        program: run.bin.join(" "),
        options: run.options.to_string(),
        verdict: run.verdict,
        cause: run.cause().to_owned(),
        anomalies: join_kinds(run.verdict, run.findings().keys()),
        summary: escape_and_truncate_end(&run.summary, MAX_SUMMARY_CHARS),
        workload: run.workload,
        seed: run.seed,
        ..indexed
    }
}

/// Returns the number of valid, unknown and invalid verdicts.
fn count_verdicts(verdicts: impl Iterator<Item = Verdict>) -> [u64; 3] {
    let mut counts = [0; 3];
    for verdict in verdicts {
        counts[verdict as usize] += 1;
    }
    counts
}

/// Reads a batch. Also returns the runs of a campaign, which are not read from their own
/// directories.
fn read_batch(dir: &Path, path: &str, marker: &BatchMarker) -> (IndexedBatch, Vec<IndexedRun>) {
    let mut batch = IndexedBatch {
        path: path.to_owned(),
        kind: marker.kind.unwrap_or(BatchKind::Grade),
        name: path.to_owned(),
        time_ms: marker.version.time_ms,
        ..IndexedBatch::default()
    };
    let mut runs = Vec::new();
    let mut progress = Progress::Unknown;

    match CommandOutcome::open(dir).map(|outcome| outcome.document) {
        Ok(ResultDocument::Campaign(campaign, records)) => {
            describe_campaign(&mut batch, *campaign, &records);
            runs = campaign_runs(path, &records, marker.version.time_ms);
            progress = Progress::of_campaign(&records);
        }
        Ok(ResultDocument::Class(mut class)) => {
            if marker.is_running {
                crate::outcome::enter_progress(dir, &mut class);
            }
            progress = Progress::of_class(&class);
            describe_class(&mut batch, class);
        }
        Ok(ResultDocument::Grade(grade)) => describe_grade(&mut batch, grade),
        Err(error) if marker.kind.is_some() => batch.summary = error.to_string(),
        Ok(ResultDocument::Run(_)) | Err(_) => {}
    }

    if marker.is_running {
        batch.progress = Some(progress);
        // It would call everything missing that is still to come.
        batch.summary.clear();
    }
    (batch, runs)
}

/// Fills in `batch` from the result of a class.
fn describe_class(batch: &mut IndexedBatch, class: ClassDocument) {
    let verdicts = class
        .submissions
        .iter()
        .filter(|submission| submission.is_finished())
        .map(|submission| submission.grade.verdict);
    batch.counts = count_verdicts(verdicts);
    batch.verdict = Some(class.verdict());
    batch.summary = class.summary();
    batch.program = class.settings_hash;
    batch.name = class.suite;
}

/// Fills in `batch` from the result of a suite.
fn describe_grade(batch: &mut IndexedBatch, grade: GradeDocument) {
    batch.counts = count_verdicts(grade.items.iter().map(|item| item.verdict));
    batch.verdict = Some(grade.verdict);
    batch.summary = match grade.score() {
        Some(points) => format!(
            "{}: {points} of {} points.",
            grade.bin.join(" "),
            grade.max_points
        ),
        None => "Not graded.".to_owned(),
    };
    batch.program = grade.bin.join(" ");
    batch.has_staff_page = grade.has_staff_page();
    batch.name = grade.suite;
}

/// Fills in `batch` from the result of a campaign.
fn describe_campaign(batch: &mut IndexedBatch, campaign: CampaignDocument, records: &Records) {
    let manifest = &records.manifest;
    if let Ok(start) = manifest.origin.date.parse::<jiff::Timestamp>() {
        batch.time_ms = start.as_millisecond();
    }
    if manifest.shard != Shard::WHOLE {
        batch.shard = Some(manifest.shard.to_string());
    }
    batch.commit.clone_from(&manifest.origin.commit);

    batch.counts = count_verdicts(records.non_control_runs().map(|(_, run)| run.verdict));
    let findings = campaign.anomalies.iter().map(|anomaly| &anomaly.finding);
    batch.anomalies = findings.map(ToString::to_string).collect();
    batch.verdict = Some(campaign.verdict);
    batch.summary = campaign.summary;
    batch.name = campaign.name;
}

/// Returns the runs of the campaign at `path`, except its self-checks. `time_ms` stands in for the
/// end of a run whose record has none.
fn campaign_runs(path: &str, records: &Records, time_ms: i64) -> Vec<IndexedRun> {
    let runs_dir = Path::new(path).join(RUNS_DIR);
    let mut runs = Vec::new();
    for (cell, run) in records.non_control_runs() {
        runs.push(IndexedRun {
            path: format!("{}/{}", runs_dir.display(), run.id),
            time_ms: run.end_ms.unwrap_or(time_ms),
            workload: cell.workload.clone(),
            program: cell.program.clone(),
            seed: run.seed.clone(),
            verdict: run.verdict,
            cause: run.symptom.kind.clone(),
            anomalies: join_kinds(run.verdict, run.anomalies.keys()),
            summary: run.summary.clone(),
            ..IndexedRun::default()
        });
    }
    runs
}
