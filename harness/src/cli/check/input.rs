//! Where a history comes from.

use std::fs::File;
use std::io::{Read, stdin};
use std::os::unix::fs::FileTypeExt;
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use results::Exit;
use results::run_dir::HISTORY;

use crate::cli::Failure;

/// A named pipe is opened once something writes to it, and that is waited for so long.
const PATIENCE: Duration = Duration::from_secs(10);

/// Opens a file, the history in the directory of a run, or stdin for `-`.
pub(super) fn open(file: &Path) -> Result<Box<dyn Read + Send>, Failure> {
    if file.is_dir() {
        return open(&file.join(HISTORY));
    }
    if file == Path::new("-") {
        return Ok(Box::new(stdin()));
    }
    let is_pipe = file
        .metadata()
        .is_ok_and(|about| about.file_type().is_fifo());
    let opened = if is_pipe {
        let (sender, opened) = channel();
        let path = file.to_owned();
        std::thread::spawn(move || sender.send(File::open(path)));
        opened.recv_timeout(PATIENCE).map_err(|_| {
            let why = format!("no writer opened this pipe within {} s", PATIENCE.as_secs());
            unreadable(file, why)
        })?
    } else {
        File::open(file)
    };
    Ok(Box::new(opened.map_err(|error| unreadable(file, error))?))
}

pub(super) fn unreadable(file: &Path, why: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::NoInput, format!("{}: {why}", file.display()))
}
