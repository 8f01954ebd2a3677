//! Rechecks a recorded run without running the program again.

use checker::Verdict;
use results::VerdictDocument;
use results::run_dir::{EventReader, EvidenceQuery, RunDirError};
use workloads::checks::RunChecks;
use workloads::resolve_scenario;

use super::{RunError, is_independent_of_events};
use crate::run::recorded_run::RecordedRun;

/// Runs the workload's checks on the events of a recorded run. The result equals the recorded
/// verdict unless the checks or the files have changed.
///
/// # Errors
///
/// Fails if the workload is unknown, or a file of the run cannot be read.
pub fn recheck(
    recorded: &RecordedRun,
    verdict: &VerdictDocument,
) -> Result<VerdictDocument, RunError> {
    let RecordedRun {
        directory, plan, ..
    } = recorded;
    let scenario = resolve_scenario(&plan.options)?;
    let launcher = recorded.model_launcher();
    let mut checks =
        RunChecks::with_model_launcher(scenario, &plan.options, &plan.layout, launcher);
    for event in EventReader::open(directory)? {
        checks.on_event(&event?);
    }

    let ended_early = plan.options.stop_on_violation && checks.is_violated();
    if !verdict.is_complete() || ended_early {
        checks.on_interrupt();
    }

    let mut check_results = checks.finish().checks;
    for check in &verdict.checks {
        if is_independent_of_events(check) {
            check_results.push(check.clone());
        }
    }
    updated_verdict(recorded, verdict, check_results).map_err(RunError::Directory)
}

fn updated_verdict(
    recorded: &RecordedRun,
    verdict: &VerdictDocument,
    checks: Vec<checker::report::CheckResult>,
) -> Result<VerdictDocument, RunDirError> {
    if checks == verdict.checks {
        return Ok(verdict.clone());
    }

    // The machine may have caused any violation.
    if verdict.machine_failed && verdict.verdict == Verdict::Unknown {
        return Ok(VerdictDocument {
            checks,
            ..verdict.clone()
        });
    }

    let merged = Verdict::merge(checks.iter().map(|check| check.verdict()));
    let is_complete = verdict.is_complete() && verdict.error.is_none();
    Ok(VerdictDocument {
        verdict: if is_complete {
            merged
        } else {
            merged.max(Verdict::Unknown)
        },
        summary: VerdictDocument::summarize(&checks),
        evidence: recorded
            .directory
            .collect_evidence(&EvidenceQuery::from_checks(&checks))?,
        checks,
        ..verdict.clone()
    })
}
