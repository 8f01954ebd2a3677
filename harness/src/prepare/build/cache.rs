//! A cache of built programs in `~/.cache/splitbrain/programs`, keyed by the fingerprint of their
//! inputs.
//!
//! A program never changes once it is built, so editing the sources cannot disturb a campaign
//! that is running. Its path is stable, so a replay runs the same executable.

use std::fmt::Debug;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use results::run_dir::{RunDirError, read_json, remove_tree, write_json};
use sandbox::lookup;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::read_files;
use crate::os::dir_entries;
use crate::program::Settings;
use crate::program::cache::{
    BUILD_LOCK_EXTENSION, CacheGuard, PRIVATE_PREFIX, PROGRAMS_CACHE, evict, keep_until_exit,
};
use crate::program::sandbox_policy::user_cache;

/// The file that marks an entry as complete. It holds the summary of its build.
const SUMMARY_FILE: &str = "summary.json";
/// The file with the fingerprint of an entry that is not named after it.
const FINGERPRINT_FILE: &str = "fingerprint";

/// An entry of the cache, which other processes cannot use until this value is dropped.
///
/// The entry is not evicted before this process exits. A complete one can therefore be read after
/// the drop, by any number of runs. The next process to lock an incomplete one clears it.
#[derive(Debug)]
pub(crate) struct CacheEntry {
    /// The directory of the entry, which may not exist yet.
    pub(crate) dir: PathBuf,
    /// The fingerprint that it stands for, unless its name implies that.
    fingerprint: Option<String>,
    _lock: File,
}

impl CacheEntry {
    /// Locks the entry for a fingerprint. Blocks while another process holds it.
    ///
    /// If its build has read an installed file that has changed since, another entry takes its
    /// place. A campaign may still be running the earlier one.
    pub(crate) fn lock(fingerprint: &str, settings: &Settings) -> io::Result<Self> {
        let mut name = entry_name(&fingerprint);
        loop {
            let entry = Self::lock_named(&name, settings)?;
            if !lookup::exists(entry.dir.join(SUMMARY_FILE)) {
                return Ok(entry);
            }
            let changes = read_files::find_changes(&entry.dir);
            if changes.is_empty() {
                return Ok(entry);
            }
            name = entry_name(&(name, changes));
        }
    }

    /// Locks the entry `name`, and clears it unless it is up to date for `fingerprint`. Nothing may
    /// use such an entry without the lock.
    pub(crate) fn lock_in_place(
        name: &str,
        fingerprint: &str,
        settings: &Settings,
    ) -> io::Result<Self> {
        let mut entry = Self::lock_named(name, settings)?;
        let stored = fs::read_to_string(entry.dir.join(FINGERPRINT_FILE)).unwrap_or_default();
        if stored != fingerprint || !read_files::find_changes(&entry.dir).is_empty() {
            remove_tree(&entry.dir)?;
        }

        entry.fingerprint = Some(fingerprint.to_owned());
        Ok(entry)
    }

    fn lock_named(name: &str, settings: &Settings) -> io::Result<Self> {
        let dir = match (&settings.worker, settings.host_user()) {
            (Some(worker), _) => worker.cache_dir.join(name),
            (None, Some(user)) => user.cache_dir().join(name),
            (None, None) => find_entry(&user_cache(PROGRAMS_CACHE)?, name),
        };
        keep_until_exit(&dir)?;
        let lock = File::create(dir.with_added_extension(BUILD_LOCK_EXTENSION))?;
        // Some file systems do not support locks.
        let _ = lock.lock();
        Ok(Self {
            dir,
            fingerprint: None,
            _lock: lock,
        })
    }

    /// Returns the summary of the entry if it is complete. Otherwise the caller must build it, so
    /// this deletes the remains of an earlier attempt.
    pub(crate) fn load_or_clear<T: DeserializeOwned>(&self) -> io::Result<Option<T>> {
        if let Ok(summary) = read_json(&self.dir.join(SUMMARY_FILE)) {
            return Ok(Some(summary));
        }

        remove_tree(&self.dir)?;
        Ok(None)
    }

    /// Deletes the entry that has served the same `purpose` so far, unless a command is using it.
    pub(crate) fn replace_predecessor(&self, purpose: &impl Debug) {
        let link = self.dir.with_file_name(entry_name(purpose) + ".latest");
        let name = self.dir.file_name().expect("an entry has a name");
        if let Ok(predecessor) = link.read_link()
            && let Some(predecessor) = predecessor.file_name()
            && predecessor != name
        {
            evict(&self.dir.with_file_name(predecessor));
        }

        // Without the link, the entry stays until the cache is full.
        let _ = fs::remove_file(&link);
        let _ = symlink(name, &link);
    }

    /// Marks the entry as complete.
    pub(crate) fn save(&self, summary: &impl Serialize) -> io::Result<()> {
        if let Some(fingerprint) = &self.fingerprint {
            fs::write(self.dir.join(FINGERPRINT_FILE), fingerprint)?;
        }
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
pub(crate) fn private_cache(owner: &impl Debug) -> io::Result<(PathBuf, CacheGuard)> {
    let dir = user_cache(PROGRAMS_CACHE)?.join(format!("{PRIVATE_PREFIX}{}", entry_name(owner)));
    let guard = CacheGuard::acquire(&dir)?;
    fs::create_dir_all(&dir)?;
    Ok((dir, guard))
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
