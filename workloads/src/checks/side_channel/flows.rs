//! Describes which values the operations of a workload send to nodes, and which values their
//! responses return.

use std::collections::BTreeMap;

use checker::ModelKind;
use serde_json::Value;

use crate::client::operations::OpDef;
use crate::workload::Workload;

/// The data flow of one function in the history.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct DataFlow {
    pub(super) role: FlowRole,
    /// Whether its requests may contain data from earlier responses, in any encoding.
    pub(super) is_opaque: bool,
}

/// The role of a function in the data flow. JSON pointers locate client-supplied values in its
/// result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum FlowRole {
    /// The result is computed, or reveals no client-supplied values.
    #[default]
    Untracked,
    /// The result has a value, or a list of values, at this JSON pointer.
    Returns(&'static str),
    /// The result is a list, each element of which has a value at this JSON pointer.
    ReturnsEach(&'static str),
    /// The result maps keys to lists of `[offset, value]` pairs. Offsets are computed, so they are
    /// not tracked.
    ReturnsLogs,
    /// The result is a list of micro-operations, whose reads return values.
    ReturnsTxnReads,
    /// The argument is added to a counter.
    CounterAdd,
    /// The result is the value of a counter.
    CounterRead,
}

impl FlowRole {
    fn from_op(op: &OpDef, has_own_clients: bool) -> Self {
        match (
            op.model,
            op.function.map_or(op.f.as_str(), |function| function.f),
        ) {
            (None, "kv_read") if has_own_clients => Self::Returns("/value"),
            (None, "kv_get") if has_own_clients => Self::ReturnsEach("/value"),
            (None, "digest_sync") if has_own_clients => Self::Returns("/local_messages"),
            (None, "poll") if has_own_clients => Self::ReturnsLogs,
            (Some(ModelKind::Bank), _) => Self::Untracked,
            (Some(_), "txn") => Self::ReturnsTxnReads,
            (Some(ModelKind::Counter), "add") => Self::CounterAdd,
            (Some(ModelKind::Counter), _) => Self::CounterRead,
            (Some(ModelKind::LwwRegister), "read") => Self::Returns("/0"),
            (Some(ModelKind::MvRegister), "read") => Self::ReturnsEach("/0"),
            (Some(_), "read" | "poll" | "dequeue" | "pop" | "take") => Self::Returns(""),
            _ => Self::Untracked,
        }
    }

    /// Calls `visit` with each tracked value in `result`.
    pub(super) fn visit_values(self, result: &Value, visit: &mut impl FnMut(&str)) {
        match (self, result) {
            (Self::Returns(pointer), _) => {
                if let Some(value) = result.pointer(pointer) {
                    visit_scalars(value, visit);
                }
            }
            (Self::ReturnsEach(pointer), Value::Array(items)) => {
                for item in items {
                    Self::Returns(pointer).visit_values(item, visit);
                }
            }
            (Self::ReturnsTxnReads, Value::Array(micro_ops)) => {
                // A read has the form `["r", key, value]`.
                for micro_op in micro_ops {
                    if micro_op[0] == "r" {
                        visit_scalars(&micro_op[2], visit);
                    }
                }
            }
            (Self::ReturnsLogs, Value::Object(logs)) => {
                for log in logs.values() {
                    Self::ReturnsEach("/1").visit_values(log, visit);
                }
            }
            _ => {}
        }
    }
}

/// Calls `visit` with every number and string in `value`, recursively. `7` and `"7"` are visited as
/// the same string.
pub(super) fn visit_scalars(value: &Value, visit: &mut impl FnMut(&str)) {
    match value {
        Value::Number(number) => visit(number.as_str()),
        Value::String(text) => visit(text),
        Value::Array(items) => {
            for item in items {
                visit_scalars(item, visit);
            }
        }
        Value::Object(fields) => {
            for field in fields.values() {
                visit_scalars(field, visit);
            }
        }
        Value::Null | Value::Bool(_) => {}
    }
}

/// Returns the data flow of each function, or `None` if the workload has no values to track.
pub(super) fn workload_flows(workload: &Workload) -> Option<BTreeMap<String, DataFlow>> {
    let mut flows = BTreeMap::<_, DataFlow>::new();
    for op in &workload.operations.ops {
        let flow = flows.entry(op.f.to_string()).or_default();
        flow.role = FlowRole::from_op(op, workload.custom_generator.is_some());
        flow.is_opaque |= op.forwards_response_data();
    }
    let tracks_values = flows.values().any(|flow| flow.role != FlowRole::Untracked);
    tracks_values.then_some(flows)
}
