//! Finds the files that belong to a single source file.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};

use super::language::Language;
use super::project::{java_package, read_source};
use super::upload::{MAX_ENTRIES, Upload, decode_name, is_clutter};
use crate::sandbox_policy::{is_shared, submission_root};

/// Returns the files that are needed to build or run the source file at the absolute path `file`,
/// and its path among them.
///
/// These are the enclosing Go module, Cargo workspace or Maven project if there is one, and
/// otherwise the files in and below its directory that the language can refer to. The text of the
/// file has no influence, because it could otherwise select a classmate's files.
pub(super) fn project_of(file: &Path, language: Language) -> (Vec<Upload>, PathBuf) {
    let dir = file.parent().unwrap_or(file);
    let dir = dir.canonicalize().unwrap_or(dir.to_owned());
    let file = dir.join(file.file_name().unwrap_or_default());
    let relative = |path: &Path, root: &Path| path.strip_prefix(root).unwrap_or(path).to_owned();
    if let Some(root) = manifest_root(&dir, language) {
        return (vec![Upload::new(root)], relative(&file, root));
    }
    let root = dir.as_path();
    let max_depth = if is_shared(root) || language == Language::Go {
        1
    } else {
        4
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
        Language::Go => ancestors.find(|dir| dir.join("go.mod").is_file()),
        Language::Java => ancestors.find(|dir| dir.join("pom.xml").is_file()),
        Language::Rust => {
            let package = ancestors
                .clone()
                .find(|dir| dir.join("Cargo.toml").is_file())?;
            let is_workspace =
                |dir: &&Path| read_source(&dir.join("Cargo.toml")).contains("[workspace]");
            Some(ancestors.find(is_workspace).unwrap_or(package))
        }
        _ => None,
    }
}
