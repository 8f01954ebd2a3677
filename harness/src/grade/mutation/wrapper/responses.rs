//! Harmless variants, which say the same to clients in another way.

use protocol::error_code::KEY_DOES_NOT_EXIST;
use serde_json::Value;

use super::message::Message;
use super::node::{Behavior, Node};

/// The first `msg_id` of [`RenumberResponses`], which no usual program chooses.
const FIRST_MSG_ID: u64 = 70_001;

/// Replaces an empty response to one of these request types by an error.
pub(super) struct MissingKeyError(pub(super) Vec<String>);

impl Behavior for MissingKeyError {
    fn on_output(&mut self, node: &mut Node, mut message: Message) {
        let fields = result_fields(node, &message, &self.0);
        let is_empty =
            |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
        if let [(name, value)] = &fields[..]
            && is_empty(value)
        {
            message = message
                .without_field(name)
                .with_field("type", "error".into())
                .with_field("code", KEY_DOES_NOT_EXIST.into());
        }
        node.send(&message);
    }
}

/// Reverses the list that is the result of one of these request types.
pub(super) struct ReverseSets(pub(super) Vec<String>);

impl Behavior for ReverseSets {
    fn on_output(&mut self, node: &mut Node, mut message: Message) {
        if let [(name, Value::Array(elements))] = &result_fields(node, &message, &self.0)[..] {
            message = message.with_field(name, elements.iter().rev().cloned().collect());
        }
        node.send(&message);
    }
}

/// Numbers the responses to clients by itself.
#[derive(Default)]
pub(super) struct RenumberResponses {
    count: u64,
}

impl Behavior for RenumberResponses {
    fn on_output(&mut self, node: &mut Node, mut message: Message) {
        if node.is_client(message.dest()) && !message.body()["in_reply_to"].is_null() {
            message = message.with_field("msg_id", (FIRST_MSG_ID + self.count).into());
            self.count += 1;
        }
        node.send(&message);
    }
}

/// Returns the fields that hold the result, if `message` responds to a client's request of one of
/// the `types`.
fn result_fields(node: &Node, message: &Message, types: &[String]) -> Vec<(String, Value)> {
    let request_type = message.kind().strip_suffix("_ok");
    let is_affected = types.iter().any(|kind| request_type == Some(kind));
    if !is_affected || !node.is_client(message.dest()) {
        return Vec::new();
    }

    let mut fields = message.body().as_object().cloned().unwrap_or_default();
    for name in ["type", "msg_id", "in_reply_to", "key"] {
        fields.remove(name);
    }
    fields.into_iter().collect()
}
