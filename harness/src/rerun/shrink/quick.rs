//! Shrinks a failure before it is reported, within a small budget.
//!
//! The budget counts work, which follows from the events of a run. A report is therefore the same
//! on every machine. The unit of work is the start of one process.

use std::path::Path;
use std::time::Instant;

use checker::report::AnomalyKind;
use engine::plan::Plan;
use results::VerdictDocument;
use results::document::{Reduction, with_bounded_texts};
use results::run_dir::{CANDIDATE_DIR, EventReader, SHRUNK_DIR, remove_result};

use super::candidates::{CandidateRunner, OutputDirs};
use super::{ShrinkStep, Shrinker, Target, TraceCollector, TrialOutcome};
use crate::error::FatalError;
use crate::program::Program;
use crate::run::recorded_run::RecordedRun;
use crate::workers::Executor;

/// The work that one failure may take.
pub(crate) const WORK_PER_FAILURE: f64 = 80.0;

/// The messages and the virtual seconds that cost about as much as starting a small program.
const MESSAGES_PER_UNIT: f64 = 500.0;
const NODE_SECONDS_PER_UNIT: f64 = 50.0;

/// The steps that remove what a reader would have to skip. Times do not make a report longer.
const STEPS: [ShrinkStep; 14] = [
    ShrinkStep::Rounds,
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
    /// The work that is left.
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
            && 2.0 * work_of_one_round(run) <= self.work.min(WORK_PER_FAILURE)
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
    starts + (work_of(run) - starts) / run.stats.rounds.unwrap_or(1).max(1) as f64
}

fn work_of(run: &VerdictDocument) -> f64 {
    let starts: u32 = run.nodes.iter().map(|node| node.starts.max(1)).sum();
    // A run whose clients pause skips most of its time.
    let has_pauses = !run.options["max_idle"].is_null();
    let busy_s = run.stats.virtual_s.filter(|_| !has_pauses);
    let node_seconds = run.nodes.len() as f64 * busy_s.unwrap_or(0.0);
    f64::from(starts)
        + run.stats.messages.all as f64 / MESSAGES_PER_UNIT
        + node_seconds / NODE_SECONDS_PER_UNIT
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
        smallest: None,
        is_stopped: false,
    };

    let limit = budget.work.min(WORK_PER_FAILURE);
    shrinker.apply(&STEPS, &mut |plan, state| {
        let may_continue = trials.work < limit;
        may_continue.then(|| trials.run(plan, state))?
    });
    let without_faults = shrinker.test_without_faults(&mut |plan, state| trials.run(plan, state));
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
    smallest: Option<VerdictDocument>,
    /// Whether a run failed to start, reached a limit or looped. Further runs may do the same.
    is_stopped: bool,
}

impl Trials<'_> {
    fn run(&mut self, plan: &Plan, state: &Shrinker) -> Option<TrialOutcome> {
        let is_interrupted = self.runner.executor.signal_exit().is_some();
        if self.is_stopped || is_interrupted || self.runner.is_out_of_time() {
            return None;
        }

        let max_operations = state.max_operations();
        let Ok(run) = self.runner.try_candidate(plan, "shrinking", max_operations) else {
            self.is_stopped = true;
            return None;
        };
        self.work += work_of(&run.verdict);
        self.is_stopped = !is_repeatable(&run.verdict);

        if Path::new(&run.verdict.run_dir) == self.runner.dirs.best {
            self.smallest = Some(run.verdict);
        }
        Some(run.outcome)
    }
}
