//! Explanations of values that came out of a container more often than they were put in.

use crate::judge::explainer::Explainer;
use crate::model::ContainerOp;
use crate::recorded::Val;
use crate::timed::Timed;
use crate::words::often;

type Op = ContainerOp<Val>;

/// Maximum number of operations on one value that are described.
const MAX_SHOWN: usize = 8;

/// Whether the value that the first operation took out was put in several times.
pub(super) fn is_put_often(explainer: &Explainer<'_, Op>, all: &[u32]) -> bool {
    all.first()
        .is_some_and(|take| all_puts(explainer, *take) > 1)
}

/// Number of times that the value taken out by an operation was put in.
fn all_puts(explainer: &Explainer<'_, Op>, take: u32) -> usize {
    let Op::Take(value) = explainer.op(take).op else {
        return 0;
    };
    let all = explainer.ops().iter();
    all.filter(|timed| timed.op == Op::Put(value)).count()
}

/// Explains a value that came out more often than it was put in.
pub(super) fn explain(explainer: &Explainer<'_, Op>, all: &[u32]) -> (String, Vec<String>) {
    let puts = puts(explainer, all);
    let takes: Vec<u32> = all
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
    let [put, taken] = [puts.len(), takes.len()].map(often);
    let first = puts.iter().map(|op| explainer.op(*op).call).min();
    let is_before = |timed: &Timed<Op>| first.is_some_and(|first| timed.call < first);
    let put_before = explainer.ops().iter().filter(|timed| is_before(timed));
    let is_same = |timed: &&Timed<Op>| timed.op == Op::Put(value);
    let value = explainer.show(value);
    let mut steps = Vec::new();
    let counts = format!("{value} was added {put} but removed {taken}");
    let until = explainer.name(last);
    let summary = if put_before.filter(is_same).count() > 0 {
        let since = explainer.name(puts.first().copied().unwrap_or(last));
        steps.push(format!(
            "Before {since}, {value} had been removed as many times as it had been added."
        ));
        format!("from {since} to {until}, {counts}.")
    } else if all_puts(explainer, last) == puts.len() {
        format!("{counts}.")
    } else {
        format!("by the time {until} completed, {counts}.")
    };
    let mut sentences = explainer.sentences(all, &[]);
    // Of many operations only the last one is described.
    if sentences.len() > MAX_SHOWN {
        sentences.drain(..sentences.len() - 1);
    }
    steps.extend(sentences);
    (summary, steps)
}

/// The operations that put something in.
pub(super) fn puts(explainer: &Explainer<'_, Op>, ops: &[u32]) -> Vec<u32> {
    let is_put = |op: &u32| matches!(explainer.op(*op).op, Op::Put(_));
    ops.iter().copied().filter(is_put).collect()
}
