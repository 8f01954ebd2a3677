//! Tells from an operation whether its node is in service.

use checker::history::{ErrorName, Operation};
use protocol::error_code::{KEY_ALREADY_EXISTS, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED};

/// The errors with which a working server refuses a request.
const REFUSAL_CODES: [i64; 3] = [KEY_DOES_NOT_EXIST, KEY_ALREADY_EXISTS, PRECONDITION_FAILED];

/// Returns whether an operation that went through an adapter shows that the server works: it
/// succeeded, or was refused because of the data. Any other error may be the driver's own.
#[must_use]
pub fn has_server_response(op: &Operation) -> bool {
    let Some(error) = &op.completion.error else {
        return true;
    };
    error.code.is_some_and(|code| REFUSAL_CODES.contains(&code)) || error.name == ErrorName::Refused
}
