//! Unordered queues (bags) with distinct values: every value is taken at most once, in any order.
//!
//! A history is not linearizable if a value is taken that was never put, or twice, or before its
//! put, or if a take finds nothing although at every moment some value was certainly present: the
//! aspects VFresh, VRepet and VWit of Henzinger, Sezgin and Vafeiadis, *Aspect-oriented
//! linearizability proofs* (CONCUR 2013), without the order. Takes `O(n log n)` time and `O(n)`
//! memory for n operations.

#[cfg(test)]
mod tests;

use std::hash::Hash;

use super::container_rule::{Input, Rule};
use super::containers;
use super::linearization_points::LinearizationPoints;
use super::pairs::Contradiction;
use super::{Ruling, empties};
use crate::model::ContainerOp;
use crate::timed::Timed;

/// Judges operations sorted by invocation. Returns `None`, which leaves them to the search, when a
/// value was put twice or an operation peeked.
#[must_use]
pub(crate) fn judge<V: Copy + Eq + Hash>(
    ops: &[Timed<ContainerOp<V>>],
    with_order: bool,
) -> Option<Ruling<ContainerOp<V>>> {
    containers::judge::<V, Bag>(ops, with_order)
}

struct Bag;

impl<V> Rule<V> for Bag {
    fn decide(input: &Input<'_, V>) -> Result<Vec<u32>, Contradiction> {
        let empty_at = empties::linearization_points(input.values, input.nothing, input.ops)?;
        Ok(if input.with_order {
            linearization(input, &empty_at)
        } else {
            Vec::new()
        })
    }
}

fn linearization<V>(input: &Input<'_, V>, empty_at: &[u32]) -> Vec<u32> {
    // Puts take effect as late, and takes as early, as possible.
    let mut points = LinearizationPoints::default();
    for value in input.values {
        let Some(take) = value.take else {
            points.place(value.put_ret - 1, 4, value.put);
            continue;
        };
        if value.stays() {
            points.place(value.put_ret - 1, 4, value.put);
            points.place(value.take_call, 0, take);
        } else {
            let both = value.put_call.max(value.take_call);
            points.place(both, 1, value.put);
            points.place(both, 2, take);
        }
    }
    for (find, position) in input.nothing.iter().zip(empty_at) {
        points.place(*position, 3, *find);
    }
    points.order()
}
