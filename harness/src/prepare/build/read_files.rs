//! The installed files that the builds in one directory have read, such as headers and libraries.
//!
//! Only a build shows which those are, so they cannot be part of the key of its cache entry.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use results::run_dir::{read_json, write_json};
use sandbox::lookup;

use crate::program::Settings;
use crate::program::fingerprint::{FileVersion, installed};

/// The record, which is next to the copy of the project. No build can write there.
const RECORD_FILE: &str = "read-files.json";

/// The version of each file by path. A file that was looked for in vain has an empty one.
type Versions = BTreeMap<String, String>;

/// Adds the installed files among the `opened` ones to the record in `dir`, and to the inputs of
/// the grade or campaign.
pub(super) fn record(dir: &Path, opened: BTreeSet<PathBuf>, settings: &Settings) -> io::Result<()> {
    // The cache may be in a directory such as `/opt`.
    let cache = dir.parent().unwrap_or(dir);
    let outside = opened.into_iter().filter(|path| !path.starts_with(cache));
    let paths = installed::select(outside, settings);
    if paths.is_empty() {
        return Ok(());
    }

    let mut versions = read(dir);
    for path in &paths {
        versions
            .entry(path.clone())
            .or_insert_with(|| current_version(path));
    }
    installed::forward(paths);
    write_json(&dir.join(RECORD_FILE), &versions).map_err(io::Error::other)
}

/// Returns the current versions of those files in the record of `dir` that have changed. If there
/// are none, its builds will be used, so their files become inputs as in [`record`].
pub(super) fn find_changes(dir: &Path) -> Versions {
    let recorded = read(dir);
    let mut changes = Versions::new();
    for (path, version) in &recorded {
        let current = current_version(path);
        if current != *version {
            changes.insert(path.clone(), current);
        }
    }
    if changes.is_empty() && !recorded.is_empty() {
        installed::forward(recorded.into_keys().collect());
    }
    changes
}

fn read(dir: &Path) -> Versions {
    read_json(&dir.join(RECORD_FILE)).unwrap_or_default()
}

fn current_version(path: &str) -> String {
    let path = Path::new(path);
    match lookup::ok(path, path.metadata()) {
        Some(metadata) => FileVersion::new(&metadata).to_hex(),
        None => String::new(),
    }
}
