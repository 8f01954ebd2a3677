//! A message that keeps its original bytes until a variant changes it.

use serde_json::{Map, Value, json};

/// A JSON object with an envelope or, in transcripts, a bare body. The body is always an object.
#[derive(Debug, Clone)]
pub(super) struct Message {
    line: Vec<u8>,
    value: Value,
}

impl Message {
    /// Parses a line without its newline. Returns `None` if the line is not a message.
    pub(super) fn parse(line: &[u8]) -> Option<Self> {
        let message = Self {
            value: serde_json::from_slice(line).ok()?,
            line: line.to_vec(),
        };
        message.body().is_object().then_some(message)
    }

    /// Creates a message with an envelope.
    pub(super) fn new(src: &str, dest: &str, body: &Value) -> Self {
        Self::from_value(json!({"src": src, "dest": dest, "body": body}))
    }

    fn from_value(value: Value) -> Self {
        let line = value.to_string().into_bytes();
        Self { line, value }
    }

    /// Builds the response to this request from `body`, and sets its `in_reply_to`.
    pub(super) fn to_response(&self, mut body: Value) -> Self {
        body["in_reply_to"] = self.body()["msg_id"].clone();
        match self.value.get("body") {
            Some(_) => Self::new(self.dest(), self.src(), &body),
            None => Self::from_value(body),
        }
    }

    /// Returns the message with a field of its body set to `value`.
    pub(super) fn with_field(mut self, name: &str, value: Value) -> Self {
        if let Some(fields) = self.fields_mut() {
            fields.insert(name.to_owned(), value);
        }
        Self::from_value(self.value)
    }

    /// Returns the message without a field of its body.
    pub(super) fn without_field(mut self, name: &str) -> Self {
        if let Some(fields) = self.fields_mut() {
            fields.remove(name);
        }
        Self::from_value(self.value)
    }

    /// Returns the fields of the body.
    fn fields_mut(&mut self) -> Option<&mut Map<String, Value>> {
        if self.value.get("body").is_some() {
            self.value["body"].as_object_mut()
        } else {
            self.value.as_object_mut()
        }
    }

    /// Returns the serialized message, without a trailing newline.
    pub(super) fn line(&self) -> &[u8] {
        &self.line
    }

    /// Returns the sender, or an empty string if there is no envelope.
    pub(super) fn src(&self) -> &str {
        self.value["src"].as_str().unwrap_or_default()
    }

    /// Returns the recipient, or an empty string if there is no envelope.
    pub(super) fn dest(&self) -> &str {
        self.value["dest"].as_str().unwrap_or_default()
    }

    /// Returns the body, which is the whole message if there is no envelope.
    pub(super) fn body(&self) -> &Value {
        self.value.get("body").unwrap_or(&self.value)
    }

    /// Returns the `type` field of the body, or an empty string if it is missing.
    pub(super) fn kind(&self) -> &str {
        self.body()["type"].as_str().unwrap_or_default()
    }
}
