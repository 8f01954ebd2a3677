//! The two formats of `splitbrain log`.

use std::fmt;

use serde_json::json;
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind};

use super::Entry;

impl Entry {
    /// Returns the kind of entry, which is its `event` field in JSON.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Event(Event::Invoke(_) | Event::Complete(_)) => "op",
            Self::Event(Event::Message(message)) => message.kind.into(),
            Self::Event(Event::Fault(_)) => "fault",
            Self::Event(Event::Node(_)) => "node",
            Self::Output(line) => line.stream,
        }
    }

    /// Returns the entry as a JSON object on one line. A body stays as its sender wrote it.
    #[must_use]
    pub fn to_json(&self) -> String {
        let time_ns = self.time_ns();
        let node = match self.place() {
            "" => json!(null),
            place => json!(place),
        };
        let kind = self.kind();

        // Continue the object with the details, without their opening brace.
        let details = self.details_to_json();
        let rest = &details[1..];
        format!(r#"{{"time":{time_ns},"node":{node},"event":"{kind}",{rest}"#)
    }

    /// Returns the fields that depend on the kind of entry, as a JSON object.
    fn details_to_json(&self) -> String {
        let details = match self {
            Self::Event(Event::Message(message)) => return message_to_json(message),
            Self::Event(Event::Invoke(op)) => json!({
                "op": op.index + 1,
                "type": "invoke",
                "f": op.f,
                "key": op.key,
                "value": op.value,
            }),
            Self::Event(Event::Complete(op)) => json!({
                "op": op.invocation.index + 1,
                "type": op.completion.kind,
                "f": op.invocation.f,
                "key": op.invocation.key,
                "value": op.completion.value,
                "error": op.completion.error,
            }),
            Self::Event(event) => json!({"text": event.to_string()}),
            Self::Output(line) => json!({"text": line.text}),
        };
        details.to_string()
    }
}

/// Returns a message as a JSON object, with its body verbatim.
fn message_to_json(message: &MessageEvent) -> String {
    let id = message.id;
    let src = json!(*message.src);
    let dest = json!(*message.dest);
    let note = json!(message.describe_note());
    let body = &message.body;
    format!(r#"{{"id":{id},"src":{src},"dest":{dest},"note":{note},"body":{body}}}"#)
}

/// Describes a message event as the process at which it happened sees it.
fn write_message(f: &mut fmt::Formatter<'_>, message: &MessageEvent) -> fmt::Result {
    let MessageEvent { id, src, dest, .. } = message;
    match message.kind {
        MessageEventKind::Send => write!(f, "sends #{id} to {dest}")?,
        MessageEventKind::Deliver => write!(f, "gets #{id} from {src}")?,
        MessageEventKind::Drop => write!(f, "misses #{id} from {src}")?,
    }
    if let Some(note) = message.describe_note() {
        write!(f, " ({note})")?;
    }
    write!(f, ": {}", message.body)
}

/// Describes the entry without its time and place. The result may contain control characters.
impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Event(Event::Message(message)) => write_message(f, message),
            Self::Event(Event::Node(event)) => f.write_str(&event.describe()),
            Self::Event(event) => event.fmt(f),
            Self::Output(line) => write!(f, "{}: {}", line.stream, line.text),
        }
    }
}
