//! Looks for files that may be missing, without taking a failure of the machine for their absence.
//!
//! `Path::exists` and its relatives return false after an I/O error. A sandbox would then lack a
//! directory, or the wrong file would be run, and a correct program would fail. The functions here
//! also remember such an error, like the error indicator of a C stream. Call [`check`] before
//! relying on their results. The error is never cleared, because results may have been cached.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::{fs, io};

/// The description of the first failure in this process.
static FAILURE: OnceLock<String> = OnceLock::new();

/// Checks that all lookups of this process have seen the real state of the files.
///
/// # Errors
/// Returns the first failure of the machine.
pub fn check() -> io::Result<()> {
    match FAILURE.get() {
        Some(message) => Err(io::Error::other(message.as_str())),
        None => Ok(()),
    }
}

/// Returns whether `error` says something about the machine, and nothing about the file.
#[must_use]
pub fn is_machine_failure(error: &io::Error) -> bool {
    use libc::{EDQUOT, EIO, EMFILE, ENFILE, ENOMEM, ENOSPC};

    matches!(
        error.raw_os_error(),
        Some(EDQUOT | EIO | EMFILE | ENFILE | ENOMEM | ENOSPC)
    )
}

/// Remembers the error of an operation on `path`, if it is a failure of the machine.
pub fn record(path: &Path, error: &io::Error) {
    if is_machine_failure(error) {
        FAILURE.get_or_init(|| format!("cannot access {}: {error}", path.display()));
    }
}

/// Like `Result::ok`, for the result of an operation on `path`.
pub fn ok<T>(path: &Path, result: io::Result<T>) -> Option<T> {
    result.inspect_err(|error| record(path, error)).ok()
}

fn metadata(path: &Path) -> Option<fs::Metadata> {
    ok(path, path.metadata())
}

/// Like `Path::exists`.
pub fn exists(path: impl AsRef<Path>) -> bool {
    metadata(path.as_ref()).is_some()
}

/// Like `Path::is_file`.
pub fn is_file(path: impl AsRef<Path>) -> bool {
    metadata(path.as_ref()).is_some_and(|file| file.is_file())
}

/// Like `Path::is_dir`.
pub fn is_dir(path: impl AsRef<Path>) -> bool {
    metadata(path.as_ref()).is_some_and(|file| file.is_dir())
}

/// Like `Path::is_symlink`.
pub fn is_symlink(path: impl AsRef<Path>) -> bool {
    read_link(path).is_some()
}

/// Returns the target of `path`, if it is a symbolic link.
pub fn read_link(path: impl AsRef<Path>) -> Option<PathBuf> {
    ok(path.as_ref(), fs::read_link(&path))
}

/// Returns the canonical form of `path`, if it exists.
pub fn canonicalize(path: impl AsRef<Path>) -> Option<PathBuf> {
    ok(path.as_ref(), fs::canonicalize(&path))
}

/// Returns the path of the running executable, if it is known.
#[must_use]
pub fn current_exe() -> Option<PathBuf> {
    ok(Path::new("/proc/self/exe"), std::env::current_exe())
}

/// Returns the entries of `dir`, or none if it is not a readable directory.
pub fn dir_entries(dir: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    let entries = ok(dir, fs::read_dir(dir)).into_iter().flatten();
    let dir = dir.to_owned();
    entries.filter_map(move |entry| ok(&dir, entry))
}
