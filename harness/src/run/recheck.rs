//! Judges a recorded run again.

use checker::Verdict;
use results::VerdictDocument;
use results::run_dir::{RunDirError, Wanted};
use workloads::run_checks::RunChecks;
use workloads::{Setup, workload_of};

use super::recorded::replay_events;
use super::{RunError, VERIFY_CHECK};
use crate::replay::Recorded;

/// Judges a recorded run by the checks of its workload. Without a change to the checks or the files
/// the verdict is that of the run.
///
/// # Errors
/// When there is no such workload, or a file of the run cannot be read.
pub fn recheck(
    recorded: &Recorded,
    verdict: &VerdictDocument,
) -> Result<VerdictDocument, RunError> {
    let Recorded {
        directory, plan, ..
    } = recorded;
    let workload = workload_of(&plan.options).map_err(RunError::Workload)?;
    let setup = Setup {
        options: &plan.options,
        node_ids: &plan.node_ids,
    };
    let mut checks = RunChecks::new(workload, &setup);
    replay_events(directory, plan, &mut |event| checks.on_event(event))?;
    let ended_early = plan.options.stop_on_violation && checks.is_violated();
    if !verdict.is_complete() || ended_early {
        checks.interrupted();
    }
    let mut judged = checks.finish().checks;
    if verdict.confinement.sandbox_open.is_empty() {
        // Journals of earlier versions do not say which node wrote a message.
        judged.retain(|check| check.name != workloads::SIDE_CHANNEL);
    }
    // The comparison with a second run is none of the recorded events.
    let compared = verdict
        .checks
        .iter()
        .filter(|check| check.name == VERIFY_CHECK);
    judged.extend(compared.cloned());
    document(recorded, verdict, judged).map_err(RunError::Directory)
}

fn document(
    recorded: &Recorded,
    verdict: &VerdictDocument,
    checks: Vec<checker::run::CheckResult>,
) -> Result<VerdictDocument, RunDirError> {
    if checks == verdict.checks {
        return Ok(verdict.clone());
    }
    let merged = Verdict::merge(checks.iter().map(|check| check.verdict));
    let is_whole = verdict.is_complete() && verdict.error.is_none();
    Ok(VerdictDocument {
        verdict: if is_whole {
            merged
        } else {
            merged.max(Verdict::Unknown)
        },
        summary: VerdictDocument::summarize(&checks),
        evidence: recorded.directory.quote(&Wanted::by(&checks))?,
        checks,
        ..verdict.clone()
    })
}
