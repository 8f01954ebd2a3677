//! Decides which custom models and scripts may run, and starts them.
//!
//! A run directory names such programs, and may come from a stranger. A program of this machine
//! therefore runs only if the user has loaded a file that names it. The copy of a script in a run
//! is like any of its commands, which only a trusted run executes.

mod process;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use checker::ProgramModel;
use sandbox::lookup;
use workloads::{LaunchError, Launcher, Script};

use crate::prepare::add_given_program;
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::{Trust, state_dir};
use crate::program::settings::BuiltModels;
use crate::program::{Program, Settings};
pub(crate) use process::{MODEL_TIMEOUT, start_model};
use process::{SCRIPT_TIMEOUT, build, run_script, start_built_model};

/// Adds the files of the programs that this process has approved to `fingerprint`.
pub(crate) fn add_approved(fingerprint: &mut Fingerprint, settings: &Settings) {
    for path in settings.sources.models() {
        add_given_program(fingerprint, &Program::new(path, &[]), "model", settings);
    }
}

/// Builds the programs that this process has approved, once for all of its confined workers.
pub(crate) fn build_approved(settings: &Settings) -> BuiltModels {
    static BUILT: OnceLock<BuiltModels> = OnceLock::new();

    BUILT
        .get_or_init(|| {
            let mut models = BuiltModels::new();
            for path in settings.sources.models() {
                let built = build(path.as_ref(), settings);
                models.insert(path, built);
            }
            models
        })
        .clone()
}

/// Returns the file whose existence records that the user approved the program at `path`.
fn marker(path: &str) -> Option<PathBuf> {
    let name = blake3::hash(path.as_bytes()).to_string();
    Some(state_dir()?.join("models").join(name))
}

/// Allows this and later commands to run the program at `path`, which must be absolute.
pub(crate) fn approve(path: &str, settings: &Settings) {
    settings.sources.add_model(path);
    if let Some(marker) = marker(path) {
        // Without the marker, only a later `replay` or `check` fails, and it explains why.
        if let Some(dir) = marker.parent() {
            let _ = fs::create_dir_all(dir);
        }
        let _ = fs::write(marker, path);
    }
}

/// Returns the program at `path` if the user has approved it.
fn find_approved(path: &str, settings: &Settings) -> Result<Program, LaunchError> {
    if let Some(worker) = &settings.worker
        && let Some(built) = worker.models.get(path)
    {
        return built.clone().map_err(LaunchError::StartFailed);
    }

    // There is no marker if the state directory is not writable.
    let is_approved = settings.sources.models().contains(path);
    if !is_approved && !marker(path).is_some_and(|marker| lookup::exists(&marker)) {
        return Err(LaunchError::NotApproved);
    }
    build(path.as_ref(), settings).map_err(LaunchError::StartFailed)
}

/// Runs the copy of a script that a run has stored, in a temporary directory.
fn run_stored(
    path: &Path,
    text: &str,
    input: Vec<u8>,
    settings: &Settings,
) -> Result<Vec<u8>, LaunchError> {
    let cannot_write = |error: io::Error| LaunchError::StartFailed(error.to_string());
    let dir = tempfile::tempdir().map_err(cannot_write)?;
    let copy = dir.path().join(path.file_name().unwrap_or_default());
    fs::write(&copy, text).map_err(cannot_write)?;
    let program = build(&copy, settings).map_err(LaunchError::StartFailed)?;
    run_script(&program, input, SCRIPT_TIMEOUT)
}

impl Launcher for Settings {
    fn start_model(&self, path: &str) -> Result<ProgramModel, LaunchError> {
        start_built_model(&find_approved(path, self)?, MODEL_TIMEOUT, self.trust())
    }

    /// Prefers the original to its copy, because it can import the files next to it.
    fn run_script(&self, script: &Script, input: Vec<u8>) -> Result<Vec<u8>, LaunchError> {
        match (find_approved(script.path(), self), script) {
            (Err(_), Script::Stored { path, text }) => run_stored(path.as_ref(), text, input, self),
            (program, _) => run_script(&program?, input, SCRIPT_TIMEOUT),
        }
    }

    fn keeps_secrets(&self) -> bool {
        self.trust() == Trust::Submission
    }
}
