//! Shrinks a failure before it is reported, within a budget in proportion to its run.
//!
//! The budget counts [`Work`], so a report is the same on every machine.

use std::path::Path;
use std::time::Instant;

use checker::report::AnomalyKind;
use engine::plan::Plan;
use results::VerdictDocument;
use results::document::{Reduction, with_bounded_texts};
use results::run_dir::{CANDIDATE_DIR, EventReader, SHRUNK_DIR, remove_result};

use super::candidates::{CandidateLimits, CandidateRunner, OutputDirs};
use super::work::Work;
use super::{Miss, ShrinkStep, Shrinker, Target, TraceCollector, TrialOutcome};
use crate::error::FatalError;
use crate::program::Program;
use crate::run::recorded_run::RecordedRun;
use crate::workers::Executor;

/// The work that a search may take, as a multiple of that of the run.
const WORK_PER_RUN: f64 = 2.0;
/// The work that the search may take however small the run is.
const MIN_WORK: f64 = 80.0;

/// The steps that keep few operations. They come first if the budget covers fewer than
/// [`WHOLE_CANDIDATES`] runs. Otherwise they come later, because they make nodes hard to remove.
const SMALLEST_STEPS: [ShrinkStep; 4] = [
    ShrinkStep::Witness,
    ShrinkStep::SingleOperation,
    ShrinkStep::Ends,
    ShrinkStep::Keys,
];
const WHOLE_CANDIDATES: f64 = 4.0;

/// The steps that remove what a reader would have to skip. Times do not make a report longer.
const STEPS: [ShrinkStep; 13] = [
    ShrinkStep::AllFaults,
    ShrinkStep::Nodes,
    ShrinkStep::FairSchedule,
    ShrinkStep::Witness,
    ShrinkStep::Prefix,
    ShrinkStep::Ends,
    ShrinkStep::Keys,
    ShrinkStep::Script,
    ShrinkStep::Functions,
    ShrinkStep::FaultKinds,
    ShrinkStep::Faults,
    ShrinkStep::Network,
    ShrinkStep::Operations,
];

/// The limits of one or more searches.
pub(crate) struct Budget {
    /// The work that is left for all of them.
    pub(crate) work: f64,
    /// The real time at which a search is abandoned, because work does not count computation.
    pub(crate) deadline: Option<Instant>,
}

impl Budget {
    /// Returns whether `run` is a failure that repeats exactly, and cheaply enough to be shrunk.
    pub(crate) fn covers(&self, run: &VerdictDocument) -> bool {
        let has_sockets = run.stats.links.is_some();
        Target::from_checks(&run.checks).is_some()
            && is_repeatable(run)
            && !has_sockets
            && run.stats.ops.invoked > 0
            && WORK_PER_RUN * work_of_one_round(run) <= self.work
    }
}

/// Returns whether a replay is identical, and does not take seconds to find an infinite loop.
fn is_repeatable(run: &VerdictDocument) -> bool {
    let mut anomalies = run.checks.iter().flat_map(|check| &check.anomalies);
    run.replayable && !anomalies.any(|anomaly| anomaly.kind == AnomalyKind::EndlessLoop)
}

/// Returns a number that is proportional to the work of bisecting the operations of `run`.
pub(crate) fn estimate_search(run: &VerdictDocument) -> f64 {
    work_of_one_round(run) * (run.stats.ops.invoked as f64 + 1.0).log2()
}

/// Estimates the work of the first candidate, which has a single round.
fn work_of_one_round(run: &VerdictDocument) -> f64 {
    let starts = run.nodes.len() as f64;
    starts + (Work::of(run).total() - starts) / run.stats.rounds.unwrap_or(1).max(1) as f64
}

/// Shrinks the failure of `run`, and adds the result to it and to its directory. After an error or
/// a signal, both stay as they were.
pub(crate) fn shrink_failure(
    run: &mut VerdictDocument,
    program: &Program,
    budget: &mut Budget,
    executor: &mut Executor,
) {
    match search(run, program, budget, executor) {
        Ok(reduction) => run.reduction = Some(Box::new(reduction)),
        Err(error) => {
            tracing::debug!(%error, "shrinking was abandoned");
            let _ = remove_result(&Path::new(&run.run_dir).join(SHRUNK_DIR));
        }
    }
}

fn search(
    run: &VerdictDocument,
    program: &Program,
    budget: &mut Budget,
    executor: &mut Executor,
) -> Result<Reduction, FatalError> {
    let dir = Path::new(&run.run_dir);
    let recorded = RecordedRun::open(dir)?;
    let mut collector = TraceCollector::new(&recorded.plan);
    for event in EventReader::open(&recorded.directory)? {
        collector.on_event(&event?);
    }

    let target = Target::from_checks(&run.checks).expect("the run has failed");
    let trace = collector.finish(&run.checks, run.failed_round());
    let mut shrinker = Shrinker::new(recorded.plan.clone(), trace).for_failure(&target);
    let mut trials = Trials {
        runner: CandidateRunner {
            executor,
            program,
            dirs: OutputDirs::new(dir.join(SHRUNK_DIR), dir.join(CANDIDATE_DIR))?,
            target,
            deadline: budget.deadline,
        },
        work: 0.0,
        best_work: Work::of(run),
        smallest: None,
        is_stopped: false,
    };

    let limit = (WORK_PER_RUN * trials.best_work.total()).max(MIN_WORK);
    let limit = limit.min(budget.work);
    trials.apply(&mut shrinker, &[ShrinkStep::Rounds], limit);
    if WHOLE_CANDIDATES * trials.best_work.total() > limit {
        trials.apply(&mut shrinker, &SMALLEST_STEPS, limit);
    }
    trials.apply(&mut shrinker, &STEPS, limit);
    let without_faults =
        shrinker.test_without_faults(&mut |plan, state| trials.run(plan, state, limit));
    budget.work -= trials.work;
    trials.runner.executor.check_signal()?;

    let (original, smallest) = shrinker.sizes();
    let reduction = Reduction {
        smallest: with_bounded_texts(trials.smallest),
        original_ops: original.operations,
        ops: smallest.operations,
        without_faults,
    };
    let mut stored = recorded.directory.read_verdict()?;
    stored.run_dir.clone_from(&run.run_dir);
    stored.replay.clone_from(&run.replay);
    stored.reduction = Some(Box::new(reduction.clone()));
    recorded.directory.write_verdict(&stored)?;
    Ok(reduction)
}

/// The candidates of one search.
struct Trials<'a> {
    runner: CandidateRunner<'a>,
    /// The work so far.
    work: f64,
    /// The work of the smallest failing run so far.
    best_work: Work,
    smallest: Option<VerdictDocument>,
    /// Whether a run failed to start, reached a limit or looped. Further runs may do the same.
    is_stopped: bool,
}

impl Trials<'_> {
    /// Applies `steps`, and skips the candidates that would take the work beyond `limit`.
    fn apply(&mut self, shrinker: &mut Shrinker, steps: &[ShrinkStep], limit: f64) {
        shrinker.apply(steps, &mut |plan, state| {
            let left = limit - self.work - plan.layout.ids.len() as f64;
            if left <= 0.0 {
                return None;
            }
            // A candidate that passes runs to its end, unlike many that fail.
            let likely_traffic = WORK_PER_RUN * self.best_work.traffic;
            if likely_traffic * state.share_kept(plan) > left {
                return Some(Err(Miss::Skipped));
            }

            // A smaller plan can cause far more traffic, and must leave work for the others.
            self.run(plan, state, likely_traffic.clamp(left / 2.0, left))
        });
    }

    /// Runs a candidate, and abandons it once its messages amount to the work `max_traffic`.
    fn run(&mut self, plan: &Plan, state: &Shrinker, max_traffic: f64) -> Option<TrialOutcome> {
        let is_interrupted = self.runner.executor.signal_exit().is_some();
        if self.is_stopped || is_interrupted || self.runner.is_out_of_time() {
            return None;
        }

        let limits = CandidateLimits {
            operations: state.max_operations(),
            messages: Some(Work::messages_in(max_traffic)),
        };
        let Ok(run) = self.runner.try_candidate(plan, "shrinking", limits) else {
            self.is_stopped = true;
            return None;
        };
        let work = Work::of(&run.verdict);
        tracing::debug!(work = work.total(), "ran a candidate");
        self.work += work.total();
        self.is_stopped = run.outcome != Err(Miss::Skipped) && !is_repeatable(&run.verdict);

        if Path::new(&run.verdict.run_dir) == self.runner.dirs.best {
            self.best_work = work;
            self.smallest = Some(run.verdict);
        }
        Some(run.outcome)
    }
}
