//! Explanations of values that were removed from a container more often than they were added.

use crate::formatting::format_times;
use crate::history::{TimedOp, Val};
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::models::container::spec::ContainerOp;

type Op = ContainerOp<Val>;

/// Maximum number of operations that an explanation describes individually.
const MAX_DESCRIBED_OPS: usize = 8;

/// Returns whether the value removed by the first of `ops` was added more than once.
pub(super) fn has_multiple_puts(explainer: &Explainer<'_, Op>, ops: &[u32]) -> bool {
    ops.first()
        .is_some_and(|take| count_puts(explainer, *take) > 1)
}

/// Returns how many operations added the value that `take` removed.
fn count_puts(explainer: &Explainer<'_, Op>, take: u32) -> usize {
    let Op::Take(value) = explainer.op(take).op else {
        return 0;
    };
    let all = explainer.ops().iter();
    all.filter(|timed| timed.op == Op::Put(value)).count()
}

/// Explains a value that was removed more often than it was added. Returns a summary and the steps
/// of the reasoning.
pub(super) fn explain(explainer: &Explainer<'_, Op>, ops: &[u32]) -> Explanation {
    let puts = filter_puts(explainer, ops);
    let takes: Vec<u32> = ops
        .iter()
        .copied()
        .filter(|op| !puts.contains(op))
        .collect();
    let Some(&last) = takes.iter().max_by_key(|op| explainer.op(**op).ret) else {
        return (String::new(), Vec::new());
    };
    let Op::Take(value) = explainer.op(last).op else {
        return (String::new(), Vec::new());
    };
    let [put, taken] = [puts.len(), takes.len()].map(format_times);
    let first = puts.iter().map(|op| explainer.op(*op).call).min();
    let is_before = |timed: &TimedOp<Op>| first.is_some_and(|first| timed.call < first);
    let put_before = explainer.ops().iter().filter(|timed| is_before(timed));
    let is_same = |timed: &&TimedOp<Op>| timed.op == Op::Put(value);
    let value = explainer.format_value(value);
    let mut steps = Vec::new();
    let counts = format!("{value} was added {put} but removed {taken}");
    let until = explainer.op_label(last);
    let summary = if put_before.filter(is_same).count() > 0 {
        let since = explainer.op_label(puts.first().copied().unwrap_or(last));
        steps.push(
            format!("Before {since}, {value} had been removed as many times as it had been added.")
                .into(),
        );
        format!("from {since} to {until}, {counts}.")
    } else if count_puts(explainer, last) == puts.len() {
        format!("{counts}.")
    } else {
        format!("by the time {until} completed, {counts}.")
    };
    let mut descriptions = explainer.describe_each(ops, &[]);
    // If there are too many operations, describe only the last one.
    if descriptions.len() > MAX_DESCRIBED_OPS {
        descriptions.drain(..descriptions.len() - 1);
    }
    steps.extend(descriptions);
    (summary, steps)
}

/// Returns the operations in `ops` that add a value.
pub(super) fn filter_puts(explainer: &Explainer<'_, Op>, ops: &[u32]) -> Vec<u32> {
    let is_put = |op: &u32| matches!(explainer.op(*op).op, Op::Put(_));
    ops.iter().copied().filter(is_put).collect()
}
