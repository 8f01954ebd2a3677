//! Lists, measures and deletes the entries of a cache.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, io};

use results::run_dir::{disk_usage, remove_tree};

use super::guard::{Claim, USE_EXTENSION};
use super::{BUILD_LOCK_EXTENSION, PRIVATE_PREFIX};
use crate::os::dir_entries;

/// A file, or a directory together with its locks. Only the locks may be left.
#[derive(Default)]
pub(super) struct Entry {
    pub(super) path: PathBuf,
    /// The time of the last use, since the Unix epoch.
    pub(super) last_use: Duration,
    pub(super) is_build: bool,
    /// Whether it is a file. Those are read at once, so they need no guard.
    is_file: bool,
    exists: bool,
    /// The cache of a submission that contains the entry. Its guard covers all of its entries.
    private_cache: Option<PathBuf>,
}

/// A measured entry. If it was unused, it stays locked while this value exists.
pub(super) struct MeasuredEntry<'a> {
    entry: &'a Entry,
    claim: Option<Claim>,
    _private_cache_claim: Option<Claim>,
    pub(super) is_in_use: bool,
    pub(super) bytes: u64,
}

/// Returns the entries in `dir`. The cache of a submission has several, or is one if it is empty.
pub(super) fn list_entries(dir: &Path) -> Vec<Entry> {
    let mut by_path: BTreeMap<PathBuf, Entry> = BTreeMap::new();
    for file in dir_entries(dir) {
        let Ok(metadata) = file.metadata() else {
            continue;
        };
        let mut path = file.path();
        let has_extension = |wanted| path.extension().is_some_and(|actual| actual == wanted);
        let is_build_lock = has_extension(BUILD_LOCK_EXTENSION);
        let is_lock = is_build_lock || has_extension(USE_EXTENSION);
        if is_lock {
            path.set_extension("");
        }

        let entry = by_path.entry(path.clone()).or_default();
        entry.path = path;
        entry.is_build |= is_build_lock;
        entry.exists |= !is_lock;
        entry.is_file |= !is_lock && !metadata.is_dir();
        if let Ok(modified_at) = metadata.modified() {
            let time = modified_at.duration_since(UNIX_EPOCH).unwrap_or_default();
            entry.last_use = entry.last_use.max(time);
        }
    }

    let mut entries = Vec::new();
    for entry in by_path.into_values() {
        let inner_entries = if entry.is_private_cache() {
            list_entries(&entry.path)
        } else {
            Vec::new()
        };
        if inner_entries.is_empty() {
            entries.push(entry);
            continue;
        }
        for mut inner_entry in inner_entries {
            inner_entry.private_cache = Some(entry.path.clone());
            entries.push(inner_entry);
        }
    }
    entries
}

impl Entry {
    fn is_private_cache(&self) -> bool {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        self.exists && !self.is_file && name.starts_with(PRIVATE_PREFIX)
    }

    /// Finds out the size, and whether the entry is in use.
    pub(super) fn measure(&self) -> MeasuredEntry<'_> {
        let private_cache_claim = self.private_cache.as_deref().and_then(Claim::acquire);
        let is_guarded = self.private_cache.is_some() && private_cache_claim.is_none();
        let claim = if self.is_file || is_guarded {
            None
        } else {
            Claim::acquire(&self.path)
        };
        let bytes = match &claim {
            Some(claim) if self.exists => claim.size(&self.path),
            _ => disk_usage(&self.path),
        };
        MeasuredEntry {
            entry: self,
            is_in_use: is_guarded || (!self.is_file && claim.is_none()),
            claim,
            _private_cache_claim: private_cache_claim,
            bytes,
        }
    }
}

impl MeasuredEntry<'_> {
    /// Deletes the entry, which must not be in use.
    pub(super) fn remove(self) -> io::Result<()> {
        debug_assert!(!self.is_in_use);
        match self.claim {
            Some(claim) => remove_dir(&self.entry.path, claim),
            None => fs::remove_file(&self.entry.path),
        }
    }
}

/// Deletes the directory `entry`, and then its locks.
pub(super) fn remove_dir(entry: &Path, claim: Claim) -> io::Result<()> {
    // After an interruption, the remains must not look like a complete entry.
    let remains = entry.with_added_extension("deleted");
    remove_tree(&remains)?;
    match fs::rename(entry, &remains) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => remove_tree(&remains)?,
    }

    remove_tree(&entry.with_added_extension(BUILD_LOCK_EXTENSION))?;
    claim.remove()
}
