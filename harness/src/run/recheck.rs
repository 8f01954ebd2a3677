//! Rechecks a recorded run without running the program again.

use results::VerdictDocument;
use results::run_dir::{EventReader, EvidenceQuery};
use workloads::resolve_scenario;

use super::{RunError, is_independent_of_events};
use crate::program::Settings;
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
    settings: &Settings,
) -> Result<VerdictDocument, RunError> {
    let RecordedRun {
        directory, plan, ..
    } = recorded;
    let scenario = resolve_scenario(&plan.options)?;
    let launcher = recorded.launcher(settings);
    let mut checks = plan.create_checks(scenario, launcher);
    checks.set_graded(plan.trust.is_graded());
    for event in EventReader::open(directory)? {
        checks.on_event(&event?);
    }

    if verdict.circumstances.cut_short {
        checks.on_interrupt();
    }

    let mut rechecked = verdict.clone();
    rechecked.checks.retain(is_independent_of_events);
    rechecked.checks.splice(0..0, checks.finish().checks);
    rechecked.conclude();
    if rechecked.checks == verdict.checks && rechecked.verdict == verdict.verdict {
        return Ok(verdict.clone());
    }

    rechecked.reduction = None;
    rechecked.evidence =
        directory.collect_evidence(&EvidenceQuery::from_checks(&rechecked.checks))?;
    directory.add_account(&mut rechecked)?;
    Ok(rechecked)
}
