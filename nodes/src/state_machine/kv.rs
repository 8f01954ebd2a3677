//! A key-value store with `read`, `write` and `cas`.

use std::collections::BTreeMap;

use protocol::number;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{StateMachine, command_type};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::error_reply::ErrorReply;

/// A map from keys to registers. Keys and values can be any JSON. A missing `key` or `value` field
/// counts as `null`, as in Maelstrom.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Kv {
    #[serde(skip)]
    bugs: InjectedBug,
    entries: BTreeMap<String, Value>,
    /// The number of reads. Used only by injected bugs.
    #[serde(skip)]
    reads: u64,
}

/// Returns the JSON encoding of a command's key.
pub(crate) fn command_key(command: &Value) -> String {
    command["key"].to_string()
}

/// Evaluates a command against a register that holds `current`. Returns the reply fields and the
/// value to write, if any.
pub(crate) fn eval_register_command<'a>(
    current: Option<&Value>,
    command: &'a Value,
) -> (Result<Value, ErrorReply>, Option<&'a Value>) {
    let writes = |field: &str| (Ok(json!({})), Some(&command[field]));
    match (command_type(command), current) {
        ("write", _) => writes("value"),
        ("read", Some(current)) => (Ok(json!({ "value": current })), None),
        ("cas", Some(current)) if number::json_eq(current, &command["from"]) => writes("to"),
        ("cas", Some(current)) => (
            Err(ErrorReply::precondition_failed(current, &command["from"])),
            None,
        ),
        ("cas", None) if command["create_if_not_exists"] == true => writes("to"),
        ("read" | "cas", None) => (Err(ErrorReply::key_does_not_exist()), None),
        (other, _) => (Err(ErrorReply::not_supported(other)), None),
    }
}

impl Kv {
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            ..Self::default()
        }
    }
}

impl StateMachine for Kv {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        let key = command_key(command);
        self.reads += u64::from(command_type(command) == "read");
        let current = self.entries.get(&key);
        let current = match (self.bugs.0, command_type(command)) {
            (Some(Bug::IgnoresFrom), "cas") => current.map(|_| &command["from"]),
            (Some(Bug::RefusesCas), "cas") => current.map(|_| &Value::Null),
            (Some(Bug::ReadsNull), "read") if self.reads.is_multiple_of(5) => Some(&Value::Null),
            (Some(Bug::MissesKeys), "read") if self.reads.is_multiple_of(5) => None,
            _ => current,
        };
        let (result, written) = eval_register_command(current, command);
        self.entries.extend(written.map(|new| (key, new.clone())));
        result
    }

    fn is_read_only(command: &Value) -> bool {
        command_type(command) == "read"
    }
}
