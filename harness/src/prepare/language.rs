//! The kinds of files that can be a program.

use std::path::Path;

use crate::program::{HEAD_BYTES, Shebang, is_executable_format, read_head};

/// The language of a source file, or the format of a compiled one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Language {
    Python,
    JavaScript,
    Ruby,
    Shell,
    Go,
    Rust,
    Java,
    C,
    Cpp,
    Jar,
    /// A native executable, or a script for any other interpreter.
    Executable,
}

impl Language {
    /// Classifies the file at `path`, following symbolic links. Returns `None` for anything but a
    /// regular file.
    pub(super) fn detect_file(path: &Path) -> Option<Self> {
        let head = read_head(path, HEAD_BYTES)?;
        if let Some(language) = Self::from_extension(path) {
            return Some(language);
        }
        if let Some(shebang) = Shebang::parse(&String::from_utf8_lossy(&head)) {
            return Some(Self::from_interpreter(shebang.name).unwrap_or(Self::Executable));
        }

        let is_library = has_extension(path, &["o", "so"]);
        let is_native = head.starts_with(b"\x7fELF") && is_executable_format(&head);
        (is_native && !is_library).then_some(Self::Executable)
    }

    pub(super) fn from_extension(path: &Path) -> Option<Self> {
        match path.extension()?.to_str()? {
            "py" => Some(Self::Python),
            "js" | "mjs" | "cjs" => Some(Self::JavaScript),
            "rb" => Some(Self::Ruby),
            "sh" => Some(Self::Shell),
            "go" => Some(Self::Go),
            "rs" => Some(Self::Rust),
            "java" => Some(Self::Java),
            "c" => Some(Self::C),
            "cpp" | "cc" | "cxx" => Some(Self::Cpp),
            "jar" => Some(Self::Jar),
            _ => None,
        }
    }

    /// Returns the language that an interpreter such as `python3.12` runs.
    pub(super) fn from_interpreter(name: &str) -> Option<Self> {
        let is_version_part = |character: char| character == '.' || character.is_ascii_digit();
        match name.trim_end_matches(is_version_part) {
            "python" | "pypy" => Some(Self::Python),
            "node" => Some(Self::JavaScript),
            "ruby" => Some(Self::Ruby),
            "sh" | "bash" | "dash" | "zsh" => Some(Self::Shell),
            _ => None,
        }
    }

    /// Returns whether a file runs from where it is, even with CRLF line endings and without
    /// execute permission.
    pub(super) fn runs_in_place(self) -> bool {
        self.is_script() || self == Self::Jar
    }

    /// Returns whether any file of the language can be run, because none needs a `main` function.
    pub(super) fn is_script(self) -> bool {
        matches!(self, Self::Python | Self::JavaScript | Self::Ruby)
    }

    pub(super) fn is_compiled(self) -> bool {
        matches!(
            self,
            Self::Go | Self::Rust | Self::Java | Self::C | Self::Cpp
        )
    }
}

/// Returns whether `path` has one of `extensions`.
pub(super) fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension()
        .and_then(|extension| extension.to_str())
        .is_some_and(|extension| extensions.contains(&extension))
}
