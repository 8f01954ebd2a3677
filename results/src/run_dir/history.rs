//! `history.jsonl`: every invocation and completion, one per line.

use std::fs::File;
use std::io::{BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};

use checker::run::HistoryLine;

use super::RunDirError;

/// Interval of flushes in nanoseconds of the run's time, checked when a line is written.
pub(super) const FLUSH_INTERVAL_NS: u64 = 200_000_000;

/// Writes the history.
#[derive(Debug)]
pub struct HistoryWriter {
    path: PathBuf,
    file: BufWriter<File>,
    flushed_ns: u64,
}

impl HistoryWriter {
    pub(super) fn create(path: &Path) -> Result<Self, RunDirError> {
        let file = File::create(path).map_err(RunDirError::create(path))?;
        Ok(Self {
            path: path.to_owned(),
            file: BufWriter::new(file),
            flushed_ns: 0,
        })
    }

    /// Truncates the history and starts again.
    pub fn anew(self) -> Result<Self, RunDirError> {
        Self::create(&self.path)
    }

    /// Appends a line. It is flushed after at most 200 ms of the run's time, if further lines
    /// follow.
    pub fn write(&mut self, line: &HistoryLine) -> Result<(), RunDirError> {
        serde_json::to_writer(&mut self.file, line)
            .map_err(std::io::Error::from)
            .and_then(|()| self.file.write_all(b"\n"))
            .map_err(RunDirError::write(&self.path))?;
        if line.time.saturating_sub(self.flushed_ns) >= FLUSH_INTERVAL_NS {
            self.flushed_ns = line.time;
            self.flush()?;
        }
        Ok(())
    }

    /// Writes the buffer to the file, so that it survives a kill.
    pub fn flush(&mut self) -> Result<(), RunDirError> {
        self.file.flush().map_err(RunDirError::write(&self.path))
    }
}

/// Reads a history line by line. An incomplete last line, as left by a kill, is ignored.
#[derive(Debug)]
pub struct HistoryReader {
    path: PathBuf,
    lines: BufReader<File>,
    line: Vec<u8>,
}

impl HistoryReader {
    pub(super) fn open(path: &Path) -> Result<Self, RunDirError> {
        let file =
            super::open_regular(path, super::MAX_RECORD_BYTES).map_err(RunDirError::read(path))?;
        Ok(Self {
            path: path.to_owned(),
            lines: BufReader::new(file),
            line: Vec::new(),
        })
    }

    /// The next line's bytes, or `None` at the end.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>, RunDirError> {
        self.line.clear();
        self.lines
            .read_until(b'\n', &mut self.line)
            .map_err(RunDirError::read(&self.path))?;
        Ok(self.line.strip_suffix(b"\n"))
    }
}
