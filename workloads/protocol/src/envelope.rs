//! The message envelope: a source, a destination and an unparsed body.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// A message on the wire, which takes one line of JSON.
///
/// Other top-level fields, such as Maelstrom's `id`, are ignored. Parsing borrows from the line and
/// only scans the body to find its end. It takes linear time, and allocates only if an address
/// contains an escape sequence.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Envelope<'a> {
    /// The sender: a node (`n0`), a client (`c1`) or a service.
    #[serde(borrow)]
    pub src: Cow<'a, str>,
    /// The recipient.
    #[serde(borrow)]
    pub dest: Cow<'a, str>,
    /// The body, exactly as it was sent.
    #[serde(borrow)]
    pub body: &'a RawValue,
}

/// An error from parsing an [`Envelope`]. The variants are listed in the order in which they are
/// checked.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EnvelopeError {
    /// The line is not valid UTF-8. Holds the offset of the first invalid byte.
    #[error("byte {0} is not valid UTF-8")]
    NotUtf8(usize),
    /// The line is not JSON. The usual cause is log output that belongs on stderr. Holds the
    /// error of the JSON parser.
    #[error("not JSON: {0}")]
    NotJson(String),
    /// The line is valid JSON, but not an object.
    #[error("expected a JSON object, found {0}")]
    NotObject(JsonType),
    /// `src`, `dest` or `body` is missing.
    #[error("`{0}` is missing")]
    MissingField(String),
    /// `src` or `dest` is not a string. Holds the name and the type of the field.
    #[error("`{0}` is {1} instead of a string")]
    AddressNotString(String, JsonType),
    /// `body` is not an object.
    #[error("`body` is {0} instead of an object")]
    BodyNotObject(JsonType),
    /// A field is duplicated.
    #[error("`src`, `dest` or `body` appears twice")]
    DuplicateField,
}

/// The type of a JSON value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the names are those of the JSON standard")]
pub enum JsonType {
    Null,
    Boolean,
    Number,
    String,
    Array,
    Object,
}

impl<'a> Envelope<'a> {
    /// Parses one line (without its newline).
    ///
    /// # Errors
    ///
    /// Returns the most specific [`EnvelopeError`] that applies. The slower analysis that
    /// determines it runs only for invalid lines.
    pub fn parse(line: &'a [u8]) -> Result<Self, EnvelopeError> {
        let text = std::str::from_utf8(line)
            .map_err(|error| EnvelopeError::NotUtf8(error.valid_up_to()))?;
        match serde_json::from_str::<Self>(text) {
            Ok(envelope) if envelope.body.get().starts_with('{') => Ok(envelope),
            _ => Err(diagnose(text)),
        }
    }

    /// Serializes a message for a node's stdin, including the harness's message `id` and a trailing
    /// newline.
    #[must_use]
    pub fn encode_line(id: u64, src: &str, dest: &str, body: &RawValue) -> Vec<u8> {
        /// Capacity for the ID, the field names and the punctuation.
        const OVERHEAD_BYTES: usize = 48;

        let body = body.get();
        let mut line = Vec::with_capacity(body.len() + src.len() + dest.len() + OVERHEAD_BYTES);
        line.extend_from_slice(b"{\"id\":");
        line.extend_from_slice(id.to_string().as_bytes());

        // Writing a string into a vector cannot fail.
        line.extend_from_slice(b",\"src\":");
        let _ = serde_json::to_writer(&mut line, src);
        line.extend_from_slice(b",\"dest\":");
        let _ = serde_json::to_writer(&mut line, dest);

        line.extend_from_slice(b",\"body\":");
        line.extend_from_slice(body.as_bytes());
        line.extend_from_slice(b"}\n");
        line
    }
}

/// Determines why a line failed to parse as an envelope.
fn diagnose(text: &str) -> EnvelopeError {
    let value: serde_json::Value = match serde_json::from_str(text) {
        Ok(value) => value,
        Err(error) => {
            // The input is a single line, so the line number is redundant.
            let message = error.to_string().replace("line 1 column", "column");
            return EnvelopeError::NotJson(message);
        }
    };
    let Some(object) = value.as_object() else {
        return EnvelopeError::NotObject(JsonType::of(&value));
    };

    for field in ["src", "dest"] {
        match object.get(field).map(JsonType::of) {
            Some(JsonType::String) => {}
            Some(other) => return EnvelopeError::AddressNotString(field.to_owned(), other),
            None => return EnvelopeError::MissingField(field.to_owned()),
        }
    }
    match object.get("body").map(JsonType::of) {
        Some(JsonType::Object) => {}
        Some(other) => return EnvelopeError::BodyNotObject(other),
        None => return EnvelopeError::MissingField("body".to_owned()),
    }

    // The fields are valid one by one, so one of them must be duplicated.
    EnvelopeError::DuplicateField
}

impl JsonType {
    fn of(value: &serde_json::Value) -> Self {
        match value {
            serde_json::Value::Null => Self::Null,
            serde_json::Value::Bool(_) => Self::Boolean,
            serde_json::Value::Number(_) => Self::Number,
            serde_json::Value::String(_) => Self::String,
            serde_json::Value::Array(_) => Self::Array,
            serde_json::Value::Object(_) => Self::Object,
        }
    }
}

impl fmt::Display for JsonType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Null => "null",
            Self::Boolean => "a boolean",
            Self::Number => "a number",
            Self::String => "a string",
            Self::Array => "a list",
            Self::Object => "an object",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_preserves_raw_body() {
        let line =
            br#"{"dest":"n1", "body": {"z":1,"a" : 18446744073709551617}, "src":"c1","id":7}"#;
        let envelope = Envelope::parse(line).expect("well-formed");
        assert_eq!(envelope.src, "c1");
        assert_eq!(envelope.dest, "n1");
        assert_eq!(envelope.body.get(), r#"{"z":1,"a" : 18446744073709551617}"#);
    }

    #[test]
    fn envelope_round_trips() {
        let body =
            RawValue::from_string(r#"{"type":"x","t":"\u00e9"}"#.to_owned()).expect("valid JSON");
        let line = Envelope::encode_line(3, "n0", "we\"ird", &body);
        assert_eq!(line.last(), Some(&b'\n'));
        let envelope = Envelope::parse(&line[..line.len() - 1]).expect("well-formed");
        assert_eq!(envelope.src, "n0");
        assert_eq!(envelope.dest, "we\"ird");
        assert_eq!(envelope.body.get(), body.get());
    }

    #[test]
    fn parse_errors_are_specific() {
        let message = |line: &[u8]| Envelope::parse(line).expect_err("malformed").to_string();
        insta::assert_snapshot!(message(b"{\"a\":\"\xff\"}"), @"byte 6 is not valid UTF-8");
        insta::assert_snapshot!(message(b"hello"), @"not JSON: expected value at column 1");
        insta::assert_snapshot!(message(b"[1]"), @"expected a JSON object, found a list");
        assert_eq!(message(br#"{"dest":"n0","body":{}}"#), "`src` is missing");
        insta::assert_snapshot!(
            message(br#"{"src":"n0","dest":null,"body":{}}"#),
            @"`dest` is null instead of a string"
        );
        insta::assert_snapshot!(
            message(br#"{"src":"n0","dest":"n1","body":"x"}"#),
            @"`body` is a string instead of an object"
        );
        insta::assert_snapshot!(
            message(br#"{"src":"n0","src":"n0","dest":"n1","body":{}}"#),
            @"`src`, `dest` or `body` appears twice"
        );
    }
}
