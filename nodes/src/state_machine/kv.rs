//! A key-value store with `read`, `write` and `cas`.

use std::collections::BTreeMap;

use protocol::number;
use serde_json::{Value, json};

use super::{StateMachine, field, kind};
use crate::Failure;
use crate::zoo::{Flaw, Flaws};

/// Registers by key. Keys and values are any JSON.
#[derive(Debug, Default)]
pub(crate) struct Kv {
    flaws: Flaws,
    /// By key in JSON.
    entries: BTreeMap<String, Value>,
}

impl Kv {
    pub(crate) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            entries: BTreeMap::new(),
        }
    }
}

impl StateMachine for Kv {
    fn apply(&mut self, command: &Value) -> Result<Value, Failure> {
        let key = || field(command, "key").map(Value::to_string);
        let new = match kind(command) {
            "read" => {
                let held = self.entries.get(&key()?).ok_or_else(Failure::no_such_key)?;
                return Ok(json!({ "value": held }));
            }
            "write" => field(command, "value")?,
            "cas" => {
                let held = self.entries.get(&key()?).ok_or_else(Failure::no_such_key)?;
                let from = field(command, "from")?;
                if !number::same(held, from) && !self.flaws.has(Flaw::IgnoresFrom) {
                    return Err(Failure::precondition_failed(held, from));
                }
                field(command, "to")?
            }
            other => return Err(Failure::not_supported(other)),
        };
        self.entries.insert(key()?, new.clone());
        Ok(json!({}))
    }

    fn is_read_only(command: &Value) -> bool {
        kind(command) == "read"
    }
}
