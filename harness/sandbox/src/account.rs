//! Runs a program as a user without an account, if this process is root but has no namespaces.
//!
//! The program can then neither signal root's processes nor change root's files.

use std::fs::File;
use std::io;
use std::marker::PhantomData;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

use crate::sys;

/// The depth of directories below which owners stay as they are. Each level needs two descriptors.
const MAX_DEPTH: u32 = 64;

/// Makes `id` every user and group ID of this thread. It keeps its capabilities for now.
pub(crate) fn become_user(id: u32) -> io::Result<()> {
    sys::keep_capabilities()?;
    sys::clear_groups()?;
    sys::keeping_death_signal(|| sys::set_ids(id, id))
}

/// Lets the current thread inspect the processes of another user until it is dropped. Containers
/// lack `CAP_SYS_PTRACE`, so the real and file system IDs of a tracer must match its tracees'.
///
/// That user could also signal the thread, so all of its processes must be traced meanwhile.
#[derive(Debug)]
pub struct Impersonation {
    _same_thread: PhantomData<*const ()>,
}

impl Impersonation {
    /// Starts to act as `user`, with the capabilities of root.
    ///
    /// # Errors
    /// Fails unless [`crate::Layers::can_change_user`] is true.
    pub fn start(user: u32) -> io::Result<Self> {
        sys::keep_capabilities()?;
        sys::keeping_death_signal(|| sys::set_ids(user, 0))?;
        Ok(Self {
            _same_thread: PhantomData,
        })
    }
}

impl Drop for Impersonation {
    fn drop(&mut self) {
        // A thread may always return to its effective ID.
        let _ = sys::keeping_death_signal(|| sys::set_ids(0, 0));
    }
}

/// Gives the files of the user `from` in and below `path` to the user `to`. Follows no links, even
/// if a program changes the tree meanwhile.
///
/// # Errors
/// Continues after errors, and returns the first one.
pub fn transfer_files(path: &Path, from: u32, to: u32) -> io::Result<()> {
    transfer(path, from, to, 0)
}

fn transfer(path: &Path, from: u32, to: u32, depth: u32) -> io::Result<()> {
    let flags = libc::O_PATH | libc::O_NOFOLLOW;
    let file = File::options().read(true).custom_flags(flags).open(path)?;
    let metadata = file.metadata()?;

    // A program can make hard links to root's files in its own directories.
    let is_trusted = to == 0 || metadata.uid() == 0;
    let mut result = Ok(());
    if metadata.is_dir() && is_trusted && depth < MAX_DEPTH {
        for entry in std::fs::read_dir(format!("/proc/self/fd/{}", file.as_raw_fd()))? {
            result = result.and(transfer(&entry?.path(), from, to, depth + 1));
        }
    }
    if metadata.uid() == from {
        result = result.and(sys::set_owner(file.as_fd(), to));
    }
    result
}
