//! The files that a grading worker can reach.
//!
//! A worker acts on the names, links and system calls of a submission. If one of those misleads it,
//! there is still no classmate, suite or private file to be found.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use sandbox::{Access, Layers, Sandbox, lookup};
use serde::{Deserialize, Serialize};

use super::files::{BASE_VIEW, add_node_packages, add_program, is_in_search_path};
use super::{SETTINGS, active_layers, cache_dir, state_dir, work_root};
use crate::program::Program;

/// The paths that a worker needs besides the toolchains. The user has named all of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct WorkerAccess {
    /// Programs with absolute paths. The worker can read all that they can.
    pub(crate) programs: Vec<Program>,
    /// Files and directories that the worker copies or runs.
    pub(crate) readable: Vec<PathBuf>,
    /// The absolute paths of a student's files in a class. A symbolic link grants nothing.
    pub(crate) uploads: Vec<PathBuf>,
    /// Directories of which the worker needs only the names of the entries.
    pub(crate) listed: Vec<PathBuf>,
    pub(crate) writable: Vec<PathBuf>,
    /// Directories that stay hidden even if they are next to one of the programs.
    pub(crate) hidden: Vec<PathBuf>,
}

/// The settings that a confined worker gets from its parent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct WorkerSettings {
    /// The layers that the parent has announced. A probe of its own could fail on a busy machine,
    /// and silently select a weaker sandbox.
    pub(super) layers: Option<Layers>,
    /// The private directory for temporary files and the working directories of nodes.
    pub(crate) scratch_dir: PathBuf,
    /// The private cache of built programs.
    pub(crate) cache_dir: PathBuf,
}

static WORKER_SETTINGS: OnceLock<WorkerSettings> = OnceLock::new();

impl WorkerSettings {
    pub(crate) fn new(scratch_dir: PathBuf, cache_dir: PathBuf) -> Self {
        Self {
            layers: active_layers(),
            scratch_dir,
            cache_dir,
        }
    }

    /// Returns whether a program's processes can outlive it, because it has no PID namespace.
    pub(crate) fn may_leave_strays(&self) -> bool {
        self.layers.is_none_or(|layers| !layers.namespaces)
    }

    /// Declares that this process is a confined worker.
    pub(crate) fn install(self) {
        WORKER_SETTINGS.get_or_init(|| self);
    }

    /// Returns the settings of this process, if it is a confined worker.
    pub(crate) fn current() -> Option<&'static Self> {
        WORKER_SETTINGS.get()
    }
}

impl WorkerAccess {
    /// Confines `command` to these paths, unless the sandbox is disabled.
    pub(crate) fn confine(&self, command: &mut Command) -> io::Result<()> {
        let Some(layers) = active_layers() else {
            return Ok(());
        };
        let Some(settings) = SETTINGS.get() else {
            return Ok(());
        };

        let mut view = BASE_VIEW.clone();
        view.set_access(Access::Read, ["/etc/resolv.conf"]);
        for program in &self.programs {
            add_program(&mut view, program);
        }

        // A copy of a project includes the entries that programs cannot see, such as `.env`.
        for path in &self.readable {
            view.reveal_below(path);
        }

        view.set_access(Access::Hidden, &self.hidden);
        view.set_access(Access::Read, &self.readable);
        for path in &self.uploads {
            view.expose_without_following(path);
        }
        for path in self.readable.iter().chain(&self.writable) {
            add_node_packages(&mut view, &std::path::absolute(path)?);
        }
        view.set_access(Access::Read, &settings.flags.sandbox_read);

        for dir in &self.listed {
            view.show_names(dir);
        }

        view.set_access(Access::Hidden, state_dir());
        view.set_access(Access::Hidden, cache_dir());
        view.set_access(Access::Hidden, [work_root()]);
        view.set_access(Access::Write, &self.writable);
        Sandbox::wrap_supervisor(command, view, layers)
    }
}

/// Returns a symbolic link in the absolute `path` that leads out of its own directory, and not to a
/// toolchain. If a submission contains that link, naming `path` would grant what the student chose.
pub(crate) fn find_outward_link(path: &Path) -> Option<&Path> {
    if is_in_search_path(path) || active_layers().is_none() {
        return None;
    }
    path.ancestors()
        .find(|part| lookup::is_symlink(part) && leads_out(part))
}

/// Returns whether `link` has a target that is neither in its directory nor readable anyway.
fn leads_out(link: &Path) -> bool {
    let Some(target) = lookup::canonicalize(link) else {
        return false;
    };
    let Some(dir) = link.parent().and_then(lookup::canonicalize) else {
        return false;
    };
    !target.starts_with(dir) && BASE_VIEW.access(&target) != Access::Read
}
