//! A cache of built programs in `~/.cache/splitbrain/programs`, keyed by the fingerprint of their
//! inputs.
//!
//! A program never changes once it is built, so editing the sources cannot disturb a campaign
//! that is running. Its path is stable, so a replay runs the same executable.

use std::fmt::Debug;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Once;

use results::run_dir::{RunDirError, read_json, remove_tree, write_json};
use sandbox::lookup;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::os::dir_entries;
use crate::program::Settings;
use crate::program::sandbox_policy::{evict_unused, user_cache};

/// The name of the cache among those of the user.
const CACHE_NAME: &str = "programs";

/// The file that marks an entry as complete. It holds the summary of its build.
const SUMMARY_FILE: &str = "summary.json";

/// The start of the name of a cache that belongs to one submission.
const PRIVATE_PREFIX: &str = "graded-";

/// An entry of the cache, which other processes cannot use until this value is dropped.
#[derive(Debug)]
pub(crate) struct CacheEntry {
    /// The directory of the entry, which may not exist yet.
    pub(crate) dir: PathBuf,
    _lock: File,
}

impl CacheEntry {
    /// Locks the entry for a fingerprint. Blocks while another process holds it.
    pub(crate) fn lock(fingerprint: &str, settings: &Settings) -> io::Result<Self> {
        let name = entry_name(&fingerprint);
        let dir = match &settings.worker {
            Some(worker) => worker.cache_dir.join(name),
            None => find_entry(&user_cache(CACHE_NAME)?, &name),
        };
        let lock = File::create(dir.with_extension("lock"))?;
        // Some file systems do not support locks.
        let _ = lock.lock();
        Ok(Self { dir, _lock: lock })
    }

    /// Returns the summary of the entry if it is complete. Otherwise the caller must build it, so
    /// this deletes the remains of an earlier attempt, and the entries that are no longer used.
    pub(crate) fn load_or_clear<T: DeserializeOwned>(&self) -> io::Result<Option<T>> {
        if let Ok(summary) = read_json(&self.dir.join(SUMMARY_FILE)) {
            return Ok(Some(summary));
        }

        if let Some(cache) = self.dir.parent() {
            evict_unused(cache);
        }
        remove_tree(&self.dir)?;
        Ok(None)
    }

    /// Marks the entry as complete. Call this on each use, because it also postpones the eviction.
    pub(crate) fn save(&self, summary: &impl Serialize) -> io::Result<()> {
        write_json(&self.dir.join(SUMMARY_FILE), summary).map_err(|error| {
            // Grading recognizes a full disk by the kind.
            let kind = match &error {
                RunDirError::Write { source, .. } => source.kind(),
                _ => io::ErrorKind::Other,
            };
            io::Error::new(kind, error)
        })
    }
}

/// Returns a cache for the workers that grade one submission, which `owner` identifies.
pub(crate) fn private_cache(owner: &impl Debug) -> io::Result<PathBuf> {
    static EVICTION: Once = Once::new();
    let shared = user_cache(CACHE_NAME)?;
    EVICTION.call_once(|| evict_unused(&shared));

    let dir = shared.join(format!("{PRIVATE_PREFIX}{}", entry_name(owner)));
    fs::create_dir_all(&dir)?;
    // Creating a file marks the directory as used.
    tempfile::NamedTempFile::new_in(&dir)?;
    Ok(dir)
}

fn entry_name(key: &impl Debug) -> String {
    let key = format!("{key:?}");
    blake3::hash(key.as_bytes()).to_hex()[..20].to_owned()
}

/// Returns the directory of an entry. The replay of a graded run finds it in a private cache.
fn find_entry(shared: &Path, name: &str) -> PathBuf {
    let own = shared.join(name);
    if lookup::exists(&own) {
        return own;
    }

    for cache in dir_entries(shared) {
        let is_private = cache
            .file_name()
            .to_string_lossy()
            .starts_with(PRIVATE_PREFIX);
        let entry = cache.path().join(name);
        if is_private && lookup::exists(&entry) {
            return entry;
        }
    }
    own
}
