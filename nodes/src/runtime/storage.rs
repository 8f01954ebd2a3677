//! Persistent storage: an append-only file of lines.

use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::Path;

/// The point at which a node syncs the records that it has appended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SyncPolicy {
    /// Before it sends the messages that depend on them. The other policies are bugs.
    #[default]
    BeforeSending,
    /// After it has sent those messages.
    AfterSending,
    /// The node never syncs.
    Never,
}

/// Reads the storage file and opens it for appending. Returns its complete lines and the open file.
/// An incomplete last line, left by a torn write, is removed from the file. The caller must sync
/// the file before it acts on the lines, because their writer may have been killed before it did.
///
/// Returns no data and `None` if the file does not exist, which is the case until the first record
/// is written.
pub(crate) fn open(path: &Path) -> io::Result<(Vec<u8>, Option<File>)> {
    let mut storage = match std::fs::read(path) {
        Ok(storage) => storage,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok((Vec::new(), None)),
        Err(error) => return Err(error),
    };
    let file = open_or_create(path)?;

    // Data that never reached the disk reads as zeros.
    let intact = storage.split(|byte| *byte == 0).next().unwrap_or_default();
    let complete_len = match intact.iter().rposition(|byte| *byte == b'\n') {
        Some(last_newline) => last_newline + 1,
        None => 0,
    };
    if complete_len < storage.len() {
        file.set_len(complete_len as u64)?;
        storage.truncate(complete_len);
    }

    // After a failed sync, some records are only in the page cache, and later syncs skip them.
    OpenOptions::new()
        .write(true)
        .open(path)?
        .write_all(&storage)?;
    Ok((storage, Some(file)))
}

/// Opens the storage file for appending, creating it if necessary.
pub(crate) fn open_or_create(path: &Path) -> io::Result<File> {
    OpenOptions::new().create(true).append(true).open(path)
}

/// Makes the contents and the name of the storage file at `path` durable.
pub(crate) fn sync_with_directory(file: &File, path: &Path) -> io::Result<()> {
    file.sync_data()?;

    let directory = match path.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    File::open(directory)?.sync_all()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn truncates_torn_last_line() {
        let dir = std::env::temp_dir().join(format!("nodes-storage-{}", std::process::id()));
        std::fs::create_dir_all(&dir).expect("create the directory");
        let path = dir.join("storage");

        let (_, file) = open(&path).expect("a missing file is not an error");
        assert!(file.is_none());

        std::fs::write(&path, b"1\n2\n{\"tor").expect("write the file");
        let (storage, file) = open(&path).expect("open the file");
        assert_eq!(storage, b"1\n2\n");
        file.expect("open").write_all(b"3\n").expect("appended");
        assert_eq!(std::fs::read(&path).expect("read the file"), b"1\n2\n3\n");

        std::fs::remove_dir_all(&dir).expect("removed");
    }
}
