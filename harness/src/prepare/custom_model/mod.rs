//! Decides which custom models may run, and starts them.
//!
//! A run directory names its model, and may come from a stranger. A model therefore runs only if
//! the user has loaded a workload file that names it.

mod process;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock, PoisonError};

use checker::ProgramModel;
use sandbox::lookup;
use workloads::ModelLaunchError;

use crate::prepare::add_given_program;
use crate::program::Program;
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::state_dir;
pub(crate) use process::{MODEL_TIMEOUT, start_model};
use process::{build_model, start_built_model, start_error};

/// The models that this process approved, in case the state directory is not writable.
static APPROVED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// The program of each approved model by path, or the message of its failed build. Workers get
/// this map as JSON.
pub(crate) type BuiltModels = BTreeMap<String, Result<Program, String>>;

static BUILT: OnceLock<BuiltModels> = OnceLock::new();

/// Returns the absolute paths of the models that this process has approved.
pub(crate) fn approved_paths() -> BTreeSet<String> {
    APPROVED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone()
}

/// Adds the files of the models that this process has approved to `fingerprint`.
pub(crate) fn add_approved(fingerprint: &mut Fingerprint) {
    for path in approved_paths() {
        add_given_program(fingerprint, &Program::new(path, &[]), "model");
    }
}

/// Builds the models that this process has approved, once for all of its confined workers.
pub(crate) fn build_approved() -> &'static BuiltModels {
    BUILT.get_or_init(|| {
        let mut models = BuiltModels::new();
        for path in approved_paths() {
            let built = build_model(path.as_ref()).map_err(|error| error.to_string());
            models.insert(path, built);
        }
        models
    })
}

/// Allows this worker to run the models that its parent has built.
pub(crate) fn inherit(models: BuiltModels) {
    BUILT.get_or_init(|| models);
}

/// Returns the file whose existence records that the user approved the model at `path`.
fn marker(path: &str) -> Option<PathBuf> {
    let name = blake3::hash(path.as_bytes()).to_string();
    Some(state_dir()?.join("models").join(name))
}

/// Allows this and later commands to run the model at `path`, which must be absolute.
pub(crate) fn approve(path: &str) {
    APPROVED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .insert(path.to_owned());
    if let Some(marker) = marker(path) {
        // Without the marker, only a later `replay` or `check` fails, and it explains why.
        if let Some(dir) = marker.parent() {
            let _ = fs::create_dir_all(dir);
        }
        let _ = fs::write(marker, path);
    }
}

/// Starts the model at `path` if the user has approved it.
pub(crate) fn launch(path: &str) -> Result<ProgramModel, ModelLaunchError> {
    if let Some(built) = BUILT.get().and_then(|models| models.get(path)) {
        return match built {
            Ok(program) => start_built_model(Path::new(path), program, MODEL_TIMEOUT),
            Err(reason) => Err(start_error(Path::new(path), reason)),
        };
    }

    let is_approved = APPROVED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .contains(path);
    if !is_approved && !marker(path).is_some_and(|marker| lookup::exists(&marker)) {
        return Err(ModelLaunchError::NotApproved(path.to_owned()));
    }
    start_model(Path::new(path), MODEL_TIMEOUT)
}
