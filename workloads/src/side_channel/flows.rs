//! Which values the operations of a workload hand over, and which they show.

use std::collections::BTreeMap;

use checker::ModelKind;
use serde_json::Value;

use crate::operations::OpDef;
use crate::workload::Workload;

/// What a function of the history does with values.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Flow {
    pub(super) role: Role,
    /// Whether its requests may hold anything that a node has told a client, in any encoding.
    pub(super) is_opaque: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Role {
    /// Its result is computed, or tells nothing.
    #[default]
    Silent,
    /// Its result has values that clients gave, at a JSON pointer or in a list there.
    Shows(&'static str),
    /// Its result is a list, each element of which has one at a JSON pointer.
    ShowsEach(&'static str),
    /// Its result has, by key, pairs of an offset, which is computed, and a value.
    ShowsLogs,
    /// Its result is a list of micro-operations, of which the reads show values.
    ShowsReads,
    /// Its argument is added to a counter.
    Adds,
    /// Its result is the sum of a counter.
    Sums,
}

impl Role {
    fn of(op: &OpDef, has_own_clients: bool) -> Self {
        match (op.model, op.function.map_or(op.f, |function| function.f)) {
            (None, "kv_read") if has_own_clients => Self::Shows("/value"),
            (None, "kv_get") if has_own_clients => Self::ShowsEach("/value"),
            (None, "digest_sync") if has_own_clients => Self::Shows("/local_messages"),
            (None, "poll") if has_own_clients => Self::ShowsLogs,
            (Some(_), "txn") => Self::ShowsReads,
            (Some(ModelKind::Counter), "add") => Self::Adds,
            (Some(ModelKind::Counter), _) => Self::Sums,
            (Some(ModelKind::LwwRegister), "read") => Self::Shows("/0"),
            (Some(ModelKind::MvRegister), "read") => Self::ShowsEach("/0"),
            (Some(_), "read" | "poll" | "dequeue" | "pop" | "take") => Self::Shows(""),
            _ => Self::Silent,
        }
    }

    /// Visits the values that a result shows.
    pub(super) fn shown(self, result: &Value, visit: &mut impl FnMut(&str)) {
        let (parts, at) = match (self, result) {
            (Self::Shows(at), _) => (std::slice::from_ref(result), at),
            (Self::ShowsEach(at), Value::Array(all)) => (&all[..], at),
            (Self::ShowsReads, Value::Array(all)) => {
                let reads = all.iter().filter(|micro_op| micro_op[0] == "r");
                return reads.for_each(|read| scalars(&read[2], visit));
            }
            (Self::ShowsLogs, Value::Object(logs)) => {
                return logs
                    .values()
                    .for_each(|log| Self::ShowsEach("/1").shown(log, visit));
            }
            _ => return,
        };
        parts
            .iter()
            .filter_map(|part| part.pointer(at))
            .for_each(|part| scalars(part, visit));
    }
}

/// Visits all numbers and texts in a value; 7 and "7" are the same.
pub(super) fn scalars(value: &Value, visit: &mut impl FnMut(&str)) {
    match value {
        Value::Number(number) => visit(number.as_str()),
        Value::String(text) => visit(text),
        Value::Array(all) => all.iter().for_each(|one| scalars(one, visit)),
        Value::Object(all) => all.values().for_each(|one| scalars(one, visit)),
        Value::Null | Value::Bool(_) => {}
    }
}

/// The flows of a workload, by function; none if it has no value to follow.
pub(super) fn flows(workload: &Workload) -> Option<BTreeMap<&'static str, Flow>> {
    let mut all = BTreeMap::<_, Flow>::new();
    for op in &workload.operations.ops {
        let flow = all.entry(op.f).or_default();
        flow.role = Role::of(op, workload.clients.is_some());
        flow.is_opaque |= op.passes_on_answers();
    }
    all.values()
        .any(|flow| flow.role != Role::Silent)
        .then_some(all)
}
