//! Checks a program before it is started, to give a precise error.
//!
//! The operating system's error ("no such file") often suggests the wrong cause, and the C library
//! silently runs a shell for a file of unknown format.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use sandbox::lookup;
use workloads::event::StartError;

use super::executable::{is_executable_format, suggest_shebang};
use super::file_head::{HEAD_BYTES, read_head};
use super::sandbox_policy::{file_modes, is_in_search_path, may_inspect};
use super::shims::is_broken_shim;
use super::{Program, Shebang, is_executable_file};
use crate::os::dir_entries;
use crate::program::Settings;

impl Program {
    /// Checks that the program can be executed, without running it. Its paths must already have
    /// been resolved with `to_absolute`.
    pub fn validate(&self, settings: &Settings) -> Result<(), StartError> {
        let file = self.bin.clone();
        if self.is_bare_name() {
            let name = file.to_string_lossy().into_owned();
            return Err(StartError::NotInPath { name });
        }

        check_tool(&file, settings)?;
        let is_in_project = self
            .folder
            .as_ref()
            .is_some_and(|dir| file.starts_with(dir));
        if is_in_project && !may_inspect(&file, self, settings) {
            let reason = "it leads out of the submission".to_owned();
            return Err(StartError::Other { file, reason });
        }
        match fs::metadata(&file) {
            Err(error) => Err(diagnose_metadata_error(file, &error)),
            Ok(metadata) if metadata.is_dir() => Err(StartError::IsDirectory { file }),
            Ok(_) if !is_executable_file(&file) => {
                // `chmod` would not help a file of an unknown format.
                check_format(&file, settings)?;
                Err(StartError::NotExecutable { file })
            }
            Ok(_) => check_format(&file, settings),
        }
    }
}

/// Checks that programs get the same tool from `file` as the user's shell does.
pub(crate) fn check_tool(file: &Path, settings: &Settings) -> Result<(), StartError> {
    // A submission may have chosen any other path.
    if !is_in_search_path(file, settings) {
        return Ok(());
    }
    if is_broken_shim(file) {
        let reason = format!(
            "the shim {} selects no installed version here. Run it to see why, or put the \
             directory of a real runtime first in PATH",
            file.display()
        );
        return Err(StartError::HostSetup { reason });
    }
    file_modes::check_access(file, settings)
}

fn diagnose_metadata_error(file: PathBuf, error: &io::Error) -> StartError {
    lookup::record(&file, error);
    match error.kind() {
        io::ErrorKind::PermissionDenied => StartError::PermissionDenied {
            directory: inaccessible_ancestor(&file),
        },
        io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
            let suggestions = similar_names(&file);
            StartError::NotFound { file, suggestions }
        }
        _ => StartError::Other {
            file,
            reason: error.to_string(),
        },
    }
}

/// Returns the outermost ancestor directory of `file` that the user lacks permission to search.
fn inaccessible_ancestor(file: &Path) -> PathBuf {
    use nix::unistd::{AccessFlags, access};
    let mut ancestors: Vec<&Path> = file.ancestors().skip(1).collect();
    ancestors.reverse();
    let inaccessible = ancestors
        .into_iter()
        .find(|dir| access(*dir, AccessFlags::X_OK).is_err());
    inaccessible.or(file.parent()).unwrap_or(file).to_owned()
}

/// Returns up to three similar file names from the directory of `file`, most similar first.
fn similar_names(file: &Path) -> Vec<String> {
    let Some(file_name) = file.file_name() else {
        return Vec::new();
    };
    let dir = file.parent().unwrap_or(file);
    let wanted = file_name.to_string_lossy().to_lowercase();
    let max_distance = (wanted.len() / 3).max(1);

    let mut candidates = Vec::new();
    for entry in dir_entries(dir) {
        let name = entry.file_name().to_string_lossy().into_owned();
        let distance = strsim::damerau_levenshtein(&wanted, &name.to_lowercase());
        if distance <= max_distance {
            candidates.push((distance, name));
        }
    }

    candidates.sort();
    candidates
        .into_iter()
        .take(3)
        .map(|(_, name)| name)
        .collect()
}

/// Checks that the file has an executable format or a valid shebang line.
fn check_format(file: &Path, settings: &Settings) -> Result<(), StartError> {
    // A file may be executable without being readable.
    let Some(head) = read_head(file, HEAD_BYTES) else {
        return Ok(());
    };

    let file = file.to_owned();
    if !head.starts_with(b"#!") {
        if is_executable_format(&head) {
            return Ok(());
        }
        return Err(StartError::UnknownFormat {
            suggested_shebang: suggest_shebang(&file, &head),
            file,
        });
    }

    let text = String::from_utf8_lossy(&head);
    let Some(shebang) = Shebang::parse(&text) else {
        return Ok(());
    };
    match shebang.missing_interpreter(settings).map(str::to_owned) {
        Some(interpreter) => Err(StartError::MissingInterpreter { file, interpreter }),
        None if shebang.has_crlf => Err(StartError::CrlfLineEndings { file }),
        None => shebang
            .locate(settings)
            .map_or(Ok(()), |interpreter| check_tool(&interpreter, settings)),
    }
}
