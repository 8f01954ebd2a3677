//! Reads the optional fields of operations.

use checker::history::{Invocation, Operation};
use serde_json::Value;

/// Returns the items of a JSON array. Any other value has none.
pub(super) fn array_items(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        _ => &[],
    }
}

/// Returns the code of the error response to `op`, if it got one.
pub(super) fn error_code(op: &Operation) -> Option<i64> {
    op.completion.error.as_ref()?.code
}

/// Returns the key of an operation, or an empty string if it has none.
pub(super) fn op_key(op: &Invocation) -> &str {
    key_str(op.key.as_ref())
}

/// Returns a key as a string, or an empty string if it is missing.
pub(super) fn key_str(key: Option<&Value>) -> &str {
    key.and_then(Value::as_str).unwrap_or_default()
}
