//! Eventual consistency of objects that have a replica on every node.
//!
//! A read may miss updates that other nodes have acknowledged. Once all faults are healed and the
//! nodes have had time to synchronize, all replicas must be equal and contain every acknowledged
//! update.
//!
//! This module holds the parts that all data types share. The near-linear checker for each type is
//! in the `eventual` module of its folder in [`crate::models`].
//!
//! - `replica_history`: an index of the operations on the replicas of one object.
//! - `views`: a search-based checker for any object, used as the oracle in tests.

pub(crate) mod replica_history;
#[cfg(test)]
pub(super) mod views;

use serde_json::Value;

use crate::history::{History, Op, Val, json_integer};
use crate::interface::Interface;
use crate::linearizability::by_key::{KeyOps, OpsByKey};
use crate::report::{Anomaly, AnomalyKind, Observations, Report, UnsupportedOp};

/// Runs a single-object check on the operations of each key, and merges the reports. With several
/// keys, only the first violation of each is kept.
pub(super) fn check_each_key(
    history: &History,
    check_object: impl Fn(&History) -> Result<Report, UnsupportedOp>,
) -> Result<Report, UnsupportedOp> {
    let mut merged = Report::default();
    // One copy of the history is reused for all keys.
    let mut scratch = None;

    for key_ops in OpsByKey::new(history).groups() {
        let KeyOps::Indices(op_indices) = key_ops else {
            // All operations have the same key.
            let mut report = check_object(history)?;
            let key = history.ops.first().map_or(Val::NULL, |op| op.key);
            report.violations = report
                .violations
                .into_iter()
                .map(|violation| violation.with_object(key, Val::NULL, history))
                .collect();
            return Ok(report);
        };

        let part = scratch.get_or_insert_with(|| history.subhistory([]));
        part.copy_ops_from(history, op_indices);
        let report = check_object(part)?;

        merged.noun = report.noun;
        merged.object_count += 1;
        merged.checked_ops += report.checked_ops;
        merged.observations = merged
            .observations
            .into_iter()
            .chain(report.observations)
            .reduce(Observations::merge);
        merged.violation_count += report.violation_count;
        merged.unknown_reason = merged.unknown_reason.or(report.unknown_reason);
        if let Some(first) = report.violations.into_iter().next() {
            let key = part.ops[0].key;
            let violation =
                first
                    .map_ops(|op| op_indices[op as usize])
                    .with_object(key, Val::NULL, history);
            merged.violations.push(violation);
        }
    }
    Ok(merged)
}

/// Parses a value as an integer, including one that is too large to be stored inline.
pub(crate) fn parse_integer(history: &History, value: Val) -> Option<i128> {
    if let Some(integer) = value.as_integer() {
        return Some(i128::from(integer));
    }
    let json: Value = serde_json::from_str(&history.values.to_json(value)).ok()?;
    json_integer(&json)
}

pub(crate) fn new_violation(
    kind: AnomalyKind,
    summary: String,
    ops: impl IntoIterator<Item = u32>,
) -> Anomaly<u32> {
    let ops: Vec<u32> = ops.into_iter().collect();
    Anomaly {
        witness: ops.clone(),
        ops,
        ..Anomaly::new(kind, summary)
    }
}

pub(crate) fn unsupported_op(op: &Op, message: &str) -> UnsupportedOp {
    UnsupportedOp {
        line: op.call_line,
        message: message.to_owned(),
    }
}

/// Returns the error for an operation whose function `interface` does not have.
pub(crate) fn unknown_function(interface: Interface, history: &History, op: &Op) -> UnsupportedOp {
    unsupported_op(op, &history.describe_unknown(interface, op))
}
