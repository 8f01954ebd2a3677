//! Keeps a submission from running the reference nodes that are built into this binary.
//!
//! There are two independent defenses. The sandbox hides every installed copy of the binary. In
//! addition, the grader marks itself and all its descendants, and a marked process refuses to be a
//! reference node. The mark also works without a sandbox, and against a copy of the binary inside
//! the submission.

use std::path::PathBuf;

use sandbox::lookup;

use super::Trust;
use crate::os;
use crate::program::Settings;
use crate::program::environment::env_var;

/// The mark on systems that have no better one. A program can remove it.
const MARKER_VAR: &str = "SPLITBRAIN_GRADING";

/// Returns whether this process is the worker that grades a submission.
pub(super) fn is_grading_submission(settings: &Settings) -> bool {
    settings.trust() == Trust::Submission && settings.worker.is_some()
}

/// Returns whether an ancestor of this process is grading submissions.
pub(crate) fn is_started_by_grader() -> bool {
    os::has_inherited_mark() || std::env::var_os(MARKER_VAR).is_some()
}

/// Returns the environment variable that marks a submission, if this system needs one.
pub(super) fn marker_variable(settings: &Settings) -> Option<&'static str> {
    let is_needed = is_grading_submission(settings) && !os::has_inherited_mark();
    is_needed.then_some(MARKER_VAR)
}

/// Returns the running binary, and every file in `PATH` that has its usual name.
pub(super) fn installed_binaries(settings: &Settings) -> Vec<PathBuf> {
    let path = env_var("PATH", settings).unwrap_or_default();
    let mut files: Vec<_> = std::env::split_paths(&path)
        .map(|dir| dir.join("splitbrain"))
        .collect();
    if let Some(running_binary) = lookup::current_exe() {
        files.push(running_binary);
    }

    files.retain(|file| lookup::is_file(file));
    files
}
