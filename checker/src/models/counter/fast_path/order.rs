//! Builds a linearization for a counter whose adds are all equal.
//!
//! Reads with the same result are adjacent in the linearization, and results only increase. This
//! bounds the linearization point of each add.

use std::collections::BTreeMap;

use super::Op;
use crate::history::NEVER;
use crate::linearizability::fast_path::linearization_points::LinearizationPoints;
use crate::linearizability::fast_path::slots;
use crate::models::counter::spec::CounterOp;

/// The interval between the reads of one counter value and the reads of the next.
#[derive(Debug, Clone, Copy)]
struct Gap {
    /// The sum of the adds that must take effect in the gap. Unused for the last gap, which takes
    /// all remaining adds.
    sum: i64,
    /// The latest invocation of a read that precedes the gap.
    after: u32,
    /// The earliest completion of a read that follows the gap.
    before: u32,
}

/// Returns a linearization of a history whose reads are within their bounds. It is empty unless
/// `with_order` is set. Returns `None` if the adds are unequal or negative, or if a result is not a
/// multiple of the increment.
pub(super) fn linearize(ops: &[Op], with_order: bool) -> Option<Vec<u32>> {
    let mut adds: Vec<u32> = Vec::new();
    let mut increments: Vec<i64> = Vec::new();
    let mut reads: BTreeMap<i64, Vec<u32>> = BTreeMap::new();
    for (id, timed) in (0..).zip(ops) {
        match timed.op {
            CounterOp::Add(0) => {}
            CounterOp::Add(number) => {
                adds.push(id);
                increments.push(number);
            }
            CounterOp::Read(_) if timed.is_indeterminate() => {}
            CounterOp::Read(value) => reads.entry(value).or_default().push(id),
        }
    }

    let increment = increments.first().copied().unwrap_or(1);
    if increment <= 0 || increments.iter().any(|other| *other != increment) {
        return None;
    }

    let gaps = find_gaps(ops, &reads);
    let adds_by_gap = assign_adds(ops, &adds, increment, &gaps)?;
    if !with_order {
        return Some(Vec::new());
    }
    Some(build_order(ops, &adds_by_gap, &gaps, &reads))
}

/// Returns the gaps between reads with different results, plus one before the first read and one
/// after the last. `reads` maps each result to the indices of the reads that returned it.
fn find_gaps(ops: &[Op], reads: &BTreeMap<i64, Vec<u32>>) -> Vec<Gap> {
    let mut gaps = Vec::new();
    let mut previous_value = 0;
    let mut latest_call = 0;
    for (&value, group) in reads {
        let mut gap = Gap {
            sum: value - previous_value,
            after: latest_call,
            before: NEVER,
        };
        for &read in group {
            let timed = &ops[read as usize];
            gap.before = gap.before.min(timed.ret);
            latest_call = latest_call.max(timed.call);
        }
        gaps.push(gap);
        previous_value = value;
    }
    gaps.push(Gap {
        sum: 0,
        after: latest_call,
        before: NEVER,
    });

    // A gap cannot end later than the gaps that follow it.
    for index in (1..gaps.len()).rev() {
        gaps[index - 1].before = gaps[index - 1].before.min(gaps[index].before);
    }
    gaps
}

/// Assigns the adds to gaps and returns the adds of each gap, or `None` if no assignment exists.
fn assign_adds(ops: &[Op], adds: &[u32], increment: i64, gaps: &[Gap]) -> Option<Vec<Vec<u32>>> {
    let mut counts: Vec<usize> = Vec::with_capacity(gaps.len());
    for gap in &gaps[..gaps.len() - 1] {
        if gap.sum % increment != 0 {
            return None;
        }
        counts.push(usize::try_from(gap.sum / increment).ok()?);
    }
    let needed: usize = counts.iter().sum();
    let last_gap_count = adds.len().checked_sub(needed)?;
    counts.push(last_gap_count);

    // Each gap has one slot for each of its adds.
    let intervals: Vec<_> = gaps
        .iter()
        .zip(&counts)
        .flat_map(|(gap, count)| std::iter::repeat_n((gap.after, gap.before), *count))
        .collect();
    let assignment = slots::assign_slots(ops, adds, &intervals, needed);
    if assignment.failure.is_some() {
        return None;
    }

    let mut remaining = &assignment.ops[..];
    let mut adds_by_gap = Vec::with_capacity(gaps.len());
    for count in counts {
        let (gap_adds, rest) = remaining.split_at(count.min(remaining.len()));
        adds_by_gap.push(gap_adds.to_vec());
        remaining = rest;
    }
    Some(adds_by_gap)
}

/// Linearizes each add as early as possible within its gap, and each group of reads after the
/// preceding gap.
fn build_order(
    ops: &[Op],
    adds_by_gap: &[Vec<u32>],
    gaps: &[Gap],
    reads: &BTreeMap<i64, Vec<u32>>,
) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    let mut position = 0;
    let mut rank = 0;
    let mut read_groups = reads.values();
    for (adds, gap) in adds_by_gap.iter().zip(gaps) {
        position = position.max(gap.after);
        for &add in adds {
            position = position.max(ops[add as usize].call);
            rank += 1;
            points.insert(position, rank, add);
        }

        rank += 1;
        if let Some(group) = read_groups.next() {
            for &read in group {
                points.insert(position.max(ops[read as usize].call), rank, read);
            }
        }
    }

    for (index, timed) in (0..).zip(ops) {
        if timed.op == CounterOp::Add(0) {
            points.insert(timed.call, 0, index);
        }
    }
    points.into_order()
}
