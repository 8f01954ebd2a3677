//! The registry of error codes: data, from which the documentation is generated.

/// One error code of the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ErrorDef {
    /// The number in an error body's `code`.
    pub code: i64,
    /// Its name in histories and reports.
    pub name: &'static str,
    /// Whether the request certainly had no effect. An operation that got an indefinite error may
    /// have happened, now or later.
    pub definite: bool,
    /// When a node should answer it.
    pub doc: &'static str,
}

const fn def(code: i64, name: &'static str, definite: bool, doc: &'static str) -> ErrorDef {
    ErrorDef {
        code,
        name,
        definite,
        doc,
    }
}

/// All codes that have a meaning, in ascending order. Codes below 1000 are reserved; other codes
/// are indefinite.
pub const ERRORS: &[ErrorDef] = &[
    def(
        0,
        "timeout",
        false,
        "No response arrived in time. The client generates this error itself.",
    ),
    def(
        1,
        "node-not-found",
        true,
        "The request names a node that does not exist.",
    ),
    def(
        10,
        "not-supported",
        true,
        "The node does not support this request type.",
    ),
    def(
        11,
        "temporarily-unavailable",
        true,
        "The node cannot serve this request at the moment.",
    ),
    def(12, "malformed-request", true, "The request is malformed."),
    def(
        13,
        "crash",
        false,
        "An internal error occurred. The request may or may not have taken effect.",
    ),
    def(
        14,
        "abort",
        true,
        "The node aborted the request, which had no effect.",
    ),
    def(
        20,
        "key-does-not-exist",
        true,
        "The requested key does not exist.",
    ),
    def(
        21,
        "key-already-exists",
        true,
        "The request tried to create a key that already exists.",
    ),
    def(
        22,
        "precondition-failed",
        true,
        "A precondition did not hold, such as the comparison in a compare-and-set.",
    ),
    def(
        30,
        "txn-conflict",
        true,
        "The transaction was aborted because of a conflict.",
    ),
];

/// The definition of a code, if it has one.
#[must_use]
pub fn error_by_code(code: i64) -> Option<&'static ErrorDef> {
    ERRORS.iter().find(|e| e.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_ascend_and_names_are_unique() {
        assert!(ERRORS.windows(2).all(|w| w[0].code < w[1].code));
        let mut names: Vec<_> = ERRORS.iter().map(|e| e.name).collect();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), ERRORS.len());
    }

    #[test]
    fn only_timeouts_and_crashes_are_indefinite() {
        let indefinite: Vec<_> = ERRORS
            .iter()
            .filter(|e| !e.definite)
            .map(|e| e.code)
            .collect();
        assert_eq!(indefinite, [0, 13]);
        assert_eq!(error_by_code(999), None);
    }
}
