//! Size-limited reads and atomic writes of files.
//!
//! Serde's derived code is compiled again for each deserializer and for each crate that calls it.
//! This crate therefore reads all JSON with `from_slice`, and offers functions without type
//! parameters for its large documents, such as [`super::write_verdict`].

use std::ffi::OsStr;
use std::fs::{self, DirEntry, File};
use std::io::{self, BufRead, Read, Write};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{RunDirError, create};
use crate::untrusted::UntrustedDir;

/// Maximum size of a document. This is generous: a plan takes a few bytes per fault, and a verdict
/// quotes a few hundred messages.
const MAX_DOCUMENT_BYTES: u64 = 256 << 20;

/// Maximum size of a journal, history or log file that will be opened.
pub const MAX_LOG_FILE_BYTES: u64 = 16 << 30;

/// Maximum length of a line in a journal or a history. Legitimate lines are a few megabytes at
/// most.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// Replaces the contents of `line` with the next line, including its newline. Fails if the line is
/// longer than [`MAX_LINE_BYTES`].
pub(crate) fn read_line(reader: impl BufRead, line: &mut Vec<u8>) -> io::Result<()> {
    line.clear();
    let mut bounded = reader.take(MAX_LINE_BYTES);
    bounded.read_until(b'\n', line)?;
    if bounded.limit() == 0 {
        let message = format!("it contains a line longer than {MAX_LINE_BYTES} bytes");
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(())
}

/// Returns the start of a file as text, which is enough to recognize its format.
pub(crate) fn read_head(file: impl Read) -> io::Result<String> {
    const MAX_HEAD_BYTES: u64 = 64 << 10;

    let mut head = Vec::new();
    file.take(MAX_HEAD_BYTES).read_to_end(&mut head)?;
    Ok(String::from_utf8_lossy(&head).into_owned())
}

/// Returns whether anything has this name. A broken link or a pipe counts, so that reading it gives
/// an error.
pub(crate) fn is_present(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Lists a directory, and ignores errors. A directory that cannot be read has no entries.
pub(crate) fn readable_entries(dir: &Path) -> impl Iterator<Item = DirEntry> + use<> {
    fs::read_dir(dir)
        .into_iter()
        .flatten()
        .filter_map(Result::ok)
}

/// Reads and deserializes a JSON file.
///
/// # Errors
///
/// Fails if the file cannot be read or parsed, is not a regular file, or is larger than 256 MiB.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, RunDirError> {
    let text = read_text(path)?;
    serde_json::from_slice(text.as_bytes()).map_err(|source| RunDirError::Parse {
        path: path.to_owned(),
        source,
    })
}

/// Reads a UTF-8 file of a run.
///
/// # Errors
///
/// Fails if it is not a readable, regular file.
pub fn read_text(path: &Path) -> Result<String, RunDirError> {
    open_regular_file(path, MAX_DOCUMENT_BYTES)
        .and_then(io::read_to_string)
        .map_err(RunDirError::read(path))
}

/// Opens a regular file beneath its parent directory, whose location must be trusted. For a deeper
/// path, use [`UntrustedDir`] or [`resolve_subdir`].
///
/// # Errors
///
/// Returns `InvalidData` for a symlink (it could point to a secret), a pipe or device (reading
/// might never finish), or a file larger than `max_bytes`.
pub fn open_regular_file(path: &Path, max_bytes: u64) -> io::Result<File> {
    // Even a link to a sibling is refused, because the parent may be shared, such as `/tmp`.
    if path.is_symlink() {
        return Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "it is a symbolic link",
        ));
    }
    let name = path.file_name().ok_or(io::ErrorKind::InvalidData)?;
    UntrustedDir::open(&path.with_file_name("."))?.open_file(name, max_bytes)
}

/// Returns the path of a directory inside a stored result. The directory need not exist.
///
/// # Errors
///
/// Fails if `name`, or a symbolic link on the way, leads out of `result_dir`.
pub fn resolve_subdir(result_dir: &Path, name: impl AsRef<Path>) -> Result<PathBuf, RunDirError> {
    resolve_subdir_path(result_dir, name.as_ref())
}

/// Implements [`resolve_subdir`] once for all types of names.
fn resolve_subdir_path(result_dir: &Path, name: &Path) -> Result<PathBuf, RunDirError> {
    let path = result_dir.join(name);
    // Resolution stops at a missing directory, before it has seen the rest of the name.
    let may_be_missing = name.is_relative() && name.iter().all(|part| part != "..");

    match UntrustedDir::open(&result_dir.join(".")).and_then(|dir| dir.subdir(name)) {
        Ok(_) => Ok(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound && may_be_missing => Ok(path),
        Err(error) => Err(RunDirError::read(&path)(error)),
    }
}

/// Atomically writes `document` to `path` as pretty-printed JSON.
pub fn write_json(path: &Path, document: &impl Serialize) -> Result<(), RunDirError> {
    write_serialized(path, crate::json::to_text(document))
}

/// Implements the part of [`write_json`] that does not depend on the type of the document.
fn write_serialized(path: &Path, json: serde_json::Result<String>) -> Result<(), RunDirError> {
    let text = json
        .map_err(io::Error::from)
        .map_err(RunDirError::write(path))?;
    write_atomically(path, text.as_bytes())
}

/// Atomically replaces `path` with `bytes`, by writing a temporary file in the same directory and
/// renaming it.
pub fn write_atomically(path: &Path, bytes: &[u8]) -> Result<(), RunDirError> {
    let write = || -> io::Result<()> {
        let mut file = tempfile::Builder::new()
            .permissions(create::world_readable_permissions())
            .tempfile_in(path.with_file_name("."))?;
        file.write_all(bytes)?;
        file.persist(path)?;
        Ok(())
    };
    write().map_err(RunDirError::write(path))
}

/// Returns whether `name` is that of a file that is being written atomically.
#[must_use]
pub fn is_temporary(name: &OsStr) -> bool {
    let suffix = name.as_encoded_bytes().strip_prefix(b".tmp");
    suffix.is_some_and(|suffix| suffix.len() == 6 && suffix.iter().all(u8::is_ascii_alphanumeric))
}
