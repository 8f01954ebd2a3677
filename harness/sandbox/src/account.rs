//! Runs a program as a user without an account, if this process is root but has no namespaces.
//!
//! The program can then neither signal root's processes nor change root's files.

use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::marker::PhantomData;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::HostIds;
use crate::sys::{self, CapabilitySets};

/// The depth of directories below which owners stay as they are. Each level needs two descriptors.
const MAX_DEPTH: u32 = 64;

/// Sets every user and group ID of this thread. It keeps its capabilities for now.
pub(crate) fn become_user(ids: HostIds) -> io::Result<()> {
    sys::keep_capabilities()?;
    sys::clear_groups()?;
    sys::keeping_death_signal(|| {
        sys::set_group_ids(ids.group)?;
        sys::set_user_ids(ids.user, ids.user, ids.user)
    })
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

/// Kills all processes of `user` at once, so that none can escape by forking, and removes its
/// System V objects. No process may have the ID `spare`, and no thread may be impersonating `user`.
///
/// # Errors
/// Fails if no process can be started, or it cannot take these IDs.
pub fn kill_processes(user: u32, spare: u32) -> io::Result<()> {
    assert!(user != 0 && spare != 0, "that would kill root's processes");
    let objects = list_ipc_objects(user);
    let kill_all = || {
        // The effective ID lets it signal the user, who cannot signal it back.
        sys::set_user_ids(spare, user, spare)?;
        // With `CAP_KILL`, the signal would reach every process.
        sys::capset([CapabilitySets::default(); 2])?;
        // It fails if there is no process.
        let _ = sys::kill(-1, libc::SIGKILL);
        for &(control_call, id) in &objects {
            // It fails if the object has vanished with its processes.
            let _ = sys::remove_ipc_object(control_call, id);
        }
        io::Result::Ok(())
    };

    // SAFETY: the child only makes raw system calls, and then exits.
    let child = unsafe { sys::fork(0) }?;
    if child == 0 {
        sys::exit(i32::from(kill_all().is_err()));
    }
    match sys::wait(child, 0) {
        0 => Ok(()),
        _ => Err(io::Error::other(format!(
            "cannot kill the processes of user {user}"
        ))),
    }
}

/// Returns the System V objects of `user`, each as its control call and its ID.
fn list_ipc_objects(user: u32) -> Vec<(libc::c_long, i32)> {
    let mut objects = Vec::new();
    for (name, control_call) in [
        ("shm", libc::SYS_shmctl),
        ("sem", libc::SYS_semctl),
        ("msg", libc::SYS_msgctl),
    ] {
        let table = fs::read_to_string(format!("/proc/sysvipc/{name}")).unwrap_or_default();
        let mut rows = table
            .lines()
            .map(|line| Vec::from_iter(line.split_whitespace()));
        let head = rows.next().unwrap_or_default();
        let Some(owner) = head.iter().position(|title| *title == "cuid") else {
            continue;
        };
        for row in rows.filter(|row| row[owner].parse() == Ok(user)) {
            objects.extend(row[1].parse().ok().map(|id| (control_call, id)));
        }
    }
    objects
}

/// Gives the files of the user `from` in and below `path` to the user `to`. Follows no links, even
/// if a program changes the tree meanwhile. The parent of `path` must be canonical.
///
/// # Errors
/// Continues after errors, and returns the first one.
pub fn transfer_files(path: &Path, from: u32, to: u32) -> io::Result<()> {
    let top = Entry::open(path)?;
    // `O_NOFOLLOW` applies only to the last part of a path, and old kernels lack `openat2`.
    if fs::read_link(top.path())? != path {
        return Err(io::Error::from_raw_os_error(libc::ELOOP));
    }
    transfer(&top, from, to, 0)
}

fn transfer(entry: &Entry, from: u32, to: u32, depth: u32) -> io::Result<()> {
    // A program can make hard links to root's files in the directories that it has owned.
    let is_trusted = to == 0 || entry.metadata.uid() == 0;
    let is_frozen = to != 0 && entry.metadata.gid() == to;
    let mut result = Ok(());
    if is_trusted && depth < MAX_DEPTH {
        result = entry.for_each_child(&|child| {
            let may_be_link = is_frozen && !child.metadata.is_dir() && child.metadata.gid() != to;
            if may_be_link {
                return Ok(());
            }
            transfer(child, from, to, depth + 1)
        });
    }

    // Its owner could move root's files out of it, to places where they are never cleaned up.
    let keeps_roots_files = to != 0 && depth == MAX_DEPTH && entry.metadata.is_dir();
    if entry.metadata.uid() == from && !keeps_roots_files {
        result = result.and(sys::set_owner(entry.file.as_fd(), to, to));
    }
    result
}

/// Gives the files of `user` in and below `path` to root. The user can still read and execute
/// them through its group, but nobody else can change them. [`transfer_files`] undoes that.
///
/// # Errors
/// Continues after errors, and returns the first one.
pub fn freeze_files(path: &Path, user: u32) -> io::Result<()> {
    freeze(&Entry::open(path)?, user, 0)
}

fn freeze(entry: &Entry, user: u32, depth: u32) -> io::Result<()> {
    let metadata = &entry.metadata;
    let is_too_deep = depth == MAX_DEPTH && metadata.is_dir();
    if metadata.uid() == user {
        sys::set_owner(entry.file.as_fd(), 0, user)?;
        let group_bits = (metadata.mode() & 0o500) >> 3;
        let mode = if is_too_deep {
            0o700
        } else {
            metadata.mode() & 0o705 | group_bits
        };
        if !metadata.is_symlink() {
            fs::set_permissions(entry.path(), Permissions::from_mode(mode))?;
        }
    }

    if is_too_deep {
        return Ok(());
    }
    entry.for_each_child(&|child| freeze(child, user, depth + 1))
}

/// A file, which stays the same one if it is renamed or replaced.
struct Entry {
    file: File,
    metadata: Metadata,
}

impl Entry {
    fn open(path: &Path) -> io::Result<Self> {
        let flags = libc::O_PATH | libc::O_NOFOLLOW;
        let file = File::options().read(true).custom_flags(flags).open(path)?;
        let metadata = file.metadata()?;
        Ok(Self { file, metadata })
    }

    fn path(&self) -> PathBuf {
        format!("/proc/self/fd/{}", self.file.as_raw_fd()).into()
    }

    /// Visits the entries of a directory. Continues after errors, and returns the first one.
    fn for_each_child(&self, visit: &dyn Fn(&Self) -> io::Result<()>) -> io::Result<()> {
        if !self.metadata.is_dir() {
            return Ok(());
        }

        let mut result = Ok(());
        for child in fs::read_dir(self.path())? {
            result = result.and(Self::open(&child?.path()).and_then(|child| visit(&child)));
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transfer_follows_no_link_in_a_parent() {
        let dir = tempfile::tempdir().unwrap();
        let top = dir.path().canonicalize().unwrap();
        fs::create_dir_all(top.join("tools/lib")).unwrap();
        std::os::unix::fs::symlink("tools", top.join("app")).unwrap();

        let error = transfer_files(&top.join("app/lib"), 0, 0).unwrap_err();

        assert_eq!(error.raw_os_error(), Some(libc::ELOOP));
    }
}
