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
        let values: Vec<ValueOps> = descending_indices(input)
            .iter()
            .map(|&index| input.values[index as usize])
            .collect();
        let take_positions = earliest_take_positions(&values)?;

        if !input.with_order {
            return Ok(Vec::new());
        }
        Ok(linearize(input, &values, &take_positions, &empty_at))
    }

    /// For each value that no take returned, computes the time by which an indeterminate take has
    /// to remove it: before the first later take of a smaller value. If `definite`, a take is later
    /// only if it certainly takes effect after the put. Otherwise it only has to complete after it.
    fn deadlines(input: &ContainerInput<'_, V>, definite: bool) -> Vec<Deadline> {
        let take_position = |value: &ValueOps| {
            if definite {
                earliest_take(value)
            } else {
                value.take_ret
            }
        };

        let mut smaller_values = SuffixMinTree::new(input.values.iter().map(take_position));
        let mut deadlines = Vec::new();
        for index in descending_indices(input).into_iter().rev() {
            let value = &input.values[index as usize];
            if value.take.is_some() {
                smaller_values.insert(take_position(value), value.take_ret, index);
            } else if let Some(take) = smaller_values.suffix_min(value.put_ret) {
                deadlines.push(Deadline::new(index, take));
            }
        }
        deadlines
    }

    fn precedes(input: &ContainerInput<'_, V>, lost: &ValueOps, other: &ValueOps) -> bool {
        priority(input, other) < priority(input, lost) && lost.put_ret <= earliest_take(other)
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
    // At the same position, takes come first in descending order of value, then empty takes, then
    // puts. A value that is put and taken at one position is put just before its take.
    let empty_take_rank = 2 * values.len();
    let mut points = LinearizationPoints::default();
    for (index, (value, &taken_at)) in values.iter().zip(take_positions).enumerate() {
        let put_at = value.put_ret.saturating_sub(1).min(taken_at);
        let mut put_rank = empty_take_rank + 1;
        if let Some(take) = value.take {
            let take_rank = 2 * index + 1;
            points.insert(taken_at, take_rank, take);
            if put_at == taken_at {
                put_rank = take_rank - 1;
            }
        }
        points.insert(put_at, put_rank, value.put);
    }

    for (empty_take, position) in input.empty_takes.iter().zip(empty_at) {
        points.insert(*position, empty_take_rank, *empty_take);
    }
    points.into_order()
}

/// Returns the element that the put of `value` inserted.
fn priority<V: Copy>(input: &ContainerInput<'_, V>, value: &ValueOps) -> Option<V> {
    match input.ops[value.put as usize].op {
        ContainerOp::Put(element) => Some(element),
        _ => None,
    }
}

/// Returns the indices of the values in descending order of value.
fn descending_indices<V: Copy + Ord>(input: &ContainerInput<'_, V>) -> Vec<u32> {
    let mut by_priority: Vec<(Option<V>, u32)> = (0..)
        .zip(input.values)
        .map(|(index, value)| (priority(input, value), index))
        .collect();
    by_priority.sort_unstable_by_key(|(priority, _)| std::cmp::Reverse(*priority));
    by_priority.into_iter().map(|(_, index)| index).collect()
}

/// Returns, for each value, the earliest position after which its take can be linearized, or
/// `NEVER` if it was not taken. `values` must be in descending order.
fn earliest_take_positions(values: &[ValueOps]) -> Result<Vec<u32>, Contradiction> {
    let present = values.iter().filter(|value| value.has_presence_interval());
    let segments = Segments::from_presence_intervals(present);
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
    let presence = empty_takes::presence_intervals(greater);
    let mut involved = Vec::new();
    if let Some(take) = value.take {
        involved.push(take);
    }
    if let Err(chain) = presence.first_uncovered(earliest_take(value), value.take_ret) {
        for index in chain {
            involved.extend(greater[index as usize].ops());
        }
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
        let mut root = segment;
        while self.next[root] as usize != root {
            root = self.next[root] as usize;
        }

        let mut current = segment;
        while current != root {
            current = std::mem::replace(&mut self.next[current], root as u32) as usize;
        }
        root
    }

    /// Marks the segments in `from..until` as covered.
    fn cover(&mut self, from: usize, until: usize) {
        let mut segment = self.next_free(from);
        while segment < until {
            self.next[segment] = segment as u32 + 1;
            segment = self.next_free(segment + 1);
        }
    }
}
