//! The directory in `/tmp` in which the runs of one user work, and its slots.
//!
//! Any user can take a name in `/tmp`, so no name is required, and only the owner is trusted.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use results::run_dir::remove_tree;

use crate::program::Settings;

/// Number of slots, which limits the concurrent runs of one user.
pub(super) const SLOT_COUNT: u32 = 100;
const PRIVATE_MODE: u32 = 0o700;

/// A path that no other run uses while `lock` is open.
pub(crate) struct Slot {
    pub(crate) number: u32,
    pub(crate) path: PathBuf,
    pub(super) lock: File,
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
    lock_free_slot(&work_root(settings)?.canonicalize()?)
}

pub(super) fn slot_path(root: &Path, number: u32) -> PathBuf {
    root.join(format!("{number:02}"))
}

pub(crate) fn lock_free_slot(root: &Path) -> io::Result<Slot> {
    for number in 0..SLOT_COUNT {
        let path = slot_path(root, number);
        // Whoever can open the file can lock it.
        let lock = File::options()
            .create(true)
            .append(true)
            .mode(0o600)
            .open(path.with_extension("lock"))?;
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
