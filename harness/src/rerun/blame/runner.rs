//! Runs the continuations that locate the turning point of a failed run.
//!
//! This process executes no plan itself, because virtual time would tie it and all later workers to
//! one CPU.

use std::time::Duration;

use checker::Verdict;
use engine::plan::Plan;
use results::document::BlameDocument;
use results::outcome::{CommandOutcome, ResultDocument};
use results::quote::shell_quote;
use results::run_dir::RunDirError;
use results::{Exit, VerdictDocument};

use super::report::{Samples, to_document};
use super::{Baseline, NarrowingSearch, Tally, Trial, TurningPointSearch};
use crate::error::FatalError;
use crate::program::{Program, Settings};
use crate::rerun::{Rerun, SearchLimits};
use crate::run::RunError;
use crate::run::recorded_run::RecordedRun;
use crate::run::report::save_html;
use crate::workers::Executor;

/// Searches for the turning point of `recorded`. `horizon` is the time after the original failure
/// for which continuations run. After a signal, returns the result so far if there is one.
pub(crate) fn blame(
    recorded: &RecordedRun,
    program: &Program,
    horizon: Option<Duration>,
    limits: SearchLimits,
    executor: &mut Executor,
) -> Result<BlameDocument, FatalError> {
    let baseline = replay(recorded, program, horizon, executor)?;
    executor.reporter.info(&format!(
        "Searching for the point at which it becomes likely\nthat {}.",
        baseline.failure
    ));

    let may_stop_early = horizon.is_none();
    let samples = sample(&baseline, program, may_stop_early, limits, executor)?;
    // Do not replace an earlier result with an empty one.
    if samples.narrowing.search.tallies().is_empty() {
        executor.check_signal()?;
    }
    Ok(to_document(&baseline, &samples, recorded.directory.path()))
}

/// Writes `blame.json` to the run directory, and adds its plot to the HTML report.
pub(crate) fn save(
    recorded: &RecordedRun,
    verdict: &VerdictDocument,
    blame: &BlameDocument,
    settings: &Settings,
) -> Result<(), RunDirError> {
    recorded.directory.write_blame(blame)?;
    save_html(
        &CommandOutcome {
            dir: recorded.directory.path().to_owned(),
            document: ResultDocument::Run(verdict.clone().into()),
        },
        settings,
    )
}

/// Returns the verdict of a run that failed in virtual time, and an error for any other run.
pub(crate) fn failed_verdict(recorded: &RecordedRun) -> Result<&VerdictDocument, FatalError> {
    let reason = match &recorded.verdict {
        Some(verdict) if verdict.verdict != Verdict::Invalid => format!(
            "its result is {}, and only a failed run has a turning point",
            verdict.verdict.label()
        ),
        Some(_) if recorded.is_real_time() => "it was recorded in real time, so it cannot be \
            replayed exactly. Find a seed that fails in virtual time with `splitbrain test --time \
            virtual --seeds 100 ...`"
            .to_owned(),
        Some(verdict) if verdict.is_complete() => return Ok(verdict),
        _ => "it was stopped by a signal or a limit, so it cannot be replayed exactly".to_owned(),
    };

    let run = recorded.directory.path().display();
    let message = format!("cannot blame {run}: {reason}.");
    Err(FatalError::new(Exit::BadData, message))
}

/// Executes `plans` in workers and returns their results in the same order. The result is empty
/// if a signal interrupts them.
fn run_plans(
    plans: Vec<Plan>,
    program: &Program,
    executor: &mut Executor,
) -> Result<Vec<Trial>, FatalError> {
    let scratch_dir = tempfile::tempdir()?;
    let tasks = plans
        .into_iter()
        .map(|plan| Rerun::new(plan, program))
        .collect();
    let Some(results) = executor.run_all(scratch_dir.path(), tasks)? else {
        return Ok(Vec::new());
    };

    let mut trials = Vec::new();
    for result in results {
        match result {
            Ok(trial) => trials.push(trial),
            Err(error) => return Err(FatalError::new(Exit::Internal, error.to_string())),
        }
    }
    Ok(trials)
}

/// Verifies that the run replays exactly, and replays it up to its first violation.
fn replay(
    recorded: &RecordedRun,
    program: &Program,
    horizon: Option<Duration>,
    executor: &mut Executor,
) -> Result<Baseline, FatalError> {
    let verdict = failed_verdict(recorded)?;
    let mut plan = recorded.plan.clone();
    plan.options.stop_on_violation = true;
    let mut plans = vec![recorded.plan.clone(), plan.clone()];
    plans.dedup();
    let mut trials = run_plans(plans, program, executor)?;
    executor.check_signal()?;

    let is_exact = trials[0].journal_hash == verdict.journal_hash;
    let horizon_ns = horizon.map(|horizon| u64::try_from(horizon.as_nanos()).unwrap_or(u64::MAX));
    let stopped_trial = trials.pop();
    if is_exact
        && let Some(trial) = stopped_trial
        && trial.is_complete
        && let Some(baseline) = Baseline::new(plan, trial, horizon_ns)
    {
        return Ok(baseline);
    }

    let run = shell_quote(&recorded.directory.path().to_string_lossy());
    let message = format!(
        "cannot blame {run}: a rerun did not reproduce it exactly. Run `splitbrain replay {run}` \
         to see where it diverges and what has changed."
    );
    Err(FatalError::new(Exit::BadData, message))
}

/// Runs the continuations that the search asks for, until it ends or a limit or a signal stops it.
fn sample(
    baseline: &Baseline,
    program: &Program,
    may_stop_early: bool,
    limits: SearchLimits,
    executor: &mut Executor,
) -> Result<Samples, FatalError> {
    let search = TurningPointSearch::new(baseline.violation_point(), baseline.end());
    let has_violation_time = baseline.violation_ns().is_some();
    let horizon_ns = has_violation_time.then_some(baseline.horizon_ns);
    let mut narrowing = NarrowingSearch::new(search, horizon_ns);
    if may_stop_early {
        narrowing.start_tally = Some(Tally::default());
    }
    let mut samples = Samples {
        narrowing,
        other_failures: 0,
        discarded: 0,
        is_complete: false,
    };

    let progress = executor.reporter.progress("continuations");
    let mut runs = 0;
    while progress.elapsed() < limits.timeout {
        let batch = samples.narrowing.next_batch();
        let stop_ns = baseline.deadline_ns(samples.narrowing.tolerance_ns);
        samples.is_complete = batch.is_empty();

        let mut plans = Vec::new();
        for (point, number) in batch.iter().zip(runs..limits.max_runs) {
            let plan = baseline
                .continuation(*point, number, stop_ns)
                .map_err(RunError::from)?;
            plans.push(plan);
        }
        let trials = run_plans(plans, program, executor)?;
        if trials.is_empty() {
            break;
        }

        for (point, trial) in batch.iter().zip(&trials) {
            runs += 1;
            samples.record(*point, baseline.outcome(*point, trial));
        }
        progress.set_status(&format!("{runs} done, now at message {}", batch[0]));
    }
    Ok(samples)
}
