//! The error codes of the protocol. The reference documentation is generated from this table.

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

const fn error_def(code: i64, name: &'static str, definite: bool, doc: &'static str) -> ErrorDef {
    ErrorDef {
        code,
        name,
        definite,
        doc,
    }
}

/// All defined error codes, in ascending order. Codes below 1000 are reserved. Any code that is not
/// listed here is indefinite.
pub const ERROR_CODES: &[ErrorDef] = &[
    error_def(
        0,
        "timeout",
        false,
        "No response arrived in time. The client generates this error itself.",
    ),
    error_def(
        1,
        "node-not-found",
        true,
        "The request names a node that does not exist.",
    ),
    error_def(
        10,
        "not-supported",
        true,
        "The node does not support this request type.",
    ),
    error_def(
        11,
        "temporarily-unavailable",
        true,
        "The node cannot serve this request at the moment.",
    ),
    error_def(12, "malformed-request", true, "The request is malformed."),
    error_def(
        13,
        "crash",
        false,
        "An internal error occurred. The request may or may not have taken effect.",
    ),
    error_def(
        14,
        "abort",
        true,
        "The node aborted the request, which had no effect.",
    ),
    error_def(
        20,
        "key-does-not-exist",
        true,
        "The requested key does not exist.",
    ),
    error_def(
        21,
        "key-already-exists",
        true,
        "The request tried to create a key that already exists.",
    ),
    error_def(
        22,
        "precondition-failed",
        true,
        "A precondition did not hold, such as the comparison in a compare-and-set.",
    ),
    error_def(
        30,
        "txn-conflict",
        true,
        "The transaction was aborted because of a conflict.",
    ),
];

/// Looks up the definition of an error code.
#[must_use]
pub fn error_by_code(code: i64) -> Option<&'static ErrorDef> {
    ERROR_CODES.iter().find(|e| e.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_ascend_and_names_are_unique() {
        assert!(ERROR_CODES.windows(2).all(|w| w[0].code < w[1].code));
        let mut names: Vec<_> = ERROR_CODES.iter().map(|e| e.name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), ERROR_CODES.len());
    }

    #[test]
    fn only_timeouts_and_crashes_are_indefinite() {
        let indefinite: Vec<_> = ERROR_CODES
            .iter()
            .filter(|e| !e.definite)
            .map(|e| e.code)
            .collect();
        assert_eq!(indefinite, [0, 13]);
        assert_eq!(error_by_code(999), None);
    }
}
