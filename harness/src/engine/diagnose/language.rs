//! Advice that depends on the programming language of a node.

/// A programming language, with the advice that reports give for programs written in it.
#[derive(Debug, PartialEq, Eq)]
pub struct Language {
    /// The file extensions and interpreter names that identify the language.
    pub(crate) names: &'static [&'static str],
    /// A hint on how to flush stdout.
    pub flush_hint: &'static str,
    /// A hint on how to write to stderr.
    pub stderr_hint: &'static str,
}
