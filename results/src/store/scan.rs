//! Walks a store and reads the results that changed since they were last indexed.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use checker::Verdict;
use serde::{Deserialize, Serialize};

use crate::campaign::{CampaignDocument, Category, MANIFEST_FILE, RECORDS_FILE, RUNS_DIR, Records};
use crate::outcome::{CLASS_FILE, CommandOutcome, GRADE_FILE, ResultDocument, SUBMISSIONS_DIR};
use crate::quote::escape_and_truncate_end;
use crate::run_dir::{DirLock, PLAN_FILE, PROGRAMS_DIR, VERDICT_FILE, read_verdict};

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
    /// The number of finished and planned parts, if the command is still running.
    pub progress: Option<[u64; 2]>,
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

/// Returns the modification time of a file in ms, and a fingerprint of that time and its size.
fn stat(file: &Path) -> Option<(i64, i64)> {
    let file = fs::symlink_metadata(file).ok()?;
    let time_ms = file
        .mtime()
        .saturating_mul(1000)
        .saturating_add(file.mtime_nsec() / 1_000_000);
    Some((
        time_ms,
        (file.mtime() << 30 | file.mtime_nsec()).wrapping_add_unsigned(file.len()),
    ))
}

impl<E> Scan<'_, E> {
    /// Visits the directory `path` and everything below it. `is_nested` is set inside a class or a
    /// grade, whose parts are not listed as batches of their own.
    pub(super) fn visit(&mut self, path: &str, depth: usize, is_nested: bool) -> Result<(), E> {
        let dir = self.root.join(path);
        let find = |names: &[&'static str]| {
            names
                .iter()
                .find_map(|name| Some((*name, stat(&dir.join(name))?)))
        };
        if let Some((_, (time_ms, stamp))) = find(&[VERDICT_FILE, PLAN_FILE]) {
            return self.update(path, stamp, || (None, vec![read_run(&dir, path, time_ms)]));
        }
        let batch = find(&[MANIFEST_FILE, CLASS_FILE, GRADE_FILE]).filter(|_| !is_nested);
        let is_running = !is_nested && DirLock::is_locked(&dir);
        if batch.is_some() || is_running {
            let (file, (time_ms, stamp)) =
                batch.unwrap_or_else(|| ("", stat(&dir).unwrap_or_default()));
            let submissions = fs::read_dir(dir.join(SUBMISSIONS_DIR))
                .into_iter()
                .flatten()
                .flatten();
            let parts = submissions.map(|entry| entry.path().join(GRADE_FILE));
            let parts = parts
                .chain([dir.join(RECORDS_FILE)])
                .filter_map(|file| stat(&file));
            let stamp = parts.fold(stamp ^ i64::from(is_running), |all, it| {
                all.wrapping_add(it.1)
            });
            self.update(path, stamp, || {
                read_batch(&dir, path, (file, time_ms), is_running)
            })?;
            if file == MANIFEST_FILE {
                return Ok(());
            }
        }
        let is_nested = is_nested || batch.is_some() || is_running;
        for entry in fs::read_dir(&dir).into_iter().flatten().flatten() {
            let name = entry.file_name();
            let name = name
                .to_str()
                .filter(|it| !it.starts_with('.') && *it != PROGRAMS_DIR);
            if let Some(name) = name
                && depth < MAX_DEPTH
                && entry.file_type().is_ok_and(|kind| kind.is_dir())
            {
                self.visit(
                    &Path::new(path).join(name).to_string_lossy(),
                    depth + 1,
                    is_nested,
                )?;
            }
        }
        Ok(())
    }

    fn update(
        &mut self,
        path: &str,
        stamp: i64,
        read: impl FnOnce() -> (Option<IndexedBatch>, Vec<IndexedRun>),
    ) -> Result<(), E> {
        if self.unseen.remove(path) == Some(stamp) {
            return Ok(());
        }
        let (path, (batch, runs)) = (path.to_owned(), read());
        (self.on_change)(Source {
            path,
            stamp,
            batch,
            runs,
        })
    }
}

/// Joins the kinds of a run's anomalies with spaces, most serious first.
fn join_kinds<'a>(verdict: Verdict, kinds: impl Iterator<Item = &'a str>) -> String {
    let mut kinds: Vec<&str> = kinds.collect();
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
            indexed.summary = match dir.join(VERDICT_FILE).exists() {
                true => error.to_string(),
                false => "the run did not finish".to_owned(),
            };
            return indexed;
        }
    };
    IndexedRun {
        program: run.bin.join(" "),
        verdict: run.verdict,
        cause: run.cause().to_owned(),
        anomalies: join_kinds(run.verdict, run.anomalies_by_kind().into_keys()),
        summary: escape_and_truncate_end(&run.summary, MAX_SUMMARY_CHARS),
        workload: run.workload,
        seed: run.seed,
        ..indexed
    }
}

fn count(verdicts: impl Iterator<Item = Verdict>) -> [u64; 3] {
    verdicts.fold([0; 3], |mut counts, verdict| {
        counts[verdict as usize] += 1;
        counts
    })
}

/// Reads a batch, given the name and the time of the file that marks it. Also returns the runs of a
/// campaign, which are not read from their own directories.
fn read_batch(
    dir: &Path,
    path: &str,
    (file, time_ms): (&str, i64),
    is_running: bool,
) -> (Option<IndexedBatch>, Vec<IndexedRun>) {
    let mut batch = IndexedBatch {
        path: path.to_owned(),
        kind: match file {
            MANIFEST_FILE => BatchKind::Campaign,
            CLASS_FILE => BatchKind::Class,
            _ => BatchKind::Grade,
        },
        name: path.to_owned(),
        time_ms,
        ..IndexedBatch::default()
    };
    let (mut runs, mut progress) = (Vec::new(), [0, 0]);
    match CommandOutcome::open(dir).map(|outcome| outcome.document) {
        Ok(ResultDocument::Campaign(campaign, records)) => {
            runs = describe_campaign(&mut batch, *campaign, &records);
            progress = [runs.len() as u64, records.manifest.planned_runs()];
        }
        Ok(ResultDocument::Class(class)) => {
            let all = class.submissions.iter();
            progress =
                [all.clone().filter(|it| it.is_finished()).count(), all.len()].map(|n| n as u64);
            batch.counts = count(all.map(|it| it.grade.verdict));
            (batch.verdict, batch.summary) = (Some(class.verdict()), class.summary());
            batch.name = class.suite;
        }
        Ok(ResultDocument::Grade(grade)) => {
            batch.counts = count(grade.items.iter().map(|item| item.verdict));
            batch.summary = match grade.score() {
                Some(points) => format!(
                    "{}: {points} of {} points.",
                    grade.bin.join(" "),
                    grade.max_points
                ),
                None => "Not graded.".to_owned(),
            };
            (batch.verdict, batch.name) = (Some(grade.verdict), grade.suite);
        }
        Err(error) if !file.is_empty() => batch.summary = error.to_string(),
        Ok(ResultDocument::Run(_)) | Err(_) => {}
    }
    batch.progress = is_running.then_some(progress);
    (Some(batch), runs)
}

fn describe_campaign(
    batch: &mut IndexedBatch,
    campaign: CampaignDocument,
    records: &Records,
) -> Vec<IndexedRun> {
    let manifest = &records.manifest;
    // `list runs --since` uses the time at which the records were written.
    let time_ms = batch.time_ms;
    let start = manifest.origin.date.parse::<jiff::Timestamp>();
    batch.time_ms = start.map_or(time_ms, |start| start.as_millisecond());
    batch.commit.clone_from(&manifest.origin.commit);
    batch.shard =
        (manifest.shard != crate::campaign::Shard::WHOLE).then(|| manifest.shard.to_string());
    batch.counts = count(records.non_control_runs().map(|(_, run)| run.verdict));
    batch.anomalies = campaign.anomalies.into_iter().map(|it| it.kind).collect();
    (batch.name, batch.summary) = (campaign.name, campaign.summary);
    batch.verdict = Some(campaign.verdict);
    let runs_dir = Path::new(&batch.path).join(RUNS_DIR);
    let runs = records.non_control_runs().map(|(cell, run)| IndexedRun {
        path: format!("{}/{}", runs_dir.display(), run.id),
        time_ms,
        workload: cell.workload.clone(),
        program: cell.program.clone(),
        seed: run.seed.clone(),
        verdict: run.verdict,
        cause: run.cause.clone(),
        anomalies: join_kinds(run.verdict, run.anomalies.keys().map(String::as_str)),
        summary: run.summary.clone(),
    });
    runs.collect()
}
