//! Shrinks a failing plan to a smaller one that fails the same check. Histories are minimized
//! separately, by the checker.
//!
//! A [`Shrinker`] reduces each part of the plan in turn with
//! [`delta_debug`](checker::delta_debug()), and the caller runs the candidate plans. Every
//! reduction is stored in the plan, so the final plan reproduces the failure without the shrinker.
//!
//! - `step` defines the parts of a plan and how each is reduced.
//! - `size` measures a plan, for reports.
//! - `failure_signature` identifies the failure that a smaller run must reproduce.
//! - `premises` protects the parts of a scenario that the failed check depends on.
//! - [`report`] formats the result.
//! - `issued_ops` collects the operations that a run issued.

mod failure_signature;
mod issued_ops;
mod premises;
pub mod report;
pub(crate) mod runner;
mod size;
mod step;

use std::collections::BTreeSet;

use engine::plan::Plan;
use strum::VariantArray;

pub use failure_signature::{FailureSignature, NoFailureError};
pub use issued_ops::OperationCollector;
use premises::Premises;
pub use size::PlanSize;
use step::ShrinkStep;

/// Identifies an operation of the main phase by (client index, operation number).
pub type OperationId = (usize, u64);

/// The parts of a run that its plan does not list.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunTrace {
    /// The operations that were issued in the main phase.
    pub operations: Vec<OperationId>,
    /// The thread switches of exploration, as (ID, length in nanoseconds).
    pub switches: Vec<(u64, u64)>,
    /// The indices of the planned faults that never started.
    pub idle_faults: BTreeSet<usize>,
}

/// The outcome of running a candidate plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrialOutcome {
    /// The failure was reproduced.
    Reproduced(RunTrace),
    /// The failure was not reproduced.
    NotReproduced,
}

/// The total reduction achieved by one shrinking step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepSummary {
    /// The name of the part that was reduced.
    pub step: &'static str,
    /// The size of that part in the original plan.
    pub from: String,
    /// The size of that part in the smallest plan.
    pub to: String,
    /// Number of runs that the step used.
    pub runs: u32,
}

/// A search for the smallest plan that reproduces a failure.
#[derive(Debug)]
pub struct Shrinker {
    original: Plan,
    original_trace: RunTrace,
    best: Plan,
    trace: RunTrace,
    /// Hashes of the plans that did not reproduce the failure.
    passed: BTreeSet<[u8; 32]>,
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
            passed: BTreeSet::new(),
            runs: [0; ShrinkStep::VARIANTS.len()],
            is_cancelled: false,
            premises: Premises::default(),
        }
    }

    /// Restricts the search to plans in which a correct program would not show `failure`.
    #[must_use]
    pub fn for_failure(mut self, failure: &FailureSignature) -> Self {
        self.premises = Premises::of_check(&self.best, &failure.check);
        self
    }

    /// Repeats all steps until none of them reduces the plan further. Returns false if the search
    /// was cancelled first.
    ///
    /// `run` receives a candidate plan and the current state of the search. It runs the plan and
    /// returns the outcome, or returns `None` to cancel the search.
    pub fn shrink(&mut self, mut run: impl FnMut(&Plan, &Self) -> Option<TrialOutcome>) -> bool {
        loop {
            let before = self.best.clone();
            for (step_index, step) in ShrinkStep::VARIANTS.iter().enumerate() {
                let best = self.best.clone();
                let trace = self.trace.clone();
                step.reduce(&best, &trace, &mut |edit| {
                    self.try_candidate(edit(&self.best), step_index, &mut run)
                });
            }

            if self.is_cancelled {
                return false;
            }
            if self.best == before {
                return true;
            }
        }
    }

    /// Returns true if `plan` reproduces the failure, and then keeps it as the best plan.
    fn try_candidate(
        &mut self,
        plan: Plan,
        step_index: usize,
        run: &mut dyn FnMut(&Plan, &Self) -> Option<TrialOutcome>,
    ) -> bool {
        if plan == self.best {
            return true;
        }
        if self.is_cancelled
            || self.passed.contains(&plan_hash(&plan))
            || !self.premises.hold(&self.original, &plan)
        {
            return false;
        }

        let Some(outcome) = run(&plan, self) else {
            self.is_cancelled = true;
            return false;
        };
        self.runs[step_index] += 1;

        match outcome {
            // With fewer faults, fewer requests time out, and the clients get further.
            TrialOutcome::Reproduced(trace) if trace.operations.len() > self.max_operations() => {
                self.passed.insert(plan_hash(&plan));
                self.try_candidate(
                    plan.with_operations(&self.trace.operations),
                    step_index,
                    run,
                )
            }
            TrialOutcome::Reproduced(trace) => {
                self.best = plan;
                self.trace = trace;
                true
            }
            TrialOutcome::NotReproduced => {
                self.passed.insert(plan_hash(&plan));
                false
            }
        }
    }

    /// Returns the number of operations above which a failing candidate is not an improvement.
    #[must_use]
    pub fn max_operations(&self) -> usize {
        self.original_trace.operations.len()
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

    /// Returns a summary of each step that ran at least one plan.
    #[must_use]
    pub fn step_summaries(&self) -> Vec<StepSummary> {
        ShrinkStep::VARIANTS
            .iter()
            .copied()
            .zip(self.runs)
            .filter(|(_, runs)| *runs > 0)
            .map(|(step, runs)| StepSummary {
                step: step.into(),
                from: step.format_size(&self.original, &self.original_trace),
                to: step.format_size(&self.best, &self.trace),
                runs,
            })
            .collect()
    }
}

fn plan_hash(plan: &Plan) -> [u8; 32] {
    let text = serde_json::to_vec(plan).expect("plans are serializable");
    *blake3::hash(&text).as_bytes()
}

#[cfg(test)]
mod tests;
