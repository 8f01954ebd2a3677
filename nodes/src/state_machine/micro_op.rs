//! Micro-operations, the steps of a transaction on the wire.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{command_type, parse_field};
use crate::runtime::error_reply::ErrorReply;

/// One step of a transaction, as `(function, key, value)`. For a read, the value is null in the
/// request and holds the result in the response.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MicroOp<'a>(&'a str, Value, Value);

impl MicroOp<'_> {
    /// Returns the name of the function, such as `r` or `append`.
    fn function(&self) -> &str {
        self.0
    }

    pub(crate) fn is_read(&self) -> bool {
        self.function() == "r"
    }

    /// Returns the JSON encoding of the key.
    pub(crate) fn key(&self) -> String {
        self.1.to_string()
    }

    /// Returns the value to write or append.
    pub(crate) fn value(&self) -> &Value {
        &self.2
    }

    /// Fills in the result of a read.
    pub(crate) fn set_value(&mut self, value: Value) {
        self.2 = value;
    }
}

/// Parses the micro-operations of a `txn` command. The only functions allowed are `r` and
/// `write_function`, which is `w` for registers and `append` for lists.
pub(crate) fn parse_micro_ops<'a>(
    command: &'a Value,
    write_function: &str,
) -> Result<Vec<MicroOp<'a>>, ErrorReply> {
    if command_type(command) != "txn" {
        return Err(ErrorReply::not_supported(command_type(command)));
    }

    let txn: Vec<MicroOp<'a>> = parse_field(command, "txn")?;
    for micro_op in &txn {
        if !micro_op.is_read() && micro_op.function() != write_function {
            let reason = format!("unknown function {:?}", micro_op.function());
            return Err(ErrorReply::malformed(&reason));
        }
    }
    Ok(txn)
}
