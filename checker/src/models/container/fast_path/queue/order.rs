//! Builds the linearization of a valid queue history.

use std::cmp::Reverse;

use super::ContainerInput;
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::models::container::fast_path::pairs::ValueOps;

/// Returns a linearization in which values are put and taken in the same order, each as early as
/// possible.
///
/// `empty_at` holds, for each empty take, the position after which the queue is empty. Every value
/// that can be taken by such a position is taken by then.
pub(super) fn linearize<V>(input: &ContainerInput<'_, V>, empty_at: &[u32]) -> Vec<u32> {
    let mut empty = empty_at.to_vec();
    empty.sort_unstable();
    empty.dedup();
    // Counts the positions in `empty` that precede the earliest possible take of a value.
    let after = |value: &ValueOps| {
        let earliest = value.put_call.max(value.take_call);
        empty.partition_point(|position| *position < earliest)
    };
    let mut values: Vec<(usize, ValueOps)> = input
        .values
        .iter()
        .map(|value| (after(value), *value))
        .collect();
    values.sort_by_key(|(after, _)| *after);
    let mut points = LinearizationPoints::default();
    let (mut put_at, mut taken_at) = (0, 0);
    let mut start = 0;
    for group in values.chunk_by(|one, other| one.0 == other.0) {
        let (emptied, end) = (group[0].0, start + group.len());
        if let Some(last) = emptied.checked_sub(1) {
            put_at = put_at.max(empty[last]);
        }
        // At the same position, puts precede takes.
        for (at, value) in (start..).zip(fifo_order(group)) {
            put_at = put_at.max(value.put_call);
            points.insert(put_at, start + at + emptied, value.put);
            if let Some(take) = value.take {
                taken_at = taken_at.max(value.take_call).max(put_at);
                points.insert(taken_at, end + at + emptied, take);
            }
        }
        start = end;
    }
    for (empty_take, position) in input.empty_takes.iter().zip(empty_at) {
        let emptied = empty.partition_point(|empty| empty < position);
        let before = values.partition_point(|(after, _)| *after <= emptied);
        points.insert(*position, 2 * before + emptied, *empty_take);
    }
    points.into_order()
}

/// Returns an order in which the values can be both put and taken. The values must be free of FIFO
/// violations. Then either the value whose put must finish first or the value whose take must
/// finish first can always go next.
fn fifo_order(group: &[(usize, ValueOps)]) -> Vec<ValueOps> {
    let put_deadline = |value: &ValueOps| value.put_ret.min(value.take_ret);
    let mut by_put: Vec<usize> = (0..group.len()).collect();
    by_put.sort_unstable_by_key(|at| Reverse(put_deadline(&group[*at].1)));
    let mut by_take = by_put.clone();
    by_take.sort_by_key(|at| Reverse(group[*at].1.take_ret));
    let mut is_remaining = vec![true; group.len()];
    let mut order = Vec::with_capacity(group.len());
    loop {
        by_put.truncate(
            by_put
                .iter()
                .rposition(|at| is_remaining[*at])
                .map_or(0, |last| last + 1),
        );
        by_take.truncate(
            by_take
                .iter()
                .rposition(|at| is_remaining[*at])
                .map_or(0, |last| last + 1),
        );
        let (Some(&first_in), Some(&first_out)) = (by_put.last(), by_take.last()) else {
            return order;
        };
        let must_wait = group[first_out].1.take_ret < group[first_in].1.take_call;
        let next = if must_wait { first_out } else { first_in };
        is_remaining[next] = false;
        order.push(group[next].1);
    }
}
