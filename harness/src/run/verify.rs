//! Verifies determinism by executing a run a second time and comparing the journals and logs.

use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::report::{CheckResult, Evidence};
use engine::plan::Plan;
use results::document::{DeterminismLevel, SIMULATION_CHECK_NAME, StopReason, TimeMode};
use results::run_dir::remove_result;
use results::{RunDir, VerdictDocument};

use super::builds::DETECTOR_CHECK_NAME;
use super::diff::journal::{Comparison, compare_runs};
use super::diff::summary::format_summary;
use super::{ExecutionMode, RunError, RunLocation, log_paths, run_plan, test_command};
use crate::program::{Program, Settings};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::Cancellation;

/// The name of the check that compares a run with its second execution.
const REPLAY_CHECK_NAME: &str = "replay";

/// The name of the check that summarizes a crash-point sweep.
pub(crate) const CRASH_POINTS_CHECK_NAME: &str = "crash-points";

/// Returns whether a check describes other runs or the simulation, so that the run's own events
/// cannot reproduce it.
pub(crate) fn is_independent_of_events(check: &CheckResult) -> bool {
    matches!(
        check.name.as_str(),
        SIMULATION_CHECK_NAME | REPLAY_CHECK_NAME | CRASH_POINTS_CHECK_NAME | DETECTOR_CHECK_NAME
    )
}

/// Executes `plan` a second time, and adds a `replay` check to the verdict of the first run.
///
/// The check is valid if the runs are identical, and unknown otherwise. No check is added if the
/// first run stopped early, because it cannot pass anyway.
///
/// # Errors
///
/// See [`super::run`].
pub(super) async fn verify_determinism(
    plan: &Plan,
    program: &Program,
    verdict: VerdictDocument,
    stop: &mut Cancellation,
    settings: &Settings,
) -> Result<VerdictDocument, RunError> {
    if !verdict.is_complete() {
        return Ok(verdict);
    }

    let first = RunDir::open(Path::new(&verdict.run_dir))?;
    if verdict.time_mode == TimeMode::Real {
        return save_unverified(&first, verdict, "the run used real time");
    }

    let second = second_run_dir(first.path());
    let second_verdict = run_plan(
        plan,
        program,
        &RunLocation::Exact(second.clone()),
        ClockMode::Virtual,
        &mut |_| {},
        stop,
        settings,
    )
    .await?;
    if !second_verdict.is_complete() || second_verdict.circumstances.error.is_some() {
        remove_second_run(&second);
        let verdict = adopt_stop_reason(verdict, &second_verdict);
        let reason = format!("the second run is incomplete ({})", second_verdict.summary);
        return save_unverified(&first, verdict, &reason);
    }

    let comparison = compare_runs(&first, &RunDir::open(&second)?, &log_paths(&plan.layout))?;
    if matches!(comparison, Comparison::Identical { .. }) {
        // A check can read files, which are in neither the journal nor the logs.
        if second_verdict.verdict != verdict.verdict {
            let reason = format!("the second run, {}, has another verdict", second.display());
            return save_unverified(&first, verdict, &reason);
        }
        remove_second_run(&second);
    }

    let mut verdict = with_check(verdict, replay_check(&comparison, &second));
    if comparison.has_difference() {
        verdict.determinism = verdict.determinism.min(DeterminismLevel::Virtual);
        verdict
            .determinism_reasons
            .push("a second run diverged".to_owned());
        verdict.replayable = false;
        verdict.replay = test_command(
            program,
            plan.seed,
            &plan.options,
            ExecutionMode::Verified,
            first.path(),
            settings,
        );
    }

    first.write_verdict(&verdict)?;
    Ok(verdict)
}

/// Gives the first run the reason why the `second` is incomplete, so that its caller stops or tries
/// again. A later failure of the machine does not explain the violations of the first run.
fn adopt_stop_reason(mut first: VerdictDocument, second: &VerdictDocument) -> VerdictDocument {
    if second.is_interrupted() || first.verdict != Verdict::Invalid {
        let cause = second.circumstances.clone();
        first.circumstances.stop_reason = cause
            .stop_reason
            .or(cause.error.map(StopReason::HostFailure));
    }
    first
}

/// Adds an unknown `replay` check to the verdict of `run`, and writes it.
fn save_unverified(
    run: &RunDir,
    verdict: VerdictDocument,
    reason: &str,
) -> Result<VerdictDocument, RunError> {
    let summary = format!("Determinism was not verified, because {reason}.");
    let verdict = with_check(verdict, CheckResult::unknown(REPLAY_CHECK_NAME, summary));
    run.write_verdict(&verdict)?;
    Ok(verdict)
}

/// Returns the directory for the second run, which is the first run's path with `~` appended.
fn second_run_dir(first: &Path) -> PathBuf {
    let name = first.file_name().unwrap_or_default().to_string_lossy();
    first.with_file_name(format!("{name}~"))
}

/// Removes the second run's directory. Errors are ignored, because a leftover directory is
/// harmless.
fn remove_second_run(second: &Path) {
    let _ = remove_result(second);
}

fn replay_check(comparison: &Comparison, second: &Path) -> CheckResult {
    let summary = format_summary(comparison);
    match comparison {
        Comparison::Identical { lines, .. } => {
            let evidence = Evidence::new(*lines, "journal line").ok_or("the journals are empty");
            CheckResult::from_evidence(REPLAY_CHECK_NAME, &summary, evidence)
                .with_stat("journal_lines", *lines)
        }
        Comparison::Unconfirmed { .. } => {
            let message = format!("{summary} The second run is in {}.", second.display());
            CheckResult::unknown(REPLAY_CHECK_NAME, message)
        }
        Comparison::Diverged(divergence) => {
            let message = format!("{summary} The second run is in {}.", second.display());
            CheckResult::unknown(REPLAY_CHECK_NAME, message)
                .with_stat("differs_at_line", divergence.line)
        }
    }
}

/// Appends `check` to the document, and updates its overall verdict and summary.
pub(crate) fn with_check(mut verdict: VerdictDocument, check: CheckResult) -> VerdictDocument {
    verdict.checks.push(check);
    verdict.conclude();
    verdict
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{DescribedLine, Divergence};

    fn divergence() -> Comparison {
        Comparison::Diverged(Box::new(Divergence {
            line: 812,
            time_ns: 12_034_000_000,
            first: Some(DescribedLine {
                time_ns: Some(12_034_000_000),
                text: "n2 sends message 7 to n0: {\"ids\":[3,9]}".to_owned(),
            }),
            second: None,
            endpoints: vec!["n2".to_owned(), "n0".to_owned()],
            context: vec![],
        }))
    }

    #[test]
    fn replay_check_reports_first_difference() {
        let check = replay_check(&divergence(), Path::new("runs/echo/x~"));
        assert_eq!(check.verdict(), Verdict::Unknown);
        insta::assert_snapshot!(
            check.summary,
            @"A second run of the same plan diverged: journal line 812, at 12.034000000 s, was `n2 \
              sends message 7 to n0: {\"ids\":[3,9]}` in the first run and missing in the second. \
              The second run is in runs/echo/x~."
        );

        let Comparison::Diverged(mut later) = divergence() else {
            panic!("expected a divergence");
        };
        later.second = later.first.clone().map(|line| DescribedLine {
            time_ns: Some(12_035_000_000),
            ..line
        });

        let check = replay_check(&Comparison::Diverged(later), Path::new("x~"));
        insta::assert_snapshot!(
            check.summary,
            @"A second run of the same plan diverged: journal line 812, `n2 sends message 7 to n0: \
              {\"ids\":[3,9]}`, occurred at 12.034000000 s in the first run and at 12.035000000 s \
              in the second. The second run is in x~."
        );

        let same = Comparison::Identical {
            lines: 1234,
            hash: "blake3:0".to_owned(),
        };
        let check = replay_check(&same, Path::new("x"));
        assert_eq!(check.verdict(), Verdict::Valid);

        insta::assert_snapshot!(
            check.summary,
            @"A second run produced an identical journal (1,234 lines) and output."
        );
    }

    #[test]
    fn failure_of_the_machine_in_the_second_run_excuses_no_violation() {
        let [failed, passed, mut second] = [Verdict::Invalid, Verdict::Valid, Verdict::Unknown]
            .map(|verdict| VerdictDocument {
                verdict,
                ..VerdictDocument::default()
            });
        let reason = Some(StopReason::HostFailure("the disk is full".to_owned()));
        second.circumstances.stop_reason.clone_from(&reason);

        let reason_of = |first| adopt_stop_reason(first, &second).circumstances.stop_reason;

        assert_eq!(reason_of(failed), None);
        assert_eq!(reason_of(passed), reason);
    }
}
