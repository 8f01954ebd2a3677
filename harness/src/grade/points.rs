//! Converts results to rows of the grade table: verdict, points and a note.

use checker::Verdict;
use results::VerdictDocument;
use results::document::{GradeDocument, ItemResult, Mismatch, NodeReport};
use workloads::suite::{Item, Suite};
use workloads::transcript::{self, TranscriptResult, side_by_side};

use crate::cluster::points_of;
use crate::supervisor::LastWords;
use crate::transcript_run::{Ending, TranscriptRun};

/// Width of details, in columns of a terminal.
const COLUMNS: usize = 80;
/// Checks common to all runs. A program that fails only these does not do its task at all.
const GENERAL: &[&str] = &["protocol", "crash", "progress"];

/// The row of a transcript.
pub(super) fn of_transcript(item: &Item, done: Result<TranscriptRun, String>) -> ItemResult {
    let run = match done {
        Ok(run) => run,
        Err(error) => return undecided(item, format!("could not be run: {error}")),
    };
    if matches!(run.ending, Ending::NotStarted(_)) {
        // Missing output is irrelevant then.
        return ItemResult {
            cause: "start-failed".to_owned(),
            note: run.result.note,
            ..row(item, Verdict::Invalid)
        };
    }
    let failed = run.result.verdict != Verdict::Valid;
    let crashed = matches!(run.ending, Ending::Exited(status) if status.is_bad());
    let place = place_of(&run.stderr_tail).filter(|_| crashed);
    let result = run.result;
    ItemResult {
        cause: match (failed, place) {
            (false, _) => String::new(),
            (true, Some(place)) => place,
            (true, None) => difference_in(&result),
        },
        weak: result.weak,
        time_s: run.time.as_secs_f64(),
        mismatches: result.missing.iter().map(mismatch).collect(),
        details: match crashed && !result.missing.iter().any(|m| m.nearest.is_some()) {
            // Output that is missing after a crash explains nothing.
            true => Vec::new(),
            false => side_by_side(&result, COLUMNS),
        },
        stderr_tail: if failed { run.stderr_tail } else { Vec::new() },
        note: result.note,
        ..row(item, result.verdict)
    }
}

/// Place of the error that ended the program. It identifies the cause, whatever the message.
fn place_of(stderr_tail: &[String]) -> Option<String> {
    LastWords::of(stderr_tail)?.place
}

/// The first difference, without its line number.
fn difference_in(result: &TranscriptResult) -> String {
    let first = result.missing.iter().flat_map(|m| &m.differences).next();
    first.map_or_else(|| result.note.clone(), ToString::to_string)
}

/// Cause of a failed run: the place of an error that ended a node, or the kind of anomaly.
fn cause_of(run: &VerdictDocument) -> String {
    let Some(check) = VerdictDocument::at_fault(&run.checks) else {
        return String::new();
    };
    let Some(anomaly) = check.anomalies.first() else {
        return check.name.clone();
    };
    let is_named = |node: &&NodeReport| anomaly.nodes.contains(&node.id) && node.exit.is_some();
    let crashed = run
        .nodes
        .iter()
        .find(is_named)
        .filter(|_| check.name == "crash");
    let place = crashed.and_then(|node| place_of(&node.stderr_tail));
    place.unwrap_or_else(|| format!("{}: {}", run.workload, anomaly.kind))
}

fn mismatch(missing: &transcript::Mismatch) -> Mismatch {
    let what: Vec<String> = missing
        .differences
        .iter()
        .map(ToString::to_string)
        .collect();
    Mismatch {
        expected: missing.expected.clone(),
        actual: missing.nearest.as_ref().map(|near| near.text.clone()),
        what: what.join("; "),
    }
}

/// The row of an item with runs, all of which must end as expected.
pub(super) fn of_runs(
    item: &Item,
    expect: Verdict,
    runs: Vec<Result<VerdictDocument, String>>,
) -> ItemResult {
    let judged: Vec<(Verdict, String)> = runs.iter().map(|run| judge(run, expect)).collect();
    let worst = judged.iter().max_by_key(|(verdict, _)| *verdict);
    let Some((verdict, _)) = worst else {
        return undecided(item, "no runs were executed".to_owned());
    };
    let like_worst = judged.iter().zip(&runs).filter(|((v, _), _)| v == verdict);
    let first = like_worst.min_by_key(|((_, note), _)| note.is_empty());
    let note = first.map_or("", |((_, note), _)| note).to_owned();
    let run = first.and_then(|(_, run)| run.as_ref().ok());
    let run = run.filter(|_| expect != Verdict::Invalid);
    ItemResult {
        cause: run.map_or(String::new(), cause_of),
        note,
        runs: runs.into_iter().filter_map(Result::ok).collect(),
        ..row(item, *verdict)
    }
}

/// Whether a run ended as expected, with a note if there is anything to report.
fn judge(run: &Result<VerdictDocument, String>, expect: Verdict) -> (Verdict, String) {
    let run = match run {
        Ok(run) => run,
        Err(error) => return (Verdict::Unknown, format!("could not be run: {error}")),
    };
    if expect != Verdict::Invalid {
        return match run.verdict {
            Verdict::Valid => (Verdict::Valid, remarks(run)),
            other => (other, run.summary.clone()),
        };
    }
    let by_its_task = run
        .checks
        .iter()
        .any(|check| check.verdict == Verdict::Invalid && !GENERAL.contains(&check.name.as_str()));
    match run.verdict {
        Verdict::Valid => (
            Verdict::Invalid,
            "expected to fail, but passed every check".to_owned(),
        ),
        Verdict::Unknown => (Verdict::Unknown, run.summary.clone()),
        Verdict::Invalid if by_its_task => (
            Verdict::Valid,
            format!("failed as expected: {}", run.summary),
        ),
        Verdict::Invalid => (
            Verdict::Invalid,
            format!("failed, but not for the expected reason: {}", run.summary),
        ),
    }
}

/// Returns the note of a valid run: its limits with the measured values, and its warnings.
fn remarks(run: &VerdictDocument) -> String {
    let checks = run.checks.iter().filter(|check| {
        check.name == "limits" || check.figures.contains_key(workloads::MAELSTROM_PASSES)
    });
    let summaries: Vec<&str> = checks.map(|check| &*check.summary).collect();
    summaries.join(" ")
}

/// The row of a cluster: the item's points, in proportion to the points of the passed checks.
pub(super) fn of_cluster(item: &Item, run: Result<VerdictDocument, String>) -> ItemResult {
    let run = match run {
        Ok(run) => run,
        Err(error) => return undecided(item, format!("could not be run: {error}")),
    };
    let (points, of) = points_of(&run);
    let share = u64::from(item.points) * u64::from(points) / u64::from(of.max(1));
    let is_valid = run.verdict == Verdict::Valid;
    let mut result = ItemResult {
        points: match (is_valid, of) {
            (true, 0) => item.points,
            _ => u32::try_from(share).unwrap_or(item.points),
        },
        note: if is_valid {
            String::new()
        } else {
            run.summary.clone()
        },
        cause: cause_of(&run),
        ..row(item, run.verdict)
    };
    result.runs.push(run);
    result
}

/// The row of a suite in a suite: its share of the item's points, and the evidence of its first
/// failure.
pub(super) fn of_part(item: &Item, grade: &GradeDocument) -> ItemResult {
    let share =
        u64::from(item.points) * u64::from(grade.points) / u64::from(grade.max_points.max(1));
    let mut result = row(item, grade.verdict);
    if let Some(failed) = grade
        .items
        .iter()
        .find(|inner| inner.verdict != Verdict::Valid)
    {
        let note = match (&grade.start, grade.items.len()) {
            (Some(start), _) => start.summary.clone(),
            (None, 1) => failed.note.clone(),
            (None, _) => format!("{}: {}", failed.id, failed.note),
        };
        result = ItemResult {
            points: u32::try_from(share).unwrap_or(item.points),
            note,
            mismatches: failed.mismatches.clone(),
            details: failed.details.clone(),
            stderr_tail: failed.stderr_tail.clone(),
            runs: failed.runs.clone(),
            ..result
        };
    }
    ItemResult {
        weak: grade.items.iter().all(|inner| inner.weak),
        time_s: grade.items.iter().map(|inner| inner.time_s).sum(),
        items: grade.items.clone(),
        ..result
    }
}

/// The row of an item that was not run because the program does not start.
pub(super) fn without_start(item: &Item, start: &VerdictDocument) -> ItemResult {
    ItemResult {
        cause: start.cause().to_owned(),
        note: format!("not run: {}", start.summary),
        ..row(item, Verdict::Invalid)
    }
}

/// The row of an item without a result.
pub(super) fn undecided(item: &Item, note: String) -> ItemResult {
    ItemResult {
        note,
        ..row(item, Verdict::Unknown)
    }
}

fn row(item: &Item, verdict: Verdict) -> ItemResult {
    ItemResult {
        visibility: item.visibility.clone(),
        ..ItemResult::new(&item.id, &item.title, verdict, item.points)
    }
}

/// The grade of a submission of which nothing was run.
#[must_use]
pub fn ungraded(suite: &Suite, verdict: Verdict, cause: &str, note: &str) -> GradeDocument {
    let items = suite.items.iter().map(|item| ItemResult {
        cause: cause.to_owned(),
        note: note.to_owned(),
        ..row(item, verdict)
    });
    GradeDocument::new(&suite.name, &suite.title, &[], items.collect())
}
