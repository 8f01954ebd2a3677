//! Re-runs a recorded test and compares the result with the original.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::report::CheckResult;
use results::document::{EnvironmentDocument, TimeMode};
use results::run_dir::{RunDirError, remove_tree};
use results::{RunDir, VerdictDocument};

use super::Rerun;
use crate::batch::error::FatalError;
use crate::batch::executor::Executor;
use crate::batch::store::now;
use crate::explore::replay::{ReplayContext, RetestOutcome, is_reproduced};
use crate::run::recorded_run::RecordedRun;
use crate::run::{ClockMode, Comparison, is_independent_of_events};
use crate::supervisor::Program;

/// The result of a replay.
pub(crate) struct Replay {
    /// The verdict of the new run.
    pub(crate) verdict: VerdictDocument,
    /// The comparison with the recorded run, or the reason why there is none.
    pub(crate) comparison: Result<(Comparison, ReplayContext), String>,
}

/// Replays a run with `program`. Without `out`, the replay is written next to the run, and deleted
/// if the two are identical.
pub(crate) fn replay(
    recorded: &RecordedRun,
    program: &Program,
    clock: ClockMode,
    out: Option<PathBuf>,
    executor: &mut Executor,
) -> Result<Replay, FatalError> {
    recorded.verify_journal()?;
    let is_temporary = out.is_none();
    let dir = out.unwrap_or_else(|| recorded.create_sibling_dir(&now()));
    let rerun = Rerun::new(recorded.plan.clone(), program);
    let verdict = rerun.record(&dir, clock, "replay", &mut |_| {}, executor)?;
    executor.check_signal()?;
    let comparison = match incomparable_reason(recorded, &verdict) {
        Some(reason) => Err(reason),
        None => Ok((
            compare_journals(recorded.directory.path(), &dir)?,
            replay_context(recorded, &RunDir::open(&dir)?, &verdict),
        )),
    };
    if is_temporary
        && matches!(&comparison, Ok((journals, context)) if is_reproduced(journals, context))
    {
        remove_tree(&dir)?;
    }
    Ok(Replay {
        verdict,
        comparison,
    })
}

/// Returns a message if the runs cannot be compared because one of them used real time.
fn incomparable_reason(recorded: &RecordedRun, replayed: &VerdictDocument) -> Option<String> {
    let run = recorded.directory.path().display();
    let (was_real, is_real) = (
        recorded.is_real_time(),
        replayed.time_mode == TimeMode::Real,
    );
    match (was_real, is_real) {
        (false, false) => None,
        (true, false) => Some(format!(
            "{run} was recorded in real time, so it cannot be reproduced exactly. This is the \
             result of the same test in virtual time:"
        )),
        (_, true) => Some(format!(
            "Runs in real time are not deterministic. This is the result of a new run with the \
             same settings as {run}:"
        )),
    }
}

/// Compares the journals of two run directories.
pub(super) fn compare_journals(first: &Path, second: &Path) -> Result<Comparison, RunDirError> {
    let read = |dir| RunDir::open(dir)?.read_journal();
    crate::run::compare_journals(&mut read(first)?, &mut read(second)?)
}

fn replay_context(
    recorded: &RecordedRun,
    replayed: &RunDir,
    verdict: &VerdictDocument,
) -> ReplayContext {
    let now = replayed.read_environment().ok();
    let changes = |(then, now): (&EnvironmentDocument, &EnvironmentDocument)| then.diff(now);
    let both = now.as_ref().map(|now| (&recorded.environment, now));
    let is_changed = both.is_some_and(|(then, now)| then.has_program_changed(now));
    ReplayContext {
        retest: is_changed
            .then(|| RetestOutcome::from_verdicts(recorded.verdict.as_ref(), verdict)),
        changes: both.map(changes),
        warnings: collect_warnings(recorded.verdict.as_ref(), verdict),
        // An interrupted run was checked on a partial history, so its verdict is not comparable.
        verdicts: recorded
            .verdict
            .as_ref()
            .filter(|v| !v.interrupted)
            .map(|v| (summarize_verdict(v), summarize_verdict(verdict))),
    }
}

/// Summarizes a verdict by its checks and anomaly types, excluding those about other runs.
/// Explanations are omitted, so that a run still replays after their wording changes.
fn summarize_verdict(verdict: &VerdictDocument) -> String {
    let checks = verdict
        .checks
        .iter()
        .filter(|c| !is_independent_of_events(c));
    let merged = Verdict::merge(checks.clone().map(|check| check.verdict));
    let describe = |check: &CheckResult| {
        let kinds: BTreeSet<&str> = check
            .anomalies
            .iter()
            .map(|found| found.kind.as_str())
            .collect();
        match kinds.is_empty() {
            true => format!(", {} (undecided)", check.name),
            false => format!(", {} ({})", check.name, Vec::from_iter(kinds).join(", ")),
        }
    };
    let not_passed = checks.filter(|check| check.verdict != Verdict::Valid);
    merged.label().to_owned() + &not_passed.map(describe).collect::<String>()
}

/// Collects the nondeterminism warnings of both runs, without duplicates.
fn collect_warnings(recorded: Option<&VerdictDocument>, replayed: &VerdictDocument) -> Vec<String> {
    let mut warnings: Vec<String> = Vec::new();
    for verdict in recorded.into_iter().chain([replayed]) {
        for warning in verdict.level_reasons.iter().chain(&verdict.warnings) {
            if !warnings.contains(warning) {
                warnings.push(warning.clone());
            }
        }
    }
    if vtime::probe().is_ok_and(|host| !host.can_hide_hardware_rng) {
        let warning = "RDRAND cannot be disabled on this CPU, so programs that use it diverge";
        warnings.push(warning.to_owned());
    }
    warnings
}
