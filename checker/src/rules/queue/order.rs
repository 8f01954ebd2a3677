//! A linearization of a queue.

use std::cmp::Reverse;

use super::Input;
use crate::rules::linearization_points::LinearizationPoints;
use crate::rules::pairs::Value;

/// Values are put and taken in one order, each as early as possible. `empty_at` are the positions
/// just after which the queue is empty: all values that can be taken by then are.
pub(super) fn linearization<V>(input: &Input<'_, V>, empty_at: &[u32]) -> Vec<u32> {
    let mut empty = empty_at.to_vec();
    empty.sort_unstable();
    empty.dedup();
    // Number of these positions that precede a value.
    let after = |value: &Value| {
        let earliest = value.put_call.max(value.take_call);
        empty.partition_point(|position| *position < earliest)
    };
    let mut values: Vec<(usize, Value)> = input
        .values
        .iter()
        .map(|value| (after(value), *value))
        .collect();
    values.sort_by_key(|(after, _)| *after);
    let mut points = LinearizationPoints::default();
    let (mut put_at, mut taken_at) = (0, 0);
    let mut begin = 0;
    for group in values.chunk_by(|one, other| one.0 == other.0) {
        let (emptied, end) = (group[0].0, begin + group.len());
        if let Some(last) = emptied.checked_sub(1) {
            put_at = put_at.max(empty[last]);
        }
        // At one position puts precede takes.
        for (at, value) in (begin..).zip(in_one_order(group)) {
            put_at = put_at.max(value.put_call);
            points.place(put_at, begin + at + emptied, value.put);
            if let Some(take) = value.take {
                taken_at = taken_at.max(value.take_call).max(put_at);
                points.place(taken_at, end + at + emptied, take);
            }
        }
        begin = end;
    }
    for (find, position) in input.nothing.iter().zip(empty_at) {
        let emptied = empty.partition_point(|empty| empty < position);
        let before = values.partition_point(|(after, _)| *after <= emptied);
        points.place(*position, 2 * before + emptied, *find);
    }
    points.order()
}

/// An order in which the values may have been put and taken. No two of them contradict each other.
/// So of the value put first and the value taken first, one need not wait for any other.
fn in_one_order(group: &[(usize, Value)]) -> Vec<Value> {
    let is_in = |value: &Value| value.put_ret.min(value.take_ret);
    let mut by_put: Vec<usize> = (0..group.len()).collect();
    by_put.sort_unstable_by_key(|at| Reverse(is_in(&group[*at].1)));
    let mut by_take = by_put.clone();
    by_take.sort_by_key(|at| Reverse(group[*at].1.take_ret));
    let mut is_left = vec![true; group.len()];
    let mut order = Vec::with_capacity(group.len());
    loop {
        by_put.truncate(
            by_put
                .iter()
                .rposition(|at| is_left[*at])
                .map_or(0, |last| last + 1),
        );
        by_take.truncate(
            by_take
                .iter()
                .rposition(|at| is_left[*at])
                .map_or(0, |last| last + 1),
        );
        let (Some(&first_in), Some(&first_out)) = (by_put.last(), by_take.last()) else {
            return order;
        };
        let waits = group[first_out].1.take_ret < group[first_in].1.take_call;
        let next = if waits { first_out } else { first_in };
        is_left[next] = false;
        order.push(group[next].1);
    }
}
