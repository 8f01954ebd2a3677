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
        return open_in_dir(file);
    }
    if file == Path::new("-") {
        return Ok(Box::new(stdin()));
    }

    let is_fifo = file
        .metadata()
        .is_ok_and(|metadata| metadata.file_type().is_fifo());
    let input = if is_fifo {
        open_fifo(file)?
    } else {
        File::open(file).map_err(|error| read_error(file, error))?
    };
    Ok(Box::new(input))
}

/// Opens the history in a directory.
fn open_in_dir(dir: &Path) -> Result<Box<dyn Read + Send>, FatalError> {
    let Some(name) = find_history(dir) else {
        let message = format!("the directory has no {HISTORY_FILE} or history.edn");
        return Err(read_error(dir, message));
    };

    let history = UntrustedDir::open(dir)?
        .open_file(name, MAX_LOG_FILE_BYTES)
        .map_err(|source| RunDirError::Read {
            path: dir.join(name),
            source,
        })?;
    Ok(Box::new(history))
}

/// Opens a FIFO in another thread, and waits for at most [`FIFO_OPEN_TIMEOUT`].
fn open_fifo(fifo: &Path) -> Result<File, FatalError> {
    let (sender, receiver) = channel();
    let path = fifo.to_owned();
    std::thread::spawn(move || sender.send(File::open(path)));

    let Ok(result) = receiver.recv_timeout(FIFO_OPEN_TIMEOUT) else {
        let timeout_s = FIFO_OPEN_TIMEOUT.as_secs();
        let message = format!("no writer opened this pipe within {timeout_s} s");
        return Err(read_error(fifo, message));
    };
    result.map_err(|error| read_error(fifo, error))
}

/// Creates the error for an input file that cannot be read.
pub(super) fn read_error(file: &Path, reason: impl std::fmt::Display) -> FatalError {
    FatalError::new(Exit::NoInput, format!("{}: {reason}", file.display()))
}
