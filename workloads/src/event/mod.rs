//! The events of a run. The engine emits them, and the checks, the journal, the history and the
//! progress display consume them. [`Problem`] lists the protocol violations.

mod note;
mod problem;

pub use note::{DropReason, Excerpt, MessageNote};
pub use problem::{Problem, ProblemCategory};

use std::sync::Arc;

use checker::canonical_json;
use checker::history::{Invocation, Operation};
use checker::report::AnomalyKind;
use protocol::RawValue;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::options::Fault;

/// An event in a run.
#[derive(Debug, Clone)]
pub enum Event {
    /// A client invoked an operation.
    Invoke(Box<Invocation>),
    /// An operation completed.
    Complete(Box<Operation>),
    /// A message was sent, delivered or dropped.
    Message(MessageEvent),
    /// The nemesis started or stopped a fault.
    Fault(FaultEvent),
    /// A node changed state or misbehaved.
    Node(NodeEvent),
}

impl Event {
    /// Returns the time of the event, in nanoseconds since the start of the run.
    #[must_use]
    pub fn time_ns(&self) -> u64 {
        match self {
            Self::Invoke(invocation) => invocation.time_ns,
            Self::Complete(operation) => operation.completion.time_ns,
            Self::Message(message) => message.time_ns,
            Self::Fault(fault) => fault.time_ns,
            Self::Node(node) => node.time_ns,
        }
    }
}

/// The sending, delivery or loss of a message.
#[derive(Debug, Clone)]
pub struct MessageEvent {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The message ID, which is unique within the run.
    pub id: u64,
    /// Whether the message was sent, delivered or dropped.
    pub kind: MessageEventKind,
    /// The sender, as stated in the envelope.
    pub src: Arc<str>,
    /// The recipient.
    pub dest: Arc<str>,
    /// Whether the message is between two nodes or between a node and a service. `false` for client
    /// traffic.
    pub is_internal: bool,
    /// The unparsed message body.
    pub body: Arc<RawValue>,
    /// The reason why the message was dropped, or another note about its delivery.
    pub note: Option<MessageNote>,
}

impl MessageEvent {
    /// Returns the participant that actually sent the message. Meaningful only for `Send` events.
    ///
    /// This can differ from `src`, because a correct program may forward a request under the
    /// client's name, or respond under another node's name.
    #[must_use]
    pub fn actual_sender(&self) -> &str {
        match &self.note {
            Some(MessageNote::WrittenBy(node)) => node,
            _ => &self.src,
        }
    }

    /// Returns the `key` field of the body as canonical JSON, or `null` if there is none. Intended
    /// for requests to services.
    #[must_use]
    pub fn key(&self) -> String {
        #[derive(Default, Deserialize)]
        struct KeyField {
            #[serde(default)]
            key: Value,
        }
        let parsed: KeyField = serde_json::from_str(self.body.get()).unwrap_or_default();
        canonical_json(&parsed.key)
    }
}

/// The kind of a message event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MessageEventKind {
    /// The message was sent.
    Send,
    /// The message was delivered to its recipient.
    Deliver,
    /// The message was dropped.
    Drop,
}

/// The start or the end of a fault that the nemesis injects.
#[derive(Debug, Clone)]
pub struct FaultEvent {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The kind of fault.
    pub fault: Fault,
    /// `true` if the fault starts, and `false` if it is healed.
    pub is_start: bool,
    /// A human-readable description, such as "partition: n0 n1 | n2 n3 n4".
    pub description: String,
    /// The IDs of the affected nodes.
    pub nodes: Vec<String>,
}

/// A lifecycle change or a problem of one node.
#[derive(Debug, Clone)]
pub struct NodeEvent {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The node's ID.
    pub node: Arc<str>,
    /// The kind of event.
    pub kind: NodeEventKind,
}

/// The kind of a node event.
#[derive(Debug, Clone)]
pub enum NodeEventKind {
    /// The node's process is starting. Holds the number of starts so far, including this one.
    Starting(u32),
    /// The node responded to `init`, or listens on all its ports.
    Ready,
    /// The nemesis killed the node.
    Killed,
    /// A power loss undid unsynced changes to the node's files. Holds a list of them.
    LostChanges(String),
    /// The nemesis paused the node.
    Paused,
    /// The node was resumed after a pause.
    Resumed,
    /// The adapters reported the node as the new leader.
    Leader,
    /// The harness stopped an adapter in order to start a new one.
    Replaced,
    /// A foreground process of a cluster exited. Holds a description of its status.
    Exited(String),
    /// The node misbehaved, for example by violating the protocol.
    Problem(ProblemEvent),
    /// The engine evaluated a check of the scenario.
    Checked(CheckEvent),
}

/// The final outcome of a scenario's check.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CheckEvent {
    /// The index of the `[[check]]`, or `None` for the report that some faults never started.
    pub check: Option<usize>,
    /// The kind of failure, or `None` unless the check failed.
    pub anomaly: Option<AnomalyKind>,
    /// A description of the outcome.
    #[serde(skip)]
    pub summary: String,
}

/// One occurrence of a problem.
#[derive(Debug, Clone)]
pub struct ProblemEvent {
    /// The kind of problem.
    pub problem: Problem,
    /// A description in one or two sentences. It quotes the offending line (shortened), if there is
    /// one.
    pub description: String,
    /// Advice on how to fix the problem. Defaults to the general hint for this kind of problem.
    pub hint: String,
    /// The ID of the offending message, if it was assigned one.
    pub message: Option<u64>,
    /// The history index of the invocation of the affected operation.
    pub op: Option<u64>,
}
