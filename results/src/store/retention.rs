//! Which results are kept: by age, number and size.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// What one command has left: a run, a grading, a class or a campaign.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry {
    /// When it began, in seconds since 1970.
    pub time_s: i64,
    /// Its directory.
    pub path: PathBuf,
}

/// The directories `NAME/TIME-SEED` of a store, the newest first. Those that people named are none.
#[must_use]
pub fn entries(root: &Path) -> Vec<Entry> {
    let below = |dir: &Path| {
        let all = fs::read_dir(dir).into_iter().flatten().flatten();
        all.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
            .map(|entry| entry.path())
    };
    let entry = |path: PathBuf| {
        let mut parts = path.file_name()?.to_str()?.split('-');
        let (time, seed) = (parts.next()?, parts.next()?.trim_start_matches("0x"));
        seed.bytes().all(|b| b.is_ascii_hexdigit()).then_some(())?;
        let time = jiff::civil::DateTime::strptime("%Y%m%dT%H%M%S", time).ok()?;
        let time_s = time
            .to_zoned(jiff::tz::TimeZone::system())
            .ok()?
            .timestamp()
            .as_second();
        Some(Entry { time_s, path })
    };
    let mut all: Vec<Entry> = below(root)
        .flat_map(|name| below(&name))
        .filter_map(entry)
        .collect();
    all.sort_unstable_by(|a, b| b.cmp(a));
    all
}

impl Entry {
    /// The room that it takes on the disk. Links are not followed.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        let (mut bytes, mut left) = (0, vec![self.path.clone()]);
        while let Some(dir) = left.pop() {
            for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
                let Ok(file) = entry.metadata() else { continue };
                bytes += file.blocks() * 512;
                left.extend(file.is_dir().then(|| entry.path()));
            }
        }
        bytes
    }
}

/// Limits of a store; each holds by itself.
#[derive(Debug, Clone, Copy, Default)]
pub struct Retention {
    /// The earliest beginning, in seconds since 1970.
    pub since_s: Option<i64>,
    /// Maximum number of entries.
    pub count: Option<usize>,
    /// Maximum size of all of them.
    pub bytes: Option<u64>,
}

impl Retention {
    /// The oldest of these entries, as far as they are beyond a limit.
    pub fn expired(self, newest_first: &[Entry], size: impl Fn(&Entry) -> u64) -> &[Entry] {
        let mut total = 0;
        let kept = newest_first
            .iter()
            .take(self.count.unwrap_or(usize::MAX))
            .take_while(|entry| {
                total += self.bytes.map_or(0, |_| size(entry));
                self.since_s <= Some(entry.time_s) && self.bytes.is_none_or(|most| total <= most)
            });
        &newest_first[kept.count()..]
    }
}
