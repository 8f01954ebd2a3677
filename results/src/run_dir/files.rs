//! Size-limited reads and atomic writes of files.

use std::fs::File;
use std::io::{self, BufRead, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{RunDirError, create};

/// Maximum size of a document. This is generous: a plan takes a few bytes per fault, and a verdict
/// quotes a few hundred messages.
const MAX_DOCUMENT_BYTES: u64 = 256 << 20;

/// Maximum size of a journal, history or log file that will be opened.
pub(crate) const MAX_LOG_FILE_BYTES: u64 = 16 << 30;

/// Maximum length of a line in a journal or a history. Legitimate lines are a few megabytes at
/// most.
const MAX_LINE_BYTES: u64 = 64 << 20;

/// Replaces the contents of `line` with the next line, including its newline. Fails if the line is
/// longer than [`MAX_LINE_BYTES`].
pub(super) fn read_line(reader: impl BufRead, line: &mut Vec<u8>) -> io::Result<()> {
    line.clear();
    let mut bounded = reader.take(MAX_LINE_BYTES);
    bounded.read_until(b'\n', line)?;
    if bounded.limit() == 0 {
        let message = format!("it contains a line longer than {MAX_LINE_BYTES} bytes");
        return Err(io::Error::new(io::ErrorKind::InvalidData, message));
    }
    Ok(())
}

/// Returns whether anything has this name. A broken link or a pipe counts, so that reading it gives
/// an error.
pub(crate) fn is_present(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Reads and deserializes a JSON file.
///
/// # Errors
///
/// Fails if the file cannot be read or parsed, is not a regular file, or is larger than 256 MiB.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, RunDirError> {
    serde_json::from_str(&read_text(path)?).map_err(|source| RunDirError::Parse {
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

/// Opens an untrusted path for reading, provided that it is a regular file.
///
/// # Errors
///
/// Returns `InvalidData` for a symlink (it could point to a secret), a pipe or device (reading
/// might never finish), or a file larger than `max_bytes`.
pub fn open_regular_file(path: &Path, max_bytes: u64) -> io::Result<File> {
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    let reason = match File::options().read(true).custom_flags(flags).open(path) {
        Err(_) if path.is_symlink() => "it is a symbolic link".to_owned(),
        Err(error) => return Err(error),
        Ok(file) => match file.metadata()? {
            metadata if !metadata.is_file() => "it is not a regular file".to_owned(),
            metadata if metadata.len() > max_bytes => {
                format!("it is larger than {max_bytes} bytes")
            }
            _ => return Ok(file),
        },
    };
    Err(io::Error::new(io::ErrorKind::InvalidData, reason))
}

/// Atomically writes `document` to `path` as pretty-printed JSON.
pub fn write_json(path: &Path, document: &impl Serialize) -> Result<(), RunDirError> {
    let text = serde_json::to_string_pretty(document).map_err(io::Error::from);
    write_atomically(
        path,
        (text.map_err(RunDirError::write(path))? + "\n").as_bytes(),
    )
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
