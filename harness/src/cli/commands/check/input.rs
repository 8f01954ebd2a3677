//! Opens the input of `splitbrain check`.

use std::fs::File;
use std::io::{Read, stdin};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use results::Exit;
use results::run_dir::{HISTORY_FILE, MAX_LOG_FILE_BYTES, RunDirError};
use results::untrusted::UntrustedDir;

use crate::cli::FatalError;

/// The maximum time to wait for a writer. Opening a FIFO blocks until its other end is opened.
const FIFO_OPEN_TIMEOUT: Duration = Duration::from_secs(10);

/// The names of the history in a run directory, in the store directory of one Jepsen or Maelstrom
/// test, and in a whole store.
const HISTORY_FILES: [&str; 4] = [
    HISTORY_FILE,
    "history.edn",
    "history.json",
    "latest/history.edn",
];

/// Returns the name of the history file in a directory.
pub(super) fn find_history(dir: &Path) -> Option<&'static str> {
    HISTORY_FILES
        .into_iter()
        .find(|name| dir.join(name).exists())
}

/// Opens a history file, the history in a directory, or stdin if `file` is `-`.
pub(super) fn open(file: &Path) -> Result<Box<dyn Read + Send>, FatalError> {
    if file.is_dir() {
        let missing = || {
            read_error(
                file,
                format!("the directory has no {HISTORY_FILE} or history.edn"),
            )
        };
        let name = find_history(file).ok_or_else(missing)?;
        let history = UntrustedDir::open(file)?.open_file(name, MAX_LOG_FILE_BYTES);
        let history = history.map_err(|source| RunDirError::Read {
            path: file.join(name),
            source,
        })?;
        return Ok(Box::new(history));
    }
    if file == Path::new("-") {
        return Ok(Box::new(stdin()));
    }
    let is_pipe = file
        .metadata()
        .is_ok_and(|metadata| metadata.file_type().is_fifo());
    let opened = if is_pipe {
        let (sender, opened) = channel();
        let path = file.to_owned();
        std::thread::spawn(move || sender.send(File::open(path)));
        opened.recv_timeout(FIFO_OPEN_TIMEOUT).map_err(|_| {
            let message = format!(
                "no writer opened this pipe within {} s",
                FIFO_OPEN_TIMEOUT.as_secs()
            );
            read_error(file, message)
        })?
    } else {
        File::open(file)
    };
    Ok(Box::new(opened.map_err(|error| read_error(file, error))?))
}

/// Creates the error for an input file that cannot be read.
pub(super) fn read_error(file: &Path, reason: impl std::fmt::Display) -> FatalError {
    FatalError::new(Exit::NoInput, format!("{}: {reason}", file.display()))
}
