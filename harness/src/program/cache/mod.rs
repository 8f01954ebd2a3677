//! Bounds the caches in `~/.cache/splitbrain`.
//!
//! An *entry* is deleted as a whole. It is a built program, a file with hashes, or a directory such
//! as Go's build cache. The least recently used entries go first.
//!
//! - `guard`: marks an entry as used, and keeps it from being deleted.
//! - `entry`: lists, measures and deletes entries.

mod entry;
mod guard;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};
use std::{fs, io};

use results::store::RetentionPolicy;
use sandbox::lookup;

use super::sandbox_policy::{cache_dir, create_cache_dir, user_cache};
use entry::{Entry, list_entries};
use guard::Claim;
pub(crate) use guard::{CacheGuard, keep_until_exit, release};

/// The cache of built programs.
pub(crate) const PROGRAMS_CACHE: &str = "programs";
/// The cache with the hashes of the files in each project.
pub(crate) const HASHES_CACHE: &str = "hashes";
/// The cache with an empty file for each report or log that Splitbrain has written.
pub(crate) const OUTPUTS_CACHE: &str = "outputs";
/// The start of the name of a directory in [`PROGRAMS_CACHE`] with the entries of one submission.
pub(crate) const PRIVATE_PREFIX: &str = "graded-";
/// The extension of the file next to a built program that its builder locks.
pub(crate) const BUILD_LOCK_EXTENSION: &str = "lock";

/// The limit on the total size of the caches.
const MAX_BYTES: u64 = 5 << 30;
/// The limit on the time since an entry's last use. Without it, tiny entries would pile up.
const MAX_AGE: Duration = Duration::from_secs(14 * 24 * 3600);
/// The time for which further commands do not list the caches again.
const TRIM_INTERVAL: Duration = Duration::from_secs(60);
/// The file in [`PROGRAMS_CACHE`] that has the time at which the caches were last trimmed.
const TRIM_STAMP: &str = ".trimmed";

/// Applies the fixed limits, unless another command has just done so.
pub(crate) fn trim() {
    let Ok(stamp) = user_cache(PROGRAMS_CACHE).map(|dir| dir.join(TRIM_STAMP)) else {
        return;
    };
    let trimmed_at = stamp.metadata().and_then(|file| file.modified());
    if trimmed_at.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < TRIM_INTERVAL)) {
        return;
    }
    // Without the stamp, the next command only repeats the work.
    let _ = fs::write(stamp, "\n");

    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    let limits = RetentionPolicy {
        since_s: Some(now.saturating_sub(MAX_AGE).as_secs().cast_signed()),
        max_count: None,
        max_bytes: Some(MAX_BYTES),
    };
    prune(limits, false);
}

/// Deletes the entries that `limits` does not keep and no command is using. Returns their size in
/// bytes. The limit on the count applies only to built programs.
pub(crate) fn prune(limits: RetentionPolicy, is_dry_run: bool) -> u64 {
    let collections = [PROGRAMS_CACHE, HASHES_CACHE, OUTPUTS_CACHE];
    let mut entries = Vec::new();
    if let Some(top) = cache_dir() {
        entries = list_entries(&top);
        entries.retain(|entry| !collections.iter().any(|name| entry.path.ends_with(name)));
    }
    for dir in collections.map(user_cache).into_iter().flatten() {
        entries.extend(list_entries(&dir));
    }
    entries.retain(|entry| !entry.path.ends_with(TRIM_STAMP));

    prune_entries(entries, limits, is_dry_run)
}

/// Guards the entries `names` at the top of the caches until this process exits. Returns that top,
/// or `None` if it is not writable.
pub(crate) fn guarded_cache_dir(names: &[&str]) -> Option<PathBuf> {
    let top = cache_dir()?;
    create_cache_dir(&top).ok()?;
    for name in names {
        keep_until_exit(&top.join(name)).ok()?;
    }
    Some(top)
}

/// Guards the built program that contains `path`, if there is one, until this process exits. A
/// replay finds such a path in its recorded run, and not through a lookup in the cache.
pub(crate) fn guard_build_at(path: &Path) -> io::Result<()> {
    let Ok(programs) = user_cache(PROGRAMS_CACHE).and_then(fs::canonicalize) else {
        return Ok(());
    };
    let mut ancestors = path.ancestors().filter_map(lookup::canonicalize);
    match ancestors.find(|dir| dir.parent() == Some(&programs)) {
        Some(entry) => keep_until_exit(&entry),
        None => Ok(()),
    }
}

/// Deletes the directory `entry`, unless a command is using it.
pub(crate) fn evict(entry: &Path) {
    if let Some(claim) = Claim::acquire(entry) {
        // An entry that cannot be deleted only wastes space.
        let _ = entry::remove_dir(entry, claim);
    }
}

fn prune_entries(mut entries: Vec<Entry>, limits: RetentionPolicy, is_dry_run: bool) -> u64 {
    entries.sort_by_key(|entry| Reverse(entry.last_use));

    let mut kept_bytes = 0;
    let mut kept_builds = 0;
    let mut freed_bytes = 0;
    for entry in entries {
        let measured = entry.measure();
        let bytes = measured.bytes;
        let last_use_s = entry.last_use.as_secs().cast_signed();
        let is_expired = bytes == 0
            || limits.since_s.is_some_and(|since_s| last_use_s < since_s)
            || limits.max_bytes.is_some_and(|max| kept_bytes + bytes > max)
            || (entry.is_build && limits.max_count.is_some_and(|max| kept_builds >= max));

        if !is_expired || measured.is_in_use {
            kept_bytes += bytes;
            kept_builds += usize::from(entry.is_build);
        } else if is_dry_run {
            freed_bytes += bytes;
        } else {
            match measured.remove() {
                Ok(()) => freed_bytes += bytes,
                Err(error) => tracing::debug!(?entry.path, %error, "cannot delete a cache entry"),
            }
        }
    }
    freed_bytes
}
