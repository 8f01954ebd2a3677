//! The files that make up a submission, before they are copied.

use std::ffi::{OsStr, OsString};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use results::campaign::RECORDS_FILE;
use results::outcome::{CLASS_FILE, GRADE_FILE};
use results::run_dir::{JOURNAL_FILE, open_regular_file};
use serde::{Deserialize, Serialize};
use walkdir::{DirEntry, WalkDir};

use super::language::Language;
use super::project::{java_package, read_source};
use super::stage::{MAX_BYTES, MAX_ENTRIES, is_clutter};
use crate::supervisor::sandbox_policy::is_shared;

/// A file, directory or archive that is part of a submission.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    /// The location of the original. Unlike a `PathBuf`, it can be serialized if it is not UTF-8.
    path: OsString,
    /// The path of a plain file inside the submission. The contents of a directory or an archive
    /// go to the root instead.
    pub name: String,
}

impl Upload {
    /// Creates an upload that keeps its file name. Follows `path` if it links to a directory.
    #[must_use]
    pub fn new(path: &Path) -> Self {
        let name = decode_name(path.file_name().unwrap_or_default());
        Self::with_name(&path.canonicalize().unwrap_or(path.to_owned()), name)
    }

    /// Creates an upload that is renamed to `name`. Symbolic links are not followed.
    #[must_use]
    pub fn with_name(path: &Path, name: String) -> Self {
        let path = path.into();
        Self { path, name }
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
    let latin1 = || name.as_bytes().iter().copied().map(char::from).collect();
    name.to_str().map_or_else(latin1, str::to_owned)
}

/// Walks `root` in sorted order, including `root` itself. Skips clutter and Splitbrain's results,
/// and does not follow symbolic links.
pub(super) fn walk(root: &Path) -> impl Iterator<Item = walkdir::Result<DirEntry>> {
    let is_result = |entry: &DirEntry| {
        let markers = [JOURNAL_FILE, RECORDS_FILE, GRADE_FILE, CLASS_FILE];
        entry.file_type().is_dir() && markers.iter().any(|name| entry.path().join(name).exists())
    };
    let walker = WalkDir::new(root).follow_root_links(false);
    let walker = walker.sort_by_file_name().into_iter();
    walker.filter_entry(move |entry| {
        let relative = entry.path().strip_prefix(root).unwrap_or(entry.path());
        entry.depth() == 0 || !is_clutter(relative) && !is_result(entry)
    })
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

/// Stops at the limits on size, beyond which the files cannot be staged anyway.
fn hash_files(uploads: &[Upload], is_included: impl Fn(&DirEntry) -> bool) -> String {
    let (mut hasher, mut remaining_bytes) = (blake3::Hasher::new(), MAX_BYTES);
    for upload in uploads {
        hasher.update(upload.name.as_bytes()).update(b"\0");
        let entries = walk(upload.path()).take(MAX_ENTRIES + 2).flatten();
        for entry in entries.filter(&is_included) {
            let (path, root) = (entry.path(), upload.path());
            let hash_file = || {
                let file = open_regular_file(path, remaining_bytes)?;
                let metadata = file.metadata()?;
                let hash = blake3::Hasher::new().update_reader(file)?.finalize();
                io::Result::Ok((metadata.len(), metadata.permissions().mode() & 0o100, hash))
            };
            let contents = hash_file().map_err(|error| error.kind());
            remaining_bytes -= contents.map_or(0, |(bytes, ..)| bytes);
            let facts = (path.strip_prefix(root), contents, path.read_link().ok());
            hasher.update(format!("{facts:?}").as_bytes());
        }
    }
    hasher.finalize().to_hex().to_string()
}

/// Returns the files that are needed to build or run the source file at the absolute path `file`,
/// and its path among them.
///
/// These are the enclosing Go module, Cargo workspace or Maven project if there is one, and
/// otherwise the nearby files that the language can refer to.
pub(super) fn project_of(file: &Path, language: Language) -> (Vec<Upload>, PathBuf) {
    let dir = file.parent().unwrap_or(file);
    let dir = dir.canonicalize().unwrap_or(dir.to_owned());
    let file = dir.join(file.file_name().unwrap_or_default());
    let relative = |path: &Path, root: &Path| path.strip_prefix(root).unwrap_or(path).to_owned();
    if let Some(root) = manifest_root(&dir, language) {
        return (vec![Upload::new(root)], relative(&file, root));
    }
    let text = read_source(file.canonicalize().as_ref().unwrap_or(&file));
    let package_depth = java_package(&text).map_or(0, |name| name.split('.').count());
    let root = match language {
        Language::Java => dir.ancestors().nth(package_depth).unwrap_or(&dir),
        _ => &dir,
    };
    let max_depth = match language {
        _ if is_shared(root) || language == Language::Go => 1 + package_depth,
        _ => 4 + package_depth,
    };
    let is_related = |entry: &DirEntry| {
        let extension = entry.path().extension().and_then(OsStr::to_str);
        let related = Language::from_extension(entry.path());
        let is_library = match language {
            Language::C | Language::Cpp => matches!(extension, Some("h" | "hpp" | "c")),
            Language::Java => related == Some(Language::Jar),
            Language::Shell => !is_shared(root),
            _ => false,
        };
        entry.file_type().is_file() && (related == Some(language) || is_library)
    };
    let nearby = WalkDir::new(root).max_depth(max_depth).sort_by_file_name();
    let nearby = nearby.into_iter();
    let nearby = nearby.filter_entry(|entry| !is_clutter(&relative(entry.path(), root)));
    let nearby = nearby.take(MAX_ENTRIES).flatten().filter(is_related);
    let others = nearby.map(DirEntry::into_path).filter(|path| *path != file);
    let upload = |path: PathBuf| {
        let name = decode_name(relative(&path, root).as_os_str());
        Upload::with_name(&path.canonicalize().unwrap_or(path), name)
    };
    let uploads = others.chain([file.clone()]).map(upload).collect();
    (uploads, relative(&file, root))
}

/// Returns the root of the project that contains `dir`, as identified by its build manifest.
fn manifest_root(dir: &Path, language: Language) -> Option<&Path> {
    let mut ancestors = dir.ancestors().take_while(|dir| !is_shared(dir));
    match language {
        Language::Go => ancestors.find(|dir| dir.join("go.mod").is_file()),
        Language::Java => ancestors.find(|dir| dir.join("pom.xml").is_file()),
        Language::Rust => {
            let package = ancestors
                .clone()
                .find(|dir| dir.join("Cargo.toml").is_file())?;
            let is_workspace = |dir: &&Path| {
                let manifest = std::fs::read_to_string(dir.join("Cargo.toml"));
                manifest.is_ok_and(|text| text.contains("[workspace]"))
            };
            Some(ancestors.find(is_workspace).unwrap_or(package))
        }
        _ => None,
    }
}
