//! Recognizes the files that can be a program.

use std::path::Path;

use workloads::language::Language;

use crate::program::{HEAD_BYTES, Shebang, is_executable_format, read_head};

/// Classifies the file at `path`, following symbolic links. A native executable and a script for
/// an interpreter without a recipe are [`Language::Other`]. Returns `None` for anything but a
/// regular file.
pub(super) fn detect_language(path: &Path) -> Option<Language> {
    let head = read_head(path, HEAD_BYTES)?;
    if let Some(language) = Language::of_source(path) {
        return Some(language);
    }
    if let Some(shebang) = Shebang::parse(&String::from_utf8_lossy(&head)) {
        return Some(Language::from_interpreter(shebang.name).unwrap_or(Language::Other));
    }

    let is_library = has_extension(path, &["o", "so"]);
    let is_native = head.starts_with(b"\x7fELF") && is_executable_format(&head);
    (is_native && !is_library).then_some(Language::Other)
}

pub(super) fn is_typescript(path: &Path) -> bool {
    let is_for_node = Language::of_source(path) == Some(Language::JavaScript);
    is_for_node && path.as_os_str().as_encoded_bytes().ends_with(b"ts")
}

/// Returns whether `path` has one of `extensions`.
pub(super) fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension()
        .and_then(|extension| extension.to_str())
        .is_some_and(|extension| extensions.contains(&extension))
}
