//! Keeps submissions from running the reference nodes that are built into this binary.
//!
//! There are two independent defenses. The sandbox hides every installed copy of the binary. In
//! addition, the grader marks itself and all its descendants, and a marked process refuses to be a
//! reference node. The mark also works without a sandbox, and against a copy of the binary inside
//! the submission.

use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::os;
use crate::program::environment::env_var;

/// The mark on systems that have no better one. A program can remove it.
const MARKER_VAR: &str = "SPLITBRAIN_GRADING";

static IS_GRADING: AtomicBool = AtomicBool::new(false);

/// Declares that all programs that this process starts from now on are submissions.
pub(crate) fn start_grading_submissions() {
    IS_GRADING.store(true, Ordering::Relaxed);
    os::set_inherited_mark();
}

/// Returns whether this process has called [`start_grading_submissions`].
pub(crate) fn is_grading_submissions() -> bool {
    IS_GRADING.load(Ordering::Relaxed)
}

/// Returns whether an ancestor of this process is grading submissions.
pub(crate) fn is_started_by_grader() -> bool {
    os::has_inherited_mark() || std::env::var_os(MARKER_VAR).is_some()
}

/// Returns the environment variable that marks a submission, if this system needs one.
pub(super) fn marker_variable() -> Option<(String, OsString)> {
    (is_grading_submissions() && !os::has_inherited_mark())
        .then(|| (MARKER_VAR.to_owned(), "1".into()))
}

/// Returns the running binary, and every file in `PATH` that has its usual name.
pub(super) fn installed_binaries() -> Vec<PathBuf> {
    let path = env_var("PATH").unwrap_or_default();
    let in_path = std::env::split_paths(&path).map(|dir| dir.join("splitbrain"));
    let all = in_path.chain(std::env::current_exe());
    all.filter(|file| file.is_file()).collect()
}
