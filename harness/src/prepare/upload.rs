//! The files that make up a submission, before they are copied.

use std::ffi::{OsStr, OsString};
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use results::run_dir::{open_regular_file, walk_tree};
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use walkdir::DirEntry;
use workloads::language::{Language, is_header};

use super::archive::{Entry, is_archive, read_archive};
use super::language::is_typescript;
use super::nesting::has_document_name;
use super::stage::Quota;
use crate::program::Settings;
use crate::program::files::{classify_by_path, classify_walked, is_package_dir};
use crate::program::fingerprint::{Fingerprint, ReadBudget, Selection, hash_file};

/// Maximum total size of a submission's files, after unpacking.
pub(super) const MAX_BYTES: u64 = 512 << 20;
/// Maximum number of files, directories and links in a submission.
pub(super) const MAX_ENTRIES: usize = 50_000;

/// A file, directory or archive that is part of a submission.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    /// The location of the original. Unlike a `PathBuf`, it can be serialized if it is not UTF-8.
    path: OsString,
    /// The path of a plain file inside the submission. The contents of a directory or an archive
    /// go to the root instead.
    pub name: String,
    /// The reason why it could not be unpacked completely from the archive of its class.
    pub damage: Option<String>,
}

impl Upload {
    /// Creates an upload that keeps its file name. Follows `path` if it links to a directory.
    #[must_use]
    pub fn new(path: &Path) -> Self {
        let real = path.canonicalize().unwrap_or(path.to_owned());
        let name = path.file_name().or(real.file_name()).unwrap_or_default();
        Self::with_name(&real, decode_name(name))
    }

    /// Creates an upload that is renamed to `name`. Symbolic links are not followed.
    #[must_use]
    pub fn with_name(path: &Path, name: String) -> Self {
        let path = path.into();
        Self {
            path,
            name,
            damage: None,
        }
    }

    /// Returns the location of the original.
    #[must_use]
    pub fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    /// Adds the files that staging would copy to `fingerprint`.
    pub(crate) fn add_to(&self, fingerprint: &mut Fingerprint) {
        // The name of a directory is not part of the copy.
        let name = (!lookup::is_dir(self.path())).then_some(&self.name);
        fingerprint.add_value(&(name, &self.damage));
        fingerprint.add_tree(self.path(), Selection::Staged);
        if is_archive(self.name.as_ref()) {
            fingerprint.add_all_toolchains();
        }
    }

    /// Returns the sum of the hashes of its files, also of those in an archive, except documents.
    /// It depends neither on their names nor on how they are packed, and is 0 if there are none.
    pub(crate) fn sum_contents(&self) -> io::Result<u128> {
        let mut sum = 0_u128;
        let mut quota = Quota::new(MAX_BYTES, MAX_ENTRIES);
        let mut add = |name: &Path, data: &mut dyn Read| -> io::Result<()> {
            quota.spend_entries(1)?;
            let is_clutter = name
                .ancestors()
                .any(|part| classify_by_path(part).is_some());
            if is_clutter || has_document_name(name) {
                return Ok(());
            }
            let mut hasher = blake3::Hasher::new();
            hasher.update_reader(data.take(MAX_BYTES + 1))?;
            quota.spend_bytes(hasher.count())?;
            let mut hash = [0; size_of::<u128>()];
            hasher.finalize_xof().fill(&mut hash);
            sum = sum.wrapping_add(u128::from_le_bytes(hash));
            Ok(())
        };

        for entry in walk(self.path()) {
            let entry = entry?;
            if !entry.file_type().is_file() {
                continue;
            }
            let name = match entry.depth() {
                0 => Path::new(&self.name),
                _ => entry.file_name().as_ref(),
            };
            if is_archive(name) {
                read_archive(entry.path(), &mut |name, packed| match packed {
                    Entry::File(_, data) => add(name.as_ref(), data),
                    _ => Ok(()),
                })?;
            } else {
                add(name, &mut open_regular_file(entry.path(), MAX_BYTES)?)?;
            }
        }
        Ok(sum)
    }
}

/// Returns a hash of the names and contents of the files in `uploads`. Unlike a fingerprint, it is
/// the same on every machine and in every version.
pub(crate) fn hash_contents(uploads: &[Upload], settings: &Settings) -> String {
    let mut budget = ReadBudget::new(settings);
    let mut hasher = blake3::Hasher::new();
    for upload in uploads {
        for entry in walk(upload.path()).take(MAX_ENTRIES).flatten() {
            if !entry.file_type().is_file() {
                continue;
            }
            let name = match entry.path().strip_prefix(upload.path()) {
                Ok(relative) if entry.depth() > 0 => relative.as_os_str().as_bytes(),
                _ => upload.name.as_bytes(),
            };
            hasher.update(blake3::hash(name).as_bytes());
            if let Ok(hash) = hash_file(entry.path(), &mut budget, settings) {
                hasher.update(hash.as_bytes());
            }
        }
    }
    format!("blake3:{}", hasher.finalize())
}

/// Returns whether `name` has the extension of a programming language.
pub(crate) fn is_source_name(name: &Path) -> bool {
    Language::of_source(name).is_some()
}

/// Converts a file name to a string. A name that is not UTF-8 is read as Latin-1.
#[must_use]
pub fn decode_name(name: &OsStr) -> String {
    match name.to_str() {
        Some(text) => text.to_owned(),
        None => name.as_bytes().iter().copied().map(char::from).collect(),
    }
}

/// Walks `root` in sorted order, including `root` itself. Skips clutter and the results of tests,
/// and does not follow symbolic links.
pub(super) fn walk(root: &Path) -> impl Iterator<Item = Result<DirEntry, walkdir::Error>> {
    walk_where(root, |_| true)
}

/// Like [`walk`], but also skips the entries that are not wanted.
fn walk_where(
    root: &Path,
    is_wanted: fn(&DirEntry) -> bool,
) -> impl Iterator<Item = Result<DirEntry, walkdir::Error>> {
    walk_tree(root)
        .follow_root_links(false)
        .sort_by_file_name()
        .into_iter()
        .filter_entry(move |entry| is_wanted(entry) && classify_walked(entry).is_submitted())
        .inspect(move |entry| {
            if let Err(error) = entry
                && let Some(cause) = error.io_error()
            {
                lookup::record(root, cause);
            }
        })
}

/// Returns the files below `dir` that a compiler reads, apart from installed packages.
pub(crate) fn compiled_sources(dir: &Path) -> impl Iterator<Item = PathBuf> {
    let mut manifests = Vec::<&str>::new();
    for language in Language::all().filter(|language| language.is_compiled()) {
        manifests.extend(language.facts().manifests);
        manifests.extend(language.facts().ignored_manifests);
    }
    let is_compiled = move |path: &PathBuf| {
        Language::of_source(path).is_some_and(Language::is_compiled)
            || is_header(path)
            || is_typescript(path)
            || manifests.iter().any(|name| path.ends_with(name))
    };
    walk_where(dir, |entry| !is_package_dir(entry))
        .take(MAX_ENTRIES)
        .flatten()
        .filter(|entry| entry.file_type().is_file())
        .map(DirEntry::into_path)
        .filter(is_compiled)
}
