//! Minimizes the witnesses of fast paths with delta debugging.

use super::Witness;
use crate::budget::Budget;
use crate::delta_debug::delta_debug;
use crate::history::TimedOp;

/// The step budget for one minimization, roughly 100 ms.
const MAX_STEPS: u64 = 10_000_000;

/// Shrinks `items` to a subset that still `fails`. Unless the step budget runs out, no single item
/// can be removed from the result.
pub(crate) fn minimize<T: Clone>(items: Vec<T>, fails: impl Fn(&[T]) -> bool) -> Vec<T> {
    Budget::DEFAULT.with_step_limit(MAX_STEPS, |budget| delta_debug(items, budget, fails))
}

impl<O: Clone> Witness<O> {
    /// Shrinks `candidates`, a subset of `all`, to a minimal witness whose operation indices refer
    /// to `all`.
    ///
    /// `find_witness` returns a witness for a subset if the subset is contradictory regardless of
    /// the omitted operations. Returns `None` if no such subset is found.
    pub(crate) fn from_candidates(
        all: &[TimedOp<O>],
        candidates: Vec<TimedOp<O>>,
        find_witness: impl Fn(&[TimedOp<O>]) -> Option<Self>,
    ) -> Option<Self> {
        let kept = minimize(candidates, |subset| find_witness(subset).is_some());
        let mut witness = find_witness(&kept)?;
        for op in &mut witness.ops {
            let call = kept[*op as usize].call;
            *op = all.partition_point(|timed| timed.call < call) as u32;
        }
        Some(witness)
    }
}
