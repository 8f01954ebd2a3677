//! Working directories for nodes in virtual time. They are in `/tmp`, because the run directory may
//! be on a network file system, or have a path that is too long for a Unix socket.
//!
//! The paths are `/tmp/splitbrain-USER/SLOT/NODE`, and each run locks its own slot. During the run,
//! the run directory holds symlinks to them. Afterwards they are moved there.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use engine::plan::Plan;
use results::run_dir::{PROGRAMS_DIR, REMOVED_FILE, make_writable, remove_tree, trim_to_size};
use sandbox::lookup;

use crate::program::Settings;
use crate::program::sandbox_policy::{Trust, create_private_dir, discard_large_dir, work_root};

/// Number of slots, which limits the concurrent runs of one user.
const SLOT_COUNT: u32 = 100;
/// The maximum size of the nodes' files that a run keeps. A replay recreates the others.
const MAX_KEPT_BYTES: u64 = 4 << 20;

/// The nodes' working directories for one run, in a locked slot.
pub(crate) struct WorkDirs {
    slot: Slot,
    trust: Trust,
    /// The directory of each host. The hosts that work in the copy of the project have equal
    /// entries.
    hosts: Vec<HostDir>,
}

/// A directory that no other run uses while this value exists.
struct Slot {
    number: u32,
    path: PathBuf,
    _lock: File,
}

/// A host's working directory and its final path in the run directory.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HostDir {
    work_dir: PathBuf,
    final_dir: PathBuf,
}

impl WorkDirs {
    /// Locks a free slot, creates an empty directory for each host, and links it from `nodes_dir`.
    /// The directory for the copy of the project is linked next to `nodes_dir`.
    pub(crate) fn acquire(nodes_dir: &Path, plan: &Plan, settings: &Settings) -> io::Result<Self> {
        let slot = lock_user_slot(settings)?;

        let mut final_dirs = Vec::new();
        for host in plan.layout.hosts() {
            if plan.layout.is_in_project(host) {
                final_dirs.push(nodes_dir.with_file_name(PROGRAMS_DIR));
            } else {
                final_dirs.push(nodes_dir.join(&plan.layout.ids[host]));
            }
        }

        fs::create_dir_all(nodes_dir)?;
        Self::create_in(slot, settings.trust, final_dirs)
    }

    /// Locks a free slot for a worker, which divides it into slots again. Dropping the result
    /// deletes the files in it. `root` replaces the user's private directory.
    pub(crate) fn acquire_empty(root: Option<&Path>, settings: &Settings) -> io::Result<Self> {
        let slot = match root {
            Some(root) => lock_free_slot(root)?,
            None => lock_user_slot(settings)?,
        };
        fs::create_dir(&slot.path)?;
        Self::create_in(slot, settings.trust, Vec::new())
    }

    /// Creates a directory in `slot` for each of `final_dirs`, with the same name.
    fn create_in(slot: Slot, trust: Trust, final_dirs: Vec<PathBuf>) -> io::Result<Self> {
        let mut hosts = Vec::new();
        for final_dir in final_dirs {
            let name = final_dir.file_name().expect("a directory has a name");
            let work_dir = slot.path.join(name);
            if !lookup::exists(&work_dir) {
                fs::create_dir_all(&work_dir)?;
                // Programs must not see the umask.
                fs::set_permissions(&work_dir, fs::Permissions::from_mode(0o755))?;
                symlink(&work_dir, &final_dir)?;
            }
            hosts.push(HostDir {
                work_dir,
                final_dir,
            });
        }
        Ok(Self { slot, trust, hosts })
    }

    /// Returns the parent of the working directories.
    pub(crate) fn root(&self) -> &Path {
        &self.slot.path
    }

    /// Returns a number below 100 that no concurrent run of this user has.
    pub(crate) fn slot_number(&self) -> u32 {
        self.slot.number
    }

    /// Deletes the largest files down to [`MAX_KEPT_BYTES`], and lists them in `run_dir`.
    pub(crate) fn trim(&self, run_dir: &Path) {
        trim_to_size(self.root(), &[], MAX_KEPT_BYTES);
        // The list is missing if nothing was deleted.
        let _ = fs::copy(self.root().join(REMOVED_FILE), run_dir.join(REMOVED_FILE));
    }

    /// Returns a host's working directory.
    pub(crate) fn directory(&self, host: usize) -> &Path {
        &self.hosts[host].work_dir
    }

    /// Moves the working directories into the run directory and releases the slot.
    ///
    /// # Errors
    ///
    /// Returns the first error from moving a directory or removing the slot. The other directories
    /// are still moved.
    pub(crate) fn persist(mut self) -> io::Result<()> {
        self.move_to_run_dir()
    }

    fn move_to_run_dir(&mut self) -> io::Result<()> {
        let mut hosts = std::mem::take(&mut self.hosts);
        hosts.sort_unstable();
        hosts.dedup();

        let mut first_error = Ok(());
        for host in hosts {
            let result = move_dir(&host.work_dir, &host.final_dir, self.trust);
            first_error = first_error.and(result);
        }

        let removal = remove_tree(self.root());
        first_error.and(removal)
    }
}

impl Drop for WorkDirs {
    fn drop(&mut self) {
        // Errors are ignored, because the next run in this slot removes any leftovers.
        let _ignored = self.move_to_run_dir();
    }
}

/// Locks a free slot in the user's private directory.
fn lock_user_slot(settings: &Settings) -> io::Result<Slot> {
    let root = create_private_dir(work_root(settings))?.canonicalize()?;
    lock_free_slot(&root)
}

fn lock_free_slot(root: &Path) -> io::Result<Slot> {
    for number in 0..SLOT_COUNT {
        let path = root.join(format!("{number:02}"));
        let lock = File::create(path.with_extension("lock"))?;
        let Ok(()) = lock.try_lock() else {
            continue;
        };

        // Remove the leftovers of a killed run. If that fails, skip this slot.
        if remove_tree(&path).is_ok() {
            return Ok(Slot {
                number,
                path,
                _lock: lock,
            });
        }
    }

    Err(io::Error::other(format!(
        "more than {SLOT_COUNT} concurrent runs"
    )))
}

/// Replaces the symlink `to` with the directory `from`.
fn move_dir(from: &Path, to: &Path, trust: Trust) -> io::Result<()> {
    fs::remove_file(to)?;
    // In a large cluster, trimming removes whole directories.
    if !lookup::exists(from) {
        return Ok(());
    }

    // The programs of a cluster are evidence for its checks, and are usually larger than the limit.
    if !to.ends_with(PROGRAMS_DIR) && discard_large_dir(from, trust) {
        return Ok(());
    }
    make_writable(from);
    // `rename` fails across file systems, so fall back to copying.
    fs::rename(from, to).or_else(|_| copy_tree(from, to))
}

/// Copies files, directories and symlinks recursively. Continues after errors, and returns the
/// first one.
fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    let mut first_error = Ok(());
    let mut stack = vec![(from.to_owned(), to.to_owned())];
    while let Some((from, to)) = stack.pop() {
        let result = copy_entry(&from, &to, &mut stack);
        first_error = first_error.and(result);
    }
    first_error
}

/// Copies a file or symlink. For a directory, creates it and pushes its entries onto `stack`.
fn copy_entry(from: &Path, to: &Path, stack: &mut Vec<(PathBuf, PathBuf)>) -> io::Result<()> {
    let kind = fs::symlink_metadata(from)?.file_type();
    if kind.is_dir() {
        make_writable(from);
        fs::create_dir_all(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            stack.push((from.join(&name), to.join(&name)));
        }
    } else if kind.is_symlink() {
        symlink(fs::read_link(from)?, to)?;
    } else if kind.is_file() {
        fs::copy(from, to)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acquire_in(root: &Path, run: &Path) -> io::Result<WorkDirs> {
        fs::create_dir_all(run)?;
        WorkDirs::create_in(
            lock_free_slot(root)?,
            Trust::Own,
            vec![run.join("n0"), run.join("n1")],
        )
    }

    #[test]
    fn slots_are_exclusive_and_reused() {
        let temp = tempfile::tempdir().expect("a directory");
        let acquire =
            |run: &str| acquire_in(temp.path(), &temp.path().join(run)).expect("a slot is free");
        let first = acquire("a");
        let second = acquire("b");
        assert_eq!(first.directory(1), temp.path().join("00/n1"));
        assert_eq!(second.directory(1), temp.path().join("01/n1"));
        first.persist().expect("the directories can be moved");
        assert_eq!(acquire("c").directory(0), temp.path().join("00/n0"));
    }

    #[test]
    fn node_files_are_readable_during_and_after_run() {
        let temp = tempfile::tempdir().expect("a directory");
        let run = temp.path().join("run");
        let work_dirs = acquire_in(temp.path(), &run).expect("a slot is free");
        fs::write(work_dirs.directory(0).join("log"), "text").expect("written");
        let read = || fs::read_to_string(run.join("n0/log")).expect("readable");
        assert_eq!(read(), "text");

        work_dirs.persist().expect("the directories can be moved");
        assert_eq!(read(), "text");
        let metadata = fs::symlink_metadata(run.join("n0")).expect("the directory exists");
        assert!(!metadata.is_symlink());
        assert!(!temp.path().join("00").exists());
    }

    #[test]
    fn leftovers_of_killed_run_are_removed() {
        let temp = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(temp.path().join("00/n0/old")).expect("left over");
        let run = temp.path().join("run");
        let work_dirs = acquire_in(temp.path(), &run).expect("a slot is free");
        let entries = fs::read_dir(work_dirs.directory(0)).expect("readable");
        assert_eq!(entries.count(), 0);
    }

    #[test]
    fn copy_tree_keeps_symlinks_and_skips_fifos() {
        let temp = tempfile::tempdir().expect("a directory");
        let from = temp.path().join("from");
        let to = temp.path().join("to");
        fs::create_dir_all(from.join("a/b")).expect("made");
        fs::write(from.join("a/b/file"), "text").expect("written");
        symlink("/dev/zero", from.join("endless")).expect("a link");
        nix::unistd::mkfifo(&from.join("pipe"), nix::sys::stat::Mode::S_IRWXU).expect("a pipe");
        fs::set_permissions(from.join("a"), fs::Permissions::from_mode(0o500)).expect("read-only");
        copy_tree(&from, &to).expect("copied");
        assert_eq!(
            fs::read_to_string(to.join("a/b/file")).expect("the file was copied"),
            "text"
        );
        assert!(fs::read_link(to.join("endless")).is_ok());
        assert!(!to.join("pipe").exists());
    }

    #[test]
    fn copy_tree_continues_after_error() {
        let temp = tempfile::tempdir().expect("a directory");
        let from = temp.path().join("from");
        let to = temp.path().join("to");
        fs::create_dir(&from).expect("a directory");
        for n in 0..10 {
            fs::write(from.join(format!("{n}-good")), "text").expect("written");
            fs::write(from.join(format!("{n}-blocked")), "text").expect("written");
            fs::create_dir_all(to.join(format!("{n}-blocked"))).expect("a directory");
        }

        copy_tree(&from, &to).expect_err("a file cannot replace a directory");
        assert!((0..10).all(|n| to.join(format!("{n}-good")).is_file()));
    }
}
