//! Asks Go for its directories, which variables, `go env -w` and the installation can all move.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::sandbox_policy::Trust;
use super::{Settings, find_in_path};
use crate::os::tool;

/// Returns the module cache of the user, which may not exist. Returns `None` without a working Go,
/// and for a submission, which could find private modules there.
pub(crate) fn go_module_cache(settings: &Settings) -> Option<PathBuf> {
    static DIR: OnceLock<Option<PathBuf>> = OnceLock::new();
    if settings.trust() == Trust::Submission {
        return None;
    }
    match &settings.worker {
        // A worker cannot read the user's configuration.
        Some(worker) => worker.go_module_cache.clone(),
        None => DIR.get_or_init(|| ask_go("GOMODCACHE", settings)).clone(),
    }
}

/// Returns the build cache of the user, or `None` without a working Go.
pub(crate) fn go_build_cache(settings: &Settings) -> Option<PathBuf> {
    ask_go("GOCACHE", settings)
}

fn ask_go(variable: &str, settings: &Settings) -> Option<PathBuf> {
    // The current directory may be a submission, whose `go.mod` could select another toolchain.
    let root = Path::new("/");
    let mut go = tool::command(find_in_path("go".as_ref(), root, settings)?);
    go.args(["env", variable])
        .current_dir(root)
        .env("GOTOOLCHAIN", "local");

    let dir = PathBuf::from(tool::read_output(go).ok()?);
    dir.is_absolute().then_some(dir)
}
