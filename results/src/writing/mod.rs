//! The rule for writing, which every command follows.
//!
//! Splitbrain replaces or deletes only what it wrote for the same job. Anything else is kept, or
//! the command refuses before it starts.
//!
//! - [`claim_dir`] decides whether a directory may get a result.
//! - [`OwnFiles`] decides which files in it may be replaced or deleted.
//! - [`Regrade`] replaces the files of a grade as a whole.
//! - [`keep_previous`] keeps a result available that is about to be replaced.
//! - [`Export`] replaces a single file, and [`ExportDir`] those of a class. `ledger` decides
//!   whether they may.
//! - [`Inputs`] records what a result was made from.

mod export;
mod export_dir;
mod inputs;
mod ledger;
mod regrade;

use std::io;
use std::path::{Path, PathBuf};

use crate::run_dir::names::PREVIOUS_DIR;
use crate::run_dir::{DirLock, OwnFiles, ResultKind, RunDirError, list, resolve_subdir};
pub use export::{Export, ExportFile, is_stream};
pub use export_dir::ExportDir;
pub use inputs::Inputs;
pub use ledger::LEDGER_DIR;
pub use regrade::Regrade;

/// Creates and locks the directory for a result of this `kind`. It must hold such a result, or
/// nothing but hidden files and those that `is_output` accepts.
///
/// # Errors
///
/// Fails if it holds anything else, if another command is writing to it, or on an I/O error.
pub fn claim_dir(
    dir: &Path,
    kind: ResultKind,
    is_output: &dyn Fn(&Path) -> bool,
) -> Result<DirLock, RunDirError> {
    let lock = DirLock::acquire(dir)?;
    let found = ResultKind::find(dir).map_err(RunDirError::read(dir))?;
    if found == Some(kind) {
        return Ok(lock);
    }

    let mut entries = list(dir).map_err(RunDirError::read(dir))?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let name = entry.file_name();
        let is_hidden = name.as_encoded_bytes().starts_with(b".");
        let is_harmless = is_hidden || (is_output(&entry.path()) && !kind.uses_name(&name));
        if found.is_some() || !is_harmless {
            return Err(RunDirError::NotEmpty {
                path: dir.to_owned(),
                kind,
                example: entry.path(),
            });
        }
    }
    Ok(lock)
}

/// Links the files of the result in `dir` into a new directory below it, and returns that.
///
/// # Errors
///
/// Fails if a file cannot be listed or created.
pub fn keep_previous(dir: &Path) -> Result<PathBuf, RunDirError> {
    let parent = resolve_subdir(dir, PREVIOUS_DIR)?;
    let keep = || -> io::Result<PathBuf> {
        let names = list(&parent)?.into_iter().map(|entry| entry.file_name());
        let numbers = names.filter_map(|name| name.to_str()?.parse::<u32>().ok());
        let target = parent.join((u64::from(numbers.max().unwrap_or(0)) + 1).to_string());

        // An incomplete copy must not look like a result.
        let draft = parent.join(".draft");
        crate::run_dir::remove_tree(&draft)?;
        OwnFiles::of_result(dir)?.link_into(&draft)?;
        std::fs::rename(draft, &target)?;
        Ok(target)
    };
    keep().map_err(RunDirError::write(&parent))
}
