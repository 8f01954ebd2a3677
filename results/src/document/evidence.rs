//! Excerpts from the history and the journal that make a report self-contained.

use std::collections::BTreeMap;

use checker::EventKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{FaultHistory, SwitchEvidence, UncaughtError};

/// The operations and messages that the anomalies of a run refer to.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Evidence {
    /// The operations, in order of invocation.
    pub ops: Vec<EvidenceOp>,
    /// The messages, sorted by id.
    pub messages: Vec<EvidenceMessage>,
    /// The failed run or round in order of time. Of a long one, the part that concerns the first
    /// anomaly.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sequence: Vec<SequenceRow>,
    /// A sentence about what `sequence` leaves out.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub sequence_note: String,
    /// A node's stderr output at the time of the first anomaly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stderr: Option<StderrExcerpt>,
    /// The first error that ended a thread of a node. A passing run can have one too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncaught: Option<UncaughtError>,
    /// The stacks of the first node that crashed or did not respond.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stacks: Option<NodeStacks>,
    /// The messages of the first node that stopped making progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic: Option<TrafficSummary>,
    /// The thread switches that `--explore` forced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switches: Option<SwitchEvidence>,
    /// The faults that came before the failure of a server, or that damaged files.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub faults: Option<FaultHistory>,
    /// The software under test, if the run failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setup: Option<Setup>,
}

/// A message with its outcome, or a fault or another event. Repeated messages can share a row.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SequenceRow {
    /// The time in nanoseconds since the start of the run.
    pub time: u64,
    /// The number of the operation that the message belongs to, such as `3` or `7 (final)`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub op: String,
    /// The sender. Empty unless the row is a message.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub src: String,
    /// The recipients.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub dests: Vec<String>,
    /// The message or the event.
    pub text: String,
    /// The response, and anything unusual that happened to the message.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub outcome: String,
    /// Whether the message was dropped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lost: bool,
    /// Whether the first anomaly refers to the message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_witness: bool,
    /// The id of the message, or of the first one that shares the row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<u64>,
}

impl SequenceRow {
    /// Returns a text such as `n0 → n1, n2`, or an empty string if the row is not a message.
    pub(crate) fn route(&self) -> String {
        if self.dests.is_empty() {
            return String::new();
        }
        format!("{} → {}", self.src, self.dests.join(", "))
    }
}

/// The software of a run, as someone would set it up by hand.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Setup {
    /// The name and the version of each package.
    pub versions: Vec<String>,
    /// The name and the command line of each of the first processes.
    pub commands: Vec<String>,
    /// The configuration files of the first node, by path.
    pub files: BTreeMap<String, String>,
    /// The assumptions about the file system, if disks were simulated.
    pub assumptions: Option<String>,
}

/// The stack traces of one process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeStacks {
    /// The id of the process.
    pub node: String,
    /// The time in nanoseconds since the start of the run.
    pub time: u64,
    /// The distinct stacks, starting with the most suspicious one.
    pub threads: Vec<ThreadStack>,
    /// The reason why stacks or their lines are missing.
    pub note: Option<String>,
}

/// The stack of one or more threads, goroutines or tasks.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ThreadStack {
    /// A description such as `Running`.
    pub state: String,
    /// The number of threads that have this stack.
    pub count: usize,
    /// The program's own frames, innermost first, such as `node.py:10 in handle`.
    pub frames: Vec<String>,
    /// The frames of the runtime and of libraries, innermost first.
    pub library_frames: Vec<String>,
}

/// The messages between nodes that were sent after a node last completed an operation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficSummary {
    /// The stuck node.
    pub node: String,
    /// The time of its last successful operation in nanoseconds, if it had one.
    pub since: Option<u64>,
    /// A node that completed an operation after that.
    pub peer: Option<String>,
    /// For each message type, the numbers received and sent by the node, and then by the peer.
    pub counts: BTreeMap<String, [[u64; 2]; 2]>,
}

/// Lines that a node wrote to stderr at a given time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StderrExcerpt {
    /// The node id.
    pub node: String,
    /// The time in nanoseconds since the start of the run.
    pub time: u64,
    /// The lines of output, excluding those that only log a sent or received message.
    pub lines: Vec<String>,
}

impl Evidence {
    /// Returns whether there is no evidence.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the operation whose invocation has the given history index.
    #[must_use]
    pub fn op(&self, index: u64) -> Option<&EvidenceOp> {
        self.ops.iter().find(|op| op.index == index)
    }

    /// Returns the message with the given ID.
    #[must_use]
    pub fn message(&self, id: u64) -> Option<&EvidenceMessage> {
        self.messages.iter().find(|message| message.id == id)
    }
}

/// An operation from the history. Values are JSON strings and may be truncated.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EvidenceOp {
    /// The 0-based index of the invocation in the history. Reports call the operation `op N`, where
    /// N is this index plus 1.
    pub index: u64,
    /// The time of the invocation, in nanoseconds since the start of the run.
    pub time: u64,
    /// The logical process that invoked the operation.
    pub process: u64,
    /// The node that the request was sent to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The function, such as `read` or `write`.
    pub f: String,
    /// The key that the operation applies to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The argument of the operation.
    pub value: String,
    /// The id of the request message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<u64>,
    /// Whether the operation belongs to the final phase of the run.
    #[serde(default, rename = "final", skip_serializing_if = "std::ops::Not::not")]
    pub is_final: bool,
    /// The completion of the operation, if one was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end: Option<EvidenceCompletion>,
}

impl EvidenceOp {
    /// Returns the id of the response message, if there is one.
    pub(crate) fn response_id(&self) -> Option<u64> {
        self.end.as_ref()?.message
    }
}

/// The completion of an operation.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EvidenceCompletion {
    /// The time of the completion, in nanoseconds since the start of the run.
    pub time: u64,
    /// The outcome: `ok`, `fail` or `info` (indeterminate).
    #[serde(rename = "type")]
    pub kind: EventKind,
    /// The returned value.
    pub value: String,
    /// The id of the response message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<u64>,
    /// A description of the error, if the outcome is not `ok`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// A message from the journal.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EvidenceMessage {
    /// The id of the message, unique within the run.
    pub id: u64,
    /// The sender.
    pub src: String,
    /// The recipient.
    pub dest: String,
    /// The body as sent, possibly truncated.
    pub body: String,
    /// The journal events for this message, in order.
    pub steps: Vec<EvidenceEvent>,
}

/// A journal event for a message.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EvidenceEvent {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time: u64,
    /// The type of event: `send`, `deliver` or `drop`.
    pub event: String,
    /// The reason for a drop, or a note on how the message was affected in transit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}
