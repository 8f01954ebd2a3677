//! Finds the interpreters that a script names in its shebang line.

use std::path::{Path, PathBuf};

use super::file_head::{HEAD_BYTES, read_head};
use super::{find_in_path, is_executable_file};
use crate::program::Settings;

/// The first line of a script, such as `#!/usr/bin/env -S NAME=value python3 -u`.
pub(crate) struct Shebang<'a> {
    /// The path of `env`, if that starts the interpreter.
    env: Option<&'a str>,
    /// The interpreter as written.
    pub(crate) command: &'a str,
    /// The file name of the interpreter.
    pub(crate) name: &'a str,
    /// The options that consist of letters, digits and dashes, such as `-u`.
    pub(crate) options: Vec<&'a str>,
    /// Whether the line ends with a carriage return, which the kernel takes for part of a word.
    pub(super) has_crlf: bool,
}

impl<'a> Shebang<'a> {
    /// Parses the start of a file. Unlike the kernel, it skips a byte order mark.
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let line = text.trim_start_matches('\u{feff}').split('\n').next()?;
        let mut words = line.strip_prefix("#!")?.split_ascii_whitespace();
        let mut command = words.next()?;
        let mut env = None;
        if command.ends_with("/env") {
            env = Some(command);
            command = words.find(|word| !word.starts_with('-') && !word.contains('='))?;
        }

        let is_plain = |character: char| character == '-' || character.is_ascii_alphanumeric();
        let is_option = |word: &&str| word.starts_with('-') && word.chars().all(is_plain);
        Some(Self {
            env,
            command,
            name: command.rsplit('/').next()?,
            options: words.filter(is_option).collect(),
            has_crlf: line.ends_with('\r'),
        })
    }

    /// Returns `env` or the interpreter, if it is not installed.
    pub(super) fn missing_interpreter(&self, settings: &Settings) -> Option<&'a str> {
        let first = self.env.unwrap_or(self.command);
        if !is_executable_file(Path::new(first)) {
            return Some(first);
        }
        let is_missing = !self.command.contains('/') && self.locate(settings).is_none();
        is_missing.then_some(self.command)
    }

    /// Returns the path of the interpreter, unless `env` would not find it.
    pub(super) fn locate(&self, settings: &Settings) -> Option<PathBuf> {
        match self.env {
            Some(_) => find_in_path(Path::new(self.command), Path::new("/"), settings),
            None => Some(self.command.into()),
        }
    }
}

/// Returns the interpreter in a script's shebang line. For `env`, also returns the program it runs.
pub(crate) fn shebang_interpreters(script: &Path, settings: &Settings) -> Vec<PathBuf> {
    let head = read_head(script, HEAD_BYTES).unwrap_or_default();
    let text = String::from_utf8_lossy(&head);
    let Some(shebang) = Shebang::parse(&text) else {
        return Vec::new();
    };

    let mut interpreters = Vec::from_iter(shebang.env.map(PathBuf::from));
    interpreters.extend(shebang.locate(settings));
    interpreters
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_interpreter_and_whether_it_is_missing() {
        for (line, name, missing) in [
            ("#!/bin/sh -e", "sh", None),
            ("#! /usr/bin/env sh\r\nexit", "sh", None),
            (
                "#!/usr/bin/env -S A=b no-such -u",
                "no-such",
                Some("no-such"),
            ),
            ("#!/no/such/env sh", "sh", Some("/no/such/env")),
        ] {
            let shebang = Shebang::parse(line).unwrap();
            assert_eq!(shebang.name, name);
            assert_eq!(
                shebang.missing_interpreter(&Settings::unsandboxed()),
                missing
            );
        }
    }
}
