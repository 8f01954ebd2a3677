//! A key-value store with `read`, `write` and `cas`.

use std::collections::BTreeMap;

use protocol::number;
use serde_json::{Value, json};

use super::{StateMachine, kind};
use crate::Failure;
use crate::zoo::{Flaw, Flaws};

/// Registers by key. Keys and values are any JSON; one that is left out is null, as in Maelstrom.
#[derive(Debug, Default)]
pub(crate) struct Kv {
    flaws: Flaws,
    entries: BTreeMap<String, Value>,
    /// Number of reads, for bugs.
    reads: u64,
}

/// The key of a command, in JSON.
pub(crate) fn key(command: &Value) -> String {
    command["key"].to_string()
}

/// What a command does to one register: the fields of its reply, and the value that it writes.
pub(crate) fn register<'a>(
    held: Option<&Value>,
    command: &'a Value,
) -> (Result<Value, Failure>, Option<&'a Value>) {
    let writes = |field: &str| (Ok(json!({})), Some(&command[field]));
    match (kind(command), held) {
        ("write", _) => writes("value"),
        ("read", Some(held)) => (Ok(json!({ "value": held })), None),
        ("cas", Some(held)) if number::same(held, &command["from"]) => writes("to"),
        ("cas", Some(held)) => (
            Err(Failure::precondition_failed(held, &command["from"])),
            None,
        ),
        ("cas", None) if command["create_if_not_exists"] == true => writes("to"),
        ("read" | "cas", None) => (Err(Failure::no_such_key()), None),
        (other, _) => (Err(Failure::not_supported(other)), None),
    }
}

impl Kv {
    pub(crate) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            ..Self::default()
        }
    }
}

impl StateMachine for Kv {
    fn apply(&mut self, command: &Value) -> Result<Value, Failure> {
        let key = key(command);
        self.reads += u64::from(kind(command) == "read");
        let held = self.entries.get(&key);
        let held = match (self.flaws.0, kind(command)) {
            (Some(Flaw::IgnoresFrom), "cas") => held.map(|_| &command["from"]),
            (Some(Flaw::RefusesCas), "cas") => held.map(|_| &Value::Null),
            (Some(Flaw::ReadsNull), "read") if self.reads.is_multiple_of(5) => Some(&Value::Null),
            (Some(Flaw::MissesKeys), "read") if self.reads.is_multiple_of(5) => None,
            _ => held,
        };
        let (result, written) = register(held, command);
        self.entries.extend(written.map(|new| (key, new.clone())));
        result
    }

    fn is_read_only(command: &Value) -> bool {
        kind(command) == "read"
    }
}
