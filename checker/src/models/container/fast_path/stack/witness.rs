//! Finds a small set of stack values that block each other.

use super::elimination::Elimination;
use crate::linearizability::fast_path::minimize::minimize;
use crate::models::container::fast_path::empty_takes;
use crate::models::container::fast_path::interval_cover::IntervalCover;
use crate::models::container::fast_path::pairs::{Contradiction, ValueOps};
use crate::report::AnomalyKind;

/// Shrinks `values`, none of which can be eliminated, to a minimal set that block each other.
/// Returns the anomaly kind and their operations.
pub(super) fn minimal_contradiction(values: &[ValueOps]) -> Contradiction {
    let is_blocked = |subset: &[ValueOps]| !Elimination::run(subset, false).remaining().is_empty();
    let mut minimal = minimize(blocking_closure(values), is_blocked);
    minimal.sort_unstable_by_key(|value| value.put_call);
    let kind = if minimal.iter().any(|value| value.take.is_none()) {
        AnomalyKind::LostValue
    } else {
        AnomalyKind::OutOfOrder
    };
    (kind, minimal.iter().flat_map(ValueOps::ops).collect())
}

/// Returns a subset of `values` that cannot be eliminated regardless of the others. It consists of
/// one value and all values that transitively block its push or pop.
fn blocking_closure(values: &[ValueOps]) -> Vec<ValueOps> {
    let presence = empty_takes::presence_intervals(values);
    let blocker_count =
        |value: &ValueOps| find_blockers(value, &presence).map_or(usize::MAX, |chain| chain.len());
    // To keep the subset small, start from the value with the fewest blockers and the shortest
    // presence.
    let start = (0..values.len()).min_by_key(|at| {
        (
            blocker_count(&values[*at]),
            values[*at].take_call - values[*at].put_ret,
        )
    });
    let mut worklist: Vec<u32> = start.map(|at| at as u32).into_iter().collect();
    let mut is_visited = vec![false; values.len()];
    let mut visited = Vec::new();
    while let Some(at) = worklist.pop() {
        if !std::mem::replace(&mut is_visited[at as usize], true) {
            let value = values[at as usize];
            visited.push(value);
            worklist.extend(find_blockers(&value, &presence).unwrap_or_default());
        }
    }
    visited
}

/// Returns the indices of values whose presence intervals together cover the whole push or the
/// whole pop of `value`. Picks the shorter list if both are covered.
fn find_blockers(value: &ValueOps, presence: &IntervalCover) -> Option<Vec<u32>> {
    let push = presence
        .first_uncovered(value.put_call, value.put_ret)
        .err();
    let pop = value.take.and_then(|_| {
        presence
            .first_uncovered(value.take_call, value.take_ret)
            .err()
    });
    [push, pop].into_iter().flatten().min_by_key(Vec::len)
}
