//! The events of a run. The engine emits them, and the checks, the journal, the history and the
//! progress display consume them.
//!
//! Events hold fields and the output of programs, but no text of the harness. Their `Display`
//! implementations produce the wording, which therefore never affects a journal hash.

mod check;
mod describe;
mod excerpt;
mod exit;
mod node;
mod note;
mod output;
mod problem;
mod report;
mod start_error;
mod storm;
mod symptom;
mod traffic;

use std::fmt;
use std::sync::Arc;

use checker::canonical_json;
use checker::history::{Invocation, Operation};
use protocol::RawValue;
use serde::Deserialize;
use serde_json::Value;

use crate::fault::FaultSpec;
pub use check::{
    CheckEvent, CheckFailure, CheckOutcome, LineDifference, Mismatch, Obstacle, PartialResponse,
    TaskOutcome,
};
pub use excerpt::Excerpt;
pub use exit::{BuildFailure, ExitStatus, ExitSummary, ResourceLimit, SandboxRestriction};
pub use hardware::LostChange;
pub use node::{NodeEvent, NodeEventKind, ProblemEvent};
pub use note::{DropReason, MessageNote};
pub use output::{KnownError, OutputTail, is_compiler_error};
pub use problem::{Problem, ProblemCategory};
pub use report::{AssertionState, SelfReport};
pub use start_error::StartError;
pub use storm::{Storm, StormCriterion, StormSample};
pub use symptom::{Exchange, FormatMistake, InitOutput, ServerStage, Symptom};
pub use traffic::TrafficCounts;

/// The format of all files in a run directory. It is the `schema` field of the plan.
pub const RUN_FORMAT: &str = "splitbrain/run/1";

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

/// Describes the event in one line, without its time. The result may contain control characters
/// from the output of a program.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invoke(op) => {
                write!(f, "op {} starts: {}", op.index + 1, op.f)?;
                if let Some(key) = &op.key
                    && !key.is_null()
                {
                    write!(f, " {key}")?;
                }
                if !op.value.is_null() {
                    write!(f, " {}", op.value)?;
                }
                Ok(())
            }
            Self::Complete(op) => {
                let number = op.invocation.index + 1;
                let end = &op.completion;
                match &end.error {
                    Some(error) => write!(f, "op {number} ends: {} ({})", end.kind, error.name),
                    None => write!(f, "op {number} ends: {} {}", end.kind, end.value),
                }
            }
            Self::Message(message) => message.fmt(f),
            Self::Fault(fault) if fault.is_start => write!(f, "{} (begins)", fault.spec),
            Self::Fault(fault) => write!(f, "{} (ends)", fault.spec),
            Self::Node(event) => write!(f, "{}: {}", event.node, event.describe()),
        }
    }
}

/// The start or the end of a fault.
#[derive(Debug, Clone, PartialEq)]
pub struct FaultEvent {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time_ns: u64,
    /// The index of the fault in the plan. Its start and its end have the same ID.
    pub id: usize,
    /// `true` if the fault starts, and `false` if it is healed.
    pub is_start: bool,
    /// The fault.
    pub spec: Box<FaultSpec>,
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

    /// Returns the `type` of the body, followed by those of the messages that it wraps, as in
    /// `paxos/Prepare`. An HTTP request has its method and the start of its path instead.
    #[must_use]
    pub fn type_path(&self) -> String {
        let body: Value = serde_json::from_str(self.body.get()).unwrap_or_default();
        if let Some(method) = body["method"].as_str()
            && let Some(path) = body["path"].as_str()
        {
            let first_segment = path.split(['/', '?']).nth(1).unwrap_or_default();
            return format!("request/{method}/{first_segment}");
        }
        type_names(&body).join("/")
    }

    /// Describes the note, such as the reason for a drop.
    #[must_use]
    pub fn describe_note(&self) -> Option<String> {
        Some(match self.note.as_ref()? {
            MessageNote::WrittenBy(node) => format!("written by {node}"),
            MessageNote::Between(_) => return None,
            MessageNote::Stale(current) => format!("stale: the key holds {current}"),
            MessageNote::Dropped(DropReason::LinkCut) => {
                format!("the link {} > {} is cut", self.src, self.dest)
            }
            MessageNote::Dropped(reason) => reason.to_string(),
            MessageNote::Closed { reason, bytes } => {
                let [sent, received] = bytes;
                let traffic = format!("{sent} bytes sent, {received} received");
                match reason {
                    Some(reason) => format!("{reason}: {traffic}"),
                    None => traffic,
                }
            }
        })
    }
}

/// Returns the type field or the name of the enum variant at each level of `value`.
fn type_names(value: &Value) -> Vec<String> {
    let Some(fields) = value.as_object() else {
        return Vec::new();
    };

    let mut names = Vec::new();
    for (key, field) in fields.iter().rev() {
        let is_tag = ["type", "kind", "msg_type"]
            .iter()
            .any(|tag| key.eq_ignore_ascii_case(tag));
        let is_variant = fields.len() == 1 && key.starts_with(char::is_uppercase);
        match field {
            Value::String(name) if is_tag => names.push(name.clone()),
            Value::Number(_) if is_tag => names.push(field.to_string()),
            _ if is_variant => names.push(key.clone()),
            _ => {}
        }
    }

    for field in fields.values() {
        let inner_names = type_names(field);
        if !inner_names.is_empty() {
            names.extend(inner_names);
            break;
        }
    }
    names
}

impl fmt::Display for MessageEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, src, dest, .. } = self;
        match self.kind {
            MessageEventKind::Send => {
                write!(f, "{src} sends message {id} to {dest}: {}", self.body)
            }
            MessageEventKind::Deliver => write!(f, "message {id} from {src} reaches {dest}"),
            MessageEventKind::Drop => {
                write!(f, "message {id} from {src} to {dest} is dropped")?;
                if let Some(reason) = self.describe_note() {
                    write!(f, ": {reason}")?;
                }
                Ok(())
            }
        }
    }
}

/// The kind of a message event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::Display, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum MessageEventKind {
    /// The message was sent.
    Send,
    /// The message was delivered to its recipient.
    Deliver,
    /// The message was dropped.
    Drop,
}
