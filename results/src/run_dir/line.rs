//! The format of a journal line.
//!
//! Every line starts with `seq` and `time`, and has an `event` that determines its other fields.
//! Lines hold no text of the harness, so the wording of messages does not affect the journal hash.

mod migrate;

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use serde::de::Error as _;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use workloads::Event;
use workloads::event::{
    CheckEvent, DropReason, Excerpt, FaultEvent, MessageEvent, MessageEventKind, MessageNote,
    NodeEvent, NodeEventKind, ProblemEvent,
};
use workloads::fault::FaultSpec;

/// The body of a message event whose line has none.
static NO_BODY: LazyLock<Arc<RawValue>> = LazyLock::new(|| RawValue::NULL.to_owned().into());

/// The `event` field of a journal line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum JournalEvent {
    Send,
    Deliver,
    Drop,
    Fault,
    Node,
}

impl From<MessageEventKind> for JournalEvent {
    fn from(kind: MessageEventKind) -> Self {
        match kind {
            MessageEventKind::Send => Self::Send,
            MessageEventKind::Deliver => Self::Deliver,
            MessageEventKind::Drop => Self::Drop,
        }
    }
}

/// A parsed line of the journal.
#[derive(Debug, Clone)]
pub struct JournalLine {
    /// The position of the event among all events of the history and the journal, from 0.
    pub seq: u64,
    /// The event. Only a `send` line stores the `body` and `is_internal` of its message. In other
    /// message events they are `null` and `false`, until [`super::EventReader`] restores them.
    pub event: Event,
}

/// The fields of every line, and those of a message line.
#[derive(Deserialize)]
struct CommonFields<'a> {
    seq: u64,
    time: u64,
    event: JournalEvent,
    id: Option<u64>,
    #[serde(borrow, default)]
    src: Cow<'a, str>,
    #[serde(borrow, default)]
    dest: Cow<'a, str>,
    #[serde(default)]
    internal: bool,
    #[serde(borrow)]
    body: Option<&'a RawValue>,
    sender: Option<String>,
    processes: Option<[String; 2]>,
    current: Option<Excerpt>,
    reason: Option<DropReason>,
    bytes: Option<[u64; 2]>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum FaultState {
    Start,
    End,
}

/// The fields of a fault line, apart from those of its [`FaultSpec`].
#[derive(Deserialize)]
struct FaultFields {
    id: usize,
    state: FaultState,
}

/// The fields of a node line. Exactly one of the optional fields is present.
#[derive(Deserialize)]
struct NodeFields {
    node: String,
    state: Option<NodeEventKind>,
    problem: Option<Box<ProblemEvent>>,
    check: Option<Box<CheckEvent>>,
}

impl JournalLine {
    /// Parses a line.
    pub fn parse(line: &[u8]) -> Result<Self, serde_json::Error> {
        let fields: CommonFields<'_> = serde_json::from_slice(line)?;
        let seq = fields.seq;
        let time_ns = fields.time;
        super::validate::validate_time(time_ns)?;
        let event = match fields.event {
            JournalEvent::Send => fields.into_message(MessageEventKind::Send)?,
            JournalEvent::Deliver => fields.into_message(MessageEventKind::Deliver)?,
            JournalEvent::Drop => fields.into_message(MessageEventKind::Drop)?,
            JournalEvent::Fault => parse_fault(time_ns, line)?,
            JournalEvent::Node => parse_node(time_ns, line)?,
        };
        Ok(Self { seq, event })
    }

    /// Returns whether `line` is the one that the event with the number `seq` would be written as.
    #[must_use]
    pub fn is_line_of(line: &[u8], seq: u64, event: &Event) -> bool {
        let mut bytes = Vec::with_capacity(line.len() + 1);
        write_line(seq, event, &mut bytes).is_ok() && bytes.trim_ascii_end() == line
    }

    /// Extracts the message ID from a line without parsing all of it. Only a message line has `id`
    /// as its third field.
    pub(crate) fn peek_message_id(line: &[u8]) -> Option<u64> {
        let field = line.split(|byte| *byte == b',').nth(2)?;
        let digits = field.strip_prefix(b"\"id\":")?;
        std::str::from_utf8(digits).ok()?.parse().ok()
    }
}

impl CommonFields<'_> {
    fn into_message(self, kind: MessageEventKind) -> serde_json::Result<Event> {
        let Some(id) = self.id else {
            return Err(serde_json::Error::missing_field("id"));
        };
        let body = match self.body {
            Some(body) => body.to_owned().into(),
            None => Arc::clone(&NO_BODY),
        };

        let note = if let Some(bytes) = self.bytes {
            Some(MessageNote::Closed {
                reason: self.reason,
                bytes,
            })
        } else if let Some(reason) = self.reason {
            Some(MessageNote::Dropped(reason))
        } else if let Some(current) = self.current {
            Some(MessageNote::Stale(current))
        } else if let Some(sender) = self.sender {
            Some(MessageNote::WrittenBy(sender.into()))
        } else {
            self.processes
                .map(|[src, dest]| MessageNote::Between([src.into(), dest.into()]))
        };

        Ok(Event::Message(MessageEvent {
            time_ns: self.time,
            id,
            kind,
            src: self.src.into(),
            dest: self.dest.into(),
            is_internal: self.internal,
            body,
            note,
        }))
    }
}

/// Parses the line twice, because `#[serde(flatten)]` cannot read floats with the
/// `arbitrary_precision` feature.
fn parse_fault(time_ns: u64, line: &[u8]) -> serde_json::Result<Event> {
    let FaultFields { id, state } = serde_json::from_slice(line)?;
    Ok(Event::Fault(FaultEvent {
        time_ns,
        id,
        is_start: state == FaultState::Start,
        spec: serde_json::from_slice::<Box<FaultSpec>>(line)?,
    }))
}

fn parse_node(time_ns: u64, line: &[u8]) -> serde_json::Result<Event> {
    let fields: NodeFields = match serde_json::from_slice(line) {
        Ok(fields) => fields,
        Err(error) => migrate::node_fields(line).ok_or(error)?,
    };
    let kind = fields
        .state
        .or(fields.problem.map(NodeEventKind::Problem))
        .or(fields.check.map(NodeEventKind::Checked));
    Ok(Event::Node(NodeEvent {
        time_ns,
        node: fields.node.into(),
        kind: kind.ok_or_else(|| serde_json::Error::missing_field("state"))?,
    }))
}

/// Appends the line of `event` to `out`, with a newline. Operations belong to the history and have
/// no line. The fields are written one by one for speed, because every message produces two lines.
pub(super) fn write_line(seq: u64, event: &Event, out: &mut Vec<u8>) -> serde_json::Result<()> {
    write_field(out, "{\"seq\":", &seq)?;
    write_field(out, ",\"time\":", &event.time_ns())?;
    match event {
        Event::Message(message) => write_message(out, message)?,
        Event::Fault(fault) => write_fault(out, fault)?,
        Event::Node(node) => write_node(out, node)?,
        Event::Invoke(_) | Event::Complete(_) => debug_assert!(false, "not a journal event"),
    }
    out.extend_from_slice(b"}\n");
    Ok(())
}

fn write_field(out: &mut Vec<u8>, prefix: &str, value: &impl Serialize) -> serde_json::Result<()> {
    out.extend_from_slice(prefix.as_bytes());
    serde_json::to_writer(out, value)
}

fn write_message(out: &mut Vec<u8>, message: &MessageEvent) -> serde_json::Result<()> {
    write_field(out, ",\"id\":", &message.id)?;
    write_field(out, ",\"event\":", &JournalEvent::from(message.kind))?;
    write_field(out, ",\"src\":", &&*message.src)?;
    write_field(out, ",\"dest\":", &&*message.dest)?;

    if message.kind == MessageEventKind::Send {
        if message.is_internal {
            out.extend_from_slice(b",\"internal\":true");
        }
        out.extend_from_slice(b",\"body\":");
        write_raw_json(out, message.body.get());
    }

    match &message.note {
        None => Ok(()),
        Some(MessageNote::WrittenBy(node)) => write_field(out, ",\"sender\":", &&**node),
        Some(MessageNote::Between([src, dest])) => {
            write_field(out, ",\"processes\":", &[&**src, &**dest])
        }
        Some(MessageNote::Stale(current)) => write_field(out, ",\"current\":", current),
        Some(MessageNote::Dropped(reason)) => write_field(out, ",\"reason\":", reason),
        Some(MessageNote::Closed { reason, bytes }) => {
            if let Some(reason) = reason {
                write_field(out, ",\"reason\":", reason)?;
            }
            write_field(out, ",\"bytes\":", bytes)
        }
    }
}

fn write_fault(out: &mut Vec<u8>, fault: &FaultEvent) -> serde_json::Result<()> {
    let state = if fault.is_start {
        FaultState::Start
    } else {
        FaultState::End
    };
    write_field(out, ",\"event\":", &JournalEvent::Fault)?;
    write_field(out, ",\"id\":", &fault.id)?;
    write_field(out, ",\"state\":", &state)?;
    // Continue the line with the fields of the spec, without their braces.
    let spec = serde_json::to_vec(&fault.spec)?;
    out.push(b',');
    out.extend_from_slice(&spec[1..spec.len() - 1]);
    Ok(())
}

fn write_node(out: &mut Vec<u8>, event: &NodeEvent) -> serde_json::Result<()> {
    write_field(out, ",\"event\":", &JournalEvent::Node)?;
    write_field(out, ",\"node\":", &&*event.node)?;
    match &event.kind {
        NodeEventKind::Problem(problem) => write_field(out, ",\"problem\":", problem),
        NodeEventKind::Checked(check) => write_field(out, ",\"check\":", check),
        state => write_field(out, ",\"state\":", state),
    }
}

/// Appends raw JSON, replacing newlines with spaces to keep it on one line. This preserves the
/// meaning, because JSON allows newlines only between tokens.
fn write_raw_json(out: &mut Vec<u8>, json: &str) {
    let start = out.len();
    out.extend_from_slice(json.as_bytes());
    if out[start..].contains(&b'\n') {
        for byte in &mut out[start..] {
            if *byte == b'\n' {
                *byte = b' ';
            }
        }
    }
}

#[cfg(test)]
mod tests;
