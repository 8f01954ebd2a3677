//! The files that a grading worker can reach.
//!
//! A worker acts on the names, links and system calls of a submission. If one of those misleads it,
//! there is still no classmate, suite or private file to be found.

use std::io;
use std::os::unix::fs::FileTypeExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use sandbox::{Access, Sandbox, lookup};

use super::env_vars::local_mirrors;
use super::files::{add_node_packages, add_program, base_view, is_in_search_path};
use super::work_root::work_root;
use super::{cache_dir, state_dir};
use crate::program::{Program, Settings};

/// The paths that a worker needs besides the toolchains. The user has named all of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct WorkerAccess {
    /// Programs with absolute paths. The worker can read all that they can.
    pub(crate) programs: Vec<Program>,
    /// Whether an item runs a scenario or a test command, which may use sockets.
    pub(crate) has_sockets: bool,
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

impl WorkerAccess {
    /// Confines `command` to these paths, unless the sandbox is disabled.
    pub(crate) fn confine(&self, command: &mut Command, settings: &Settings) -> io::Result<()> {
        let Some(layers) = settings.layers else {
            return Ok(());
        };

        let mut view = base_view(settings).clone();
        view.set_access(Access::Read, ["/etc/resolv.conf"]);
        for program in &self.programs {
            add_program(&mut view, program, settings);
        }

        // A copy of a project includes the entries that programs cannot see, such as `.env`.
        for path in &self.readable {
            view.reveal_below(path);
        }

        // An export may go to a device such as `/dev/null`, which programs need too.
        let hidden = self.hidden.iter().filter(|path| !is_device(path));
        view.set_access(Access::Hidden, hidden);
        view.set_access(Access::Read, &self.readable);
        for path in &self.uploads {
            view.expose_without_following(path);
        }
        for path in self.readable.iter().chain(&self.writable) {
            add_node_packages(&mut view, &std::path::absolute(path)?, settings);
        }
        view.set_access(Access::Read, &settings.flags.sandbox_read);
        view.set_access(Access::Read, local_mirrors(settings));

        for dir in &self.listed {
            view.show_names(dir);
        }

        view.set_access(Access::Hidden, state_dir());
        view.set_access(Access::Hidden, cache_dir());
        view.set_access(Access::Hidden, work_root(settings));
        view.set_access(Access::Write, &self.writable);
        Sandbox::wrap_supervisor(command, view, layers)
    }
}

fn is_device(path: &Path) -> bool {
    let metadata = lookup::ok(path, path.metadata());
    metadata.is_some_and(|metadata| metadata.file_type().is_char_device())
}

/// Returns a symbolic link in the absolute `path` that leads out of its own directory, and not to a
/// toolchain. If a submission contains that link, naming `path` would grant what the student chose.
pub(crate) fn find_outward_link<'a>(path: &'a Path, settings: &Settings) -> Option<&'a Path> {
    if is_in_search_path(path, settings) || settings.layers.is_none() {
        return None;
    }
    path.ancestors()
        .find(|part| lookup::is_symlink(part) && leads_out(part, settings))
}

/// Returns whether `link` has a target that is neither in its directory nor readable anyway.
fn leads_out(link: &Path, settings: &Settings) -> bool {
    let Some(target) = lookup::canonicalize(link) else {
        return false;
    };
    let Some(dir) = link.parent().and_then(lookup::canonicalize) else {
        return false;
    };
    !target.starts_with(dir) && base_view(settings).access(&target) != Access::Read
}
