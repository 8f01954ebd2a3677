//! Retention policy: decides which results to delete, based on age, count and total size.

use std::path::{Path, PathBuf};

use crate::run_dir::readable_entries;

/// The result directory of one command, such as a run, a graded suite or a campaign.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StoreEntry {
    /// The start time, in seconds since the Unix epoch.
    pub time_s: i64,
    /// The path of the directory.
    pub path: PathBuf,
}

/// Returns the `NAME/TIME-SEED` directories below `root`, newest first. Directories with other
/// names were named by the user and are skipped.
#[must_use]
pub fn list_entries(root: &Path) -> Vec<StoreEntry> {
    let mut entries = Vec::new();
    for parent in subdirectories(root) {
        for path in subdirectories(&parent) {
            if let Some(time_s) = parse_start_time(&path) {
                entries.push(StoreEntry { time_s, path });
            }
        }
    }

    entries.sort_unstable();
    entries.reverse();
    entries
}

/// Returns the `NAME` directory of a store in which `path` lies, if there is one.
#[must_use]
pub fn find_group(path: &Path) -> Option<&Path> {
    let entries = path
        .ancestors()
        .filter(|dir| parse_start_time(dir).is_some());
    entries.last()?.parent()
}

/// Lists the directories in `dir`, without following symbolic links.
fn subdirectories(dir: &Path) -> impl Iterator<Item = PathBuf> {
    readable_entries(dir)
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
}

/// Returns the time of a directory that is named `TIME-SEED`, in seconds since the Unix epoch.
fn parse_start_time(dir: &Path) -> Option<i64> {
    let name = dir.file_name()?.to_str()?;
    let mut parts = name.split('-');
    let time = parts.next()?;
    let seed = parts.next()?.trim_start_matches("0x");
    if !seed.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }

    let local_time = jiff::civil::DateTime::strptime("%Y%m%dT%H%M%S", time).ok()?;
    let zoned_time = local_time
        .to_zoned_datetime(jiff::tz::TimeZone::system())
        .ok()?;
    Some(zoned_time.timestamp().as_second())
}

/// Limits on the contents of a store. Each limit applies independently, and `None` means unlimited.
#[derive(Debug, Clone, Copy, Default)]
pub struct RetentionPolicy {
    /// The earliest start time to keep, in seconds since the Unix epoch.
    pub since_s: Option<i64>,
    /// Maximum number of entries.
    pub max_count: Option<usize>,
    /// Maximum total size of all entries, in bytes.
    pub max_bytes: Option<u64>,
}

impl RetentionPolicy {
    /// Returns the oldest entries, which must be deleted to satisfy all limits. `size` returns the
    /// size of an entry in bytes, and is called only if there is a size limit.
    pub fn expired_entries(
        self,
        newest_first: &[StoreEntry],
        size: impl Fn(&StoreEntry) -> u64,
    ) -> &[StoreEntry] {
        let mut kept_count = 0;
        let mut total_bytes = 0;
        for entry in newest_first {
            if self.max_count == Some(kept_count) {
                break;
            }
            if let Some(max_bytes) = self.max_bytes {
                total_bytes += size(entry);
                if total_bytes > max_bytes {
                    break;
                }
            }
            if self.since_s.is_some_and(|since_s| entry.time_s < since_s) {
                break;
            }
            kept_count += 1;
        }
        &newest_first[kept_count..]
    }
}
