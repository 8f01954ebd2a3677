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
    explainer
        .ops()
        .iter()
        .filter(|timed| timed.op == Op::Put(value))
        .count()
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
    let Some(&last_take) = takes.iter().max_by_key(|op| explainer.op(**op).ret) else {
        return (String::new(), Vec::new());
    };
    let Op::Take(value) = explainer.op(last_take).op else {
        return (String::new(), Vec::new());
    };
    let first_put_call = puts.iter().map(|&put| explainer.op(put).call).min();
    let has_earlier_put =
        first_put_call.is_some_and(|call| is_put_before(explainer.ops(), value, call));

    let value = explainer.format_value(value);
    let counts = format!(
        "{value} was added {} but removed {}",
        format_times(puts.len()),
        format_times(takes.len())
    );
    let mut steps = Vec::new();
    let until = explainer.op_label(last_take);
    let summary = if has_earlier_put {
        let since = explainer.op_label(puts.first().copied().unwrap_or(last_take));
        steps.push(
            format!("Before {since}, {value} had been removed as many times as it had been added.")
                .into(),
        );
        format!("from {since} to {until}, {counts}.")
    } else if count_puts(explainer, last_take) == puts.len() {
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

/// Returns whether a put of `value` was invoked before `position`.
fn is_put_before(ops: &[TimedOp<Op>], value: Val, position: u32) -> bool {
    ops.iter()
        .any(|timed| timed.call < position && timed.op == Op::Put(value))
}

/// Returns the operations in `ops` that add a value.
pub(super) fn filter_puts(explainer: &Explainer<'_, Op>, ops: &[u32]) -> Vec<u32> {
    let is_put = |op: &u32| matches!(explainer.op(*op).op, Op::Put(_));
    ops.iter().copied().filter(is_put).collect()
}
