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

/// The effect of a command on a register.
pub(crate) struct RegisterOutcome<'a> {
    /// The fields of the reply, or the error.
    pub(crate) result: Result<Value, ErrorReply>,
    /// The value to write, if any.
    pub(crate) new_value: Option<&'a Value>,
}

impl<'a> RegisterOutcome<'a> {
    /// Creates the outcome of a read that returns `value`.
    fn read(value: &Value) -> Self {
        Self {
            result: Ok(json!({ "value": value })),
            new_value: None,
        }
    }

    /// Creates the outcome of a command that writes `value`.
    fn write(value: &'a Value) -> Self {
        Self {
            result: Ok(json!({})),
            new_value: Some(value),
        }
    }

    /// Creates the outcome of a command that fails.
    fn error(error: ErrorReply) -> Self {
        Self {
            result: Err(error),
            new_value: None,
        }
    }
}

/// Evaluates a command against a register that holds `current`.
pub(crate) fn eval_register_command<'a>(
    current: Option<&Value>,
    command: &'a Value,
) -> RegisterOutcome<'a> {
    match (command_type(command), current) {
        ("write", _) => RegisterOutcome::write(&command["value"]),
        ("read", Some(current)) => RegisterOutcome::read(current),
        ("cas", Some(current)) => {
            let expected = &command["from"];
            if number::json_eq(current, expected) {
                RegisterOutcome::write(&command["to"])
            } else {
                RegisterOutcome::error(ErrorReply::precondition_failed(current, expected))
            }
        }
        ("cas", None) if command["create_if_not_exists"] == true => {
            RegisterOutcome::write(&command["to"])
        }
        ("read" | "cas", None) => RegisterOutcome::error(ErrorReply::key_does_not_exist()),
        (other, _) => RegisterOutcome::error(ErrorReply::not_supported(other)),
    }
}

impl Kv {
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            ..Self::default()
        }
    }

    /// Returns the value that `command` sees, which differs from the stored one only with an
    /// injected bug.
    fn visible_value<'a>(&'a self, key: &str, command: &'a Value) -> Option<&'a Value> {
        let stored = self.entries.get(key);
        let is_fifth_read = self.reads.is_multiple_of(5);
        match (self.bugs.0, command_type(command)) {
            (Some(Bug::IgnoresFrom), "cas") if stored.is_some() => Some(&command["from"]),
            (Some(Bug::RefusesCas), "cas") if stored.is_some() => Some(&Value::Null),
            (Some(Bug::ReadsNull), "read") if is_fifth_read => Some(&Value::Null),
            (Some(Bug::MissesKeys), "read") if is_fifth_read => None,
            _ => stored,
        }
    }
}

impl StateMachine for Kv {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        if command_type(command) == "read" {
            self.reads += 1;
        }

        let key = command_key(command);
        let outcome = eval_register_command(self.visible_value(&key, command), command);
        if let Some(value) = outcome.new_value {
            self.entries.insert(key, value.clone());
        }
        outcome.result
    }

    fn is_read_only(command: &Value) -> bool {
        command_type(command) == "read"
    }
}
