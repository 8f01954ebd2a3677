//! Starts the programs that implement custom models.
//!
//! This crate does no I/O, so the harness provides the function that starts a program.

use std::sync::OnceLock;

use checker::ProgramModel;

/// A function that starts the model at a path. Its error is a sentence for the report.
pub type ModelLauncher = fn(&str) -> Result<ProgramModel, String>;

static LAUNCHER: OnceLock<ModelLauncher> = OnceLock::new();

/// Sets the function that starts custom models. Only the first call has an effect.
pub fn set_model_launcher(launcher: ModelLauncher) {
    LAUNCHER.get_or_init(|| launcher);
}

/// Starts the custom model at `path`.
///
/// # Errors
///
/// Returns a sentence for the report if the program cannot be started or does not respond.
pub fn launch_model(path: &str) -> Result<ProgramModel, String> {
    let unavailable = || format!("The model {path} cannot be started by this command.");
    LAUNCHER.get().ok_or_else(unavailable)?(path)
}
