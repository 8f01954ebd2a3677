//! The directory in `/tmp` in which the runs of one user work, with its slots and its
//! temporary directories. Each has a lock file, so that a later command can tell that it was left
//! by a killed one.
//!
//! Any user can take a name in `/tmp`, so no name is required, and only the owner is trusted.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use results::run_dir::remove_tree;
use tempfile::NamedTempFile;

use crate::os::dir_entries;
use crate::program::Settings;

/// Number of slots, which limits the concurrent runs of one user.
pub(super) const SLOT_COUNT: u32 = 100;
const PRIVATE_MODE: u32 = 0o700;
const LOCK_EXTENSION: &str = "lock";
/// The start of the name of a [`ScratchDir`].
const SCRATCH_PREFIX: &str = "tmp-";

/// A path that no other run uses while `lock` is open.
pub(crate) struct Slot {
    pub(crate) number: u32,
    pub(crate) path: PathBuf,
    pub(super) lock: File,
}

/// A temporary directory in the [`work_root`]. Dropping it deletes it. If this process is killed,
/// the next one that needs such a directory or a slot does so.
///
/// Unlike that of a slot, its name is never reused, because the workers of a killed command may
/// still write to it.
pub(crate) struct ScratchDir {
    path: PathBuf,
    _lock: NamedTempFile,
}

impl ScratchDir {
    pub(crate) fn create(settings: &Settings) -> io::Result<Self> {
        Self::create_in(&cleaned_work_root(settings)?)
    }

    fn create_in(root: &Path) -> io::Result<Self> {
        let lock = tempfile::Builder::new()
            .prefix(SCRATCH_PREFIX)
            .suffix(&format!(".{LOCK_EXTENSION}"))
            .tempfile_in(root)?;
        // The directory must never exist without the lock.
        lock.as_file().lock()?;

        let path = lock.path().with_extension("");
        fs::create_dir(&path)?;
        Ok(Self { path, _lock: lock })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for ScratchDir {
    fn drop(&mut self) {
        // A later command tries again.
        let _ = remove_tree(&self.path);
    }
}

/// Returns the directory that has a slot for each concurrent run, and creates it if necessary.
pub(crate) fn work_root(settings: &Settings) -> io::Result<PathBuf> {
    match (&settings.worker, settings.host_user()) {
        (Some(worker), _) => Ok(worker.scratch_dir.clone()),
        (None, Some(user)) => Ok(user.work_dir()),
        (None, None) => shared_work_root(),
    }
}

pub(super) fn shared_work_root() -> io::Result<PathBuf> {
    find_private_dir(Path::new("/tmp"), &format!("splitbrain-{}", geteuid()))
}

/// Returns a private directory in `parent` whose name is `name`, or else `name.RANDOM`. Later
/// commands find the same one, so they remove what a killed command has left.
fn find_private_dir(parent: &Path, name: &str) -> io::Result<PathBuf> {
    let usual = parent.join(name);
    if DirBuilder::new().mode(PRIVATE_MODE).create(&usual).is_ok() || is_private(&usual) {
        return Ok(usual);
    }

    let prefix = format!("{name}.");
    for entry in fs::read_dir(parent)?.flatten() {
        if entry.file_name().to_string_lossy().starts_with(&prefix) && is_private(&entry.path()) {
            return Ok(entry.path());
        }
    }
    let dir = tempfile::Builder::new()
        .prefix(&prefix)
        .permissions(Permissions::from_mode(PRIVATE_MODE))
        .tempdir_in(parent)?;
    Ok(dir.keep())
}

fn is_private(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|file| {
        file.is_dir() && file.uid() == geteuid().as_raw() && file.mode() & 0o777 == PRIVATE_MODE
    })
}

/// Locks a free slot in the [`work_root`]. Its path does not exist yet.
pub(crate) fn lock_user_slot(settings: &Settings) -> io::Result<Slot> {
    lock_free_slot(&cleaned_work_root(settings)?)
}

/// Returns the real path of the [`work_root`], after removing what killed commands have left there.
fn cleaned_work_root(settings: &Settings) -> io::Result<PathBuf> {
    let root = work_root(settings)?.canonicalize()?;
    for entry in dir_entries(&root) {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            // Files that cannot be deleted only waste space.
            let _ = remove_if_abandoned(&entry.path());
        }
    }
    Ok(root)
}

/// Deletes `dir` if it is a slot or a [`ScratchDir`] that no process has locked.
fn remove_if_abandoned(dir: &Path) -> io::Result<()> {
    let name = dir.file_name().unwrap_or_default().to_string_lossy();
    let is_scratch = name.starts_with(SCRATCH_PREFIX);
    if !is_scratch && name.parse::<u32>().is_err() {
        return Ok(());
    }

    let lock = open_lock(dir)?;
    lock.try_lock()?;
    remove_tree(dir)?;
    // Another process may have opened the lock of a slot already.
    if is_scratch {
        fs::remove_file(dir.with_extension(LOCK_EXTENSION))?;
    }
    Ok(())
}

fn open_lock(dir: &Path) -> io::Result<File> {
    // Whoever can open the file can lock it.
    File::options()
        .create(true)
        .append(true)
        .mode(0o600)
        .open(dir.with_extension(LOCK_EXTENSION))
}

pub(super) fn slot_path(root: &Path, number: u32) -> PathBuf {
    root.join(format!("{number:02}"))
}

pub(crate) fn lock_free_slot(root: &Path) -> io::Result<Slot> {
    for number in 0..SLOT_COUNT {
        let path = slot_path(root, number);
        let lock = open_lock(&path)?;
        let Ok(()) = lock.try_lock() else {
            continue;
        };

        // Remove the leftovers of a killed run. If that fails, skip this slot.
        if remove_tree(&path).is_ok() {
            return Ok(Slot { number, path, lock });
        }
    }

    Err(io::Error::other(format!(
        "more than {SLOT_COUNT} concurrent runs"
    )))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_abandoned_directories_are_removed() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let scratch = ScratchDir::create_in(root).unwrap();
        let slot = lock_free_slot(root).unwrap();
        for name in ["00", "07", "tmp-killed", "programs"] {
            fs::create_dir_all(root.join(name).join("files")).unwrap();
        }

        for entry in Vec::from_iter(dir_entries(root)) {
            if entry.path().is_dir() {
                let _ = remove_if_abandoned(&entry.path());
            }
        }

        assert!(scratch.path().exists());
        drop((scratch, slot));
        let mut names = Vec::from_iter(dir_entries(root).map(|entry| entry.file_name()));
        names.sort();
        assert_eq!(names, ["00", "00.lock", "07.lock", "programs"]);
    }

    #[test]
    fn taken_names_are_neither_followed_nor_required() {
        let temp = tempfile::tempdir().unwrap();
        let parent = temp.path();
        let target = find_private_dir(parent, "target").unwrap();
        symlink(&target, parent.join("name")).unwrap();
        symlink(&target, parent.join("name.0")).unwrap();
        fs::create_dir(parent.join("name.1")).unwrap();
        fs::set_permissions(parent.join("name.1"), Permissions::from_mode(0o777)).unwrap();

        let dir = find_private_dir(parent, "name").unwrap();

        assert!(is_private(&dir), "{dir:?}");
        assert_ne!(dir.canonicalize().unwrap(), target.canonicalize().unwrap());
        assert_eq!(find_private_dir(parent, "name").unwrap(), dir);
    }
}
