//! A timestamp oracle.

use serde_json::{Value, json};

use super::{StateMachine, kind};
use crate::Failure;

/// Answers `ts` with 0, 1, 2, ...
#[derive(Debug, Default)]
pub(crate) struct Tso {
    next: u64,
}

impl StateMachine for Tso {
    fn apply(&mut self, command: &Value) -> Result<Value, Failure> {
        if kind(command) != "ts" {
            return Err(Failure::not_supported(kind(command)));
        }
        self.next += 1;
        Ok(json!({ "ts": self.next - 1 }))
    }

    fn is_read_only(_: &Value) -> bool {
        false
    }
}
