//! Message bodies: the header fields that all of them share, and client requests.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// A message body parsed as a JSON object.
pub type Body = Map<String, Value>;

/// The fields common to all message bodies. Other fields are skipped during parsing.
///
/// `msg_id` and `in_reply_to` are left unparsed, because nodes may use any JSON value for them in
/// messages to each other.
#[derive(Debug, Default)]
pub struct BodyHeader<'a> {
    /// The message type, such as `echo` or `read_ok`. `None` if it is missing or not a string.
    pub kind: Option<Cow<'a, str>>,
    /// The ID that the sender assigned to this message.
    pub msg_id: Option<&'a RawValue>,
    /// The `msg_id` of the request that this message responds to.
    pub in_reply_to: Option<&'a RawValue>,
}

/// The unparsed header fields.
#[derive(Deserialize)]
struct RawHeader<'a> {
    #[serde(rename = "type", borrow, default)]
    kind: Option<&'a RawValue>,
    #[serde(borrow, default)]
    msg_id: Option<&'a RawValue>,
    #[serde(borrow, default)]
    in_reply_to: Option<&'a RawValue>,
}

impl<'a> RawHeader<'a> {
    /// Reads a body in which a field is repeated, which the derived parser refuses.
    #[cold]
    fn from_map(body: &'a RawValue) -> Self {
        let fields: BTreeMap<String, Option<&RawValue>> =
            serde_json::from_str(body.get()).unwrap_or_default();
        let field = |name: &str| fields.get(name).copied().flatten();
        Self {
            kind: field("type"),
            msg_id: field("msg_id"),
            in_reply_to: field("in_reply_to"),
        }
    }
}

/// A string that is borrowed from the input unless it contains escape sequences.
#[derive(Deserialize)]
struct CowStr<'a>(#[serde(borrow)] Cow<'a, str>);

/// Parses a JSON string. Returns `None` for any other value.
fn parse_string(raw: &RawValue) -> Option<Cow<'_, str>> {
    let CowStr(text) = serde_json::from_str(raw.get()).ok()?;
    Some(text)
}

impl<'a> BodyHeader<'a> {
    /// Parses the header fields of `body`.
    ///
    /// This never fails, because nodes may send each other any object. A `type` that is not a
    /// string is treated as missing. If a field occurs twice, the last counts, as in a [`Body`].
    #[must_use]
    pub fn parse(body: &'a RawValue) -> Self {
        let raw: RawHeader<'a> =
            serde_json::from_str(body.get()).unwrap_or_else(|_| RawHeader::from_map(body));
        Self {
            kind: raw.kind.and_then(parse_string),
            msg_id: raw.msg_id,
            in_reply_to: raw.in_reply_to,
        }
    }
}

/// The body of a client request, without the `msg_id` that is added when it is sent.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// The fields of the request, which always include a string `type`.
    pub body: Body,
}

impl Request {
    /// Creates a request of type `kind` with no other fields.
    #[must_use]
    pub fn new(kind: &str) -> Self {
        let mut body = Body::new();
        body.insert("type".to_owned(), kind.into());
        Self { body }
    }

    /// Sets `field` to `value` and returns the request.
    #[must_use]
    pub fn with(mut self, field: &str, value: impl Into<Value>) -> Self {
        self.body.insert(field.to_owned(), value.into());
        self
    }

    /// Returns the `type` field.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.body
            .get("type")
            .and_then(Value::as_str)
            .unwrap_or_default()
    }

    /// Serializes the body for sending, with the given `msg_id`.
    #[must_use]
    pub fn to_raw(&self, msg_id: u64) -> Box<RawValue> {
        let mut body = self.body.clone();
        body.insert("msg_id".to_owned(), msg_id.into());
        serde_json::value::to_raw_value(&body).expect("JSON values are serializable")
    }
}

/// Builds the `init` request, which is the first message that every node receives.
#[must_use]
pub fn init_request(node_id: &str, node_ids: &[String]) -> Request {
    Request::new("init")
        .with("node_id", node_id)
        .with("node_ids", node_ids.to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raw(text: &str) -> Box<RawValue> {
        RawValue::from_string(text.to_owned()).expect("valid JSON")
    }

    #[test]
    fn header_tolerates_unexpected_field_types() {
        let body = raw(r#"{"type":"gossip","msg_id":null,"in_reply_to":99999999999999999999}"#);
        let head = BodyHeader::parse(&body);
        assert_eq!(head.kind.as_deref(), Some("gossip"));
        assert_eq!(
            head.in_reply_to.map(RawValue::get),
            Some("99999999999999999999")
        );

        let body = raw(r#"{"type":3,"in_reply_to":7}"#);
        let head = BodyHeader::parse(&body);
        assert!(head.kind.is_none());
        assert_eq!(head.in_reply_to.map(RawValue::get), Some("7"));
    }

    #[test]
    fn request_serializes_fields_and_msg_id() {
        let request = Request::new("add").with("delta", 5);
        assert_eq!(request.kind(), "add");
        assert_eq!(
            request.to_raw(2).get(),
            r#"{"delta":5,"msg_id":2,"type":"add"}"#
        );
    }
}
