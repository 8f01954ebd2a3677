//! Invocations and completions of client operations, and their representation in `history.jsonl`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::history::event_kind::EventKind;
use crate::history::op_error::OpError;

/// The event that starts an operation.
#[derive(Debug, Clone, PartialEq)]
pub struct Invocation {
    /// The 0-based index of this event in the history. Anomalies use it to refer to the operation.
    pub index: u64,
    /// The time of the invocation, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The logical process, which has at most one pending operation. After an indeterminate
    /// operation, the process is retired and a new one replaces it.
    pub process: u64,
    /// The name of the operation, such as `read` or `add`.
    pub f: String,
    /// The key that the operation accesses, if the workload has several objects.
    pub key: Option<Value>,
    /// The argument, or null if the operation takes none.
    pub value: Value,
    /// The node that the request is sent to.
    pub node: String,
    /// The id of the request message, if it has been sent.
    pub message: Option<u64>,
    /// Whether the operation belongs to the final phase, after all faults are healed.
    pub is_final: bool,
}

/// The event that ends an operation.
#[derive(Debug, Clone, PartialEq)]
pub struct Completion {
    /// The 0-based index of this event in the history.
    pub index: u64,
    /// The time of the completion, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The outcome: `Ok`, `Fail` or `Info`, but never `Invoke`.
    pub kind: EventKind,
    /// The result of the operation, or its argument if there is no result.
    pub value: Value,
    /// The id of the response message, if one was received.
    pub message: Option<u64>,
    /// The error, if the outcome is not `Ok`.
    pub error: Option<OpError>,
    /// The commit timestamp of a transaction, if the store reported one.
    pub commit_ts: Option<i64>,
}

/// A client operation: an invocation and its completion.
#[derive(Debug, Clone, PartialEq)]
pub struct Operation {
    /// The event that started the operation.
    pub invocation: Invocation,
    /// The event that ended the operation.
    pub completion: Completion,
}

impl Operation {
    /// Returns whether the operation definitely took effect.
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.completion.kind == EventKind::Ok
    }

    /// Returns whether the operation definitely did not take effect.
    #[must_use]
    pub fn is_fail(&self) -> bool {
        self.completion.kind == EventKind::Fail
    }

    /// Returns whether the operation is indeterminate: it may or may not have taken effect.
    #[must_use]
    pub fn is_info(&self) -> bool {
        self.completion.kind == EventKind::Info
    }

    /// Returns whether the operation succeeded, or the node responded with an error that is not
    /// temporary.
    #[must_use]
    pub fn has_non_transient_response(&self) -> bool {
        let error = self.completion.error.as_ref();
        let is_temporary = error.is_some_and(OpError::is_temporary);
        self.is_ok() || (self.completion.message.is_some() && !is_temporary)
    }

    /// Returns the ids of the request and response messages, omitting any that are unknown.
    #[must_use]
    pub fn messages(&self) -> Vec<u64> {
        match (self.invocation.message, self.completion.message) {
            (Some(request), Some(response)) => vec![request, response],
            (Some(message), None) | (None, Some(message)) => vec![message],
            (None, None) => Vec::new(),
        }
    }
}

/// One event in `history.jsonl`. The field names follow Jepsen's history format.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct HistoryLine {
    /// The position of this event among all events of the history and the journal, from 0.
    pub seq: u64,
    /// The 0-based index of this event in the history.
    pub index: u64,
    /// The time of the event, in nanoseconds since the start of the run.
    pub time: u64,
    /// The logical process.
    pub process: u64,
    /// The event type: `invoke`, `ok`, `fail` or `info`.
    #[serde(rename = "type")]
    pub kind: EventKind,
    /// The name of the operation, such as `read` or `add`.
    pub f: String,
    /// The key that the operation accesses, if the workload has several objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The argument of an invocation, or the result of a completion.
    pub value: Value,
    /// The node that the request is sent to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The id of the request or response message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<u64>,
    /// Whether the operation belongs to the final phase.
    #[serde(default, rename = "final", skip_serializing_if = "std::ops::Not::not")]
    pub is_final: bool,
    /// The reason why the operation did not complete with `ok`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<OpError>,
    /// The commit timestamp of a transaction, if the store reported one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub commit_ts: Option<i64>,
}

impl HistoryLine {
    /// Creates the line for the start of an operation.
    #[must_use]
    pub fn invocation(seq: u64, op: &Invocation) -> Self {
        Self {
            seq,
            index: op.index,
            time: op.time_ns,
            process: op.process,
            kind: EventKind::Invoke,
            f: op.f.clone(),
            key: op.key.clone(),
            value: op.value.clone(),
            node: Some(op.node.clone()),
            message: op.message,
            is_final: op.is_final,
            error: None,
            commit_ts: None,
        }
    }

    /// Creates the line for the end of an operation.
    #[must_use]
    pub fn completion(seq: u64, op: &Operation) -> Self {
        Self {
            index: op.completion.index,
            time: op.completion.time_ns,
            kind: op.completion.kind,
            value: op.completion.value.clone(),
            message: op.completion.message,
            error: op.completion.error.clone(),
            commit_ts: op.completion.commit_ts,
            ..Self::invocation(seq, &op.invocation)
        }
    }
}

impl From<HistoryLine> for Invocation {
    fn from(line: HistoryLine) -> Self {
        Self {
            index: line.index,
            time_ns: line.time,
            process: line.process,
            f: line.f,
            key: line.key,
            value: line.value,
            node: line.node.unwrap_or_default(),
            message: line.message,
            is_final: line.is_final,
        }
    }
}

impl From<HistoryLine> for Completion {
    fn from(line: HistoryLine) -> Self {
        Self {
            index: line.index,
            time_ns: line.time,
            kind: line.kind,
            value: line.value,
            message: line.message,
            error: line.error,
            commit_ts: line.commit_ts,
        }
    }
}
