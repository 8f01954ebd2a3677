//! The two formats of `splitbrain log`.

use std::fmt;

use serde_json::json;
use workloads::Event;
use workloads::event::MessageEventKind;

use super::Entry;

impl Entry {
    /// Returns the kind of entry, which is its `event` field in JSON.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Event(Event::Invoke(_) | Event::Complete(_)) => "op",
            Self::Event(Event::Message(it)) => it.kind.into(),
            Self::Event(Event::Fault(_)) => "fault",
            Self::Event(Event::Node(_)) => "node",
            Self::Output(line) => line.stream,
        }
    }

    /// Returns the entry as a JSON object on one line. A body stays as its sender wrote it.
    #[must_use]
    pub fn to_json(&self) -> String {
        let fields = match self {
            Self::Event(Event::Message(it)) => {
                let (src, dest, note) =
                    (json!(*it.src), json!(*it.dest), json!(it.describe_note()));
                let (id, body) = (it.id, &it.body);
                format!(r#"{{"id":{id},"src":{src},"dest":{dest},"note":{note},"body":{body}}}"#)
            }
            Self::Event(Event::Invoke(it)) => json!({
                "op": it.index + 1, "type": "invoke", "f": it.f, "key": it.key, "value": it.value,
            })
            .to_string(),
            Self::Event(Event::Complete(op)) => {
                let (it, end) = (&op.invocation, &op.completion);
                json!({
                    "op": it.index + 1, "type": end.kind, "f": it.f, "key": it.key,
                    "value": end.value, "error": end.error,
                })
                .to_string()
            }
            Self::Event(event) => json!({"text": event.to_string()}).to_string(),
            Self::Output(line) => json!({"text": line.text}).to_string(),
        };
        let node = json!(Some(self.place()).filter(|it| !it.is_empty()));
        format!(
            r#"{{"time":{},"node":{node},"event":"{}",{}"#,
            self.time_ns(),
            self.kind(),
            &fields[1..]
        )
    }
}

/// Describes the entry without its time and place. The result may contain control characters.
impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Event(Event::Message(it)) => {
                match it.kind {
                    MessageEventKind::Send => write!(f, "sends #{} to {}", it.id, it.dest),
                    MessageEventKind::Deliver => write!(f, "gets #{} from {}", it.id, it.src),
                    MessageEventKind::Drop => write!(f, "misses #{} from {}", it.id, it.src),
                }?;
                it.describe_note()
                    .map_or(Ok(()), |note| write!(f, " ({note})"))?;
                write!(f, ": {}", it.body)
            }
            Self::Event(Event::Node(it)) => f.write_str(&it.describe()),
            Self::Event(event) => event.fmt(f),
            Self::Output(line) => write!(f, "{}: {}", line.stream, line.text),
        }
    }
}
