//! Describes how far this process trusts the programs that it starts.
//!
//! A submission must not run the reference nodes that are built into this binary. There are two
//! independent defenses. The sandbox hides every installed copy of the binary. In addition, the
//! grader marks itself and all its descendants, and a marked process refuses to be a reference
//! node. The mark also works without a sandbox, and against a copy of the binary inside the
//! submission.

use std::path::PathBuf;

use sandbox::lookup;
use serde::{Deserialize, Serialize};

use crate::os;
use crate::program::Settings;
use crate::program::environment::env_var;

/// The mark on systems that have no better one. A program can remove it.
const MARKER_VAR: &str = "SPLITBRAIN_GRADING";

/// The trust in the programs under test. Each level has the restrictions of those before it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Trust {
    /// The user's own programs, as in `test` and `campaign`.
    Own,
    /// This process works for `grade`, or repeats one of its runs. The program may still be a
    /// reference node.
    Graded,
    /// The submissions of a class or of an autograder.
    Submission,
}

impl Trust {
    /// Returns the trust in the program of a run, given whether `grade` made that run.
    pub(crate) fn of_run(is_graded: bool) -> Self {
        if is_graded { Self::Graded } else { Self::Own }
    }

    /// Returns whether the restrictions of `grade` apply.
    pub(crate) fn is_graded(self) -> bool {
        self != Self::Own
    }
}

/// Returns whether an ancestor of this process is grading submissions.
pub(crate) fn is_started_by_grader() -> bool {
    os::has_inherited_mark() || std::env::var_os(MARKER_VAR).is_some()
}

/// Returns the environment variable that marks a submission, if this system needs one.
pub(super) fn marker_variable(settings: &Settings) -> Option<&'static str> {
    let is_needed = settings.trust == Trust::Submission && !os::has_inherited_mark();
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
