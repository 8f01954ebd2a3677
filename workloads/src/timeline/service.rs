//! Tells from an operation whether its node is in service.

use checker::history::Operation;

/// The codes of `key-does-not-exist`, `key-already-exists` and `precondition-failed`.
const REFUSAL_CODES: [i64; 3] = [20, 21, 22];

/// Returns whether an operation that went through an adapter shows that the server works: it
/// succeeded, or was refused because of the data. Any other error may be the driver's own.
#[must_use]
pub fn has_server_response(op: &Operation) -> bool {
    let Some(error) = &op.completion.error else {
        return true;
    };
    error.code.is_some_and(|code| REFUSAL_CODES.contains(&code)) || error.name == "refused"
}
