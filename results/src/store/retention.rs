//! Retention policy: decides which results to delete, based on age, count and total size.

use std::fs;
use std::path::{Path, PathBuf};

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
    let subdirs = |dir: &Path| {
        let all = fs::read_dir(dir).into_iter().flatten().flatten();
        all.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
            .map(|entry| entry.path())
    };
    let parse_entry = |path: PathBuf| {
        let mut parts = path.file_name()?.to_str()?.split('-');
        let (time, seed) = (parts.next()?, parts.next()?.trim_start_matches("0x"));
        seed.bytes().all(|b| b.is_ascii_hexdigit()).then_some(())?;
        let time = jiff::civil::DateTime::strptime("%Y%m%dT%H%M%S", time).ok()?;
        let time_s = time
            .to_zoned(jiff::tz::TimeZone::system())
            .ok()?
            .timestamp()
            .as_second();
        Some(StoreEntry { time_s, path })
    };
    let mut all: Vec<StoreEntry> = subdirs(root)
        .flat_map(|name| subdirs(&name))
        .filter_map(parse_entry)
        .collect();
    all.sort_unstable_by(|a, b| b.cmp(a));
    all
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
        let mut total = 0;
        let kept = newest_first
            .iter()
            .take(self.max_count.unwrap_or(usize::MAX))
            .take_while(|entry| {
                total += self.max_bytes.map_or(0, |_| size(entry));
                self.since_s <= Some(entry.time_s) && self.max_bytes.is_none_or(|max| total <= max)
            });
        &newest_first[kept.count()..]
    }
}
