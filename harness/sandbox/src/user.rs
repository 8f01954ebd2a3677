//! A user namespace for servers, many of which refuse to run as root.
//!
//! The namespace maps root to `nobody`, and any other user to itself. The program sees itself and
//! the user's files under that ID, and has no capabilities. Outside the namespace nothing changes,
//! so no file needs a new owner.

use std::io;
use std::os::fd::{AsFd, OwnedFd};

use crate::namespaces::with_dumpable;
use crate::sys;

/// The user and group ID of `nobody`.
pub(crate) const NOBODY: u32 = 65534;

/// The precomputed ID mappings of a user namespace in which the current user is not root.
#[derive(Debug)]
pub(crate) struct UserNamespace {
    uid_map: String,
    gid_map: String,
}

impl UserNamespace {
    pub(crate) fn new() -> Self {
        let (uid, gid) = sys::effective_ids();
        let map = |id| format!("{} {id} 1", if uid == 0 { NOBODY } else { id });
        Self {
            uid_map: map(uid),
            gid_map: map(gid),
        }
    }

    /// Opens `/proc/self` for [`Self::enter`]. Call this before the sandbox mounts its own `/proc`,
    /// which is read-only.
    pub(crate) fn open_proc_dir() -> io::Result<OwnedFd> {
        sys::open(c"/proc/self", libc::O_PATH)
    }

    /// Enters the namespace. Also enters an IPC namespace, so that the System V objects of a killed
    /// server do not outlive it, even if the sandbox is disabled.
    pub(crate) fn enter(&self, proc_dir: &OwnedFd) -> io::Result<()> {
        sys::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWIPC)?;
        let files = [
            (c"setgroups", "deny"),
            (c"uid_map", &self.uid_map),
            (c"gid_map", &self.gid_map),
        ];
        with_dumpable(|| {
            for (name, text) in files {
                let file = sys::openat(proc_dir.as_fd(), name, libc::O_WRONLY)?;
                sys::write(file.as_fd(), text.as_bytes())?;
            }
            Ok(())
        })
    }
}
