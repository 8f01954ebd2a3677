//! The error type of all commands.

use results::Exit;
use results::render::SerializeError;
use results::run_dir::RunDirError;
use workloads::LoadError;
use workloads::options::UnknownNameError;
use workloads::syntax::FileErrors;

use crate::prepare::scenario::InstallError;
use crate::program::sandbox_policy::IsolationError;
use crate::run::RunError;
use crate::run::recorded_run::OpenRunError;

/// An error that ends a command, with the message to print and the exit code.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct FatalError {
    pub(crate) exit: Exit,
    pub(crate) message: String,
}

impl FatalError {
    /// Returns the usage error for a flag that has no effect. `reason` follows "because".
    pub(crate) fn ignored_flag(flag: &str, reason: &str) -> Self {
        Self::usage(format!("{flag} has no effect, because {reason}"))
    }

    pub(crate) fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self {
            exit,
            message: message.into(),
        }
    }

    /// Appends a line to the message.
    pub(crate) fn with_hint(self, line: &str) -> Self {
        Self::new(self.exit, format!("{}\n{line}", self.message))
    }

    /// Creates an error for invalid command-line usage.
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    /// Creates the error for a workload, suite, scenario or campaign file that failed validation.
    pub(crate) fn invalid_file(kind: &str, name: &str, errors: &FileErrors) -> Self {
        let message = format!("invalid {kind} file {name}:\n\n{errors}");
        Self::new(Exit::Config, message)
    }

    /// Creates the error for the input file `name`, which is missing or is not text.
    pub(crate) fn unreadable(name: impl std::fmt::Display, error: &std::io::Error) -> Self {
        use std::io::ErrorKind::{FileTooLarge, InvalidData};

        let exit = match error.kind() {
            FileTooLarge | InvalidData => Exit::BadData,
            _ => Exit::NoInput,
        };
        Self::new(exit, format!("{name}: {error}"))
    }
}

impl From<IsolationError> for FatalError {
    fn from(error: IsolationError) -> Self {
        Self::new(error.exit_code(), error.to_string())
    }
}

impl From<LoadError> for FatalError {
    fn from(error: LoadError) -> Self {
        Self::usage(error.to_string())
    }
}

impl From<UnknownNameError> for FatalError {
    fn from(error: UnknownNameError) -> Self {
        Self::usage(error.to_string())
    }
}

impl From<SerializeError> for FatalError {
    fn from(error: SerializeError) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

/// Treats a JSON serialization failure as an internal error.
impl From<serde_json::Error> for FatalError {
    fn from(error: serde_json::Error) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

impl From<std::io::Error> for FatalError {
    fn from(error: std::io::Error) -> Self {
        Self::new(Exit::Io, error.to_string())
    }
}

impl From<RunError> for FatalError {
    fn from(error: RunError) -> Self {
        let exit = match &error {
            RunError::Workload(_) | RunError::UnknownCheck(_) | RunError::Plan(_) => Exit::Usage,
            RunError::Directory(error) => error.exit_code(),
            RunError::Clock(_) => Exit::Usage,
            RunError::Isolation(error) => error.exit_code(),
            RunError::Nodes(_) | RunError::Install(InstallError::Nodes(_)) => Exit::CannotCreate,
            RunError::Install(_) => Exit::NoInput,
        };
        let hint = match &error {
            RunError::Clock(vtime::Error::Unavailable { hint, .. }) => format!("\n{hint}"),
            _ => String::new(),
        };
        Self::new(exit, format!("{error}{hint}"))
    }
}

impl From<OpenRunError> for FatalError {
    fn from(error: OpenRunError) -> Self {
        Self::new(error.exit_code(), error.to_string())
    }
}

impl From<RunDirError> for FatalError {
    fn from(error: RunDirError) -> Self {
        Self::new(error.exit_code(), error.to_string())
    }
}

/// Runs a command, and turns a panic into an internal error.
pub(crate) fn catch_internal(
    command: impl FnOnce() -> Result<Exit, FatalError>,
) -> Result<Exit, FatalError> {
    workloads::checks::catch_panic(command).unwrap_or_else(|panic| {
        let message = format!("internal error: {panic}. This is a bug in Splitbrain.");
        Err(FatalError::new(Exit::Internal, message))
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
