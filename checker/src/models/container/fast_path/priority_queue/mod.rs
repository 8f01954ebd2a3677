//! Fast path for priority queues of distinct values, where a take returns the greatest value.
//!
//! A value is definitely present from the completion of its put to the invocation of its take. It
//! can be taken only when no greater value is definitely present. This condition is also
//! sufficient, because the other greater values can be put later or taken earlier, and smaller
//! values do not matter. The algorithm checks values in descending order and marks the interval in
//! which each is definitely present as covered.
//!
//! Source: Lee and Mathur, *Efficient decrease-and-conquer linearizability monitoring* (OOPSLA
//! 2025), who remove the smallest value first. This module adds empty takes and indeterminate
//! operations. Takes `O(n log n)` time and `O(n)` memory for n operations.

#[cfg(test)]
mod tests;

use std::hash::Hash;

use super::empty_takes;
use super::interface::{ContainerFastPath, ContainerInput, Deadline};
use super::pairs::{Contradiction, ValueOps};
use super::segments::Segments;
use super::suffix_min::SuffixMinTree;
use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::FastPathResult;
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::models::container::spec::ContainerOp;
use crate::report::AnomalyKind;

/// Checks whether `ops`, sorted by invocation, are linearizable. Builds the linearization only if
/// `with_order` is set.
///
/// Returns `None`, so that the caller falls back to the search, if a value was put twice, an
/// operation is a peek, or the result depends on which values the indeterminate takes removed.
#[must_use]
pub(crate) fn check<V: Copy + Ord + Hash>(
    ops: &[TimedOp<ContainerOp<V>>],
    with_order: bool,
) -> Option<FastPathResult<ContainerOp<V>>> {
    super::check::<V, PriorityQueue>(ops, with_order)
}

struct PriorityQueue;

impl<V: Copy + Ord> ContainerFastPath<V> for PriorityQueue {
    fn decide(input: &ContainerInput<'_, V>) -> Result<Vec<u32>, Contradiction> {
        let empty_at =
            empty_takes::linearization_points(input.values, input.empty_takes, input.ops)?;
        let values = descending_indices(input);
        let values: Vec<ValueOps> = values.iter().map(|at| input.values[*at as usize]).collect();
        let take_positions = earliest_take_positions(&values)?;
        Ok(if input.with_order {
            linearize(input, &values, &take_positions, &empty_at)
        } else {
            Vec::new()
        })
    }

    /// For each value that no take returned, computes the time by which an indeterminate take has
    /// to remove it: before the first later take of a smaller value. If `definite`, a take is later
    /// only if it certainly takes effect after the put. Otherwise it only has to complete after it.
    fn deadlines(input: &ContainerInput<'_, V>, definite: bool) -> Vec<Deadline> {
        let since = |value: &ValueOps| match definite {
            true => earliest_take(value),
            false => value.take_ret,
        };
        let mut smaller = SuffixMinTree::new(input.values.iter().map(since));
        let mut deadlines = Vec::new();
        for at in descending_indices(input).into_iter().rev() {
            let value = &input.values[at as usize];
            if value.take.is_some() {
                smaller.insert(since(value), value.take_ret, at);
            } else if let Some((before, other)) = smaller.suffix_min(value.put_ret) {
                deadlines.push(Deadline {
                    lost: at,
                    before,
                    other,
                });
            }
        }
        deadlines
    }

    fn precedes(input: &ContainerInput<'_, V>, lost: &ValueOps, other: &ValueOps) -> bool {
        value(input, other) < value(input, lost) && lost.put_ret <= earliest_take(other)
    }

    fn missed_deadline(lost: &ValueOps, other: &ValueOps) -> Contradiction {
        let ops = other.take.into_iter().chain([lost.put, other.put]);
        (AnomalyKind::PriorityViolation, ops.collect())
    }
}

/// Returns the earliest position after which `value` can be taken.
fn earliest_take(value: &ValueOps) -> u32 {
    value.put_call.max(value.take_call)
}

fn linearize<V>(
    input: &ContainerInput<'_, V>,
    values: &[ValueOps],
    take_positions: &[u32],
    empty_at: &[u32],
) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    let count = values.len();
    for (rank, (value, position)) in values.iter().zip(take_positions).enumerate() {
        let put_at = value.put_ret.saturating_sub(1).min(*position);
        // At the same position, takes come first in descending order of value, then empty takes,
        // then puts. A value that is put and taken at one position is put just before its take.
        let put_rank = match value.take {
            Some(take) => {
                points.insert(*position, 2 * rank + 1, take);
                if put_at == *position {
                    2 * rank
                } else {
                    2 * count + 1
                }
            }
            None => 2 * count + 1,
        };
        points.insert(put_at, put_rank, value.put);
    }
    for (empty_take, position) in input.empty_takes.iter().zip(empty_at) {
        points.insert(*position, 2 * count, *empty_take);
    }
    points.into_order()
}

/// Returns the element that the put of `value` inserted.
fn value<V: Copy>(input: &ContainerInput<'_, V>, value: &ValueOps) -> Option<V> {
    match input.ops[value.put as usize].op {
        ContainerOp::Put(value) => Some(value),
        _ => None,
    }
}

/// Returns the indices of the values in descending order of value.
fn descending_indices<V: Copy + Ord>(input: &ContainerInput<'_, V>) -> Vec<u32> {
    let values = (0..).zip(input.values);
    let mut values: Vec<(Option<V>, u32)> =
        values.map(|(at, pair)| (value(input, pair), at)).collect();
    values.sort_unstable_by_key(|(value, _)| std::cmp::Reverse(*value));
    values.into_iter().map(|(_, at)| at).collect()
}

/// Returns, for each value, the earliest position after which its take can be linearized, or
/// `NEVER` if it was not taken. `values` must be in descending order.
fn earliest_take_positions(values: &[ValueOps]) -> Result<Vec<u32>, Contradiction> {
    let present = values.iter().filter(|value| value.has_presence_interval());
    let ends = present.flat_map(|value| [value.put_ret, value.take_call]);
    let segments = Segments::from_boundaries(ends.collect());
    let mut free = FreeSegments::new(segments.count());
    let mut positions = Vec::with_capacity(values.len());
    for (rank, value) in values.iter().enumerate() {
        let mut position = NEVER;
        if value.take.is_some() {
            let earliest = earliest_take(value);
            let segment = free.next_free(segments.locate(earliest));
            position = segments.first_position(segment).max(earliest);
            // A take that never completed has no deadline to miss.
            if position >= value.take_ret && value.take_ret != NEVER {
                return Err(priority_violation(&values[..rank], value));
            }
        }
        positions.push(position);
        if value.has_presence_interval() {
            free.cover(
                segments.locate(value.put_ret),
                segments.locate(value.take_call),
            );
        }
    }
    Ok(positions)
}

/// Returns the contradiction for a value that was taken while greater values were definitely
/// present.
fn priority_violation(greater: &[ValueOps], value: &ValueOps) -> Contradiction {
    let chain = empty_takes::presence_intervals(greater)
        .first_uncovered(earliest_take(value), value.take_ret);
    let mut involved: Vec<u32> = value.take.into_iter().collect();
    for at in chain.err().unwrap_or_default() {
        involved.extend(greater[at as usize].ops());
    }
    involved.push(value.put);
    (AnomalyKind::PriorityViolation, involved)
}

/// The time segments in which no value processed so far is definitely present.
struct FreeSegments {
    /// A disjoint-set forest. A free segment points to itself. A covered segment points to a later
    /// one, with no free segment in between.
    next: Vec<u32>,
}

impl FreeSegments {
    fn new(count: usize) -> Self {
        let next = (0..=count as u32).collect();
        Self { next }
    }

    /// Returns the first free segment at or after `segment`, with path compression.
    fn next_free(&mut self, segment: usize) -> usize {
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

    /// Marks the segments in `from..until` as covered.
    fn cover(&mut self, from: usize, until: usize) {
        let mut at = self.next_free(from);
        while at < until {
            self.next[at] = at as u32 + 1;
            at = self.next_free(at + 1);
        }
    }
}
