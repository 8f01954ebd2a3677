//! A bounded record of the events that explanations need.

use std::sync::Arc;

use checker::history::Operation;
use checker::{EventKind, ModelKind, canonical_json, json_integer};
use protocol::Service;

use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::workload::GuaranteeSpec;

/// Maximum size of a log. The anomalies of a longer run are not explained.
const MAX_BYTES: usize = 48 << 20;

/// The message events, kills and operations of a run. Message bodies are shared with the
/// router, not copied.
pub(super) struct EventLog {
    pub(super) nodes: Vec<String>,
    pub(super) is_counter: bool,
    /// Whether the log covers every path that an update could have taken. If not, the log is empty.
    pub(super) is_complete: bool,
    pub(super) steps: Vec<Step>,
    /// The operations, in completion order.
    pub(super) ops: Vec<LoggedOp>,

    functions: Vec<(String, String)>,
    bytes: usize,
}

/// An event from the journal. `splitbrain check RUN_DIR` sees these in the same order as the
/// original run.
pub(super) enum Step {
    /// The client request or response with this message ID was delivered.
    Client(u64),
    /// A message between nodes was sent, delivered or dropped.
    Peer(MessageEvent),
    /// The node with this name was killed at this time, in nanoseconds.
    Kill(Arc<str>, u64),
}

/// A completed add or read.
pub(super) struct LoggedOp {
    pub(super) index: u64,
    pub(super) node: String,
    pub(super) action: Action,
    pub(super) outcome: EventKind,
    pub(super) is_final: bool,
    pub(super) time_ns: u64,
    /// The message ID of the request.
    pub(super) request: Option<u64>,
    /// The message ID of the response.
    pub(super) response: Option<u64>,
}

/// The effect of an operation on the *total* of a node: the sum of a counter, or the size of a set.
pub(super) enum Action {
    /// The increase of the total, and the element as canonical JSON (empty for a counter).
    Add(i128, String),
    /// The total that a successful read returned.
    Read(i128),
}

impl EventLog {
    pub(super) fn new(spec: &GuaranteeSpec, nodes: &[String]) -> Self {
        Self {
            nodes: nodes.to_vec(),
            is_counter: spec.guarantee.model == ModelKind::Counter,
            is_complete: true,
            steps: Vec::new(),
            ops: Vec::new(),

            functions: spec.functions.clone(),
            bytes: 0,
        }
    }

    /// Records an event. Clears the log if it becomes too large or incomplete.
    pub(super) fn on_event(&mut self, event: &Event) {
        if !self.is_complete {
            return;
        }

        match event {
            Event::Message(message) => self.on_message(message),
            Event::Complete(op) if op.invocation.key.is_some() => self.is_complete = false,
            Event::Complete(op) => {
                if let Some(logged_op) = self.to_logged_op(op) {
                    self.ops.push(logged_op);
                }
            }

            Event::Node(node)
                if matches!(node.kind, NodeEventKind::Killed | NodeEventKind::Stopped(_)) =>
            {
                self.steps
                    .push(Step::Kill(Arc::clone(&node.node), node.time_ns));
            }
            Event::Fault(_) | Event::Node(_) | Event::Invoke(_) => {}
        }

        let entry_bytes =
            self.steps.len() * size_of::<Step>() + self.ops.len() * size_of::<LoggedOp>();
        if !self.is_complete || self.bytes + entry_bytes > MAX_BYTES {
            self.is_complete = false;
            self.steps = Vec::new();
            self.ops = Vec::new();
        }
    }

    fn on_message(&mut self, message: &MessageEvent) {
        if message.kind == MessageEventKind::Send {
            // Updates that pass through a service, or use another sender's name, cannot be traced.
            let is_direct = Service::from_address(&message.dest).is_none()
                && message.actual_sender() == &*message.src;
            self.is_complete &= is_direct;
            if message.is_internal {
                self.bytes += message.body.get().len();
            }
        }

        if message.is_internal {
            self.steps.push(Step::Peer(message.clone()));
        } else if message.kind == MessageEventKind::Deliver {
            self.steps.push(Step::Client(message.id));
        }
    }

    fn to_logged_op(&self, op: &Operation) -> Option<LoggedOp> {
        let Operation {
            invocation,
            completion,
        } = op;
        let (_, function) = self.functions.iter().find(|(f, _)| *f == invocation.f)?;
        let action = match function.as_str() {
            "read" if !op.is_ok() => return None,
            "read" if self.is_counter => Action::Read(json_integer(&completion.value)?),
            "read" => Action::Read(completion.value.as_array()?.len() as i128),
            _ if self.is_counter => Action::Add(json_integer(&invocation.value)?, String::new()),
            _ => Action::Add(1, canonical_json(&invocation.value)),
        };

        Some(LoggedOp {
            index: invocation.index,
            node: invocation.node.clone(),
            action,
            outcome: completion.kind,
            is_final: invocation.is_final,
            time_ns: invocation.time_ns,
            request: invocation.message,
            response: completion.message,
        })
    }

    /// Returns the operation with this invocation index, in O(operations).
    pub(super) fn find_op(&self, index: u64) -> Option<&LoggedOp> {
        self.ops.iter().rfind(|op| op.index == index)
    }
}
