//! Starts the user's programs that implement checks: custom models and the scripts of rules.
//!
//! This crate does no I/O, so the harness provides the launcher.

use std::sync::Arc;

use checker::{ModelError, ProgramModel};

use crate::rules::Script;

/// Starts the programs of checks.
pub trait Launcher: Sync {
    /// Starts the model at `path`.
    ///
    /// # Errors
    ///
    /// Fails if the model may not run, or does not start.
    fn start_model(&self, path: &str) -> Result<ProgramModel, LaunchError>;

    /// Runs `script` with `input` on its stdin, and returns its stdout.
    ///
    /// # Errors
    ///
    /// Fails if the script may not run, or does not exit with code 0.
    fn run_script(&self, script: &Script, input: Vec<u8>) -> Result<Vec<u8>, LaunchError>;

    /// Returns whether reports may go to someone who must not see the programs or their errors.
    fn keeps_secrets(&self) -> bool {
        false
    }
}

/// The reason why a program has given no answer. Its message is phrased to follow its name.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LaunchError {
    /// The caller starts no programs.
    #[error("cannot be started by this command.")]
    Unsupported,
    /// The user has never loaded a file that names the program.
    #[error(
        "was not started, because only a recorded run names it. If you trust it, run `splitbrain \
         test -w FILE` once with a workload file that names it."
    )]
    NotApproved,
    /// Someone else has recorded the run that names the program.
    #[error("was not started, because the run was not recorded by you on this machine.")]
    ForeignRun,
    /// The program could not be built or started. Holds the reason.
    #[error("could not be started: {0}.")]
    StartFailed(String),
    /// The script has not ended normally. Holds what it did instead.
    #[error("{0}.")]
    Failed(String),
    /// The model did not respond correctly to its first request.
    #[error(transparent)]
    Handshake(Arc<ModelError>),
}

impl LaunchError {
    /// Returns the sentences for the report of the model at `path`.
    #[must_use]
    pub fn describe_for_model(&self, path: &str) -> String {
        match self {
            Self::Handshake(error) => error.to_string(),
            Self::ForeignRun => {
                format!("The model {path} {self} To check its history, name a model with --model.")
            }
            _ => format!("The model {path} {self}"),
        }
    }
}

/// An error is a launcher that starts nothing. The checks that need a program are then unknown.
impl Launcher for LaunchError {
    fn start_model(&self, _: &str) -> Result<ProgramModel, Self> {
        Err(self.clone())
    }

    fn run_script(&self, _: &Script, _: Vec<u8>) -> Result<Vec<u8>, Self> {
        Err(self.clone())
    }
}
