//! Deterministic state machines that define how a single replica executes requests.
//!
//! They know nothing about replication. A reference node wraps one in a replication protocol, and a
//! service wraps one in a consistency model.

mod bank;
pub(crate) mod kv;
mod lists;
mod logs;
mod micro_op;
mod tso;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
pub(crate) use bank::Bank;
pub(crate) use kv::Kv;
pub(crate) use lists::Lists;
pub(crate) use logs::Logs;
pub(crate) use micro_op::{MicroOp, parse_micro_ops};
pub(crate) use tso::TimestampOracle;

/// A deterministic state machine. Its commands are the bodies of requests.
pub(crate) trait StateMachine {
    /// Executes a command. Returns an object with the payload fields of the `*_ok` reply.
    ///
    /// # Errors
    ///
    /// Returns the error to send to the client, and leaves the state unchanged.
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply>;

    /// Returns whether `command` never changes the state, and so does not need to be logged.
    fn is_read_only(command: &Value) -> bool;

    /// Executes a command and builds the response.
    fn respond(&mut self, command: &Value) -> Response {
        Response::new(command_type(command), self.apply(command))
    }
}

/// The reply to a command.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Response {
    /// The `type` field of the reply.
    pub(crate) kind: String,
    /// The remaining fields of the reply body.
    pub(crate) fields: Value,
}

impl Response {
    /// Builds the `*_ok` or `error` response to a request of type `request_type`.
    pub(crate) fn new(request_type: &str, result: Result<Value, ErrorReply>) -> Self {
        match result {
            Ok(fields) => Self {
                kind: format!("{request_type}_ok"),
                fields,
            },
            Err(ErrorReply { code, text }) => Self {
                kind: "error".to_owned(),
                fields: json!({"code": code, "text": text}),
            },
        }
    }
}

/// Extracts the command from a request, which is its body without `msg_id`.
pub(crate) fn parse_command(request: &Message<'_>) -> Result<Value, ErrorReply> {
    let mut fields: serde_json::Map<String, Value> = request.parse_body()?;
    fields.remove("msg_id");
    Ok(fields.into())
}

/// Returns the `type` of a command, or an empty string if it has none.
pub(crate) fn command_type(command: &Value) -> &str {
    command["type"].as_str().unwrap_or_default()
}

/// Returns the field `name` of a command, or a malformed-request error if it is missing.
pub(crate) fn required_field<'a>(command: &'a Value, name: &str) -> Result<&'a Value, ErrorReply> {
    command
        .get(name)
        .ok_or_else(|| ErrorReply::malformed(&format!("`{name}` is missing")))
}

/// Deserializes the required field `name` of a command.
pub(crate) fn parse_field<'a, T: Deserialize<'a>>(
    command: &'a Value,
    name: &str,
) -> Result<T, ErrorReply> {
    let value = required_field(command, name)?;
    T::deserialize(value).map_err(|error| ErrorReply::malformed(&format!("`{name}`: {error}")))
}
