//! Detects version ties, where two coordinators assign the same version to different values.

use std::collections::BTreeMap;

use checker::report::{Anomaly, AnomalyKind};
use serde_json::Value;

use super::CompletedOp;

/// Returns one anomaly for each version of a key that was observed with two different values.
pub(super) fn find(ops: &[CompletedOp]) -> Vec<Anomaly> {
    let mut values: BTreeMap<(&str, String), Vec<&CompletedOp>> = BTreeMap::new();
    for completed in ops.iter().filter(|done| done.op.is_ok()) {
        let (Some(version), Some(key)) = (&completed.version, op_key(completed)) else {
            continue;
        };
        let seen = values.entry((key, version.to_string())).or_default();
        let value = &completed.op.completion.value;
        if seen.iter().all(|other| other.op.completion.value != *value) {
            seen.push(completed);
        }
    }
    let tied = values.iter().filter(|(_, seen)| seen.len() > 1);
    let mut tied: Vec<_> = tied.collect();
    tied.sort_by_key(|(_, seen)| seen[1].op.completion.index);
    tied.into_iter().map(tie_anomaly).collect()
}

fn op_key(completed: &CompletedOp) -> Option<&str> {
    completed.op.invocation.key.as_ref().and_then(Value::as_str)
}

fn tie_anomaly(((key, version), seen): (&(&str, String), &Vec<&CompletedOp>)) -> Anomaly {
    let values: Vec<String> = seen.iter().take(2).map(|done| describe_op(done)).collect();
    let anomaly = Anomaly::new(
        AnomalyKind::VersionTie,
        format!(
            "Version conflict on key {key}: two values have version {version}. {}.",
            values.join(", and ")
        ),
    );
    let ops = seen.iter().take(2);
    ops.fold(anomaly, |anomaly, done| anomaly.with_op(&done.op))
}

fn describe_op(completed: &CompletedOp) -> String {
    let op = &completed.op;
    let (node, line) = (&op.invocation.node, op.invocation.index + 1);
    let value = &op.completion.value;
    match op.invocation.f.as_str() {
        "write" => format!("{node} assigned that version to {value} (op {line})"),
        _ => format!("{node} returned {value} with that version (op {line})"),
    }
}
