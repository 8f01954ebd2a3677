//! Whole files: read with a limit, and written so that a kill leaves the old or the new one.

use std::io::{self, Write};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{RunDirError, place};

/// A plan has a few bytes for each fault, a verdict quotes a few hundred messages.
const MAX_BYTES: u64 = 256 << 20;

/// Reads a document.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, RunDirError> {
    serde_json::from_str(&read_text(path)?).map_err(|source| RunDirError::Parse {
        path: path.to_owned(),
        source,
    })
}

pub(super) fn read_text(path: &Path) -> Result<String, RunDirError> {
    let read = || {
        let metadata = std::fs::metadata(path)?;
        let wrong = match (metadata.is_file(), metadata.len()) {
            (false, _) => "it is no ordinary file",
            (_, MAX_BYTES..) => "it is larger than any that a run writes",
            _ => return std::fs::read_to_string(path),
        };
        Err(io::Error::new(io::ErrorKind::InvalidData, wrong))
    };
    read().map_err(RunDirError::read(path))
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
