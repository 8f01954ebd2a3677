//! A timestamp oracle.

use serde_json::{Value, json};

use super::{StateMachine, command_type};
use crate::runtime::error_reply::ErrorReply;

/// A timestamp oracle that responds to `ts` requests with 0, 1, 2, and so on.
#[derive(Debug, Default)]
pub(crate) struct TimestampOracle {
    next: u64,
}

impl StateMachine for TimestampOracle {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        if command_type(command) != "ts" {
            return Err(ErrorReply::not_supported(command_type(command)));
        }

        let timestamp = self.next;
        self.next += 1;
        Ok(json!({ "ts": timestamp }))
    }

    fn is_read_only(_: &Value) -> bool {
        false
    }
}
