//! Reruns a new failure of a campaign with fewer faults, and with more time.
//!
//! This is one step of the shrinker, and takes a few runs. `shrink` goes on to a minimal case.

use checker::Verdict;
use checker::report::RecoveryTimes;
use checker::report::{AnomalyCategory, AnomalyKind};
use results::VerdictDocument;
use results::campaign::Diagnosis;
use workloads::campaign::LONG_DEADLINE_S;
use workloads::fault::Fault;

use super::Rerun;
use super::shrink::{Miss, RunTrace, ShrinkStep, Shrinker, Target};
use crate::error::FatalError;
use crate::os::Deadline;
use crate::program::sandbox_policy::ScratchDir;
use crate::run::RunRequest;
use crate::workers::{Executor, Task};

/// Maximum number of runs with fewer kinds of fault.
const MAX_RUNS: u32 = 8;

/// The further questions that reruns should answer.
#[derive(Clone, Copy)]
pub(crate) struct Questions {
    /// Whether the failure needs any fault. For a run with the load of the baseline, that is known.
    pub(crate) needs_faults: bool,
    /// Whether the programs recover after the user's deadline.
    pub(crate) is_only_late: bool,
    /// The time after which the remaining questions stay open.
    pub(crate) end: Option<Deadline>,
}

/// Diagnoses `run`, which has failed with `faults`, and adds the result to its evidence.
pub(crate) fn diagnose(
    request: &RunRequest,
    run: &mut VerdictDocument,
    faults: &[String],
    questions: Questions,
    executor: &mut Executor,
) -> Result<Diagnosis, FatalError> {
    let plan = request.to_plan()?;
    let scratch = ScratchDir::create(&executor.settings)?;
    let mut execute = |plan| {
        let trial = Rerun::new(plan, &request.program).execute(scratch.path(), executor)?;
        executor.check_signal().map(|()| trial)
    };

    let has_time = || !questions.end.is_some_and(Deadline::has_passed);

    let mut recovers_after_s = None;
    if questions.is_only_late && has_time() && may_be_late(run) {
        let mut patient = plan.clone();
        patient.options.recovery += LONG_DEADLINE_S;
        let trial = execute(patient)?;
        if trial.verdict == Verdict::Valid {
            recovers_after_s = Some(RecoveryTimes::from_checks(&trial.checks).final_s);
        }
    }

    let target = Target::from_checks(&run.checks).expect("the run has failed");
    let mut start = plan.clone();
    // The failed round alone has few kinds of fault, and is cheap to run again.
    let last_index = run.failed_round().and_then(|count| count.checked_sub(1));
    if let Some(round) = last_index.and_then(|index| plan.round(index))
        && has_time()
    {
        let alone = plan.with_rounds(&[round]);
        if target.find_in(&execute(alone.clone())?.checks).is_ok() {
            start = alone;
        }
    }

    let mut shrinker = Shrinker::new(start, RunTrace::default());
    let mut fatal_error = None;
    // The lists of random faults with which the failure does not occur.
    let mut harmless = Vec::new();
    shrinker.apply(&[ShrinkStep::FaultKinds], &mut |candidate, state| {
        if candidate.options.nemesis.is_empty() && !questions.needs_faults {
            return Some(Err(Miss::Passed));
        }
        if state.run_count() >= MAX_RUNS || !has_time() {
            return None;
        }

        let trial = execute(candidate.clone());
        let trial = trial.map_err(|error| fatal_error = Some(error)).ok()?;
        let outcome = target.find_in(&trial.checks);
        if outcome.is_err() && trial.verdict != Verdict::Unknown {
            harmless.push(candidate.options.nemesis.clone());
        }
        Some(outcome.map(|()| RunTrace::default()))
    });
    if let Some(error) = fatal_error {
        return Err(error);
    }

    // The fault of a single-fault run is not a random one, so it stays.
    let mut removed = plan.options.nemesis;
    removed.retain(|kind| !shrinker.best().options.nemesis.contains(kind));
    let mut needed = faults.to_vec();
    needed.retain(|name| removed.iter().all(|kind| kind.as_str() != name));

    if let Some(history) = &mut run.evidence.faults {
        history.not_needed =
            Vec::from_iter(faults.iter().filter(|name| !needed.contains(name)).cloned());
        history.needed = if !questions.needs_faults && needed.len() == 1 {
            needed.clone()
        } else {
            proven_kinds(&shrinker.best().options.nemesis, &harmless)
        };
    }
    Ok(Diagnosis {
        faults: needed,
        recovers_after_s,
    })
}

/// Returns the kinds that a run without the failure has lacked, although it had all `remaining`
/// others. The search may have ended before it had tried each.
fn proven_kinds(remaining: &[Fault], harmless: &[Vec<Fault>]) -> Vec<String> {
    let lacks_only = |tried: &[Fault], kind: &Fault| {
        remaining
            .iter()
            .all(|other| tried.contains(other) == (other != kind))
    };
    remaining
        .iter()
        .filter(|kind| harmless.iter().any(|tried| lacks_only(tried, kind)))
        .map(ToString::to_string)
        .collect()
}

/// Returns whether the run was still waiting for something that more time could bring.
fn may_be_late(run: &VerdictDocument) -> bool {
    let is_curable = run.primary_anomaly().is_some_and(|anomaly| {
        anomaly.kind == AnomalyKind::WrongExit
            || anomaly.kind.category() == AnomalyCategory::Liveness
    });
    is_curable && RecoveryTimes::from_checks(&run.checks).final_s > 0
}
