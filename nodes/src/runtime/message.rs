//! Incoming messages. The envelope and the protocol fields are parsed eagerly, and the rest of the
//! body on demand.

use std::borrow::Cow;

use protocol::{BodyHeader, Envelope, EnvelopeError, RawValue};
use serde::Deserialize;

use crate::runtime::error_reply::ErrorReply;

/// A received message.
#[derive(Debug)]
pub struct Message<'a> {
    /// The sender.
    pub src: Cow<'a, str>,
    /// The receiver: this node.
    pub dest: Cow<'a, str>,
    /// The body's `type`, or an empty string if it has none.
    pub kind: Cow<'a, str>,
    /// The message's `msg_id` as raw JSON, so that a reply can echo it verbatim.
    pub msg_id: Option<&'a RawValue>,
    /// The ID of the message that this one replies to, if it is a non-negative integer.
    pub in_reply_to: Option<u64>,
    body: &'a RawValue,
}

impl<'a> Message<'a> {
    /// Parses one line of JSON.
    ///
    /// # Errors
    ///
    /// Fails if the line is not a valid message envelope.
    pub fn parse(line: &'a [u8]) -> Result<Self, EnvelopeError> {
        let Envelope { src, dest, body } = Envelope::parse(line)?;
        let head = BodyHeader::parse(body);
        Ok(Self {
            src,
            dest,
            kind: head.kind.unwrap_or_default(),
            msg_id: head.msg_id,
            in_reply_to: head.in_reply_to.and_then(|raw| raw.get().parse().ok()),
            body,
        })
    }

    /// Deserializes the body into `T`. Unknown fields are ignored.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorReply::malformed`] if a field is missing or has the wrong type.
    pub fn parse_body<T: Deserialize<'a>>(&self) -> Result<T, ErrorReply> {
        serde_json::from_str(self.body.get())
            .map_err(|error| ErrorReply::malformed(&error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deserializes_body() {
        #[derive(Deserialize)]
        struct Add {
            delta: u64,
        }
        let line = br#"{"src":"c1","dest":"n0","body":{"type":"add","msg_id":1,"delta":5}}"#;
        let message = Message::parse(line).expect("well-formed");
        assert_eq!(message.kind, "add");
        assert_eq!(message.parse_body::<Add>().expect("fields").delta, 5);

        let line = br#"{"src":"c1","dest":"n0","body":{"type":"add","msg_id":1}}"#;
        let message = Message::parse(line).expect("well-formed");
        let failure = message.parse_body::<Add>().err().expect("no delta");
        assert_eq!(failure.code, 12);
        assert!(failure.text.contains("delta"), "{}", failure.text);
    }
}
