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
        let (parts, pointer) = match (self, result) {
            (Self::Returns(pointer), _) => (std::slice::from_ref(result), pointer),
            (Self::ReturnsEach(pointer), Value::Array(all)) => (&all[..], pointer),
            (Self::ReturnsTxnReads, Value::Array(all)) => {
                let reads = all.iter().filter(|micro_op| micro_op[0] == "r");
                return reads.for_each(|read| visit_scalars(&read[2], visit));
            }
            (Self::ReturnsLogs, Value::Object(logs)) => {
                return logs
                    .values()
                    .for_each(|log| Self::ReturnsEach("/1").visit_values(log, visit));
            }
            _ => return,
        };
        parts
            .iter()
            .filter_map(|part| part.pointer(pointer))
            .for_each(|part| visit_scalars(part, visit));
    }
}

/// Calls `visit` with every number and string in `value`, recursively. `7` and `"7"` are visited as
/// the same string.
pub(super) fn visit_scalars(value: &Value, visit: &mut impl FnMut(&str)) {
    match value {
        Value::Number(number) => visit(number.as_str()),
        Value::String(text) => visit(text),
        Value::Array(all) => all.iter().for_each(|one| visit_scalars(one, visit)),
        Value::Object(all) => all.values().for_each(|one| visit_scalars(one, visit)),
        Value::Null | Value::Bool(_) => {}
    }
}

/// Returns the data flow of each function, or `None` if the workload has no values to track.
pub(super) fn workload_flows(workload: &Workload) -> Option<BTreeMap<String, DataFlow>> {
    let mut all = BTreeMap::<_, DataFlow>::new();
    for op in &workload.operations.ops {
        let flow = all.entry(op.f.to_string()).or_default();
        flow.role = FlowRole::from_op(op, workload.custom_generator.is_some());
        flow.is_opaque |= op.forwards_response_data();
    }
    all.values()
        .any(|flow| flow.role != FlowRole::Untracked)
        .then_some(all)
}
