//! The format of a journal line, and its serialization.

use std::borrow::Cow;
use std::io::Write;

use serde::Deserialize;
use serde_json::value::RawValue;
use strum::IntoStaticStr;

/// The kind of event that a journal line records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum JournalEvent {
    /// A message was sent.
    Send,
    /// A message was delivered.
    Deliver,
    /// A message was lost.
    Drop,
    /// The nemesis started or stopped a fault.
    Fault,
    /// A node changed state or misbehaved.
    Node,
}

impl JournalEvent {
    /// Returns the name of the event as it appears in the journal.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// One line of the journal. Fields that do not apply are omitted.
///
/// Every message event has `id`, `src` and `dest`, but only `send` includes the body. For fault and
/// node events, `why` is a human-readable description and `body` holds the same information as
/// JSON. For node events, `src` is the node's ID.
#[derive(Debug, Clone, Deserialize)]
pub struct JournalLine<'a> {
    /// The time of the event, in nanoseconds since the start of the run.
    pub time: u64,
    /// The message ID, which is unique within the run.
    #[serde(default)]
    pub id: Option<u64>,
    /// The kind of event.
    pub event: JournalEvent,
    /// The sender of the message, or the node concerned.
    #[serde(default, borrow)]
    pub src: Option<Cow<'a, str>>,
    /// The receiver of the message.
    #[serde(default, borrow)]
    pub dest: Option<Cow<'a, str>>,
    /// The verbatim message body, or the details of a fault or node event.
    #[serde(default, borrow)]
    pub body: Option<&'a RawValue>,
    /// The reason why a message was dropped, or a description of the event.
    #[serde(default, borrow)]
    pub why: Option<Cow<'a, str>>,
}

impl<'a> JournalLine<'a> {
    /// Creates a line with all optional fields unset. `time` is in nanoseconds since the start of
    /// the run.
    #[must_use]
    pub fn new(time: u64, event: JournalEvent) -> Self {
        Self {
            time,
            id: None,
            event,
            src: None,
            dest: None,
            body: None,
            why: None,
        }
    }

    /// Parses a line, borrowing strings from the input where possible.
    pub fn parse(line: &'a [u8]) -> Result<Self, serde_json::Error> {
        serde_json::from_slice(line)
    }

    /// Returns the name of the problem that a node event reports, such as `not-json`.
    pub(crate) fn problem_name(&self) -> Option<String> {
        #[derive(Deserialize)]
        struct ProblemBody {
            problem: String,
        }
        let body: ProblemBody = serde_json::from_str(self.body?.get()).ok()?;
        Some(body.problem)
    }

    /// Appends the line to `out` as JSON, followed by a newline. The serializer is hand-written for
    /// speed, because every message produces two lines.
    pub fn write_to(&self, out: &mut Vec<u8>) {
        write_number_field(out, "{\"time\":", self.time);
        if let Some(id) = self.id {
            write_number_field(out, ",\"id\":", id);
        }
        out.extend_from_slice(b",\"event\":\"");
        out.extend_from_slice(self.event.as_str().as_bytes());
        out.push(b'"');
        write_string_field(out, ",\"src\":", self.src.as_deref());
        write_string_field(out, ",\"dest\":", self.dest.as_deref());
        if let Some(body) = self.body {
            out.extend_from_slice(b",\"body\":");
            write_raw_json(out, body.get());
        }
        write_string_field(out, ",\"why\":", self.why.as_deref());
        out.extend_from_slice(b"}\n");
    }

    /// Extracts the message ID from a serialized line without parsing all of it. Relies on the
    /// field order of `write_to`.
    pub(crate) fn peek_message_id(line: &[u8]) -> Option<u64> {
        let rest = line.strip_prefix(b"{\"time\":")?;
        let comma = rest.iter().position(|b| !b.is_ascii_digit())?;
        let digits = rest[comma..].strip_prefix(b",\"id\":")?;
        let end = digits.iter().position(|b| !b.is_ascii_digit())?;
        std::str::from_utf8(&digits[..end]).ok()?.parse().ok()
    }
}

fn write_number_field(out: &mut Vec<u8>, prefix: &str, number: u64) {
    out.extend_from_slice(prefix.as_bytes());
    // Writing to a vector cannot fail.
    let _ = write!(out, "{number}");
}

fn write_string_field(out: &mut Vec<u8>, prefix: &str, text: Option<&str>) {
    let Some(text) = text else { return };
    out.extend_from_slice(prefix.as_bytes());
    let needs_escape = |b: u8| b < 0x20 || b == b'"' || b == b'\\';
    if text.bytes().any(needs_escape) {
        // Serializing a string to a vector cannot fail.
        let _ = serde_json::to_writer(out, text);
    } else {
        out.push(b'"');
        out.extend_from_slice(text.as_bytes());
        out.push(b'"');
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
mod tests {
    use super::*;

    #[test]
    fn line_round_trips() {
        let body = RawValue::from_string("{\"a\":1.0,\n\"b\": 9007199254740993}".to_owned())
            .expect("JSON");
        let line = JournalLine {
            id: Some(7),
            src: Some("n\"0\u{1}".into()),
            dest: Some("ü".into()),
            body: Some(&body),
            why: Some("lost".into()),
            ..JournalLine::new(12, JournalEvent::Send)
        };
        let mut bytes = Vec::new();
        line.write_to(&mut bytes);
        let text = std::str::from_utf8(&bytes).expect("valid UTF-8");
        assert_eq!(
            text,
            "{\"time\":12,\"id\":7,\"event\":\"send\",\"src\":\"n\\\"0\\u0001\",\"dest\":\"ü\",\
             \"body\":{\"a\":1.0, \"b\": 9007199254740993},\"why\":\"lost\"}\n"
        );
        let parsed = JournalLine::parse(&bytes).expect("valid journal line");
        assert_eq!(
            (parsed.time, parsed.id, parsed.event),
            (12, Some(7), JournalEvent::Send)
        );
        assert_eq!(parsed.src.as_deref(), Some("n\"0\u{1}"));
        assert_eq!(
            parsed.body.map(RawValue::get),
            Some("{\"a\":1.0, \"b\": 9007199254740993}")
        );
        assert_eq!(JournalLine::peek_message_id(&bytes), Some(7));
    }

    #[test]
    fn fault_line_omits_message_fields() {
        let mut bytes = Vec::new();
        let line = JournalLine {
            why: Some("partition: n0 | n1 n2".into()),
            ..JournalLine::new(5, JournalEvent::Fault)
        };
        line.write_to(&mut bytes);
        assert_eq!(
            bytes,
            b"{\"time\":5,\"event\":\"fault\",\"why\":\"partition: n0 | n1 n2\"}\n"
        );
        assert_eq!(JournalLine::peek_message_id(&bytes), None);
    }
}
