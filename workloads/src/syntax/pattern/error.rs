//! Syntax errors in patterns.

/// A syntax error in a pattern. `variable` is the source text of a variable, with its braces.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PatternError {
    #[error("\"{0}\" is only allowed in a list: use \"{{_}}\" to match any value")]
    MarkerOutsideList(String),
    #[error("in \"{variable}\", invalid regular expression {regex}: {reason}")]
    InvalidRegex {
        variable: String,
        regex: String,
        reason: String,
    },
    #[error(
        "in \"{variable}\", invalid condition `{condition}`: expected 1..5, > 0, >= other, \
         != other, /regex/, or one of any, int, number, text, bool, list"
    )]
    InvalidCondition { variable: String, condition: String },
}
