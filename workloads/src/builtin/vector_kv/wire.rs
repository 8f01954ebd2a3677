//! The JSON representation of siblings and put results, in messages and in the history.

use std::collections::BTreeSet;

use checker::formatting::format_list;
use checker::history::Operation;
use checker::models::{MvResponse, VectorClock};
use protocol::error_code::KEY_DOES_NOT_EXIST;
use protocol::number;
use serde_json::{Value, json};

use crate::builtin::op_fields::error_code;

/// The error codes that do not mean that a put was rejected as stale: timeout (0), node not found
/// (1), not supported (10), temporarily unavailable (11) and crash (13).
const NON_REJECTION_CODES: &[i64] = &[0, 1, 10, 11, 13];

/// A value and its clock, as a client puts it or a node returns it.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Sibling {
    pub(super) value: Value,
    pub(super) clock: VectorClock,
}

impl Sibling {
    /// Parses `{"value": ..., "clock": [...]}`.
    pub(super) fn from_value(value: &Value) -> Option<Self> {
        let entries = value.get("clock")?.as_array()?;
        let counters: Vec<u64> = entries.iter().map(number::to_u64).collect::<Option<_>>()?;
        Some(Self {
            value: value.get("value")?.clone(),
            clock: VectorClock(counters),
        })
    }

    /// Returns the JSON representation used in the history.
    pub(super) fn to_value(&self) -> Value {
        json!({"value": self.value, "clock": self.clock.0})
    }
}

impl std::fmt::Display for Sibling {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} with clock {:?}", self.value, self.clock.0)
    }
}

/// The clock of a write, with the history index of its invocation.
#[derive(Debug, Clone)]
pub(super) struct WrittenClock {
    pub(super) writer: u64,
    pub(super) clock: VectorClock,
}

impl std::fmt::Display for WrittenClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?} (op {})", self.clock.0, self.writer + 1)
    }
}

/// Returns the siblings that a get returned, which are empty if the key does not exist. Returns
/// `None` if the get failed.
pub(super) fn returned_siblings(op: &Operation) -> Option<Vec<Sibling>> {
    if op.is_ok() {
        let values = op.completion.value.as_array()?;
        Some(values.iter().filter_map(Sibling::from_value).collect())
    } else if error_code(op) == Some(KEY_DOES_NOT_EXIST) {
        Some(Vec::new())
    } else {
        None
    }
}

/// Returns whether an error with this code rejects a put as stale.
pub(super) fn is_rejection_code(code: i64) -> bool {
    !NON_REJECTION_CODES.contains(&code)
}

/// Returns the outcome of a put, treating all forms of rejection alike. Returns `None` if it got no
/// usable response.
pub(super) fn put_outcome(op: &Operation) -> Option<MvResponse> {
    if op.is_fail() {
        let code = error_code(op)?;
        return is_rejection_code(code).then_some(MvResponse::Rejected);
    }
    if !op.is_ok() {
        return None;
    }

    let status = op.completion.value.get("status")?;
    match status.as_str()? {
        "written" => Some(MvResponse::Written),
        "conflict" => {
            let siblings = op.completion.value.get("siblings");
            siblings.and_then(number::to_u64).map(MvResponse::Conflict)
        }
        _ => Some(MvResponse::Rejected),
    }
}

/// Describes an outcome for use in a message.
pub(super) fn describe_outcome(outcome: &MvResponse) -> String {
    match outcome {
        MvResponse::Written => "written".to_owned(),
        MvResponse::Conflict(1) => "conflict with 1 sibling".to_owned(),
        MvResponse::Conflict(count) => format!("conflict with {count} siblings"),
        MvResponse::Rejected => "a rejection".to_owned(),
        MvResponse::Resolved => "resolved".to_owned(),
        MvResponse::Siblings(ops) if ops.is_empty() => "no values".to_owned(),
        MvResponse::Siblings(ops) => {
            let ops: Vec<String> = ops.iter().map(|op| format!("op {}", op + 1)).collect();
            format!("the siblings written by {}", format_list(&ops))
        }
    }
}

/// Describes a set of possible outcomes, joined with "or".
pub(super) fn describe_outcomes(possible: &BTreeSet<MvResponse>) -> String {
    let descriptions: Vec<String> = possible.iter().map(describe_outcome).collect();
    descriptions.join(" or ")
}
