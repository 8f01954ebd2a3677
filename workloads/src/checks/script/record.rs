//! The record of a run that a script reads. `docs/reference/scripts.md` specifies its form.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use checker::EventKind;
use checker::history::{Invocation, Operation};
use protocol::RawValue;
use serde::{Serialize, Serializer};
use serde_json::Value;

use crate::client::http::{UNREADABLE_FIELD, response_to_message};
use crate::event::{Event, FaultEvent, MessageEvent, MessageEventKind, MessageNote};
use crate::fault::Fault;
use crate::workload::scenario::{Scenario, Transport};

/// The memory that the messages of a record may take, and an estimate for one besides its body.
pub(super) const MAX_BYTES: usize = 256 << 20;
const MESSAGE_BYTES: usize = 160;

/// The name by which a script refers to an event, as reports do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EventId {
    /// An operation, by the index of its invocation.
    Op(u64),
    Message(u64),
    /// A fault, by its position in the record.
    Fault(u64),
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Op(index) => write!(f, "op {}", index + 1),
            Self::Message(id) => write!(f, "message {id}"),
            Self::Fault(position) => write!(f, "fault {}", position + 1),
        }
    }
}

impl FromStr for EventId {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (kind, number) = text.split_once(' ').ok_or(())?;
        match (kind, number.parse::<u64>()) {
            ("op", Ok(number @ 1..)) => Ok(Self::Op(number - 1)),
            ("message", Ok(id)) => Ok(Self::Message(id)),
            ("fault", Ok(number @ 1..)) => Ok(Self::Fault(number - 1)),
            _ => Err(()),
        }
    }
}

impl Serialize for EventId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A message, with its times in seconds.
#[derive(Serialize)]
pub(super) struct Message {
    id: EventId,
    pub(super) src: String,
    dest: String,
    #[serde(serialize_with = "serialize_body")]
    body: Arc<RawValue>,
    pub(super) sent: f64,
    arrivals: Vec<f64>,
    /// Whether it is between nodes. Other messages appear only as parts of operations.
    #[serde(skip)]
    is_listed: bool,
}

/// An operation whose completion may be outstanding.
pub(super) struct TimedOp {
    start: f64,
    pub(super) end: f64,
    pub(super) completed: Option<Operation>,
}

/// An operation as the script gets it.
#[derive(Serialize)]
struct ScriptOp<'a> {
    id: EventId,
    client: &'a str,
    node: &'a str,
    request: Value,
    response: Value,
    outcome: EventKind,
    start: f64,
    arrival: Option<f64>,
    end: f64,
    #[serde(rename = "final")]
    is_final: bool,
}

#[derive(Serialize)]
pub(super) struct TimedFault {
    id: EventId,
    kind: Fault,
    nodes: Vec<String>,
    description: String,
    pub(super) start: f64,
    end: Option<f64>,
    #[serde(skip)]
    plan_index: usize,
}

#[derive(Serialize)]
struct Document<'a> {
    nodes: &'a [String],
    operations: Vec<ScriptOp<'a>>,
    messages: Vec<&'a Message>,
    faults: &'a [TimedFault],
}

/// The reason why a run cannot be passed to a script.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecordError {
    #[error("its messages take more than {} MiB. Shorten the run", MAX_BYTES >> 20)]
    TooLarge,
    #[error("a body of {0} cannot be read: {1}")]
    Unreadable(EventId, String),
}

/// The operations, messages and faults of a run.
pub(super) struct Record<'a> {
    scenario: &'a Scenario,
    nodes: Vec<String>,
    pub(super) ops: BTreeMap<u64, TimedOp>,
    pub(super) messages: BTreeMap<u64, Message>,
    pub(super) faults: Vec<TimedFault>,
    last_ns: u64,
    bytes: usize,
}

impl<'a> Record<'a> {
    pub(super) fn new(scenario: &'a Scenario, nodes: &[String]) -> Self {
        Self {
            scenario,
            nodes: nodes.to_vec(),
            ops: BTreeMap::new(),
            messages: BTreeMap::new(),
            faults: Vec::new(),
            last_ns: 0,
            bytes: 0,
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        if self.bytes > MAX_BYTES {
            return;
        }

        // Distinct times give a script the order of the events.
        self.last_ns = event.time_ns().max(self.last_ns + 1);
        let time = self.last_ns as f64 / 1e9;
        match event {
            Event::Invoke(op) => self.on_invoke(op, time),
            Event::Complete(op) => {
                if let Some(timed) = self.ops.get_mut(&op.invocation.index) {
                    timed.end = time;
                    timed.completed = Some(Operation::clone(op));
                }
            }
            Event::Message(message) => self.on_message(message, time),
            Event::Fault(fault) => self.on_fault(fault, time),
            Event::Node(_) => {}
        }
    }

    fn on_invoke(&mut self, op: &Invocation, time: f64) {
        let timed = TimedOp {
            start: time,
            end: time,
            completed: None,
        };
        self.ops.insert(op.index, timed);
    }

    fn on_message(&mut self, event: &MessageEvent, time: f64) {
        let is_closing = matches!(event.note, Some(MessageNote::Closed { .. }));
        if event.kind == MessageEventKind::Send {
            let message = Message {
                id: EventId::Message(event.id),
                // A node must not be able to put words into the mouth of another.
                src: event.actual_sender().into(),
                dest: event.dest.to_string(),
                body: Arc::clone(&event.body),
                sent: time,
                arrivals: Vec::new(),
                is_listed: event.is_internal || self.is_between_nodes(event),
            };
            self.bytes += MESSAGE_BYTES + event.body.get().len();
            self.messages.insert(event.id, message);
        } else if event.kind == MessageEventKind::Deliver
            && !is_closing
            && let Some(message) = self.messages.get_mut(&event.id)
        {
            message.arrivals.push(time);
        }
    }

    /// Returns whether a node writes to a node. That may be itself, or a client in that role.
    fn is_between_nodes(&self, event: &MessageEvent) -> bool {
        let is_among = |nodes: &[String], name: &str| nodes.iter().any(|node| node == name);
        let peers = self.scenario.workload.simulated_nodes();
        is_among(&self.nodes, event.actual_sender())
            && (is_among(&self.nodes, &event.dest) || is_among(peers, &event.dest))
    }

    fn on_fault(&mut self, event: &FaultEvent, time: f64) {
        if event.is_start {
            self.faults.push(TimedFault {
                id: EventId::Fault(self.faults.len() as u64),
                kind: event.spec.kind,
                nodes: event.spec.nodes.clone(),
                description: event.spec.to_string(),
                start: time,
                end: None,
                plan_index: event.id,
            });
            return;
        }

        let mut faults = self.faults.iter_mut();
        if let Some(fault) = faults.rfind(|fault| fault.plan_index == event.id) {
            fault.end = Some(time);
        }
    }

    /// Returns the input of a script. It leaves out the operations whose request was never sent.
    pub(super) fn to_json(&self) -> Result<Vec<u8>, RecordError> {
        if self.bytes > MAX_BYTES {
            return Err(RecordError::TooLarge);
        }

        let mut operations = Vec::new();
        for timed in self.ops.values() {
            if let Some(op) = &timed.completed
                && let Some(request) = self.message(op.invocation.message)
            {
                operations.push(self.describe_op(timed, op, request)?);
            }
        }

        let document = Document {
            nodes: &self.nodes,
            operations,
            messages: Vec::from_iter(self.messages.values().filter(|message| message.is_listed)),
            faults: &self.faults,
        };
        let mut json = serde_json::to_vec(&document).expect("the record is serializable");
        json.push(b'\n');
        Ok(json)
    }

    fn message(&self, id: Option<u64>) -> Option<&Message> {
        self.messages.get(&id?)
    }

    fn describe_op<'r>(
        &self,
        timed: &TimedOp,
        op: &'r Operation,
        request: &'r Message,
    ) -> Result<ScriptOp<'r>, RecordError> {
        let response = self.message(op.completion.message);
        let mut described = ScriptOp {
            id: EventId::Op(op.invocation.index),
            client: &request.src,
            node: &op.invocation.node,
            request: request.parse_body(),
            response: response.map(Message::parse_body).unwrap_or_default(),
            outcome: op.completion.kind,
            start: timed.start,
            arrival: request.arrivals.first().copied(),
            end: timed.end,
            is_final: op.invocation.is_final,
        };
        if self.scenario.transport == Some(Transport::Http) {
            self.translate_http(&mut described, &op.invocation.f)?;
        }
        Ok(described)
    }

    /// Gives the request and the response of the function `f` the form that the workload has.
    fn translate_http(&self, op: &mut ScriptOp<'_>, f: &str) -> Result<(), RecordError> {
        for message in [&op.request, &op.response] {
            if let Some(reason) = message[UNREADABLE_FIELD].as_str() {
                return Err(RecordError::Unreadable(op.id, reason.to_owned()));
            }
        }

        let workload = &self.scenario.workload;
        if workload.is_http() {
            return Ok(());
        }
        op.request = op.request["body"].take();
        if let Value::Object(response) = op.response.take() {
            let definition = workload.operations.ops.iter().find(|op| op.f == f);
            let kind = definition.map_or("", |op| op.exchange.reply_kind());
            op.response = response_to_message(response, kind).into();
        }
        Ok(())
    }
}

fn serialize_body<S: Serializer>(body: &Arc<RawValue>, serializer: S) -> Result<S::Ok, S::Error> {
    body.serialize(serializer)
}

impl Message {
    fn parse_body(&self) -> Value {
        serde_json::from_str(self.body.get()).unwrap_or_default()
    }
}
