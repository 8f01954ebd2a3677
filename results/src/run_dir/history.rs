//! Reads and writes `history.jsonl`, which has one line per invocation or completion.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};

use checker::history::HistoryLine;
use serde_json::value::RawValue;

use super::files::read_line;
use super::{RunDirError, validate_history_line};

/// Interval between flushes, measured by the timestamps of the lines rather than by real time. It
/// is checked only when a line is written.
pub(super) const FLUSH_INTERVAL_NS: u64 = 200_000_000;

const BUFFER_BYTES: usize = 64 << 10;
const MAX_SHORT_LINE_BYTES: usize = 500;

/// A buffered writer for `history.jsonl`.
#[derive(Debug)]
pub(super) struct HistoryWriter {
    path: PathBuf,
    file: BufWriter<File>,
    last_flush_ns: u64,
}

impl HistoryWriter {
    pub(super) fn create(path: &Path) -> Result<Self, RunDirError> {
        let file = File::create(path).map_err(RunDirError::create(path))?;
        Ok(Self {
            path: path.to_owned(),
            file: BufWriter::with_capacity(BUFFER_BYTES, file),
            last_flush_ns: 0,
        })
    }

    /// Appends a line, and flushes if its timestamp is at least 200 ms after that of the last
    /// periodic flush.
    pub(super) fn write(&mut self, line: &HistoryLine) -> Result<(), RunDirError> {
        serde_json::to_writer(&mut self.file, line)
            .map_err(std::io::Error::from)
            .and_then(|()| self.file.write_all(b"\n"))
            .map_err(|error| RunDirError::write(&self.path)(error))?;
        if line.time.saturating_sub(self.last_flush_ns) >= FLUSH_INTERVAL_NS {
            self.last_flush_ns = line.time;
            self.flush()?;
        }
        Ok(())
    }

    /// Flushes the buffer to the file, so that the data survives if the process is killed.
    pub(super) fn flush(&mut self) -> Result<(), RunDirError> {
        self.file.flush().map_err(RunDirError::write(&self.path))
    }
}

/// Reads a history line by line. An incomplete last line, which a killed run can leave behind, is
/// ignored.
#[derive(Debug)]
pub struct HistoryReader {
    path: PathBuf,
    reader: BufReader<File>,
    line: Vec<u8>,
    /// The `index` that the next parsed line must have.
    next_index: u64,
    /// The number of lines that have been read.
    line_count: u64,
    pub(super) skips_long_results: bool,
}

impl HistoryReader {
    pub(super) fn open(path: &Path) -> Result<Self, RunDirError> {
        let file = super::open_regular_file(path, super::MAX_LOG_FILE_BYTES)
            .map_err(RunDirError::read(path))?;
        Ok(Self {
            path: path.to_owned(),
            reader: BufReader::new(file),
            line: Vec::new(),
            next_index: 0,
            line_count: 0,
            skips_long_results: false,
        })
    }

    /// Returns the next line without its newline, or `None` at the end of the file.
    pub fn next_line(&mut self) -> Result<Option<&[u8]>, RunDirError> {
        read_line(&mut self.reader, &mut self.line).map_err(RunDirError::read(&self.path))?;
        self.line_count += 1;
        Ok(self.line.strip_suffix(b"\n"))
    }

    /// Parses the next line, or returns `None` at the end of the file.
    pub(super) fn next_parsed(&mut self) -> Result<Option<HistoryLine>, RunDirError> {
        let skips_long_results = self.skips_long_results;
        let Some(text) = self.next_line()? else {
            return Ok(None);
        };
        let is_skipped = skips_long_results && text.len() > MAX_SHORT_LINE_BYTES;
        let abridged = is_skipped.then(|| without_result(text)).flatten();
        let parsed = serde_json::from_slice::<HistoryLine>(abridged.as_deref().unwrap_or(text));
        let line = parsed.map_err(|error| self.parse_error(error))?;

        validate_history_line(self.next_index, line.index, line.time)
            .map_err(|error| self.parse_error(error))?;
        self.next_index += 1;
        Ok(Some(line))
    }

    /// Returns an error about the line that was read last.
    pub(crate) fn parse_error(&self, source: serde_json::Error) -> RunDirError {
        RunDirError::ParseLine {
            path: self.path.clone(),
            line: self.line_count,
            source,
        }
    }
}

/// Returns a line with a null value, if it is a result of the main phase with a response.
fn without_result(line: &[u8]) -> Option<Vec<u8>> {
    let mut fields: BTreeMap<&str, &RawValue> = serde_json::from_slice(line).ok()?;
    let is_result = fields.get("type")?.get() == r#""ok""#;
    if !is_result || !fields.contains_key("message") || fields.contains_key("final") {
        return None;
    }
    fields.insert("value", RawValue::NULL);
    serde_json::to_vec(&fields).ok()
}
