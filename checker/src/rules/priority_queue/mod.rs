//! Priority queues with distinct values: a take returns the greatest.
//!
//! A value is certainly present from the completion of its put to the invocation of its take. It
//! can be taken only at a moment at which no greater value is certainly present. This is
//! sufficient: other greater values can be put later or taken earlier, and lesser ones do not
//! matter. So values are judged from the greatest to the least, and each then covers the interval
//! in which it is certainly present.
//!
//! Source: Lee and Mathur, *Efficient decrease-and-conquer linearizability monitoring* (OOPSLA
//! 2025), who remove the least value first. Takes that find nothing and indeterminate operations
//! are ours. Takes `O(n log n)` time and `O(n)` memory for n operations.

#[cfg(test)]
mod tests;

use std::hash::Hash;

use super::container_rule::{Due, Input, Rule};
use super::containers;
use super::linearization_points::LinearizationPoints;
use super::pairs::{Contradiction, Value};
use super::segments::Segments;
use super::soonest::Soonest;
use super::{Kind, Ruling, empties};
use crate::model::ContainerOp;
use crate::timed::{NEVER, Timed};

/// Judges operations sorted by invocation. Returns `None`, which leaves them to the search, when a
/// value was put twice, when an operation peeked, or when too much depends on which values
/// indeterminate takes removed.
#[must_use]
pub(crate) fn judge<V: Copy + Ord + Hash>(
    ops: &[Timed<ContainerOp<V>>],
    with_order: bool,
) -> Option<Ruling<ContainerOp<V>>> {
    containers::judge::<V, Greatest>(ops, with_order)
}

struct Greatest;

impl<V: Copy + Ord> Rule<V> for Greatest {
    fn decide(input: &Input<'_, V>) -> Result<Vec<u32>, Contradiction> {
        let empty_at = empties::linearization_points(input.values, input.nothing, input.ops)?;
        let values = greatest_first(input);
        let values: Vec<Value> = values.iter().map(|at| input.values[*at as usize]).collect();
        let taken = taken(&values)?;
        Ok(if input.with_order {
            linearization(input, &values, &taken, &empty_at)
        } else {
            Vec::new()
        })
    }

    /// The deadline is the take of any lesser value that certainly took effect after the put, or
    /// that completed after it.
    fn due(input: &Input<'_, V>, certainly: bool) -> Vec<Due> {
        let since = |value: &Value| match certainly {
            true => earliest(value),
            false => value.take_ret,
        };
        let mut lesser = Soonest::at(input.values.iter().map(since));
        let mut due = Vec::new();
        for at in greatest_first(input).into_iter().rev() {
            let value = &input.values[at as usize];
            if value.take.is_some() {
                lesser.add(since(value), value.take_ret, at);
            } else if let Some((before, other)) = lesser.from(value.put_ret) {
                due.push(Due {
                    lost: at,
                    before,
                    other,
                });
            }
        }
        due
    }

    fn precedes(input: &Input<'_, V>, lost: &Value, other: &Value) -> bool {
        value(input, other) < value(input, lost) && lost.put_ret <= earliest(other)
    }

    fn passed(lost: &Value, other: &Value) -> Contradiction {
        let ops = other.take.into_iter().chain([lost.put, other.put]);
        (Kind::NotGreatest, ops.collect())
    }
}

/// The first position just after which a value can be taken.
fn earliest(value: &Value) -> u32 {
    value.put_call.max(value.take_call)
}

fn linearization<V>(
    input: &Input<'_, V>,
    values: &[Value],
    taken: &[u32],
    empty_at: &[u32],
) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    let count = values.len();
    for (place, (value, position)) in values.iter().zip(taken).enumerate() {
        let put_at = value.put_ret.saturating_sub(1).min(*position);
        // At one position: takes from the greatest value to the least, takes that found nothing,
        // puts.
        let put_place = match value.take {
            Some(take) => {
                points.place(*position, 2 * place + 1, take);
                if put_at == *position {
                    2 * place
                } else {
                    2 * count + 1
                }
            }
            None => 2 * count + 1,
        };
        points.place(put_at, put_place, value.put);
    }
    for (find, position) in input.nothing.iter().zip(empty_at) {
        points.place(*position, 2 * count, *find);
    }
    points.order()
}

fn value<V: Copy>(input: &Input<'_, V>, value: &Value) -> Option<V> {
    match input.ops[value.put as usize].op {
        ContainerOp::Put(value) => Some(value),
        _ => None,
    }
}

/// Indices of the values, from the greatest to the least.
fn greatest_first<V: Copy + Ord>(input: &Input<'_, V>) -> Vec<u32> {
    let values = (0..).zip(input.values);
    let mut values: Vec<(Option<V>, u32)> = values.map(|(at, of)| (value(input, of), at)).collect();
    values.sort_unstable_by_key(|(value, _)| std::cmp::Reverse(*value));
    values.into_iter().map(|(_, at)| at).collect()
}

/// The earliest linearization point of each take, just after this position. `NEVER` for values that
/// were not taken.
fn taken(values: &[Value]) -> Result<Vec<u32>, Contradiction> {
    let stays = values.iter().filter(|value| value.stays());
    let ends = stays.flat_map(|value| [value.put_ret, value.take_call]);
    let segments = Segments::between(ends.collect());
    let mut free = Free::new(segments.count());
    let mut taken = Vec::with_capacity(values.len());
    for (place, value) in values.iter().enumerate() {
        let mut position = NEVER;
        if value.take.is_some() {
            let earliest = earliest(value);
            let segment = free.from(segments.at(earliest));
            position = segments.first(segment).max(earliest);
            // An indeterminate take need not have removed this value.
            if position >= value.take_ret && value.take_ret != NEVER {
                return Err(passed(&values[..place], value));
            }
        }
        taken.push(position);
        if value.stays() {
            free.cover(segments.at(value.put_ret), segments.at(value.take_call));
        }
    }
    Ok(taken)
}

/// A value that was taken although greater ones were certainly present.
fn passed(greater: &[Value], value: &Value) -> Contradiction {
    let chain = empties::stays(greater).free(earliest(value), value.take_ret);
    let mut concerned: Vec<u32> = value.take.into_iter().collect();
    for at in chain.err().unwrap_or_default() {
        concerned.extend(greater[at as usize].ops());
    }
    concerned.push(value.put);
    (Kind::NotGreatest, concerned)
}

/// Segments of time in which nothing is certainly there.
struct Free {
    /// A disjoint-set forest: for every covered segment a later one, with no free one in between.
    next: Vec<u32>,
}

impl Free {
    fn new(count: usize) -> Self {
        let next = (0..=count as u32).collect();
        Self { next }
    }

    /// The first free segment from this one on.
    fn from(&mut self, segment: usize) -> usize {
        let mut found = segment;
        while self.next[found] as usize != found {
            found = self.next[found] as usize;
        }
        let mut at = segment;
        while at != found {
            at = std::mem::replace(&mut self.next[at], found as u32) as usize;
        }
        found
    }

    /// Marks the segments of a range, exclusive of its end, as covered.
    fn cover(&mut self, from: usize, until: usize) {
        let mut at = self.from(from);
        while at < until {
            self.next[at] = at as u32 + 1;
            at = self.from(at + 1);
        }
    }
}
