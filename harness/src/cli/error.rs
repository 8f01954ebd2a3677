//! The error type of all commands.

use results::Exit;
use results::render::SerializeError;
use workloads::syntax::FileErrors;

/// An error that ends a command, with the message to print and the exit code.
#[derive(Debug)]
pub(crate) struct CliError {
    pub(super) exit: Exit,
    pub(super) message: String,
}

impl CliError {
    pub(super) fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self {
            exit,
            message: message.into(),
        }
    }

    /// Appends a line to the message.
    pub(super) fn with_hint(self, line: &str) -> Self {
        Self::new(self.exit, format!("{}\n{line}", self.message))
    }

    /// Creates an error for invalid command-line usage.
    pub(super) fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    /// Creates the error for a workload, suite, scenario or campaign file that failed validation.
    pub(super) fn invalid_file(kind: &str, name: &str, errors: &FileErrors) -> Self {
        let message = format!("invalid {kind} file {name}:\n\n{errors}");
        Self::new(Exit::Config, message)
    }
}

impl From<SerializeError> for CliError {
    fn from(error: SerializeError) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

/// Treats a JSON serialization failure as an internal error.
impl From<serde_json::Error> for CliError {
    fn from(error: serde_json::Error) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

impl From<std::io::Error> for CliError {
    fn from(error: std::io::Error) -> Self {
        Self::new(Exit::Io, error.to_string())
    }
}

/// Runs a command, and turns a panic into an internal error.
pub(super) fn catch_internal(
    command: impl FnOnce() -> Result<Exit, CliError>,
) -> Result<Exit, CliError> {
    workloads::checks::catch_panic(command).unwrap_or_else(|message| {
        let message = format!("internal error: {message}. This is a bug in Splitbrain.");
        Err(CliError::new(Exit::Internal, message))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panic_is_an_internal_error() {
        let error = catch_internal(|| panic!("no node {}", 7)).expect_err("it panicked");
        assert_eq!(error.exit, Exit::Internal);
        assert!(error.message.contains("no node 7"), "{error:?}");
    }
}
