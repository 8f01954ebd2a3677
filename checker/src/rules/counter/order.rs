//! A linearization of a counter whose adds are all equal.
//!
//! Reads with the same result are adjacent, and those with greater results follow. This bounds the
//! linearization point of each add.

use std::collections::BTreeMap;

use super::Op;
use crate::model::CounterOp;
use crate::rules::linearization_points::LinearizationPoints;
use crate::rules::slots;
use crate::timed::NEVER;

/// The time between the reads of one result and the reads of the next.
#[derive(Debug, Clone, Copy)]
struct Gap {
    /// Sum of the adds in it.
    sum: i64,
    /// The last invocation of a read before it.
    after: u32,
    /// The first completion of a read after it.
    before: u32,
}

/// A linearization of operations whose reads are within their bounds. Returns `None` if adds
/// differ, or a result is no multiple of them.
pub(super) fn linearization(ops: &[Op], with_order: bool) -> Option<Vec<u32>> {
    let mut adds: Vec<u32> = Vec::new();
    let mut numbers: Vec<i64> = Vec::new();
    let mut reads: BTreeMap<i64, Vec<u32>> = BTreeMap::new();
    for (id, timed) in (0..).zip(ops) {
        match timed.op {
            CounterOp::Add(0) => {}
            CounterOp::Add(number) => {
                adds.push(id);
                numbers.push(number);
            }
            CounterOp::Read(_) if timed.is_indeterminate() => {}
            CounterOp::Read(found) => reads.entry(found).or_default().push(id),
        }
    }
    let number = numbers.first().copied().unwrap_or(1);
    (number > 0 && numbers.iter().all(|other| *other == number)).then_some(())?;
    let gaps = gaps(ops, &reads);
    let adds = adds_between(ops, &adds, number, &gaps)?;
    Some(if with_order {
        order(ops, &adds, &gaps, &reads)
    } else {
        Vec::new()
    })
}

/// The gaps between reads with different results, before the first of them and after the last.
fn gaps(ops: &[Op], reads: &BTreeMap<i64, Vec<u32>>) -> Vec<Gap> {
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
    // From results to the sum of the adds in between.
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

/// The adds in each gap.
fn adds_between(ops: &[Op], adds: &[u32], number: i64, gaps: &[Gap]) -> Option<Vec<Vec<u32>>> {
    let mut counts: Vec<usize> = Vec::with_capacity(gaps.len());
    for gap in &gaps[..gaps.len() - 1] {
        counts.push(
            usize::try_from(gap.sum / number)
                .ok()
                .filter(|_| gap.sum % number == 0)?,
        );
    }
    let needed: usize = counts.iter().sum();
    counts.push(adds.len().checked_sub(needed)?);
    let times = gaps.iter().zip(&counts);
    let times = times.flat_map(|(gap, count)| std::iter::repeat_n((gap.after, gap.before), *count));
    let row = slots::fill(ops, adds, &times.collect::<Vec<_>>(), needed);
    let mut left = &row.ops[..];
    let mut each = Vec::with_capacity(gaps.len());
    for count in counts {
        let (these, others) = left.split_at(count.min(left.len()));
        each.push(these.to_vec());
        left = others;
    }
    row.stuck.is_none().then_some(each)
}

/// Adds take effect as early as possible, each in its gap. Reads follow the gap before them.
fn order(ops: &[Op], adds: &[Vec<u32>], gaps: &[Gap], reads: &BTreeMap<i64, Vec<u32>>) -> Vec<u32> {
    let mut points = LinearizationPoints::default();
    let (mut at, mut place) = (0, 0);
    let mut reads = reads.values();
    for (adds, gap) in adds.iter().zip(gaps) {
        at = at.max(gap.after);
        for add in adds {
            at = at.max(ops[*add as usize].call);
            place += 1;
            points.place(at, place, *add);
        }
        place += 1;
        for read in reads.next().into_iter().flatten() {
            points.place(at.max(ops[*read as usize].call), place, *read);
        }
    }
    let nothing = (0..)
        .zip(ops)
        .filter(|(_, timed)| timed.op == CounterOp::Add(0));
    for (add, timed) in nothing {
        points.place(timed.call, 0, add);
    }
    points.order()
}
