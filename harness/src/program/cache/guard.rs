//! The file `ENTRY.use` next to each directory in a cache.
//!
//! Every user of the entry holds a shared flock(2) on it, and deleting the entry needs an exclusive
//! one. Its modification time is that of the last use. It holds the size of the entry, unless that
//! has been used since it was measured.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use results::run_dir::disk_usage;

pub(super) const USE_EXTENSION: &str = "use";

/// The guards of [`keep_until_exit`].
static GUARDS: Mutex<BTreeMap<PathBuf, CacheGuard>> = Mutex::new(BTreeMap::new());

/// Keeps a directory in a cache from being deleted. Any number of processes can hold one at once.
#[derive(Debug)]
pub(crate) struct CacheGuard {
    _file: File,
}

impl CacheGuard {
    /// Guards `entry`, which may not exist yet, and marks it as used. Waits while it is deleted.
    pub(crate) fn acquire(entry: &Path) -> io::Result<Self> {
        let path = entry.with_added_extension(USE_EXTENSION);
        loop {
            let file = open(&path)?;
            // On a file system without locks, no `Claim` succeeds either.
            let _ = file.lock_shared();
            if is_at(&file, &path)? {
                file.set_len(0)?;
                return Ok(Self { _file: file });
            }
        }
    }
}

/// Guards `entry` for the rest of this process. The paths of a cache end up in programs and plans,
/// which outlive the code that has built them.
pub(crate) fn keep_until_exit(entry: &Path) -> io::Result<()> {
    let mut guards = GUARDS.lock().unwrap_or_else(PoisonError::into_inner);
    if !guards.contains_key(entry) {
        guards.insert(entry.to_owned(), CacheGuard::acquire(entry)?);
    }
    Ok(())
}

/// Undoes [`keep_until_exit`].
pub(crate) fn release(entry: &Path) {
    let mut guards = GUARDS.lock().unwrap_or_else(PoisonError::into_inner);
    guards.remove(entry);
}

/// An exclusive lock on an unused directory in a cache.
pub(super) struct Claim {
    file: File,
    path: PathBuf,
}

impl Claim {
    /// Returns `None` if `entry` may be in use. Never waits.
    pub(super) fn acquire(entry: &Path) -> Option<Self> {
        let path = entry.with_added_extension(USE_EXTENSION);
        let file = open(&path).ok()?;
        file.try_lock().ok()?;
        is_at(&file, &path).ok()?.then_some(Self { file, path })
    }

    /// Returns the size of `entry` in bytes. Walks it only if it has been used since the last time.
    pub(super) fn size(&self, entry: &Path) -> u64 {
        let text = io::read_to_string(&self.file).unwrap_or_default();
        if let Ok(bytes) = text.parse() {
            return bytes;
        }

        let bytes = disk_usage(entry);
        // Otherwise the entry is only measured again.
        let _ = self.record_size(bytes);
        bytes
    }

    fn record_size(&self, bytes: u64) -> io::Result<()> {
        let last_use = self.file.metadata()?.modified()?;
        (&self.file).write_all(bytes.to_string().as_bytes())?;
        self.file.set_modified(last_use)
    }

    /// Deletes the file, once the entry is gone.
    pub(super) fn remove(self) -> io::Result<()> {
        fs::remove_file(&self.path)
    }
}

fn open(path: &Path) -> io::Result<File> {
    File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)
}

/// Returns whether `path` still names `file`. A lock on a deleted file protects nothing.
fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    match path.metadata() {
        Ok(current) => Ok(current.ino() == file.metadata()?.ino()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}
