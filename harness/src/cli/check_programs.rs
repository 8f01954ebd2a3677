//! Resolves the custom models and scripts that a file names, so that workers and replays find them.

use std::path::Path;

use results::Exit;
use serde_json::Value;
use workloads::loader::find_programs;

use super::FatalError;
use crate::prepare::check_program;
use crate::program::Settings;
use crate::program::settings::Fact;

/// The largest script of which every run stores a copy.
const MAX_STORED_BYTES: u64 = 256 << 10;

/// Returns `text`, which is that of `file`, with absolute paths and with copies of its scripts.
/// Its lines keep their numbers.
pub(super) fn resolve(
    mut text: String,
    file: &Path,
    settings: &Settings,
) -> Result<String, FatalError> {
    settings.sources.remember(file, Fact::ResolvedText, || {
        for program in find_programs(&text).into_iter().rev() {
            let path = file.with_file_name(&program.path).canonicalize();
            let path = path.map_err(|error| {
                let noun = if program.is_script { "script" } else { "model" };
                let name = &program.path;
                let message = format!("{}: cannot find the {noun} {name}: {error}", file.display());
                FatalError::new(Exit::NoInput, message)
            })?;

            let copy = read_copy(&path).filter(|_| program.is_script);
            let path = path.to_string_lossy();
            check_program::approve(&path, settings);
            let value = match copy {
                Some(copy) => format!("{{ path = {}, text = {} }}", quote(&path), quote(&copy)),
                None => quote(&path),
            };
            text.replace_range(program.span, &value);
        }
        Ok(text)
    })
}

/// Returns the contents of a program that is one small text file.
fn read_copy(path: &Path) -> Option<String> {
    let is_small = path.is_file() && path.metadata().ok()?.len() <= MAX_STORED_BYTES;
    is_small.then(|| std::fs::read_to_string(path).ok())?
}

/// Returns a TOML string on one line. Unlike JSON, TOML does not allow the character DEL in it.
fn quote(text: &str) -> String {
    Value::from(text).to_string().replace('\x7f', "\\u007f")
}
