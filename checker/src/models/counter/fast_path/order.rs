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
            CounterOp::Read(found) => reads.entry(found).or_default().push(id),
        }
    }
    let increment = increments.first().copied().unwrap_or(1);
    (increment > 0 && increments.iter().all(|other| *other == increment)).then_some(())?;
    let gaps = find_gaps(ops, &reads);
    let adds = assign_adds(ops, &adds, increment, &gaps)?;
    Some(if with_order {
        build_order(ops, &adds, &gaps, &reads)
    } else {
        Vec::new()
    })
}

/// Returns the gaps between reads with different results, plus one before the first read and one
/// after the last. `reads` maps each result to the indices of the reads that returned it.
fn find_gaps(ops: &[Op], reads: &BTreeMap<i64, Vec<u32>>) -> Vec<Gap> {
    let mut gaps = vec![Gap {
        sum: 0,
        after: 0,
        before: NEVER,
    }];
    for (found, reads) in reads {
        let times = reads.iter().map(|read| &ops[*read as usize]);
        let last = gaps.len() - 1;
        gaps[last].before = times.clone().map(|read| read.ret).min().unwrap_or(NEVER);
        let called = times.map(|read| read.call).max().unwrap_or(0);
        gaps.push(Gap {
            sum: *found,
            after: called.max(gaps[last].after),
            before: NEVER,
        });
    }
    // Convert the read results to differences: the sum of the adds in each gap.
    let mut found = 0;
    for at in 1..gaps.len() {
        gaps[at - 1].sum = gaps[at].sum - found;
        found = gaps[at].sum;
    }
    for at in (1..gaps.len()).rev() {
        gaps[at - 1].before = gaps[at - 1].before.min(gaps[at].before);
    }
    gaps
}

/// Assigns the adds to gaps and returns the adds of each gap, or `None` if no assignment exists.
fn assign_adds(ops: &[Op], adds: &[u32], increment: i64, gaps: &[Gap]) -> Option<Vec<Vec<u32>>> {
    let mut counts: Vec<usize> = Vec::with_capacity(gaps.len());
    for gap in &gaps[..gaps.len() - 1] {
        counts.push(
            usize::try_from(gap.sum / increment)
                .ok()
                .filter(|_| gap.sum % increment == 0)?,
        );
    }
    let needed: usize = counts.iter().sum();
    counts.push(adds.len().checked_sub(needed)?);
    let times = gaps.iter().zip(&counts);
    let times = times.flat_map(|(gap, count)| std::iter::repeat_n((gap.after, gap.before), *count));
    let row = slots::assign_slots(ops, adds, &times.collect::<Vec<_>>(), needed);
    let mut remaining = &row.ops[..];
    let mut adds_by_gap = Vec::with_capacity(gaps.len());
    for count in counts {
        let (these, others) = remaining.split_at(count.min(remaining.len()));
        adds_by_gap.push(these.to_vec());
        remaining = others;
    }
    row.failure.is_none().then_some(adds_by_gap)
}

/// Linearizes each add as early as possible within its gap, and each group of reads after the
/// preceding gap.
fn build_order(
    ops: &[Op],
    adds: &[Vec<u32>],
    gaps: &[Gap],
    reads: &BTreeMap<i64, Vec<u32>>,
) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    let (mut at, mut rank) = (0, 0);
    let mut reads = reads.values();
    for (adds, gap) in adds.iter().zip(gaps) {
        at = at.max(gap.after);
        for add in adds {
            at = at.max(ops[*add as usize].call);
            rank += 1;
            points.insert(at, rank, *add);
        }
        rank += 1;
        for read in reads.next().into_iter().flatten() {
            points.insert(at.max(ops[*read as usize].call), rank, *read);
        }
    }
    let zero_adds = (0..)
        .zip(ops)
        .filter(|(_, timed)| timed.op == CounterOp::Add(0));
    for (add, timed) in zero_adds {
        points.insert(timed.call, 0, add);
    }
    points.into_order()
}
