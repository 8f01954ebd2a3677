//! The kinds of files that can be a program.

use std::path::Path;

use crate::program::{HEAD_BYTES, is_executable_format, read_head};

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

/// For each language, its file extensions and the names of its interpreters without a version.
const LANGUAGES: [(Language, &[&str], &[&str]); 10] = [
    (Language::Python, &["py"], &["python", "pypy"]),
    (Language::JavaScript, &["js", "mjs", "cjs"], &["node"]),
    (Language::Ruby, &["rb"], &["ruby"]),
    (Language::Shell, &["sh"], &["sh", "bash", "dash", "zsh"]),
    (Language::Go, &["go"], &[]),
    (Language::Rust, &["rs"], &[]),
    (Language::Java, &["java"], &[]),
    (Language::C, &["c"], &[]),
    (Language::Cpp, &["cpp", "cc", "cxx"], &[]),
    (Language::Jar, &["jar"], &[]),
];

impl Language {
    /// Classifies the file at `path`, following symbolic links. Returns `None` for anything but a
    /// regular file.
    pub(super) fn detect_file(path: &Path) -> Option<Self> {
        let head = read_head(path, HEAD_BYTES)?;
        Self::from_extension(path).or_else(|| {
            let text = String::from_utf8_lossy(&head);
            if let Some(shebang) = Shebang::parse(&text) {
                return Some(Self::from_interpreter(shebang.name).unwrap_or(Self::Executable));
            }
            let is_library = path.extension().is_some_and(|e| e == "o" || e == "so");
            let is_native = head.starts_with(b"\x7fELF") && is_executable_format(&head);
            (is_native && !is_library).then_some(Self::Executable)
        })
    }

    pub(super) fn from_extension(path: &Path) -> Option<Self> {
        let extension = path.extension()?.to_str()?;
        let mut all = LANGUAGES.iter();
        Some(all.find(|(_, known, _)| known.contains(&extension))?.0)
    }

    /// Returns the language that an interpreter such as `python3.12` runs.
    pub(super) fn from_interpreter(name: &str) -> Option<Self> {
        let name = name.trim_end_matches(|c: char| c == '.' || c.is_ascii_digit());
        let mut all = LANGUAGES.iter();
        Some(all.find(|(_, _, known)| known.contains(&name))?.0)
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

/// The interpreter in the first line of a script.
pub(super) struct Shebang<'a> {
    /// The interpreter as written, without `env`.
    pub(super) command: &'a str,
    /// The file name of the interpreter.
    pub(super) name: &'a str,
    /// The options that consist of letters, digits and dashes, such as `-u`.
    pub(super) options: Vec<&'a str>,
}

impl<'a> Shebang<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let line = text.trim_start_matches('\u{feff}').lines().next()?;
        let words = line.strip_prefix("#!")?.split_ascii_whitespace();
        let mut words = words.skip_while(|word| word.ends_with("/env") || word.starts_with('-'));
        let command = words.next()?;
        let is_option = |word: &&str| {
            word.starts_with('-') && word.chars().all(|c| c == '-' || c.is_ascii_alphanumeric())
        };
        Some(Self {
            command,
            name: command.rsplit('/').next()?,
            options: words.filter(is_option).collect(),
        })
    }
}
