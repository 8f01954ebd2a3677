//! Fingerprints the installed files that programs have read, such as libraries and interpreters.
//!
//! Only a run shows which those are. A worker announces their paths, and its parent stores their
//! fingerprints with the result. A resume compares them. Files that were looked for in vain and the
//! listings of library directories count too, because a new library can take the place of another.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use checker::formatting::format_truncated_list;
use results::quote::escape_control;
use sandbox::lookup;
use vtime::World;

use super::contents::FINGERPRINT_DIGITS;
use super::{ReadBudget, bytecode_source, short_hash};
use crate::program::Settings;
use crate::program::files::classify_by_path;
use crate::program::sandbox_policy::{home_runtime_dirs, is_installed_software};

/// The fingerprint of a path that leads to no installed file.
const ABSENT: &str = "absent";
/// The number of changed files that a message names.
const MAX_NAMED_FILES: usize = 3;

static LISTENER: OnceLock<fn(Vec<String>)> = OnceLock::new();

/// Sets the function that receives the paths from [`announce`].
pub(crate) fn set_listener(listener: fn(Vec<String>)) {
    LISTENER.get_or_init(|| listener);
}

/// Tells the parent of this worker which installed files the programs in `world` have opened.
pub(crate) fn announce(world: &World, settings: &Settings) {
    let Some(listener) = LISTENER.get() else {
        return;
    };

    let files = world.opened_files().iter().cloned().map(bytecode_source);
    let dirs = world.opened_dirs().iter().filter(|dir| is_library_dir(dir));
    let mut paths = BTreeSet::from_iter(files.chain(dirs.cloned()));
    paths.retain(|path| is_installed_software(path, settings));
    listener(paths.into_iter().filter_map(to_text).collect());
}

/// Returns the installed files among the paths that a build has tried to open. Its listings of
/// directories are left out, because tools search many for files that they then do not read.
pub(crate) fn select(opened: impl Iterator<Item = PathBuf>, settings: &Settings) -> Vec<String> {
    let mut paths = BTreeSet::from_iter(opened.map(bytecode_source));
    paths.retain(|path| is_installed_software(path, settings) && !path.is_dir());
    paths.into_iter().filter_map(to_text).collect()
}

/// Passes `paths` on to the parent of this process, if it is a worker.
pub(crate) fn forward(paths: Vec<String>) {
    if let Some(listener) = LISTENER.get() {
        listener(paths);
    }
}

/// Returns whether `dir` is below one such as `lib` or `lib64`. Others may be those of a project,
/// in which results come and go.
fn is_library_dir(dir: &Path) -> bool {
    dir.iter().any(|name| name == "lib" || name == "lib64")
}

fn to_text(path: PathBuf) -> Option<String> {
    path.into_os_string().into_string().ok()
}

/// The fingerprints of the installed files. Each is computed when it is first needed, so a file
/// that changes during a command counts as changed for all that the command has stored.
pub(crate) struct InstalledFiles {
    settings: Settings,
    fingerprints: BTreeMap<String, String>,
}

impl InstalledFiles {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self {
            settings: settings.clone(),
            fingerprints: BTreeMap::new(),
        }
    }

    /// Adds the `paths` that `recorded` lacks. Returns whether there were any.
    pub(crate) fn record(
        &mut self,
        recorded: &mut BTreeMap<String, String>,
        mut paths: Vec<String>,
    ) -> bool {
        let count = recorded.len();
        if count == 0 {
            // Programs are told of these only if they exist, so they never look for them.
            paths.extend(home_runtime_dirs().filter_map(to_text));
        }
        for path in paths {
            recorded
                .entry(path)
                .or_insert_with_key(|path| self.fingerprint(path).to_owned());
        }
        recorded.len() > count
    }

    /// Returns the paths in `recorded` that have another fingerprint now.
    pub(crate) fn changes(&mut self, recorded: &BTreeMap<String, String>) -> BTreeSet<String> {
        let mut changed = BTreeSet::new();
        for (path, fingerprint) in recorded {
            if self.fingerprint(path) != fingerprint {
                changed.insert(path.clone());
            }
        }
        changed
    }

    fn fingerprint(&mut self, path: &str) -> &str {
        if !self.fingerprints.contains_key(path) {
            let fingerprint = compute_fingerprint(path.as_ref(), &self.settings);
            let fingerprint = fingerprint.unwrap_or_else(|| ABSENT.to_owned());
            self.fingerprints.insert(path.to_owned(), fingerprint);
        }
        &self.fingerprints[path]
    }
}

/// Hashes the contents of a file, or the names in a directory.
fn compute_fingerprint(path: &Path, settings: &Settings) -> Option<String> {
    // A submission chooses the path, so it may lead anywhere.
    let path = lookup::canonicalize(path).filter(|real| is_installed_software(real, settings))?;
    if !lookup::is_dir(&path) {
        return short_hash(&path, &mut ReadBudget::new(settings), settings);
    }

    let mut entries = Vec::from_iter(lookup::dir_entries(&path).map(|entry| entry.path()));
    entries.retain(|entry| classify_by_path(entry).is_none_or(|class| class.is_significant()));
    entries.sort();
    let hash = blake3::hash(format!("{entries:?}").as_bytes());
    Some(hash.to_hex()[..FINGERPRINT_DIGITS].to_owned())
}

/// Returns a clause such as `installed files have changed: /usr/lib/libm.so.6`.
pub(crate) fn describe_changes(paths: &BTreeSet<String>) -> String {
    let names = paths.iter().map(|path| escape_control(path).into_owned());
    let list = format_truncated_list(names, MAX_NAMED_FILES);
    format!("installed files have changed: {list}")
}
