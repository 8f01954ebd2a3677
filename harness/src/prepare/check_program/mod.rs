//! Decides which custom models may run, and starts them.
//!
//! A run directory names its model, and may come from a stranger. A model therefore runs only if
//! the user has loaded a workload file that names it.

mod process;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use checker::ProgramModel;
use sandbox::lookup;
use workloads::{LaunchError, Launcher};

use crate::prepare::add_given_program;
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::state_dir;
use crate::program::settings::BuiltModels;
use crate::program::{Program, Settings};
pub(crate) use process::{MODEL_TIMEOUT, start_model};
use process::{build_model, start_built_model, start_error};

/// Adds the files of the models that this process has approved to `fingerprint`.
pub(crate) fn add_approved(fingerprint: &mut Fingerprint, settings: &Settings) {
    for path in settings.sources.models() {
        add_given_program(fingerprint, &Program::new(path, &[]), "model", settings);
    }
}

/// Builds the models that this process has approved, once for all of its confined workers.
pub(crate) fn build_approved(settings: &Settings) -> BuiltModels {
    static BUILT: OnceLock<BuiltModels> = OnceLock::new();

    BUILT
        .get_or_init(|| {
            let mut models = BuiltModels::new();
            for path in settings.sources.models() {
                let built = build_model(path.as_ref(), settings).map_err(|error| error.to_string());
                models.insert(path, built);
            }
            models
        })
        .clone()
}

/// Returns the file whose existence records that the user approved the model at `path`.
fn marker(path: &str) -> Option<PathBuf> {
    let name = blake3::hash(path.as_bytes()).to_string();
    Some(state_dir()?.join("models").join(name))
}

/// Allows this and later commands to run the model at `path`, which must be absolute.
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

impl Launcher for Settings {
    /// Starts the model at `path` if the user has approved it.
    fn launch(&self, path: &str) -> Result<ProgramModel, LaunchError> {
        if let Some(worker) = &self.worker
            && let Some(built) = worker.models.get(path)
        {
            return match built {
                Ok(program) => {
                    start_built_model(Path::new(path), program, MODEL_TIMEOUT, self.trust())
                }
                Err(reason) => Err(start_error(Path::new(path), reason)),
            };
        }

        // There is no marker if the state directory is not writable.
        let is_approved = self.sources.models().contains(path);
        if !is_approved && !marker(path).is_some_and(|marker| lookup::exists(&marker)) {
            return Err(LaunchError::NotApproved(path.to_owned()));
        }
        start_model(Path::new(path), MODEL_TIMEOUT, self)
    }
}
