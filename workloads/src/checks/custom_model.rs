//! Starts the programs that implement custom models.
//!
//! This crate does no I/O, so the harness provides the function that starts a program.

use checker::ProgramModel;

/// A function that starts the model at a path. Its error is a sentence for the report.
pub type ModelLauncher = fn(&str) -> Result<ProgramModel, String>;

/// The launcher of a caller that starts no programs. The check of a custom model is then unknown.
///
/// # Errors
///
/// Always fails.
pub fn refuse_model(path: &str) -> Result<ProgramModel, String> {
    Err(format!(
        "The model {path} cannot be started by this command."
    ))
}
