//! The files that make up a submission, before they are copied.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use results::campaign::RECORDS_FILE;
use results::outcome::{CLASS_FILE, GRADE_FILE};
use results::run_dir::{JOURNAL_FILE, open_regular_file};
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use walkdir::{DirEntry, WalkDir};

use super::language::{Language, has_extension};

/// Maximum total size of a submission's files, after unpacking.
pub(super) const MAX_BYTES: u64 = 512 << 20;
/// Maximum number of files, directories and links in a submission.
pub(super) const MAX_ENTRIES: usize = 50_000;

/// Files and directories that editors, operating systems and tools leave behind.
const CLUTTER: [&str; 15] = [
    ".DS_Store",
    ".built",
    ".git",
    ".gradle",
    ".idea",
    ".venv",
    ".vscode",
    "Thumbs.db",
    "__MACOSX",
    "__pycache__",
    "desktop.ini",
    "maelstrom.jar",
    "maelstrom.tar.bz2",
    "runs",
    "venv",
];

/// Returns whether a relative path is, or is inside, something that no build needs.
pub(super) fn is_clutter(path: &Path) -> bool {
    let names: Vec<_> = path.iter().map(|name| name.to_string_lossy()).collect();
    let is_cargo_output = |pair: &[std::borrow::Cow<'_, str>]| {
        pair[0] == "target" && (pair[1] == "debug" || pair[1] == "release")
    };
    let is_listed = |name: &str| CLUTTER.contains(&name) || name.starts_with("._");
    names.iter().any(|name| is_listed(name)) || names.windows(2).any(is_cargo_output)
}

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
        // The name is hashed, so `.` must have that of its absolute path.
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
pub(super) fn walk(root: &Path) -> impl Iterator<Item = walkdir::Result<DirEntry>> {
    WalkDir::new(root)
        .follow_root_links(false)
        .sort_by_file_name()
        .into_iter()
        .filter_entry(move |entry| {
            let relative = entry.path().strip_prefix(root).unwrap_or(entry.path());
            entry.depth() == 0 || (!is_clutter(relative) && !is_result_dir(entry))
        })
        .inspect(move |entry| {
            if let Err(error) = entry
                && let Some(cause) = error.io_error()
            {
                lookup::record(root, cause);
            }
        })
}

/// Returns whether `entry` is a directory with the results of Splitbrain or Maelstrom.
fn is_result_dir(entry: &DirEntry) -> bool {
    let markers = [
        JOURNAL_FILE,
        RECORDS_FILE,
        GRADE_FILE,
        CLASS_FILE,
        "jepsen.log",
    ];
    entry.file_type().is_dir() && markers.iter().any(|name| entry.path().join(name).exists())
}

/// Returns a hash of the names, contents and execute permissions of all files.
#[must_use]
pub fn hash_uploads(uploads: &[Upload]) -> String {
    hash_files(uploads, |_| true)
}

/// Returns a hash of the file at `path`, or of the source files in the directory at `path`. Logs
/// and reports that are written next to the sources do not change it.
#[must_use]
pub fn hash_sources(path: &Path) -> String {
    let is_source =
        |entry: &DirEntry| entry.depth() == 0 || Language::from_extension(entry.path()).is_some();
    let upload = Upload::new(path);
    hash_files(
        &[Upload::with_name(upload.path(), String::new())],
        is_source,
    )
}

/// Returns the files below `dir` that a compiler reads.
pub(crate) fn compiled_sources(dir: &Path) -> impl Iterator<Item = PathBuf> {
    let is_compiled = |path: &PathBuf| {
        Language::from_extension(path).is_some_and(Language::is_compiled)
            || has_extension(path, &["h", "hpp", "ts"])
    };
    walk(dir)
        .take(MAX_ENTRIES)
        .flatten()
        .filter(|entry| entry.file_type().is_file())
        .map(DirEntry::into_path)
        .filter(is_compiled)
}

/// Stops at the limits on size, beyond which the files cannot be staged anyway.
fn hash_files(uploads: &[Upload], is_included: fn(&DirEntry) -> bool) -> String {
    let mut hasher = blake3::Hasher::new();
    let mut remaining_bytes = MAX_BYTES;
    for upload in uploads {
        hasher.update(upload.name.as_bytes()).update(b"\0");
        hasher.update(upload.damage.as_deref().unwrap_or_default().as_bytes());

        let root = upload.path();
        let entries = walk(root).take(MAX_ENTRIES + 2).flatten();
        for entry in entries.filter(is_included) {
            let path = entry.path();
            let contents = fingerprint(path, remaining_bytes).map_err(|error| error.kind());
            if let Ok((size_bytes, ..)) = contents {
                remaining_bytes -= size_bytes;
            }

            let facts = (path.strip_prefix(root), contents, path.read_link().ok());
            hasher.update(format!("{facts:?}").as_bytes());
        }
    }
    hasher.finalize().to_hex().to_string()
}

/// Returns the size, the owner's execute bit and the hash of a regular file. The `Debug` form of
/// this tuple is hashed.
fn fingerprint(path: &Path, max_bytes: u64) -> io::Result<(u64, u32, blake3::Hash)> {
    let file = open_regular_file(path, max_bytes)?;
    let metadata = file.metadata()?;
    let execute_bit = metadata.permissions().mode() & 0o100;
    let hash = blake3::Hasher::new().update_reader(file)?.finalize();
    Ok((metadata.len(), execute_bit, hash))
}
