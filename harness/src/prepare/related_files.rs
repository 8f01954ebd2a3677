//! Finds the files that belong to a single source file.

use std::path::{Path, PathBuf};

use results::run_dir::walk_tree;
use sandbox::lookup;
use walkdir::DirEntry;
use workloads::language::{Language, is_header};

use super::language::has_extension;
use super::project::{java_package, read_source};
use super::upload::{MAX_ENTRIES, Upload, decode_name};
use crate::program::files::classify_walked;
use crate::program::sandbox_policy::{is_shared, submission_root};

/// Returns the files that are needed to build or run the source file at the absolute path `file`,
/// and its path among them.
///
/// These are the enclosing Go module, Cargo workspace or Maven project if there is one, and
/// otherwise the files in and below its directory that the language can refer to. The text of the
/// file has no influence, because it could otherwise select a classmate's files.
pub(super) fn project_of(file: &Path, language: Language) -> (Vec<Upload>, PathBuf) {
    let parent = file.parent().unwrap_or(file);
    let dir = lookup::canonicalize(parent).unwrap_or(parent.to_owned());
    let file = dir.join(file.file_name().unwrap_or_default());
    if let Some(root) = manifest_root(&dir, language) {
        return (vec![Upload::new(root)], relative(&file, root).to_owned());
    }

    let mut paths = nearby_files(&dir, language);
    paths.retain(|path| *path != file);
    paths.push(file.clone());

    let mut uploads = Vec::new();
    for path in paths {
        let name = decode_name(relative(&path, &dir).as_os_str());
        let real_path = lookup::canonicalize(&path).unwrap_or(path);
        uploads.push(Upload::with_name(&real_path, name));
    }
    (uploads, relative(&file, &dir).to_owned())
}

/// Returns the files in and below `dir` that a program in `language` can refer to.
fn nearby_files(dir: &Path, language: Language) -> Vec<PathBuf> {
    const MAX_DEPTH: usize = 4;

    let is_shared_dir = is_shared(dir);
    let max_depth = if is_shared_dir || language == Language::Go {
        1
    } else {
        MAX_DEPTH
    };
    let is_library = |path: &Path| match language {
        Language::C | Language::Cpp => is_header(path) || has_extension(path, &["c"]),
        Language::Java => has_extension(path, &["jar"]),
        Language::Shell => !is_shared_dir,
        _ => false,
    };

    walk_tree(dir)
        .max_depth(max_depth)
        .sort_by_file_name()
        .into_iter()
        .filter_entry(|entry| classify_walked(entry).is_submitted())
        .take(MAX_ENTRIES)
        .flatten()
        .filter(|entry| entry.file_type().is_file())
        .map(DirEntry::into_path)
        .filter(|path| Language::of_source(path) == Some(language) || is_library(path))
        .collect()
}

/// Returns `path` relative to its ancestor `root`.
fn relative<'a>(path: &'a Path, root: &Path) -> &'a Path {
    path.strip_prefix(root).unwrap_or(path)
}

/// Returns whether a source file may need files from above its own directory.
pub(super) fn refers_to_parent_dirs(file: &Path, language: Language) -> bool {
    let text = read_source(file);
    let goes_up = |line: &str| line.trim_start().starts_with("#include") && line.contains("../");
    match language {
        Language::Java => java_package(&text).is_some(),
        Language::C | Language::Cpp => text.lines().any(goes_up),
        _ => false,
    }
}

/// Returns the root of the project that contains `dir`, as identified by its build manifest.
fn manifest_root(dir: &Path, language: Language) -> Option<&Path> {
    let top = submission_root(dir).unwrap_or(Path::new("/"));
    let mut ancestors = dir
        .ancestors()
        .take_while(|dir| dir.starts_with(top) && !is_shared(dir));
    match language {
        Language::Go => ancestors.find(|dir| lookup::is_file(dir.join("go.mod"))),
        Language::Java => ancestors.find(|dir| lookup::is_file(dir.join("pom.xml"))),
        Language::Rust => {
            let package = ancestors
                .clone()
                .find(|dir| lookup::is_file(dir.join("Cargo.toml")))?;
            let is_workspace =
                |dir: &&Path| read_source(&dir.join("Cargo.toml")).contains("[workspace]");
            Some(ancestors.find(is_workspace).unwrap_or(package))
        }
        _ => None,
    }
}
