//! The errors that a node sends in place of a result.

use serde_json::Value;

/// The code and description of an `error` reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ErrorReply {
    /// One of the codes in [`protocol::ERROR_CODES`].
    pub code: i64,
    /// A human-readable description.
    pub text: String,
}

impl ErrorReply {
    /// Creates error 10: the node does not support requests of type `kind`.
    #[must_use]
    pub fn not_supported(kind: &str) -> Self {
        Self::new(10, format!("Requests of type {kind:?} are not supported"))
    }

    /// Creates error 11: the operation is temporarily unavailable and had no effect.
    #[must_use]
    pub fn unavailable(reason: &str) -> Self {
        Self::new(11, reason.to_owned())
    }

    /// Creates error 12: the request is malformed.
    #[must_use]
    pub fn malformed(reason: &str) -> Self {
        Self::new(12, format!("Malformed request: {reason}"))
    }

    /// Creates error 13: the operation failed and may or may not have taken effect.
    #[must_use]
    pub fn crash(reason: &str) -> Self {
        Self::new(13, reason.to_owned())
    }

    /// Creates error 14: the operation was aborted and definitely had no effect.
    #[must_use]
    pub fn abort(reason: &str) -> Self {
        Self::new(14, reason.to_owned())
    }

    /// Creates error 20: the key does not exist.
    #[must_use]
    pub fn key_does_not_exist() -> Self {
        Self::new(20, "Key not found".to_owned())
    }

    /// Creates error 22: a compare-and-set expected `from` but found `actual`.
    #[must_use]
    pub fn precondition_failed(actual: &Value, from: &Value) -> Self {
        Self::new(22, format!("current value {actual} is not {from}"))
    }

    /// Creates error 22: the account's balance is less than the amount of a transfer.
    #[must_use]
    pub fn insufficient_funds() -> Self {
        Self::new(22, "insufficient funds".to_owned())
    }

    fn new(code: i64, text: String) -> Self {
        Self { code, text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_match_protocol_registry() {
        for (error, name) in [
            (ErrorReply::not_supported("x"), "not-supported"),
            (ErrorReply::malformed("x"), "malformed-request"),
            (ErrorReply::abort("x"), "abort"),
            (ErrorReply::key_does_not_exist(), "key-does-not-exist"),
        ] {
            let definition = protocol::error_by_code(error.code).expect(name);
            assert_eq!(definition.name, name);
        }
    }
}
