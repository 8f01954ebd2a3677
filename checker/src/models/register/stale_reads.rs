//! Explanations of stale reads from registers.

use crate::history::{TimedOp, Val};
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::models::register::spec::RegisterOp as Op;
use crate::report::Step;

/// Returns a summary stating that `reader` observed a stale value after `other` had written or read
/// a newer one.
fn summarize_stale_read(explainer: &Explainer<'_, Op<Val>>, reader: u32, other: u32) -> String {
    let newer = explainer.format_value(resulting_value(&explainer.op(other).op));
    let action = match (&explainer.op(other).op, &explainer.op(reader).op) {
        (Op::Read(_), _) => "read the newer value",
        (_, Op::Read(_)) => "changed it to",
        _ => "changed the value to",
    };
    let (reader_description, other) = (explainer.describe(reader), explainer.op_label(other));
    format!("{reader_description}, after {other} had {action} {newer}.")
}

/// Returns whether the `ops` of a stale-read witness come from `fast_path::find_violation` rather
/// than from `fast_path::check`.
///
/// The former lists operations from latest to earliest. The latter ends with two operations in
/// real-time order.
pub(super) fn is_overwrite_witness(explainer: &Explainer<'_, Op<Val>>, ops: &[u32]) -> bool {
    matches!(ops, [.., one, other] if !explainer.op(*one).precedes(explainer.op(*other)))
}

/// Explains a stale read in which `other` wrote or observed a different value after all `writers`
/// of the stale value had completed, and before `reader` started.
pub(super) fn explain_overwritten(
    explainer: &Explainer<'_, Op<Val>>,
    reader: u32,
    other: u32,
    writers: &[u32],
    initial: Val,
) -> Explanation {
    let found = observed_value(&explainer.op(reader).op)
        .copied()
        .unwrap_or(initial);
    let value = explainer.format_value(found);
    let mut steps: Vec<Step<u32>> = writers
        .iter()
        .map(|m| explainer.describe_with_order(*m, other))
        .collect();
    steps.push(explainer.describe_order(other, reader));
    let may_write = |timed: &&TimedOp<Op<Val>>| match timed.op {
        Op::Write(value) => value == found,
        Op::Cas { to, succeeded, .. } => to == found && succeeded != Some(false),
        Op::Read(_) => false,
    };
    let count = explainer.ops().iter().filter(may_write).count();
    if writers.is_empty() {
        steps.push(format!("The initial value is {value}.").into());
    }
    let text = match count.saturating_sub(writers.len()) {
        0 => format!("No operation wrote {value} again."),
        _ => format!(
            "Every other write of {value} completed before {} started, or started after {} \
             completed.",
            explainer.op_label(other),
            explainer.op_label(reader)
        ),
    };
    steps.push(text.into());
    (summarize_stale_read(explainer, reader, other), steps)
}

/// Explains a violation in which two operations ran in the opposite order of their values in a
/// chain of compare-and-sets.
pub(super) fn explain_stale_after_cas(
    explainer: &Explainer<'_, Op<Val>>,
    later: u32,
    earlier: u32,
) -> Explanation {
    let (first, then) = (&explainer.op(earlier).op, &explainer.op(later).op);
    let value = observed_value(first)
        .copied()
        .unwrap_or_else(|| resulting_value(first));
    let [old_value, new_value] =
        [value, resulting_value(then)].map(|value| explainer.format_value(value));
    let summary = match first {
        Op::Write(_) => format!(
            "{} before {} wrote {old_value}.",
            explainer.describe(later),
            explainer.op_label(earlier)
        ),
        _ => summarize_stale_read(explainer, earlier, later),
    };
    let steps = vec![
        explainer.describe_order(later, earlier),
        format!(
            "One or more compare-and-sets changed {old_value} to {new_value}, and no value is \
             written twice."
        )
        .into(),
    ];
    (summary, steps)
}

/// Explains a cycle of two values that must each precede the other. For each value, the first
/// operation on it completed before the last operation on the other value started. `ops` holds
/// these four operations, or three if one value is the initial value.
pub(super) fn explain_value_cycle(
    explainer: &Explainer<'_, Op<Val>>,
    ops: &[u32],
    initial: Val,
) -> Explanation {
    let [a_first, b_last, b_first, a_last] = match *ops {
        [a, b, c, d] => [a, b, c, d],
        // The initial value precedes all others.
        [b_last, b_first, a_last] => [b_last, b_last, b_first, a_last],
        _ => return (String::new(), Vec::new()),
    };
    let last = &explainer.op(a_last).op;
    let found = observed_value(last)
        .copied()
        .unwrap_or_else(|| resulting_value(last));
    let value = |op: u32| resulting_value(&explainer.op(op).op);
    let mut steps = Vec::new();
    if ops.len() == 4 {
        let text = format!(
            "{} and completed before {} started, so {} is older than {}.",
            explainer.describe_capitalized(a_first),
            explainer.op_label(b_last),
            explainer.format_value(value(a_first)),
            explainer.format_value(value(b_last))
        );
        steps.push(explainer.real_time_step(a_first, b_last, text));
    }
    steps.push(explainer.describe_order(b_first, a_last));
    let has_only_two_values = value(a_first) == found && value(b_first) == value(b_last);
    let formatted = explainer.format_value(found);
    let text = match ops.len() {
        3 if found == initial => {
            format!("The initial value is {formatted}, and no operation wrote it again.")
        }
        4 if has_only_two_values => format!("No operation wrote {formatted} again."),
        _ => format!(
            "These values were written by an unbroken chain of compare-and-set operations, so \
             {formatted} cannot come after {}.",
            explainer.format_value(value(b_first))
        ),
    };
    steps.push(text.into());
    (summarize_stale_read(explainer, a_last, b_first), steps)
}

/// Returns the value that a read or a successful compare-and-set observed.
pub(super) fn observed_value(op: &Op<Val>) -> Option<&Val> {
    match op {
        Op::Read(value)
        | Op::Cas {
            from: value,
            succeeded: Some(true),
            ..
        } => Some(value),
        _ => None,
    }
}

/// Returns the value that a read returned, a compare-and-set expected, or a write wrote.
pub(super) fn operand(op: &Op<Val>) -> Val {
    match *op {
        Op::Read(value) | Op::Write(value) | Op::Cas { from: value, .. } => value,
    }
}

/// Returns the value of the register after `op`, assuming that it succeeded.
pub(super) fn resulting_value(op: &Op<Val>) -> Val {
    match *op {
        Op::Read(value) | Op::Write(value) => value,
        Op::Cas { to, .. } => to,
    }
}
