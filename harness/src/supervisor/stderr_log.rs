//! Logs a node's stderr to a size-limited file, and keeps the last lines in memory.
//!
//! A companion file, `ID.stderr.times`, maps log offsets to times. It has one `OFFSET TIME_NS` line
//! for each point at which the time changed.

use std::borrow::Cow;
use std::collections::VecDeque;
use std::fs::{File, OpenOptions};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::bytes::Regex;
use tokio::time::Instant;

use crate::program::diagnose::{SanitizerParser, UncaughtParser, may_be_test_result};

/// Maximum number of bytes kept per line of the tail.
const MAX_TAIL_LINE_BYTES: usize = 1000;
const MAX_TEST_RESULTS: usize = 50_000;
/// Maximum number of timestamps per log.
const MAX_TIMESTAMPS: u32 = 200_000;

/// Removes the values from the lines in which a JVM repeats its variables, because they may hold a
/// password. It writes each such line at once.
fn without_jvm_options(bytes: &[u8]) -> Cow<'_, [u8]> {
    static NOTICE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(?-u)(Picked up \w*JAVA\w*_OPTIONS: ).*").expect("the pattern is valid")
    });
    // Most runs never have to compile the pattern.
    if memchr::memmem::find(bytes, b"Picked up ").is_none() {
        return Cow::Borrowed(bytes);
    }
    NOTICE.replace_all(bytes, b"${1}(not recorded)")
}

/// The stderr log of one node. Restarts of the node append to it.
pub struct StderrLog {
    file: File,
    /// The output that has not been written yet. Unlike a `BufWriter`, it takes no memory for a
    /// silent node, which every later `fork` would have to map.
    unwritten: Vec<u8>,
    /// The start of a real-time run. If set, `append` timestamps output relative to it.
    pub(super) start_time: Option<Instant>,
    times_path: PathBuf,
    /// The timestamp file, which is created on first use.
    times: Option<BufWriter<File>>,
    remaining_timestamps: u32,
    /// The most recently recorded timestamp.
    last_ns: Option<u64>,
    written_bytes: u64,
    limit_bytes: u64,
    truncated: bool,
    tail: VecDeque<Vec<u8>>,
    tail_lines: usize,
    /// The last lines before `tail` that may be results of tests, if they are wanted.
    test_results: Option<VecDeque<Vec<u8>>>,
    /// The last line, if its newline has not arrived yet.
    partial_line: Vec<u8>,
    pub(crate) sanitizer: SanitizerParser,
    pub(crate) uncaught: UncaughtParser,
}

impl StderrLog {
    /// Opens the log at `path` for appending. The file is limited to `limit_bytes`, and the last
    /// `tail_lines` lines are kept in memory.
    pub(crate) fn open(path: &Path, limit_bytes: u64, tail_lines: usize) -> io::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path)?;
        Ok(Self {
            written_bytes: file.metadata()?.len(),
            file,
            unwritten: Vec::new(),
            start_time: None,
            times_path: path.with_extension("times"),
            times: None,
            remaining_timestamps: MAX_TIMESTAMPS,
            last_ns: None,
            limit_bytes,
            truncated: false,
            tail: VecDeque::new(),
            tail_lines,
            test_results: None,
            partial_line: Vec::new(),
            sanitizer: SanitizerParser::default(),
            uncaught: UncaughtParser::default(),
        })
    }

    /// Records the timestamp of the output that is appended next.
    pub(crate) fn record_timestamp(&mut self, time_ns: u64) {
        if self.truncated || self.remaining_timestamps == 0 || self.last_ns == Some(time_ns) {
            return;
        }
        self.last_ns = Some(time_ns);
        self.remaining_timestamps -= 1;

        if self.times.is_none() {
            self.times = File::create(&self.times_path).ok().map(BufWriter::new);
        }
        if let Some(times) = &mut self.times {
            // Timestamps are only used in HTML reports, so a write error is ignored.
            let _ = writeln!(times, "{} {time_ns}", self.written_bytes);
        }
    }

    /// Appends the node's output. A write error, such as a full disk, marks the log as truncated
    /// and does not stop the run.
    pub(crate) fn append(&mut self, bytes: &[u8]) {
        self.append_buffered(bytes);
        self.flush();
    }

    /// Like [`Self::append`], but the file is incomplete until the next [`Self::flush`].
    pub(crate) fn append_buffered(&mut self, bytes: &[u8]) {
        if let Some(start_time) = self.start_time {
            self.record_timestamp(start_time.elapsed().as_nanos() as u64);
        }
        let bytes = &*without_jvm_options(bytes);
        self.append_to_file(bytes);

        let mut start = 0;
        for newline in memchr::memchr_iter(b'\n', bytes) {
            self.extend_line(&bytes[start..newline]);
            self.finish_line();
            start = newline + 1;
        }
        self.extend_line(&bytes[start..]);
    }

    /// Writes the buffered output to the files.
    pub(crate) fn flush(&mut self) {
        self.truncated |= self.file.write_all(&self.unwritten).is_err();
        self.unwritten = Vec::new();
        if let Some(times) = &mut self.times {
            let _ = times.flush();
        }
    }

    /// Returns the last lines of the log, including an unterminated final line.
    pub(crate) fn tail(&self) -> Vec<String> {
        let earlier = self.test_results.iter().flatten();
        let mut lines: Vec<String> = earlier
            .chain(&self.tail)
            .map(|line| clean_line(line))
            .collect();
        if !self.partial_line.is_empty() {
            lines.push(clean_line(&self.partial_line));
        }
        lines
    }

    /// Forgets the last lines, so that they are not attributed to the next process. Up to `lines`
    /// are kept from now on.
    pub(crate) fn reset_tail(&mut self, lines: usize) {
        self.tail_lines = lines;
        self.tail.clear();
        self.partial_line.clear();
    }

    /// Lets [`Self::tail`] also have the results of all tests that end from now on.
    pub(crate) fn keep_test_results(&mut self) {
        self.test_results = Some(VecDeque::new());
    }

    /// Returns true if some output was not written to the file.
    pub(crate) fn is_truncated(&self) -> bool {
        self.truncated
    }

    fn append_to_file(&mut self, bytes: &[u8]) {
        if self.truncated {
            return;
        }
        let remaining = self.limit_bytes.saturating_sub(self.written_bytes);
        let write_len = bytes
            .len()
            .min(usize::try_from(remaining).unwrap_or(usize::MAX));
        self.unwritten.extend_from_slice(&bytes[..write_len]);
        self.written_bytes += write_len as u64;

        if write_len < bytes.len() {
            let note = format!(
                "\n[truncated: the log is limited to {} bytes]\n",
                self.limit_bytes
            );
            self.unwritten.extend_from_slice(note.as_bytes());
            self.truncated = true;
        }
    }

    fn extend_line(&mut self, bytes: &[u8]) {
        let capacity = MAX_TAIL_LINE_BYTES - self.partial_line.len();
        self.partial_line
            .extend_from_slice(&bytes[..bytes.len().min(capacity)]);
    }

    fn finish_line(&mut self) {
        if self.uncaught.needs_line(&self.partial_line) {
            self.uncaught.on_line(clean_line(&self.partial_line));
        }
        if self.sanitizer.needs_line(&self.partial_line) {
            self.sanitizer.on_line(&clean_line(&self.partial_line));
        }

        // The buffer of the oldest line is used for the next one.
        self.tail.push_back(std::mem::take(&mut self.partial_line));
        if self.tail.len() > self.tail_lines
            && let Some(oldest) = self.tail.pop_front()
        {
            if let Some(results) = &mut self.test_results
                && may_be_test_result(&oldest)
            {
                results.push_back(oldest.clone());
                if results.len() > MAX_TEST_RESULTS {
                    results.pop_front();
                }
            }
            self.partial_line = oldest;
            self.partial_line.clear();
        }
    }
}

fn clean_line(line: &[u8]) -> String {
    let line = String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(line));
    results::quote::strip_ansi(&line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tail_continues_after_file_is_truncated() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("n0.stderr.log");
        let mut log = StderrLog::open(&path, 10, 2).unwrap();
        log.append(b"first\nsec");
        assert!(!log.is_truncated());
        log.append(b"ond\nthird\nfour");
        assert!(log.is_truncated());
        assert_eq!(log.tail(), ["second", "third", "four"]);
        let file = std::fs::read_to_string(&path).unwrap();
        assert!(file.starts_with("first\nseco\n[truncated"), "{file}");
    }
}
