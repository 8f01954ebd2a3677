//! Shrinks a failing plan to a smaller one that fails the same check. Histories are minimized
//! separately, by the checker.
//!
//! A [`Shrinker`] reduces each part of the plan in turn with
//! [`delta_debug`](checker::delta_debug()), and the caller runs the candidate plans. Every
//! reduction is stored in the plan, so the final plan reproduces the failure without the shrinker.
//!
//! - `step` defines the parts of a plan and how each is reduced.
//! - `size` measures a plan, for reports.
//! - `target` identifies the failure that a smaller run must reproduce.
//! - `premises` protects the parts of a scenario that the failed check depends on.
//! - `trace` collects what a run has done.
//! - `candidates` runs plans, and keeps the files of the best one.
//! - `runner` searches thoroughly, for the command `shrink`.
//! - `quick` searches within a small budget, before a failure is reported. `work` is its measure.
//! - [`report`] formats the result.

mod candidates;
mod premises;
pub(crate) mod quick;
pub mod report;
pub(crate) mod runner;
mod size;
mod step;
mod target;
mod trace;
mod work;

use std::collections::BTreeMap;

use engine::plan::Plan;
use results::document::FaultFreeOutcome;
use strum::VariantArray;
use workloads::resolve_scenario;

use premises::Premises;
pub use size::PlanSize;
pub use step::ShrinkStep;
pub use target::Target;
pub use trace::{IssuedOp, OperationId, RunTrace, TraceCollector};

/// The outcome of running a candidate plan: its trace, if it has reproduced the failure.
pub type TrialOutcome = Result<RunTrace, Miss>;

/// The outcome of a candidate plan that has not reproduced the failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Miss {
    /// Every check has passed.
    Passed,
    /// The worst finding is another one.
    OtherFailure,
    /// The verdict is UNKNOWN.
    Undecided,
    /// The run would take too much work, so it was not started or not finished.
    Skipped,
}

/// A function that runs a candidate plan, given the state of the search. It returns `None` to
/// cancel the search.
type RunCandidate<'a> = &'a mut dyn FnMut(&Plan, &Shrinker) -> Option<TrialOutcome>;

/// The total reduction of one part of the plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepSummary {
    /// The name of the part that was reduced.
    pub step: &'static str,
    /// The size of that part in the original plan.
    pub from: String,
    /// The size of that part in the smallest plan.
    pub to: String,
    /// Number of runs that its steps used.
    pub runs: u32,
}

/// A search for the smallest plan that reproduces a failure.
#[derive(Debug)]
pub struct Shrinker {
    original: Plan,
    original_trace: RunTrace,
    best: Plan,
    trace: RunTrace,
    /// The outcomes of the plans that were rejected, by their hashes.
    misses: BTreeMap<[u8; 32], Miss>,
    /// Number of runs so far, by step.
    runs: [u32; ShrinkStep::VARIANTS.len()],
    /// Whether the caller cancelled the search.
    is_cancelled: bool,
    premises: Premises,
}

impl Shrinker {
    /// Creates a shrinker from a failing plan and the trace of its run.
    #[must_use]
    pub fn new(plan: Plan, trace: RunTrace) -> Self {
        Self {
            original: plan.clone(),
            original_trace: trace.clone(),
            best: plan,
            trace,
            misses: BTreeMap::new(),
            runs: [0; ShrinkStep::VARIANTS.len()],
            is_cancelled: false,
            premises: Premises::default(),
        }
    }

    /// Restricts the search to plans in which a correct program would not show `failure`.
    #[must_use]
    pub fn for_failure(mut self, failure: &Target) -> Self {
        self.premises = Premises::of_check(&self.best, &failure.check);
        self
    }

    /// Repeats all steps until none of them reduces the plan further. Returns false if the search
    /// was cancelled first.
    pub fn shrink(&mut self, run: RunCandidate<'_>) -> bool {
        loop {
            let before = self.best.clone();
            self.apply(ShrinkStep::VARIANTS, run);
            if self.is_cancelled || self.best == before {
                return !self.is_cancelled;
            }
        }
    }

    /// Lets the candidates of a server wait only for the scenario's own `recovery`, which a
    /// campaign has extended. Returns whether that is shorter. A correct server may then fail too,
    /// so [`Self::restore_recovery`] must follow.
    pub(super) fn shorten_recovery(&mut self) -> bool {
        let options = &mut self.best.options;
        let own_s =
            resolve_scenario(options).map_or(f64::MAX, |scenario| scenario.options.recovery);
        let is_shorter = self.best.layout.has_network && own_s < options.recovery;
        if is_shorter {
            options.recovery = own_s;
        }
        is_shorter
    }

    /// Gives the smallest plan its original `recovery` back. If it then no longer fails, returns
    /// false and starts again from the original plan.
    pub(super) fn restore_recovery(&mut self, run: RunCandidate<'_>) -> bool {
        let mut patient = self.best.clone();
        patient.options.recovery = self.original.options.recovery;
        let trace = if patient == self.original {
            None
        } else {
            run(&patient, self).and_then(Result::ok)
        };

        let is_confirmed = trace.is_some() || patient == self.original;
        (self.best, self.trace) = match trace {
            Some(trace) => (patient, trace),
            None => (self.original.clone(), self.original_trace.clone()),
        };
        is_confirmed
    }

    /// Applies each of `steps` once.
    pub fn apply(&mut self, steps: &[ShrinkStep], run: RunCandidate<'_>) {
        for &step in steps {
            let best = self.best.clone();
            let trace = self.trace.clone();
            step.reduce(&best, &trace, &mut |edit| {
                self.try_candidate(edit(&self.best), step, run)
            });
        }
    }

    /// Finds out whether the smallest run needs its faults, even if the search was cancelled.
    /// Returns `None` if the original run had none, or if there is no answer.
    pub fn test_without_faults(&mut self, run: RunCandidate<'_>) -> Option<FaultFreeOutcome> {
        if !self.original.has_faults() {
            return None;
        }
        if self.best.has_faults() {
            let was_cancelled = std::mem::take(&mut self.is_cancelled);
            self.apply(&[ShrinkStep::AllFaults], run);
            self.is_cancelled |= was_cancelled;
        }
        if !self.best.has_faults() {
            return Some(FaultFreeOutcome::SameFailure);
        }

        match self.misses.get(&plan_hash(&self.best.without_faults()))? {
            Miss::Passed => Some(FaultFreeOutcome::Passes),
            Miss::OtherFailure => Some(FaultFreeOutcome::OtherFailure),
            Miss::Undecided | Miss::Skipped => None,
        }
    }

    /// Returns true if `plan` reproduces the failure, and then keeps it as the best plan.
    fn try_candidate(&mut self, plan: Plan, step: ShrinkStep, run: RunCandidate<'_>) -> bool {
        if plan == self.best {
            return true;
        }
        if self.is_cancelled
            || self.misses.contains_key(&plan_hash(&plan))
            || !self.premises.hold(&self.original, &plan)
        {
            return false;
        }

        let Some(outcome) = run(&plan, self) else {
            self.is_cancelled = true;
            return false;
        };
        self.runs[step as usize] += 1;

        match outcome {
            // With fewer faults, fewer requests time out, and the clients get further.
            Ok(trace) if trace.operations.len() > self.max_operations() => {
                self.misses.insert(plan_hash(&plan), Miss::Undecided);
                let operations = self.trace.select(|_| true);
                self.try_candidate(plan.with_operations(&operations), step, run)
            }
            Ok(trace) => {
                self.best = plan;
                self.trace = trace;
                true
            }
            Err(Miss::Skipped) => false,
            Err(miss) => {
                self.misses.insert(plan_hash(&plan), miss);
                false
            }
        }
    }

    /// Returns the number of operations above which a failing candidate is not an improvement.
    #[must_use]
    pub fn max_operations(&self) -> usize {
        self.original_trace.operations.len()
    }

    /// Returns the share of the smallest run's rounds and operations that `candidate` keeps.
    fn share_kept(&self, candidate: &Plan) -> f64 {
        let omitted = &candidate.omitted_ops;
        let kept = self.trace.select(|op| !omitted.contains(op.id.0, op.id.1));
        let operations = kept.len() as f64 / self.trace.operations.len().max(1) as f64;
        let rounds = candidate.rounds.len().max(1) as f64 / self.trace.rounds.max(1) as f64;
        operations * rounds.min(1.0)
    }

    /// Returns the smallest failing plan found so far.
    #[must_use]
    pub fn best(&self) -> &Plan {
        &self.best
    }

    /// Returns the number of candidate plans that were run.
    #[must_use]
    pub fn run_count(&self) -> u32 {
        self.runs.iter().sum()
    }

    /// Returns the sizes of the original plan and of the smallest plan found so far.
    #[must_use]
    pub fn sizes(&self) -> (PlanSize, PlanSize) {
        let original = PlanSize::new(&self.original, self.original_trace.operations.len());
        let smallest = PlanSize::new(&self.best, self.trace.operations.len());
        (original, smallest)
    }

    /// Returns a summary for each part of the plan whose steps ran at least one candidate.
    #[must_use]
    pub fn step_summaries(&self) -> Vec<StepSummary> {
        let mut summaries: Vec<StepSummary> = Vec::new();
        for (step, runs) in ShrinkStep::VARIANTS.iter().zip(self.runs) {
            let part = step.part();
            match summaries.iter_mut().find(|summary| summary.step == part) {
                Some(summary) => summary.runs += runs,
                None => summaries.push(StepSummary {
                    step: part,
                    from: step.format_size(&self.original, &self.original_trace),
                    to: step.format_size(&self.best, &self.trace),
                    runs,
                }),
            }
        }

        summaries.retain(|summary| summary.runs > 0);
        summaries
    }
}

fn plan_hash(plan: &Plan) -> [u8; 32] {
    let text = results::json::to_line(plan).expect("plans are serializable");
    *blake3::hash(text.as_bytes()).as_bytes()
}

#[cfg(test)]
mod tests;
