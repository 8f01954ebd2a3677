//! A cache of built programs in `~/.cache/splitbrain/programs`, keyed by a hash of their files.
//!
//! A program never changes once it is built, so editing the sources cannot disturb a campaign
//! that is running. Its path is stable, so a replay runs the same executable.

use std::fmt::Debug;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use results::run_dir::remove_tree;

use crate::supervisor::sandbox_policy::{cache_dir, create_private_dir, work_root};

/// Entries that have not been used for this long are deleted.
const MAX_AGE: Duration = Duration::from_secs(14 * 24 * 3600);

/// An entry of the cache, which other processes cannot use until this value is dropped.
#[derive(Debug)]
pub(crate) struct CacheEntry {
    /// The directory of the entry, which may not exist yet.
    pub(crate) dir: PathBuf,
    _lock: File,
}

impl CacheEntry {
    /// Locks the entry for `key`. Blocks while another process holds it.
    pub(crate) fn lock(key: &impl Debug) -> io::Result<Self> {
        // The home directory may be read-only, as in some containers.
        let cache = cache_dir().map(|dir| dir.join("programs"));
        let cache = match cache.filter(|dir| fs::create_dir_all(dir).is_ok()) {
            Some(cache) => cache,
            None => create_private_dir(work_root().with_extension("programs"))?,
        };
        let key = format!("{:?}", (env!("CARGO_PKG_VERSION"), key));
        let dir = cache.join(&blake3::hash(key.as_bytes()).to_hex()[..20]);
        let lock = File::create(dir.with_extension("lock"))?;
        // Some file systems do not support locks.
        let _ = lock.lock();
        Ok(Self { dir, _lock: lock })
    }

    /// Deletes the remains of an incomplete build, and the entries that are no longer used.
    pub(crate) fn clear(&self) -> io::Result<()> {
        self.dir.parent().into_iter().for_each(evict_unused);
        remove_tree(&self.dir)
    }
}

/// Deletes the entries whose directories have not been modified for `MAX_AGE`.
fn evict_unused(cache: &Path) {
    for entry in cache.read_dir().into_iter().flatten().flatten() {
        let modified = entry.metadata().and_then(|metadata| metadata.modified());
        if modified.is_ok_and(|time| time.elapsed().is_ok_and(|age| age > MAX_AGE)) {
            // An entry that cannot be deleted only wastes space.
            let _ = remove_tree(&entry.path());
        }
    }
}
