//! Recognizes common errors of a program that has failed, so that its report can name a remedy.
//! `error_kinds.toml` has the patterns. They are looser than those of `messages`, so a match alone
//! never changes a verdict. `run::denials` also requires that the tracer has seen the access.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;
use workloads::event::KnownError;

use super::messages::Message;

static MESSAGES: LazyLock<BTreeMap<ErrorKind, Vec<Message>>> =
    LazyLock::new(|| toml::from_str(include_str!("error_kinds.toml")).expect("the table is valid"));

/// A common error. One message can be of several kinds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ErrorKind {
    /// `EROFS` or `EACCES`.
    WriteDenied,
    /// An error about a path that has `..` in it.
    PathInParent,
    /// A script, module, class or library that cannot be loaded.
    CodeMissing,
    /// `ENOENT`, or what a tool makes of it.
    FileMissing,
    /// `ENOSYS` from System V shared memory or semaphores.
    IpcUnsupported,
    /// `EAFNOSUPPORT`.
    NetworkUnsupported,
    /// A Go program without `go.mod`.
    GoModuleMissing,
    /// A failed `import` in Python.
    PythonModuleMissing,
    /// A failed `require` or `import` in Node.js.
    NodeModuleMissing,
    /// `EADDRINUSE`.
    PortInUse,
}

impl ErrorKind {
    /// Returns whether a line of `output` reports this error.
    pub(crate) fn is_in(self, output: &str) -> bool {
        !output.is_empty()
            && MESSAGES[&self]
                .iter()
                .any(|message| message.find_in(output).is_some())
    }
}

/// Returns the error with a known remedy in the output of a build or a server, if there is one.
pub(crate) fn find_known_error(lines: &[String]) -> Option<KnownError> {
    let output = lines.join("\n");
    let known_errors = [
        (ErrorKind::GoModuleMissing, KnownError::GoModuleMissing),
        (
            ErrorKind::PythonModuleMissing,
            KnownError::PythonModuleMissing,
        ),
        (ErrorKind::NodeModuleMissing, KnownError::NodeModuleMissing),
        (ErrorKind::PortInUse, KnownError::PortInUse),
    ];
    let (_, error) = known_errors
        .into_iter()
        .find(|(kind, _)| kind.is_in(&output))?;
    Some(error)
}

#[cfg(test)]
mod tests {
    use super::super::messages::assert_patterns_are_exact;
    use super::*;

    #[test]
    fn each_pattern_matches_its_message_and_no_lookalike() {
        assert_patterns_are_exact(&MESSAGES);
    }

    #[test]
    fn only_an_error_has_a_remedy() {
        let find = |line: &str| find_known_error(&["starting".to_owned(), line.to_owned()]);

        assert_eq!(
            find("Error: listen EADDRINUSE: address already in use :::80"),
            Some(KnownError::PortInUse)
        );
        assert_eq!(find("using json after a ModuleNotFoundError"), None);
    }
}
