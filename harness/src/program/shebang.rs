//! Finds the interpreters that a script names in its shebang line.

use std::path::{Path, PathBuf};
use std::str::SplitAsciiWhitespace;

use super::file_head::{HEAD_BYTES, read_head};
use super::find_in_path;

/// Returns the interpreter in a script's shebang line. For `env`, also returns the program it runs.
pub(crate) fn shebang_interpreters(script: &Path) -> Vec<PathBuf> {
    let Some(line) = read_shebang(script) else {
        return Vec::new();
    };
    let mut words = line.split_ascii_whitespace();
    let Some(interpreter) = words.next().map(PathBuf::from) else {
        return Vec::new();
    };
    let is_env = interpreter.file_name().is_some_and(|name| name == "env");

    let mut interpreters = vec![interpreter];
    if is_env
        && let Some(name) = program_of_env(words)
        && let Some(program) = find_in_path(Path::new(name), Path::new("/"))
    {
        interpreters.push(program);
    }
    interpreters
}

/// Returns the program among the arguments of `env`, as in `env -S NAME=value program`.
pub(super) fn program_of_env(mut args: SplitAsciiWhitespace<'_>) -> Option<&str> {
    args.find(|word| !word.starts_with('-') && !word.contains('='))
}

/// Returns the rest of the first line, if the file starts with `#!`.
fn read_shebang(script: &Path) -> Option<String> {
    let head = read_head(script, HEAD_BYTES)?;
    let line = head
        .strip_prefix(b"#!")?
        .split(|byte| *byte == b'\n')
        .next()?;
    String::from_utf8(line.to_vec()).ok()
}
