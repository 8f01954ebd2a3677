//! Whole files: read with a limit, and written so that a kill leaves the old or the new one.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{RunDirError, place};

/// A plan has a few bytes for each fault, a verdict quotes a few hundred messages.
const MAX_BYTES: u64 = 256 << 20;

/// Maximum size of a journal, a history or a log.
pub(crate) const MAX_RECORD_BYTES: u64 = 16 << 30;

/// Reads a document.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, RunDirError> {
    serde_json::from_str(&read_text(path)?).map_err(|source| RunDirError::Parse {
        path: path.to_owned(),
        source,
    })
}

pub(super) fn read_text(path: &Path) -> Result<String, RunDirError> {
    open_regular(path, MAX_BYTES)
        .and_then(io::read_to_string)
        .map_err(RunDirError::read(path))
}

/// Opens a file that a stranger may have made, for reading.
///
/// # Errors
/// `InvalidData` for a link, which may lead to a secret, for a pipe or a device, which may never
/// end, and for more than `max_bytes`.
pub fn open_regular(path: &Path, max_bytes: u64) -> io::Result<File> {
    let flags = libc::O_NOFOLLOW | libc::O_NONBLOCK;
    let wrong = match File::options().read(true).custom_flags(flags).open(path) {
        Err(_) if path.is_symlink() => "it is a symbolic link".to_owned(),
        Err(error) => return Err(error),
        Ok(file) => match file.metadata()? {
            found if !found.is_file() => "it is not a regular file".to_owned(),
            found if found.len() > max_bytes => format!("it is larger than {max_bytes} bytes"),
            _ => return Ok(file),
        },
    };
    Err(io::Error::new(io::ErrorKind::InvalidData, wrong))
}

/// Writes a document atomically.
pub fn write_json(path: &Path, document: &impl Serialize) -> Result<(), RunDirError> {
    let text = serde_json::to_string_pretty(document).map_err(io::Error::from);
    write_atomically(
        path,
        (text.map_err(RunDirError::write(path))? + "\n").as_bytes(),
    )
}

/// Writes a temporary file beside the path, and renames it.
pub fn write_atomically(path: &Path, bytes: &[u8]) -> Result<(), RunDirError> {
    let write = || -> io::Result<()> {
        let mut file = tempfile::Builder::new()
            .permissions(place::readable())
            .tempfile_in(path.with_file_name("."))?;
        file.write_all(bytes)?;
        file.persist(path)?;
        Ok(())
    };
    write().map_err(RunDirError::write(path))
}
