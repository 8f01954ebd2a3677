//! Micro-operations, the steps of a transaction on the wire.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{command_type, parse_field};
use crate::runtime::error_reply::ErrorReply;

/// One step of a transaction, as `(function, key, value)`. For a read, the value is null in the
/// request and holds the result in the response.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MicroOp<'a>(&'a str, Value, pub(crate) Value);

impl MicroOp<'_> {
    pub(crate) fn is_read(&self) -> bool {
        self.0 == "r"
    }

    /// Returns the JSON encoding of the key.
    pub(crate) fn key(&self) -> String {
        self.1.to_string()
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
    match txn
        .iter()
        .find(|op| !op.is_read() && op.0 != write_function)
    {
        Some(MicroOp(other, ..)) => Err(ErrorReply::malformed(&format!(
            "unknown function {other:?}"
        ))),
        None => Ok(txn),
    }
}
