//! Decides which files belong to a project. Copies, submissions, fingerprints, the sandbox and the
//! tracer all ask [`classify`], and only choose among its classes.
//!
//! A name that a project could use for itself, such as `runs`, `venv` or `target`, never decides
//! alone. In doubt, a file is an input.

mod names;
#[cfg(test)]
mod tests;

use std::ffi::OsString;
use std::fs::DirEntry;
use std::path::{Path, PathBuf};

use results::campaign::{CampaignDir, MANIFEST_FILE};
use results::outcome::{CLASS_FILE, GRADE_FILE, SUBMISSIONS_DIR};
use results::run_dir::{
    ENVIRONMENT_FILE, IGNORE_FILE, IGNORE_TEXT, LATEST_LINK, PLAN_FILE, REPORT_FILE, read_schema,
};
use sandbox::lookup;

use super::file_head::read_head;
pub(crate) use names::{classify_by_entry, classify_by_path};

/// Default directory of the run store. A project may have files of its own there too.
pub(crate) const DEFAULT_STORE_DIR: &str = "runs";

/// The number of directory levels that are searched for something other than results.
const MAX_GROUP_DEPTH: usize = 3;

/// The documents that identify a result, each with an entry that Splitbrain writes next to it. The
/// document alone may be a copy that someone keeps among their sources.
const RESULT_DOCUMENTS: [(&str, &str); 3] = [
    (PLAN_FILE, ENVIRONMENT_FILE),
    (GRADE_FILE, REPORT_FILE),
    (CLASS_FILE, SUBMISSIONS_DIR),
];

/// The role of a file, or of a directory with everything in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileClass {
    /// Sources, data, and anything that is not recognized.
    Input,
    /// An input that may hold credentials, such as `.env`.
    Secret,
    /// The files of one machine, such as an editor's settings or a virtual environment.
    Clutter,
    /// Files that come and go without an effect on the program, such as `__pycache__`.
    Cache,
    /// The data of Git.
    Repository,
    /// Runs, grades and campaigns of Splitbrain.
    Result,
}

impl FileClass {
    /// Returns whether a submission includes such files.
    pub(crate) fn is_submitted(self) -> bool {
        matches!(self, Self::Input | Self::Secret)
    }

    /// Returns whether such files count for fingerprints, and are listed in virtual time.
    pub(crate) fn is_significant(self) -> bool {
        matches!(self, Self::Input | Self::Secret | Self::Clutter)
    }

    /// Returns whether the copy of a scenario's project includes such files.
    pub(crate) fn is_copied(self) -> bool {
        !matches!(self, Self::Repository | Self::Result)
    }

    /// Returns whether the sandbox hides such files next to a program.
    pub(crate) fn is_private(self) -> bool {
        matches!(self, Self::Secret | Self::Repository | Self::Result)
    }
}

/// Classifies an entry below the top of a project. `is_dir` is false for a symbolic link.
///
/// Lists a directory, and its subdirectories for as long as they hold only results.
pub(crate) fn classify(path: &Path, is_dir: bool) -> FileClass {
    classify_within(path, is_dir, MAX_GROUP_DEPTH)
}

/// Like [`classify`], for an entry of a walk. The top of the walk is an input.
pub(crate) fn classify_walked(entry: &walkdir::DirEntry) -> FileClass {
    if entry.depth() == 0 {
        return FileClass::Input;
    }
    classify(entry.path(), entry.file_type().is_dir())
}

/// Like [`classify`], for a directory that [`classify_by_path`] has left undecided, and whose
/// entries the caller has listed with their names.
pub(crate) fn classify_listed(dir: &Path, entries: &[(OsString, DirEntry)]) -> FileClass {
    classify_contents(dir, entries, MAX_GROUP_DEPTH)
}

/// Returns whether an entry of a walk is an input other than a directory of installed packages.
pub(crate) fn is_own_code(entry: &walkdir::DirEntry) -> bool {
    !is_package_dir(entry) && classify_walked(entry) == FileClass::Input
}

/// Returns whether an entry of a walk is a directory of installed packages.
pub(crate) fn is_package_dir(entry: &walkdir::DirEntry) -> bool {
    let name = entry.file_name();
    name == "node_modules" || name == "site-packages"
}

/// Returns the secrets, the repository and the stored results at the top of `dir`.
pub(crate) fn private_paths(dir: &Path) -> Vec<PathBuf> {
    // A link would hide its target, which the project chooses.
    let is_private = |path: &PathBuf| {
        !lookup::is_symlink(path) && classify(path, lookup::is_dir(path)).is_private()
    };

    let mut paths = Vec::from_iter(names::SECRETS.map(|name| dir.join(name)));
    paths.push(dir.join(names::REPOSITORY));
    paths.retain(is_private);

    let store = dir.join(DEFAULT_STORE_DIR);
    if is_private(&store) {
        paths.push(store);
    } else if !lookup::is_symlink(&store) {
        let entries = lookup::dir_entries(&store).map(|entry| entry.path());
        paths.extend(entries.filter(is_private));
    }
    paths
}

fn classify_within(path: &Path, is_dir: bool, max_depth: usize) -> FileClass {
    if let Some(class) = classify_by_path(path) {
        return class;
    }
    if is_dir {
        let entries: Vec<_> = lookup::dir_entries(path)
            .map(|entry| (entry.file_name(), entry))
            .collect();
        return classify_contents(path, &entries, max_depth);
    }

    if is_latest_link(path) || is_ignore_file(path) {
        return FileClass::Result;
    }
    names::input_class(path)
}

fn classify_contents(dir: &Path, entries: &[(OsString, DirEntry)], max_depth: usize) -> FileClass {
    for (name, _) in entries {
        if let Some(class) = classify_by_entry(dir, name) {
            return class;
        }
    }

    // This is also how a store looks that the sandbox hides.
    if entries.is_empty() && dir.ends_with(DEFAULT_STORE_DIR) {
        return FileClass::Cache;
    }
    if has_result_document(dir, entries) || has_only_results(entries, max_depth) {
        return FileClass::Result;
    }
    names::input_class(dir)
}

fn has_result_document(dir: &Path, entries: &[(OsString, DirEntry)]) -> bool {
    let has = |wanted: &str| entries.iter().any(|(name, _)| name == wanted);
    for (document, companion) in RESULT_DOCUMENTS {
        if has(document)
            && has(companion)
            && let Ok(Some(schema)) = read_schema(&dir.join(document))
            && schema.starts_with("splitbrain/")
        {
            return true;
        }
    }
    has(MANIFEST_FILE) && CampaignDir(dir).read_manifest().is_ok()
}

/// Returns whether there are results among `entries`, and nothing but empty directories besides.
fn has_only_results(entries: &[(OsString, DirEntry)], max_depth: usize) -> bool {
    let is_file = |entry: &DirEntry| entry.file_type().is_ok_and(|kind| kind.is_file());
    let has_other_file = entries
        .iter()
        .any(|(name, entry)| name != IGNORE_FILE && is_file(entry));
    if max_depth == 0 || has_other_file {
        return false;
    }

    let mut has_result = false;
    for (_, entry) in entries {
        let path = entry.path();
        let is_dir = entry.file_type().is_ok_and(|kind| kind.is_dir());
        if classify_within(&path, is_dir, max_depth - 1) == FileClass::Result {
            has_result = true;
        } else if !is_dir || lookup::dir_entries(&path).next().is_some() {
            return false;
        }
    }
    has_result
}

/// Returns whether `path` is the link to the newest result of a store, even if that is gone.
fn is_latest_link(path: &Path) -> bool {
    // While it is replaced, the link has a temporary name.
    let is_named = path.ends_with(LATEST_LINK) || path.file_stem() == Some(".latest".as_ref());
    is_named && lookup::read_link(path).is_some_and(|target| target.iter().any(names::is_dated))
}

/// Returns whether `path` is the file with which Splitbrain keeps a store out of Git.
fn is_ignore_file(path: &Path) -> bool {
    path.ends_with(IGNORE_FILE)
        && !lookup::is_symlink(path)
        && read_head(path, IGNORE_TEXT.len() as u64 + 1)
            .is_some_and(|head| head == IGNORE_TEXT.as_bytes())
}
