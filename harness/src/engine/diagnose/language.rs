//! Advice that depends on the programming language of a node.

/// A programming language, with the advice that reports give for programs written in it.
#[derive(Debug, PartialEq, Eq)]
pub struct Language {
    /// File extensions and names of interpreters.
    pub(crate) names: &'static [&'static str],
    /// A hint on how to flush stdout.
    pub flush_hint: &'static str,
    /// A hint on how to write to stderr.
    pub stderr_hint: &'static str,
}
