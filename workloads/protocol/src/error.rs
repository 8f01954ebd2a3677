//! The error codes of the protocol. The reference documentation is generated from this table.

use crate::error_code;

/// The definition of a protocol error code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ErrorDef {
    /// The value of the `code` field in an error body.
    pub code: i64,
    /// The name used in histories and reports.
    pub name: &'static str,
    /// Whether the error guarantees that the request had no effect. After an indefinite error, the
    /// operation may have taken effect or may still do so.
    pub definite: bool,
    /// A description of when the error applies.
    pub doc: &'static str,
}

/// All defined error codes, in ascending order. Codes below 1000 are reserved. Any code that is not
/// listed here is indefinite.
pub const ERROR_CODES: &[ErrorDef] = &[
    ErrorDef {
        code: 0,
        name: "timeout",
        definite: false,
        doc: "No response arrived in time. The client generates this error itself.",
    },
    ErrorDef {
        code: 1,
        name: "node-not-found",
        definite: true,
        doc: "The request names a node that does not exist.",
    },
    ErrorDef {
        code: error_code::NOT_SUPPORTED,
        name: "not-supported",
        definite: true,
        doc: "The node does not support this request type.",
    },
    ErrorDef {
        code: 11,
        name: "temporarily-unavailable",
        definite: true,
        doc: "The node cannot serve this request at the moment.",
    },
    ErrorDef {
        code: 12,
        name: "malformed-request",
        definite: true,
        doc: "The request is malformed.",
    },
    ErrorDef {
        code: 13,
        name: "crash",
        definite: false,
        doc: "An internal error occurred. The request may or may not have taken effect.",
    },
    ErrorDef {
        code: 14,
        name: "abort",
        definite: true,
        doc: "The node aborted the request, which had no effect.",
    },
    ErrorDef {
        code: error_code::KEY_DOES_NOT_EXIST,
        name: "key-does-not-exist",
        definite: true,
        doc: "The requested key does not exist.",
    },
    ErrorDef {
        code: error_code::KEY_ALREADY_EXISTS,
        name: "key-already-exists",
        definite: true,
        doc: "The request tried to create a key that already exists.",
    },
    ErrorDef {
        code: error_code::PRECONDITION_FAILED,
        name: "precondition-failed",
        definite: true,
        doc: "A precondition did not hold, such as the comparison in a compare-and-set.",
    },
    ErrorDef {
        code: error_code::TXN_CONFLICT,
        name: "txn-conflict",
        definite: true,
        doc: "The transaction was aborted because of a conflict.",
    },
];

/// Looks up the definition of an error code.
#[must_use]
pub fn error_by_code(code: i64) -> Option<&'static ErrorDef> {
    ERROR_CODES.iter().find(|error| error.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_ascend_and_names_are_unique() {
        assert!(ERROR_CODES.is_sorted_by(|error, next| error.code < next.code));

        let mut names: Vec<_> = ERROR_CODES.iter().map(|error| error.name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), ERROR_CODES.len());
    }

    #[test]
    fn only_timeouts_and_crashes_are_indefinite() {
        let indefinite: Vec<_> = ERROR_CODES
            .iter()
            .filter(|error| !error.definite)
            .map(|error| error.code)
            .collect();
        assert_eq!(indefinite, [0, 13]);
        assert_eq!(error_by_code(999), None);
    }
}
