//! Runs a program as the user `nobody` when Splitbrain is root, for servers that refuse root.
//!
//! A user namespace maps root to `nobody`. The program sees itself and root's files under that ID
//! and has no capabilities. Outside the namespace nothing changes, so no file needs a new owner and
//! the tracer keeps its access to the program.

use std::io;
use std::os::fd::{AsFd, OwnedFd};

use crate::sys;

/// The user and group ID of `nobody`.
const NOBODY: u32 = 65534;

/// The precomputed ID mappings from root to `nobody`.
#[derive(Debug)]
pub(crate) struct NobodyMapping {
    uid_map: String,
    gid_map: String,
}

impl NobodyMapping {
    /// Returns the mapping, or `None` if this process is not root.
    pub(crate) fn new() -> Option<Self> {
        let (uid, gid) = sys::effective_ids();
        (uid == 0).then(|| Self {
            uid_map: format!("{NOBODY} {uid} 1"),
            gid_map: format!("{NOBODY} {gid} 1"),
        })
    }

    /// Returns the ID of `nobody` if the process `pid` has entered its user namespace. IDs without a
    /// mapping also appear as `nobody`, so it is the owner of every file that the process sees.
    pub(crate) fn file_owner(pid: libc::pid_t) -> Option<u32> {
        let map = std::fs::read_to_string(format!("/proc/{pid}/uid_map")).ok()?;
        let first_id = map.split_whitespace().next().map(str::parse);
        first_id.is_none_or(|id| id == Ok(NOBODY)).then_some(NOBODY)
    }

    /// Opens `/proc/self` for [`Self::apply`]. Call this before the sandbox mounts its own `/proc`,
    /// which is read-only.
    pub(crate) fn open_proc_dir() -> io::Result<OwnedFd> {
        sys::open(c"/proc/self", libc::O_PATH)
    }

    /// Enters a user namespace with this mapping. Also enters an IPC namespace, so that the System
    /// V objects of a killed server do not outlive it, even if the sandbox is disabled.
    pub(crate) fn apply(&self, proc_dir: &OwnedFd) -> io::Result<()> {
        sys::unshare(libc::CLONE_NEWUSER | libc::CLONE_NEWIPC)?;
        let files = [
            (c"setgroups", "deny"),
            (c"uid_map", &self.uid_map),
            (c"gid_map", &self.gid_map),
        ];
        files.into_iter().try_for_each(|(name, text)| {
            let file = sys::openat(proc_dir.as_fd(), name, libc::O_WRONLY)?;
            sys::write(file.as_fd(), text.as_bytes())
        })
    }
}
