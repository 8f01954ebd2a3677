//! Explanations of stale reads of registers.

use crate::judge::explainer::Explainer;
use crate::model::RegisterOp as Op;
use crate::recorded::Val;
use crate::timed::Timed;

type Explanation = (String, Vec<String>);

/// States which operation found a stale value, and which one wrote or read the newer value.
fn replaced(explainer: &Explainer<'_, Op<Val>>, finder: u32, other: u32) -> String {
    let newer = explainer.show(value_after(&explainer.op(other).op));
    let did = match (&explainer.op(other).op, &explainer.op(finder).op) {
        (Op::Read(_), _) => "read the newer value",
        (_, Op::Read(_)) => "changed it to",
        _ => "changed the value to",
    };
    let (finder, other) = (explainer.describe(finder), explainer.name(other));
    format!("{finder}, after {other} had {did} {newer}.")
}

/// Explains a stale value: another one was there after all writes of it had returned.
pub(super) fn overwritten(
    explainer: &Explainer<'_, Op<Val>>,
    finder: u32,
    other: u32,
    writers: &[u32],
    initial: Val,
) -> Explanation {
    let found = value_found(&explainer.op(finder).op)
        .copied()
        .unwrap_or(initial);
    let value = explainer.show(found);
    let mut steps: Vec<String> = writers
        .iter()
        .map(|m| explainer.did_before(*m, other))
        .collect();
    steps.push(explainer.before(other, finder));
    let may_write = |timed: &&Timed<Op<Val>>| match timed.op {
        Op::Write(value) => value == found,
        Op::Cas { to, succeeded, .. } => to == found && succeeded != Some(false),
        Op::Read(_) => false,
    };
    let count = explainer.ops().iter().filter(may_write).count();
    if writers.is_empty() {
        steps.push(format!("The initial value is {value}."));
    }
    steps.push(match count.saturating_sub(writers.len()) {
        0 => format!("No operation wrote {value} again."),
        _ => format!(
            "Every other write of {value} completed before {} started, or started after {} \
             completed.",
            explainer.name(other),
            explainer.name(finder)
        ),
    });
    (replaced(explainer, finder, other), steps)
}

/// Explains a stale value that a compare-and-set had replaced before the operation was called.
pub(super) fn after_cas(
    explainer: &Explainer<'_, Op<Val>>,
    later: u32,
    earlier: u32,
) -> Explanation {
    let (first, then) = (&explainer.op(earlier).op, &explainer.op(later).op);
    let value = value_found(first)
        .copied()
        .unwrap_or_else(|| value_after(first));
    let [value_shown, instead] = [value, value_after(then)].map(|value| explainer.show(value));
    let summary = match first {
        Op::Write(_) => format!(
            "{} before {} wrote {value_shown}.",
            explainer.describe(later),
            explainer.name(earlier)
        ),
        _ => replaced(explainer, earlier, later),
    };
    let steps = vec![
        explainer.before(later, earlier),
        format!(
            "One or more compare-and-sets changed {value_shown} to {instead}, and no value is \
             written twice."
        ),
    ];
    (summary, steps)
}

/// Explains a cycle of two values, each of which must precede the other: the first return of one is
/// before the last call of the other, and the other way round.
pub(super) fn value_cycle(
    explainer: &Explainer<'_, Op<Val>>,
    all: &[u32],
    initial: Val,
) -> Explanation {
    let [a_first, b_last, b_first, a_last] = match *all {
        [a, b, c, d] => [a, b, c, d],
        // The initial value precedes all others.
        [b_last, b_first, a_last] => [b_last, b_last, b_first, a_last],
        _ => return (String::new(), Vec::new()),
    };
    let last = &explainer.op(a_last).op;
    let found = value_found(last)
        .copied()
        .unwrap_or_else(|| value_after(last));
    let value = |op: u32| value_after(&explainer.op(op).op);
    let mut steps = Vec::new();
    if all.len() == 4 {
        steps.push(format!(
            "{} and completed before {} started, so {} is older than {}.",
            explainer.sentence(a_first),
            explainer.name(b_last),
            explainer.show(value(a_first)),
            explainer.show(value(b_last))
        ));
    }
    steps.push(explainer.before(b_first, a_last));
    let is_one_each = value(a_first) == found && value(b_first) == value(b_last);
    let shown = explainer.show(found);
    steps.push(match all.len() {
        3 if found == initial => {
            format!("The initial value is {shown}, and no operation wrote it again.")
        }
        4 if is_one_each => format!("No operation wrote {shown} again."),
        _ => format!(
            "These values were written by an unbroken chain of compare-and-set operations, so \
             {shown} cannot come after {}.",
            explainer.show(value(b_first))
        ),
    });
    (replaced(explainer, a_last, b_first), steps)
}

/// The value that an operation must have found, given its answer.
pub(super) fn value_found(op: &Op<Val>) -> Option<&Val> {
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

/// The value that a read returned or a compare-and-set expected.
pub(super) fn value_needed(op: &Op<Val>) -> Val {
    match *op {
        Op::Read(value) | Op::Write(value) | Op::Cas { from: value, .. } => value,
    }
}

/// The value after an operation.
pub(super) fn value_after(op: &Op<Val>) -> Val {
    match *op {
        Op::Read(value) | Op::Write(value) => value,
        Op::Cas { to, .. } => to,
    }
}
