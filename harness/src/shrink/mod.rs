//! Shrinks a plan to a smaller one that fails the same check. A history is shrunk to its witness by
//! the checker's `judge::minimize`.
//!
//! A [`Shrinker`] reduces one part of the plan after the other by
//! [`delta_debug`](checker::delta_debug()); the caller runs the plans. Every reduction is stored in
//! the plan, so the last plan that failed can be run by itself.
//!
//! - `step`: the parts of a plan, and how each is reduced.
//! - `size`: the size of a plan, for reports.
//! - `target`: the failure that a smaller run must reproduce.
//! - `issued`: the operations that a run issued.

mod issued;
mod size;
mod step;
mod target;

use std::collections::BTreeSet;

use crate::plan::Plan;
pub use issued::Issued;
pub use size::Size;
use step::Step;
pub use target::Target;

/// An operation of the main phase: the index of its client, and its number there.
pub type Operation = (usize, u64);

/// Result of running a plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trial {
    /// The same check failed in the same way; these operations were issued in the main phase.
    Fails(Vec<Operation>),
    /// The failure was not reproduced.
    Passes,
}

/// Result of one step of shrinking.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    /// The part that was reduced.
    pub step: &'static str,
    /// Its size before.
    pub from: String,
    /// Its size after.
    pub to: String,
    /// Number of runs.
    pub runs: u32,
}

/// The search for a smaller plan.
#[derive(Debug)]
pub struct Shrinker {
    first: (Plan, usize),
    best: Plan,
    operations: Vec<Operation>,
    /// Hashes of plans that passed.
    passed: BTreeSet<[u8; 32]>,
    /// Number of runs so far, by step.
    runs: [u32; Step::ALL.len()],
    /// Whether the caller ended the search.
    is_stopped: bool,
}

impl Shrinker {
    /// Begins with a plan that fails, and the operations issued in its run.
    #[must_use]
    pub fn new(plan: Plan, operations: Vec<Operation>) -> Self {
        Self {
            first: (plan.clone(), operations.len()),
            best: plan,
            operations,
            passed: BTreeSet::new(),
            runs: [0; Step::ALL.len()],
            is_stopped: false,
        }
    }

    /// Repeats all steps until none reduces anything. `run` runs a plan, given the search so far,
    /// or ends the search by `None`. Returns whether the search came to its end.
    pub fn shrink(&mut self, mut run: impl FnMut(&Plan, &Self) -> Option<Trial>) -> bool {
        loop {
            let before = self.best.clone();
            for (at, step) in Step::ALL.into_iter().enumerate() {
                let (best, operations) = (self.best.clone(), self.operations.clone());
                step.reduce(&best, &operations, &mut |edit| {
                    self.fails(edit(&self.best), at, &mut run)
                });
            }
            if self.is_stopped || self.best == before {
                return !self.is_stopped;
            }
        }
    }

    /// Whether a plan fails; then it is the best.
    fn fails(
        &mut self,
        plan: Plan,
        step: usize,
        run: &mut dyn FnMut(&Plan, &Self) -> Option<Trial>,
    ) -> bool {
        if self.is_stopped || plan == self.best || self.passed.contains(&hash(&plan)) {
            return plan == self.best;
        }
        let trial = run(&plan, self);
        self.is_stopped = trial.is_none();
        self.runs[step] += u32::from(trial.is_some());
        match trial {
            Some(Trial::Fails(operations)) => {
                (self.best, self.operations) = (plan, operations);
                true
            }
            Some(Trial::Passes) => {
                self.passed.insert(hash(&plan));
                false
            }
            None => false,
        }
    }

    /// The smallest plan so far that fails.
    #[must_use]
    pub fn best(&self) -> &Plan {
        &self.best
    }

    /// Number of plans that were run.
    #[must_use]
    pub fn runs(&self) -> u32 {
        self.runs.iter().sum()
    }

    /// Size of the run before and after.
    #[must_use]
    pub fn sizes(&self) -> (Size, Size) {
        let (plan, operations) = &self.first;
        (
            Size::of(plan, *operations),
            Size::of(&self.best, self.operations.len()),
        )
    }

    /// Results of all steps that needed runs.
    #[must_use]
    pub fn table(&self) -> Vec<Row> {
        let tried = Step::ALL.into_iter().zip(self.runs);
        let (first, operations) = &self.first;
        tried
            .filter(|(_, runs)| *runs > 0)
            .map(|(step, runs)| Row {
                step: step.name(),
                from: step.measure(first, *operations),
                to: step.measure(&self.best, self.operations.len()),
                runs,
            })
            .collect()
    }
}

fn hash(plan: &Plan) -> [u8; 32] {
    let text = serde_json::to_vec(plan).unwrap_or_default();
    *blake3::hash(&text).as_bytes()
}

#[cfg(test)]
mod tests;
