//! Deterministic state machines: what a single copy of some data does with requests.
//!
//! Replication is not their business. A reference node is one of them inside a replication
//! protocol, and a service is one inside a consistency model.

pub(crate) mod kv;
mod lists;
mod logs;
mod micro_op;
mod tso;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Failure, Message};
pub(crate) use kv::Kv;
pub(crate) use lists::Lists;
pub(crate) use logs::Logs;
pub(crate) use micro_op::{MicroOp, micro_ops};
pub(crate) use tso::Tso;

/// A deterministic state machine. Its commands are the bodies of requests.
pub(crate) trait StateMachine {
    /// Executes a command; the result is an object with the further fields of its `_ok`.
    ///
    /// # Errors
    /// The error reply; the state is unchanged then.
    fn apply(&mut self, command: &Value) -> Result<Value, Failure>;

    /// Whether a command never changes the state, so that it needs no place in a log.
    fn is_read_only(command: &Value) -> bool;

    /// Executes a command, and makes its reply.
    fn respond(&mut self, command: &Value) -> Response {
        Response::new(kind(command), self.apply(command))
    }
}

/// The reply to a command.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Response {
    /// Its `type`.
    pub(crate) kind: String,
    /// Its other fields.
    pub(crate) fields: Value,
}

impl Response {
    /// The reply to a request of this type.
    pub(crate) fn new(request: &str, result: Result<Value, Failure>) -> Self {
        let (kind, fields) = match result {
            Ok(fields) => (format!("{request}_ok"), fields),
            Err(Failure { code, text }) => ("error".into(), json!({"code": code, "text": text})),
        };
        Self { kind, fields }
    }
}

/// The command in a request: its body without `msg_id`.
pub(crate) fn command(request: &Message<'_>) -> Result<Value, Failure> {
    let mut fields: serde_json::Map<String, Value> = request.body()?;
    fields.remove("msg_id");
    Ok(fields.into())
}

/// The `type` of a command; empty if it has none.
pub(crate) fn kind(command: &Value) -> &str {
    command["type"].as_str().unwrap_or_default()
}

/// A field that a command must have.
pub(crate) fn field<'a>(command: &'a Value, name: &str) -> Result<&'a Value, Failure> {
    let missing = || Failure::malformed(&format!("`{name}` is missing"));
    command.get(name).ok_or_else(missing)
}

/// Such a field, read into a type.
pub(crate) fn typed<'a, T: Deserialize<'a>>(command: &'a Value, name: &str) -> Result<T, Failure> {
    T::deserialize(field(command, name)?)
        .map_err(|error| Failure::malformed(&format!("`{name}`: {error}")))
}
