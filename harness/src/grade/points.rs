//! Converts results to rows of the grade table: verdict, points and a note.

use std::cmp::Reverse;

use checker::Verdict;
use checker::report::{AnomalyKind, CheckCategory, Score};
use results::VerdictDocument;
use results::document::{
    DeterminismLevel, GradeDocument, ItemCause, ItemResult, Mismatch, Points, StopReason,
};
use workloads::suite::transcript::{TranscriptResult, render_side_by_side};
use workloads::suite::{Item, ItemKind, RunItem, Suite, transcript};

use super::GradeRequest;
use crate::prepare::PrepareError;
use crate::program::diagnose::CrashInfo;
use crate::run::transcript::{Termination, TranscriptRun};

/// Width of the side-by-side diff, in terminal columns.
const DIFF_COLUMNS: usize = 80;

/// Scores a transcript item from its run, or from the error that prevented the run.
pub(super) fn score_transcript(item: &Item, outcome: Result<TranscriptRun, String>) -> ItemResult {
    let run = match outcome {
        Ok(run) => run,
        Err(error) => return machine_failure(item, format!("could not be run: {error}")),
    };
    if run.result.verdict == Verdict::Unknown
        && let Some(reason) = &run.stop_reason
    {
        if reason.suspects_machine() {
            return suspected_machine_failure(item, reason.to_string());
        }
        if !matches!(reason, StopReason::Limit(_)) {
            return machine_failure(item, reason.to_string());
        }
    }
    if matches!(run.termination, Termination::StartFailed(..)) {
        // The program never started, so do not report its missing output.
        return ItemResult {
            cause: "start-failed".into(),
            note: run.result.note,
            ..base_result(item, Verdict::Invalid)
        };
    }

    let result = run.result;
    let has_crashed = matches!(run.termination, Termination::Exited(status) if status.is_failure());
    // The note has the error of a crash already.
    let uncaught = run
        .uncaught
        .filter(|error| !has_crashed || error.location != crash_location(&run.stderr_tail));
    let mut row = base_result(item, result.verdict);
    if result.verdict != Verdict::Valid {
        let label = match crash_location(&run.stderr_tail) {
            Some(location) if has_crashed => location,
            _ if run.termination == Termination::EndlessLoop => {
                AnomalyKind::EndlessLoop.to_string()
            }
            _ => first_difference(&result),
        };
        row.cause = ItemCause::Other(label);
        row.kind = match run.anomaly {
            Some(kind) => kind.to_string(),
            None => transcript_failure_kind(&result, has_crashed),
        };
        if uncaught.is_none() || has_crashed {
            row.stderr_tail = run.stderr_tail;
        }
    }

    // After a crash, a diff of only missing lines is not informative.
    if !has_crashed || result.missing.iter().any(|line| line.nearest.is_some()) {
        row.details = render_side_by_side(&result, DIFF_COLUMNS);
    }

    ItemResult {
        weak: result.weak,
        time_s: run.elapsed.as_secs_f64(),
        mismatches: result.missing.iter().map(convert_mismatch).collect(),
        requests: result.requests,
        note: result.note,
        ..row
    }
    .with_uncaught(uncaught)
}

/// Classifies a failed transcript, so that the same mistake has the same label in every item.
fn transcript_failure_kind(result: &TranscriptResult, has_crashed: bool) -> String {
    const UNEXPECTED_OUTPUT: &str = "unexpected-output";

    if has_crashed {
        return AnomalyKind::Exited.to_string();
    }
    let Some(line) = result.missing.first() else {
        return UNEXPECTED_OUTPUT.to_owned();
    };
    let Some(difference) = line.differences.first() else {
        return AnomalyKind::NoAnswer.to_string();
    };

    if difference.path.is_empty() {
        UNEXPECTED_OUTPUT.to_owned()
    } else if difference.got.is_some() {
        format!("wrong {}", difference.path)
    } else {
        format!("missing {}", difference.path)
    }
}

/// Returns the source location of a crash. It identifies the cause even if the message varies.
fn crash_location(stderr_tail: &[String]) -> Option<String> {
    CrashInfo::from_stderr(stderr_tail)?.location
}

/// Describes the first difference from the expected output, without its line number.
fn first_difference(result: &TranscriptResult) -> String {
    for line in &result.missing {
        if let Some(difference) = line.differences.first() {
            return difference.to_string();
        }
    }
    result.note.clone()
}

/// Returns the label of the worst finding of a run. Crashes are labeled as in transcripts.
fn failure_cause(run: &VerdictDocument) -> String {
    let Some(key) = run.primary_finding() else {
        return String::new();
    };
    match &key.location {
        Some(location) if key.is_crash() => location.clone(),
        _ => run
            .find_refusal()
            .unwrap_or_else(|| format!("{}: {key}", run.workload)),
    }
}

fn convert_mismatch(missing: &transcript::MissingLine) -> Mismatch {
    let differences: Vec<String> = missing
        .differences
        .iter()
        .map(ToString::to_string)
        .collect();
    Mismatch {
        expected: missing.expected.clone(),
        actual: missing.nearest.as_ref().map(|near| near.text.clone()),
        difference: differences.join("; "),
    }
}

/// The verdict and the note that one run gives its item.
struct RunScore<'a> {
    verdict: Verdict,
    note: String,
    run: Option<&'a VerdictDocument>,
}

/// Scores a run item. It passes only if all `planned` runs have the expected verdict. Otherwise it
/// earns the partial credit of its worst run.
pub(super) fn score_runs(
    item: &Item,
    run_item: &RunItem,
    runs: Vec<Result<VerdictDocument, String>>,
    planned: usize,
) -> ItemResult {
    let expect = run_item.expect;
    // The small runs of a search cannot each give every check something to examine.
    let excuses_gaps = run_item.options.rounds.is_some()
        && expect == Verdict::Valid
        && runs.iter().flatten().any(has_examined_workload);
    let Some(worst) = worst_run(&runs, expect, excuses_gaps) else {
        return unknown_result(item, "no runs were executed".to_owned());
    };
    if worst.verdict == Verdict::Valid && runs.len() < planned {
        return unknown_result(
            item,
            format!("stopped after {} of {planned} runs", runs.len()),
        );
    }

    let mut row = base_result(item, worst.verdict);
    row.note = worst.note;

    if worst.verdict == Verdict::Unknown
        && let Some(cause) = machine_cause(&runs)
    {
        row.cause = cause;
    } else if expect != Verdict::Invalid
        && let Some(run) = worst.run
    {
        row.cause = failure_cause(run).into();
    }

    if expect == Verdict::Valid && worst.verdict != Verdict::Valid {
        let credits = runs.iter().map(|run| match run {
            Ok(run) => partial_credit(item, run),
            Err(_) => 0,
        });
        row.points = credits.min().unwrap_or(0).into();
    }
    row.runs = runs.into_iter().filter_map(Result::ok).collect();
    let mut checks = row.runs.iter().flat_map(|run| &run.checks);
    let is_excused = checks.any(|check| check.maelstrom_passes.is_some());
    row.is_excused = is_excused && expect == Verdict::Valid && row.verdict == Verdict::Valid;
    row
}

/// Returns whether a run has passed, or at least one of the workload's own checks has.
fn has_examined_workload(run: &VerdictDocument) -> bool {
    let mut checks = run.checks.iter();
    run.verdict == Verdict::Valid
        || checks.any(|check| {
            check.category == CheckCategory::Workload && check.verdict() == Verdict::Valid
        })
}

/// Returns the first run with the worst verdict for its item. Prefers one that has a note.
fn worst_run(
    runs: &[Result<VerdictDocument, String>],
    expect: Verdict,
    excuses_gaps: bool,
) -> Option<RunScore<'_>> {
    runs.iter()
        .map(|run| {
            let (verdict, note) = match run {
                Ok(run) if excuses_gaps && run.is_untested() => (Verdict::Valid, String::new()),
                _ => check_expectation(run, expect),
            };
            RunScore {
                verdict,
                note,
                run: run.as_ref().ok(),
            }
        })
        .min_by_key(|score| (Reverse(score.verdict), score.note.is_empty()))
}

/// Returns the cause for an item if the machine has spoiled any of its runs, or may have.
fn machine_cause(runs: &[Result<VerdictDocument, String>]) -> Option<ItemCause> {
    let has_machine_failed = runs.iter().any(|run| match run {
        Ok(run) => run.has_machine_failed(),
        Err(_) => true,
    });
    if has_machine_failed {
        Some(ItemCause::MachineFailed)
    } else if runs.iter().flatten().any(|run| run.suspects_machine()) {
        Some(ItemCause::MachineOrProgram)
    } else {
        None
    }
}

/// Compares a run with the expected verdict. Returns the item's verdict and a possibly empty note.
fn check_expectation(run: &Result<VerdictDocument, String>, expect: Verdict) -> (Verdict, String) {
    let run = match run {
        Ok(run) => run,
        Err(error) => return (Verdict::Unknown, format!("could not be run: {error}")),
    };
    if expect != Verdict::Invalid {
        return match run.verdict {
            Verdict::Valid => (Verdict::Valid, valid_run_note(run)),
            Verdict::Unknown => (Verdict::Unknown, unknown_run_note(run)),
            Verdict::Invalid => (Verdict::Invalid, run.summary.clone()),
        };
    }

    let failed_workload_check = run
        .checks
        .iter()
        .any(|check| check.verdict() == Verdict::Invalid && !check.category.is_basic());
    match run.verdict {
        Verdict::Valid => (
            Verdict::Invalid,
            "expected to fail, but passed every check".to_owned(),
        ),
        Verdict::Unknown => (Verdict::Unknown, run.summary.clone()),
        Verdict::Invalid if failed_workload_check => (
            Verdict::Valid,
            format!("failed as expected: {}", run.summary),
        ),
        Verdict::Invalid => (
            Verdict::Invalid,
            format!("failed, but not for the expected reason: {}", run.summary),
        ),
    }
}

/// Returns the note of a valid run. It joins the summaries of the measurements and of any check
/// that warns about a result which Maelstrom would accept, and names skipped tests and a busy loop.
fn valid_run_note(run: &VerdictDocument) -> String {
    let mut summaries = Vec::new();
    for check in &run.checks {
        let is_measurement = matches!(check.name.as_str(), "limits" | "bandwidth");
        if is_measurement || check.maelstrom_passes.is_some() {
            summaries.push(check.summary.clone());
        }
        if let Some(test_run) = &check.test_run {
            summaries.extend(test_run.describe_skips());
        }
    }
    if run.determinism == DeterminismLevel::Virtual {
        let reasons = run.determinism_reasons.join("; ");
        summaries.push(format!("Note: a replay may differ. {reasons}."));
    }
    summaries.join(" ")
}

/// Returns the note of an undecided run. A failure that leniency has excused is often the cause, as
/// when a node has stopped responding.
fn unknown_run_note(run: &VerdictDocument) -> String {
    let mut checks = run.checks.iter();
    match checks.find(|check| check.maelstrom_passes.is_some() && check.verdict() == Verdict::Valid)
    {
        Some(excused) => format!("{} {}", run.summary, excused.summary),
        None => run.summary.clone(),
    }
}

/// Returns the share of an item's points that a run earns by its scenario's checks. Only a valid
/// run earns all of them.
fn partial_credit(item: &Item, run: &VerdictDocument) -> u32 {
    let (points, max_points) = Score::total(&run.checks);
    match run.verdict {
        Verdict::Valid => item.points,
        _ => share(item, points.into(), max_points).min(item.points.saturating_sub(1)),
    }
}

/// Returns the points of `item` for `points` out of `max_points`, rounded down.
fn share(item: &Item, points: Points, max_points: u32) -> u32 {
    let share = u64::from(item.points) * points.floor() / u64::from(max_points.max(1));
    u32::try_from(share).unwrap_or(item.points)
}

/// Gives finished `results` the points that they would earn with the weights of `request`.
pub(super) fn reweigh(results: &mut [ItemResult], request: &GradeRequest) {
    for result in results {
        let Some(item) = request.suite.items.iter().find(|item| item.id == result.id) else {
            continue;
        };
        if let Some(nested) = request.sub_suites.get(&item.id) {
            reweigh(&mut result.items, nested);
        } else if result.max_points == item.points {
            continue;
        }

        let inner = || result.items.iter();
        result.max_points = item.points;
        let points = match &item.kind {
            _ if result.verdict == Verdict::Valid => item.points,
            _ if item.is_sub_suite() => share(
                item,
                inner().map(|inner| inner.points).sum(),
                inner().map(|inner| inner.max_points).sum(),
            ),
            ItemKind::Run(run) if run.expect == Verdict::Valid => {
                let failed = result
                    .runs
                    .iter()
                    .filter(|run| run.verdict != Verdict::Valid);
                failed
                    .map(|run| partial_credit(item, run))
                    .min()
                    .unwrap_or(0)
            }
            _ => 0,
        };
        result.points = points.into();
    }
}

/// Returns the note of a nested suite whose first failure is `failed`, which is one of `items`.
pub(super) fn nested_note(failed: &ItemResult, items: &[ItemResult]) -> String {
    if items.len() == 1 {
        failed.note.clone()
    } else {
        format!("{}: {}", failed.id, failed.note)
    }
}

/// Scores a nested suite in proportion to its own points, and copies the evidence from its first
/// failure.
pub(super) fn score_sub_suite(item: &Item, grade: &GradeDocument) -> ItemResult {
    let mut result = base_result(item, grade.verdict);

    let first_failure = grade
        .items
        .iter()
        .find(|inner| inner.verdict != Verdict::Valid);
    if let Some(failed) = first_failure {
        let note = match &grade.start {
            Some(start) => start.summary.clone(),
            None => nested_note(failed, &grade.items),
        };
        result = ItemResult {
            points: share(item, grade.points, grade.max_points).into(),
            note,
            mismatches: failed.mismatches.clone(),
            requests: failed.requests.clone(),
            details: failed.details.clone(),
            stderr_tail: failed.stderr_tail.clone(),
            uncaught: failed.uncaught.clone(),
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

/// Returns the result of an item that was skipped because the startup check failed.
pub(super) fn start_failure_result(item: &Item, start: &VerdictDocument) -> ItemResult {
    ItemResult {
        cause: start.cause().into(),
        note: format!("not run: {}", start.summary),
        ..base_result(item, Verdict::Invalid)
    }
}

/// Returns an `unknown` result for an item that could not be run or checked.
pub(super) fn unknown_result(item: &Item, note: String) -> ItemResult {
    ItemResult {
        note,
        ..base_result(item, Verdict::Unknown)
    }
}

/// Returns an `unknown` result for an item that the machine could not run.
pub(super) fn machine_failure(item: &Item, note: String) -> ItemResult {
    ItemResult {
        cause: ItemCause::MachineFailed,
        ..unknown_result(item, note)
    }
}

/// Returns an `unknown` result for an item that either the machine or the program has spoiled.
pub(super) fn suspected_machine_failure(item: &Item, note: String) -> ItemResult {
    ItemResult {
        cause: ItemCause::MachineOrProgram,
        ..unknown_result(item, note)
    }
}

fn base_result(item: &Item, verdict: Verdict) -> ItemResult {
    ItemResult {
        visibility: item.visibility.clone(),
        ..ItemResult::new(&item.id, &item.title, verdict, item.points)
    }
}

/// Returns the grade for a submission that was not run. Every item gets the same verdict, cause and
/// note.
#[must_use]
pub fn placeholder_grade(
    suite: &Suite,
    verdict: Verdict,
    cause: &str,
    note: &str,
) -> GradeDocument {
    let items = suite.items.iter().map(|item| ItemResult {
        cause: cause.into(),
        note: note.to_owned(),
        ..base_result(item, verdict)
    });
    GradeDocument::new(&suite.name, &suite.title, &[], items.collect())
}

/// Returns the grade for a program that could not be found or built.
#[must_use]
pub fn unprepared_grade(suite: &Suite, error: &PrepareError) -> GradeDocument {
    let items = suite
        .items
        .iter()
        .map(|item| unprepared_result(item, error));
    GradeDocument::new(&suite.name, &suite.title, &[], items.collect())
}

/// Returns the result of an item whose program could not be found or built.
pub(super) fn unprepared_result(item: &Item, error: &PrepareError) -> ItemResult {
    ItemResult {
        cause: error.kind.cause(),
        note: error.message.clone(),
        stderr_tail: error.output.clone(),
        ..base_result(item, error.kind.verdict())
    }
}
