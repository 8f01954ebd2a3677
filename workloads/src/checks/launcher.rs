//! Starts the programs that implement custom models.
//!
//! This crate does no I/O, so the harness provides the function that starts a program.

use checker::{ModelError, ProgramModel};

/// A function that starts the model at a path.
pub trait Launcher: Sync {
    /// Starts the model at `path`.
    ///
    /// # Errors
    ///
    /// Fails if the model may not run, or does not start.
    fn launch(&self, path: &str) -> Result<ProgramModel, LaunchError>;
}

impl<F: Fn(&str) -> Result<ProgramModel, LaunchError> + Sync> Launcher for F {
    fn launch(&self, path: &str) -> Result<ProgramModel, LaunchError> {
        self(path)
    }
}

/// The reason why a custom model is not running. Its message is a sentence for the report.
#[derive(Debug, thiserror::Error)]
pub enum LaunchError {
    /// The caller starts no programs. Holds the path of the model.
    #[error("The model {0} cannot be started by this command.")]
    Unsupported(String),
    /// The user has never loaded a workload file that names the model at this path.
    #[error(
        "The model {0} was not started, because only a recorded run names it. If you trust it, \
         run `splitbrain test -w FILE` once with a workload file that names it."
    )]
    NotApproved(String),
    /// Someone else has recorded the run that names the model at this path.
    #[error(
        "The model {0} was not started, because the run was not recorded by you on this machine. \
         To check its history, name a model with --model."
    )]
    ForeignRun(String),
    /// The program could not be built or started.
    #[error("The model {path} could not be started: {reason}.")]
    StartFailed {
        /// The path of the model.
        path: String,
        /// The message of the build or of the operating system.
        reason: String,
    },
    /// The program did not respond correctly to its first request.
    #[error(transparent)]
    Handshake(ModelError),
}

/// The launcher of a caller that starts no programs. The check of a custom model is then unknown.
///
/// # Errors
///
/// Always fails.
pub fn refuse_model(path: &str) -> Result<ProgramModel, LaunchError> {
    Err(LaunchError::Unsupported(path.to_owned()))
}
