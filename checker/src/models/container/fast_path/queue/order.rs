//! Builds the linearization of a valid queue history.

use std::cmp::Reverse;

use super::ContainerInput;
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::models::container::fast_path::pairs::ValueOps;

/// A value and its phase. The positions at which the queue is empty divide time into phases.
struct PhasedValue {
    /// The number of empty positions that precede the earliest possible take of the value.
    phase: usize,
    ops: ValueOps,
}

/// Returns a linearization in which values are put and taken in the same order, each as early as
/// possible.
///
/// `empty_at` holds, for each empty take, the position after which the queue is empty. Every value
/// that can be taken by such a position is taken by then.
pub(super) fn linearize<V>(input: &ContainerInput<'_, V>, empty_at: &[u32]) -> Vec<u32> {
    let mut phase_ends = empty_at.to_vec();
    phase_ends.sort_unstable();
    phase_ends.dedup();
    let phase_at = |position: u32| phase_ends.partition_point(|&end| end < position);

    let mut values: Vec<PhasedValue> = input
        .values
        .iter()
        .map(|value| PhasedValue {
            phase: phase_at(value.put_call.max(value.take_call)),
            ops: *value,
        })
        .collect();
    values.sort_by_key(|value| value.phase);

    // At the same position, the puts of a phase come first, then its takes, and then the empty
    // takes that end it. A phase therefore uses two ranks for each value, and one more.
    let mut points = LinearizationPoints::default();
    let mut put_at = 0;
    let mut taken_at = 0;
    let mut placed_count = 0;
    for group in values.chunk_by(|left, right| left.phase == right.phase) {
        let phase = group[0].phase;
        if phase > 0 {
            put_at = put_at.max(phase_ends[phase - 1]);
        }

        let first_rank = 2 * placed_count + phase;
        for (put_rank, value) in (first_rank..).zip(fifo_order(group)) {
            put_at = put_at.max(value.put_call);
            points.insert(put_at, put_rank, value.put);
            if let Some(take) = value.take {
                taken_at = taken_at.max(value.take_call).max(put_at);
                points.insert(taken_at, put_rank + group.len(), take);
            }
        }
        placed_count += group.len();
    }

    for (&empty_take, &position) in input.empty_takes.iter().zip(empty_at) {
        let phase = phase_at(position);
        let earlier_count = values.partition_point(|value| value.phase <= phase);
        points.insert(position, 2 * earlier_count + phase, empty_take);
    }
    points.into_order()
}

/// Returns an order in which the values can be both put and taken. The values must be free of FIFO
/// violations. Then either the value whose put must finish first or the value whose take must
/// finish first can always go next.
fn fifo_order(group: &[PhasedValue]) -> Vec<ValueOps> {
    // Both lists have their most urgent value at the end.
    let put_deadline = |value: &ValueOps| value.put_ret.min(value.take_ret);
    let mut by_put: Vec<usize> = (0..group.len()).collect();
    by_put.sort_unstable_by_key(|&index| Reverse(put_deadline(&group[index].ops)));
    let mut by_take = by_put.clone();
    by_take.sort_by_key(|&index| Reverse(group[index].ops.take_ret));

    let mut is_remaining = vec![true; group.len()];
    let mut order = Vec::with_capacity(group.len());
    while let Some(&first_in) = by_put.last()
        && let Some(&first_out) = by_take.last()
    {
        let must_wait = group[first_out].ops.take_ret < group[first_in].ops.take_call;
        let next = if must_wait { first_out } else { first_in };
        is_remaining[next] = false;
        order.push(group[next].ops);

        pop_placed(&mut by_put, &is_remaining);
        pop_placed(&mut by_take, &is_remaining);
    }
    order
}

/// Pops from `indices` until the last one is that of a remaining value.
fn pop_placed(indices: &mut Vec<usize>, is_remaining: &[bool]) {
    while indices.last().is_some_and(|&index| !is_remaining[index]) {
        indices.pop();
    }
}
