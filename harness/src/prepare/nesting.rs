//! Finds a project inside the folders and archives that a student has wrapped around it.

use std::path::{Path, PathBuf};
use std::{fs, io};

use sandbox::lookup;
use workloads::language::Language;

use super::is_archive;
use super::language::has_extension;
use super::project::{Project, is_part_of_maelstrom, java_package, java_public_class, read_source};
use super::roles::role_of;
use crate::os::dir_entries;

/// Maximum number of folders that are stepped into.
const MAX_NESTED_FOLDERS: usize = 8;

/// Returns the visible entries of `dir`, except documents, which students add next to their code.
fn significant_entries(dir: &Path) -> Vec<PathBuf> {
    dir_entries(dir)
        .filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'))
        .map(|entry| entry.path())
        .filter(|path| !is_document(path))
        .collect()
}

/// Returns whether `path` is a file for people, such as a report.
pub(super) fn is_document(path: &Path) -> bool {
    lookup::is_file(path) && has_document_name(path)
}

pub(crate) fn has_document_name(path: &Path) -> bool {
    !path.ends_with("CMakeLists.txt")
        && !path.ends_with("requirements.txt")
        && has_extension(path, &["doc", "docx", "html", "md", "pdf", "txt"])
}

fn only_subdirectory(dir: &Path) -> Option<PathBuf> {
    let [only] = significant_entries(dir).try_into().ok()?;
    (lookup::is_dir(&only) && !lookup::is_symlink(&only)).then_some(only)
}

/// Descends from `dir` while it contains nothing but one folder. Stops at Java and Python packages,
/// whose names matter.
pub(super) fn step_into(mut dir: PathBuf, expected_dirs: &[String]) -> PathBuf {
    for _ in 0..MAX_NESTED_FOLDERS {
        let Some(inner) = only_subdirectory(&dir) else {
            break;
        };
        let is_expected = expected_dirs
            .iter()
            .any(|name| inner.ends_with(name) || inner.file_name() == Some(role_of(name).as_ref()));
        if is_expected || is_package(&inner) || is_part_of_maelstrom(&inner) {
            break;
        }
        dir = inner;
    }
    dir
}

/// Returns whether `dir` is a Python package or a directory of a Java package.
fn is_package(dir: &Path) -> bool {
    if lookup::is_file(dir.join("__init__.py")) || lookup::is_file(dir.join("__main__.py")) {
        return true;
    }

    let name = dir.file_name().unwrap_or_default();
    Project::scan(dir)
        .files
        .iter()
        .filter(|file| file.language == Language::Java)
        .filter_map(|file| java_package(&file.text)?.split('.').next())
        .any(|top_package| name == top_package)
}

/// Returns the only archive in `dir`, if there are no source files next to it.
pub(super) fn lone_archive(dir: &Path) -> Option<PathBuf> {
    let mut entries = significant_entries(dir);
    entries.retain(|path| is_archive(path) && lookup::is_file(path));
    let [only] = entries.try_into().ok()?;
    Project::scan(dir).files.is_empty().then_some(only)
}

/// Renames files such as `counter.py.txt`, if `dir` has no other sources. Editors and upload forms
/// add that extension.
pub(super) fn remove_text_extensions(dir: &Path) -> io::Result<()> {
    let mut files = Vec::from_iter(dir_entries(dir).map(|entry| entry.path()));
    files.retain(|path| {
        let source = path.with_extension("");
        has_extension(path, &["txt"])
            && Language::of_source(&source).is_some()
            && !lookup::exists(source)
    });
    if !files.is_empty() && Project::scan(dir).files.is_empty() {
        for file in files {
            fs::rename(&file, file.with_extension(""))?;
        }
    }
    Ok(())
}

/// Renames a lone Java file after its public class, as `javac` requires. Teachers often name
/// single-file submissions after the student.
pub(super) fn match_java_file_name(dir: &Path) -> io::Result<()> {
    if let [file] = &significant_entries(dir)[..]
        && Language::of_source(file) == Some(Language::Java)
        && let Some(class) = java_public_class(&read_source(file))
    {
        fs::rename(file, dir.join(format!("{class}.java")))?;
    }
    Ok(())
}
