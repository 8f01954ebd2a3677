//! Finds the file of a system call from outside the tracee.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use nix::sys::stat::{UtimensatFlags, utimensat};
use nix::sys::time::TimeSpec;
use sandbox::TMP_DIRS;

use super::{SECOND_NS, has_path};
use crate::sys::fd;
use crate::tracer::World;
use crate::tracer::syscalls::{PathArg, Syscall};

/// The location of a tracee's file, as seen from the tracer.
pub(super) struct FileLocation {
    path: PathBuf,
    follow_symlinks: bool,
    /// The tracee's root directory, if it has its own. Paths and symlinks must not escape it.
    root: Option<PathBuf>,
}

impl FileLocation {
    /// Locates the file that a call with these `AT_*` flags refers to. Returns `None` for paths
    /// that may resolve differently in the tracer.
    pub(super) fn from_call(world: &World, call: &Syscall, flags: i32) -> Option<Self> {
        // A call without a path has only the descriptor.
        let arg = call.path_args.first().unwrap_or(&PathArg::At(0));
        let tid = call.tid();
        let (base, name) = arg.split(call, call.path.as_deref().unwrap_or_default());
        if !has_path(call) {
            let is_descriptor = flags & libc::AT_EMPTY_PATH != 0;
            return is_descriptor.then_some(Self {
                path: base,
                follow_symlinks: true,
                root: None,
            });
        }

        let follow_symlinks = flags & libc::AT_SYMLINK_NOFOLLOW == 0;
        let is_pseudo_fs = PSEUDO_FS_DIRS.iter().any(|dir| name.starts_with(dir));
        let is_cwd_link = name == Path::new("") && !follow_symlinks;
        if is_pseudo_fs || is_cwd_link {
            return None;
        }

        let has_root = world.nodes[world.node_index(call.thread)].init.is_some();
        let directory = if has_root && name.is_relative() {
            fs::read_link(base).ok()?
        } else {
            base
        };

        Some(Self {
            path: directory.join(name),
            root: has_root.then(|| format!("/proc/{tid}/root").into()),
            follow_symlinks,
        })
    }

    /// Locates the file that a node has at a real, absolute path.
    pub(super) fn on_node(world: &World, node: usize, path: PathBuf) -> Self {
        let has_root = world.nodes[node].init.is_some();
        let process = world.nodes[node]
            .main
            .and_then(|id| world.tasks.processes().get(&id))
            .filter(|_| has_root);
        Self {
            path,
            follow_symlinks: false,
            root: process.map(|process| format!("/proc/{}/root", process.tid).into()),
        }
    }

    /// Sets the modification time of the file, if it is below `dir` or in a private `/tmp`.
    pub(super) fn set_modified(&self, dir: &Path, ns: i128) -> Option<()> {
        let handle = match &self.root {
            Some(root) => fd::open_in_root(root, &self.path, true).ok()?,
            None => File::options()
                .read(true)
                .custom_flags(libc::O_PATH)
                .open(&self.path)
                .ok()?,
        };

        let link = format!("/proc/self/fd/{}", handle.as_raw_fd());
        let canonical = fs::read_link(&link).ok()?;
        let is_private =
            self.root.is_some() && TMP_DIRS.iter().any(|tmp| canonical.starts_with(tmp));
        if !canonical.starts_with(dir) && !is_private {
            return None;
        }
        let time = TimeSpec::new((ns / SECOND_NS) as i64, (ns % SECOND_NS) as i64);
        utimensat(&handle, &*link, &time, &time, UtimensatFlags::FollowSymlink).ok()
    }

    pub(super) fn metadata(&self) -> std::io::Result<fs::Metadata> {
        if let Some(root) = &self.root {
            fd::open_in_root(root, &self.path, self.follow_symlinks)?.metadata()
        } else if self.follow_symlinks {
            fs::metadata(&self.path)
        } else {
            fs::symlink_metadata(&self.path)
        }
    }
}

/// Directories whose contents may differ between the tracee and the tracer.
const PSEUDO_FS_DIRS: [&str; 3] = ["/proc", "/dev", "/sys"];
