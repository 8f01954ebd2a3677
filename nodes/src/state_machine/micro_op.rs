//! Transactions as clients send them.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{kind, typed};
use crate::Failure;

/// A step of a transaction: function, key and value. A read is answered by filling in its value.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MicroOp<'a>(&'a str, Value, pub(crate) Value);

impl MicroOp<'_> {
    pub(crate) fn is_read(&self) -> bool {
        self.0 == "r"
    }

    /// The key, in JSON.
    pub(crate) fn key(&self) -> String {
        self.1.to_string()
    }
}

/// The steps of a `txn`, whose functions are `r` and the one that writes.
pub(crate) fn micro_ops<'a>(command: &'a Value, write: &str) -> Result<Vec<MicroOp<'a>>, Failure> {
    if kind(command) != "txn" {
        return Err(Failure::not_supported(kind(command)));
    }
    let txn: Vec<MicroOp<'a>> = typed(command, "txn")?;
    match txn.iter().find(|one| !one.is_read() && one.0 != write) {
        Some(MicroOp(other, ..)) => Err(Failure::malformed(&format!("unknown function {other:?}"))),
        None => Ok(txn),
    }
}
