//! Injects an anomaly into a valid history by corrupting a result.

use std::collections::BTreeMap;

use crate::operations::{Op, Outcome, Value};

/// An anomaly to inject into a history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Anomaly {
    /// No anomaly.
    None,
    /// A read returns a value that had certainly been overwritten.
    Stale,
    /// A read returns a value that was never written.
    Unwritten,
    /// A read returns a value that was written once, long before.
    OldValue,
    /// A read of a counter returns one less than the sum of the completed adds.
    LowCount,
    /// A value that was known to be present, and was already observed, is reported as absent.
    MissedValue,
    /// A value is dequeued twice.
    Duplicate,
    /// Two values are removed in the wrong order.
    Reordered,
}

/// Injects the anomaly into `ops`. Returns `false` if the history has no suitable operation.
pub(crate) fn inject(anomaly: Anomaly, ops: &mut [Op]) -> bool {
    if anomaly == Anomaly::None {
        return true;
    }
    if anomaly == Anomaly::OldValue && write_old_value(ops).is_none() {
        return false;
    }
    if anomaly == Anomaly::Reordered {
        return swap_removals(ops).is_some();
    }
    let is_ok_read = |at: &usize| {
        let op = &ops[*at];
        op.outcome == Outcome::Ok && ["read", "poll", "contains", "dequeue"].contains(&op.function)
    };
    let mut reads = (ops.len() / 2..ops.len()).filter(is_ok_read);
    let found = reads.find_map(|at| Some((at, wrong_result(anomaly, ops, at)?)));
    if let Some((at, wrong_result)) = found {
        ops[at].result = wrong_result;
    }
    found.is_some()
}

/// Returns a result that makes the read at index `at` show the anomaly, if there is one.
fn wrong_result(anomaly: Anomaly, ops: &[Op], at: usize) -> Option<Value> {
    let read = &ops[at];
    let before = || ops[..at].iter().rev();
    match anomaly {
        Anomaly::None | Anomaly::Reordered => None,
        Anomaly::Unwritten => Some(Value::Number(999_999)),
        Anomaly::LowCount => {
            let sum: i64 = ops
                .iter()
                .filter(|op| op.function == "add" && op.precedes(read))
                .map(|op| to_number(op.argument))
                .sum();
            Some(Value::Number(sum - 1))
        }
        Anomaly::Stale => {
            let is_write = |op: &&Op| op.function == "write" && op.key == read.key;
            let later = before().filter(is_write).find(|op| op.precedes(read))?;
            let earlier = before().filter(is_write).find(|op| op.precedes(later))?;
            Some(earlier.argument)
        }
        Anomaly::OldValue => Some(Value::Number(OLD_VALUE)),
        Anomaly::MissedValue => {
            let is_same = |op: &&Op| (op.function, op.argument) == (read.function, read.argument);
            let is_present = |op: &Op| !matches!(op.result, Value::Null | Value::Bool(false));
            let removes = |op: &Op| op.function == "remove" && op.argument == read.argument;
            let seen = before()
                .filter(is_same)
                .find(|op| is_present(op) && op.precedes(read));
            let is_certain = is_present(read) && seen.is_some() && !ops.iter().any(removes);
            is_certain.then_some(match read.result {
                Value::Bool(_) => Value::Bool(false),
                _ => Value::Null,
            })
        }
        Anomaly::Duplicate => {
            let is_taken = |op: &&Op| {
                op.function == read.function
                    && op.outcome == Outcome::Ok
                    && op.result != Value::Null
            };
            before().find(is_taken).map(|taken| taken.result)
        }
    }
}

/// The value for [`Anomaly::OldValue`]. It is written only once.
const OLD_VALUE: i64 = 999_999;

/// Assigns `OLD_VALUE` to the first write that is overwritten before any read observes it.
fn write_old_value(ops: &mut [Op]) -> Option<()> {
    let is_write = |op: &Op| op.function == "write" && op.outcome != Outcome::InfoDropped;
    let at = ops.windows(2).position(|pair| pair.iter().all(is_write))?;
    ops[at].argument = Value::Number(OLD_VALUE);
    ops[at].result = ops[at].argument;
    Some(())
}

/// Swaps the results of two non-overlapping removals whose values were both present when the first
/// removal was invoked. For stacks and queues, the two insertions must not overlap either, so that
/// only one removal order is valid.
fn swap_removals(ops: &mut [Op]) -> Option<()> {
    let is_put = |op: &&Op| matches!(op.function, "enqueue" | "push" | "insert");
    let puts = ops
        .iter()
        .filter(is_put)
        .map(|put| (to_number(put.argument), *put));
    let puts: BTreeMap<i64, Op> = puts.collect();
    let matching_put = |op: &Op| {
        let is_take =
            matches!(op.function, "dequeue" | "pop" | "take") && op.outcome == Outcome::Ok;
        puts.get(&to_number(op.result)).filter(|_| is_take)
    };
    let pair = (ops.len() / 2..ops.len()).find_map(|first| {
        let one = matching_put(&ops[first]).filter(|put| put.precedes(&ops[first]))?;
        let second = (first + 1..ops.len().min(first + 2000)).find(|second| {
            let other = matching_put(&ops[*second]).filter(|put| put.precedes(&ops[first]));
            let is_certain = |other: &Op| match one.function {
                "push" => other.precedes(one),
                "enqueue" => one.precedes(other),
                _ => true,
            };
            ops[first].precedes(&ops[*second]) && other.is_some_and(is_certain)
        })?;
        Some((first, second))
    });
    let (first, second) = pair?;
    (ops[first].result, ops[second].result) = (ops[second].result, ops[first].result);
    Some(())
}

fn to_number(value: Value) -> i64 {
    match value {
        Value::Number(number) => number,
        _ => -1,
    }
}
