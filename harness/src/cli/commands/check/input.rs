//! Opens the input of `splitbrain check`.

use std::fs::File;
use std::io::{Read, stdin};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use results::Exit;
use results::run_dir::HISTORY_FILE;

use crate::cli::CliError;

/// The maximum time to wait for a writer. Opening a FIFO blocks until its other end is opened.
const FIFO_OPEN_TIMEOUT: Duration = Duration::from_secs(10);

/// Opens a history file, the history in a run directory, or stdin if `file` is `-`.
pub(super) fn open(file: &Path) -> Result<Box<dyn Read + Send>, CliError> {
    if file.is_dir() {
        return open(&file.join(HISTORY_FILE));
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
pub(super) fn read_error(file: &Path, reason: impl std::fmt::Display) -> CliError {
    CliError::new(Exit::NoInput, format!("{}: {reason}", file.display()))
}
