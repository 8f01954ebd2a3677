//! A node's stderr: a bounded file, and its last lines in memory.
//!
//! `ID.stderr.times` has a line `OFFSET TIME_NS` wherever the time in the log moves on.

use std::collections::VecDeque;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use tokio::time::Instant;

/// Maximum number of bytes kept per line of the tail.
const TAIL_LINE_BYTES: usize = 1000;
/// Maximum number of times of one log.
const MAX_TIMES: u32 = 200_000;

/// The stderr log of one node. Restarts of the node append to it.
pub(crate) struct StderrLog {
    file: File,
    /// The beginning of a run in real time.
    pub(super) begun: Option<Instant>,
    times_path: PathBuf,
    /// Created with the first output.
    times: Option<File>,
    times_left: u32,
    last_ns: Option<u64>,
    written_bytes: u64,
    limit_bytes: u64,
    truncated: bool,
    tail: VecDeque<String>,
    tail_lines: usize,
    /// The last line, not yet ended by a newline.
    unfinished: Vec<u8>,
}

impl StderrLog {
    pub(crate) fn open(path: &Path, limit_bytes: u64, tail_lines: usize) -> io::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path)?;
        Ok(Self {
            written_bytes: file.metadata()?.len(),
            file,
            begun: None,
            times_path: path.with_extension("times"),
            times: None,
            times_left: MAX_TIMES,
            last_ns: None,
            limit_bytes,
            truncated: false,
            tail: VecDeque::new(),
            tail_lines,
            unfinished: Vec::new(),
        })
    }

    /// Records the time of the output that follows.
    pub(crate) fn mark(&mut self, time_ns: u64) {
        if self.truncated || self.times_left == 0 || self.last_ns.replace(time_ns) == Some(time_ns)
        {
            return;
        }
        self.times_left -= 1;
        self.times = self
            .times
            .take()
            .or_else(|| File::create(&self.times_path).ok());
        if let Some(times) = &mut self.times {
            // Only pages show times: a run goes on without them.
            let _ = times.write_all(format!("{} {time_ns}\n", self.written_bytes).as_bytes());
        }
    }

    /// Appends output of the node. A full disk counts as truncation: the run goes on.
    pub(crate) fn append(&mut self, bytes: &[u8]) {
        if let Some(begun) = self.begun {
            self.mark(begun.elapsed().as_nanos() as u64);
        }
        self.append_to_file(bytes);
        for byte in bytes {
            match byte {
                b'\n' => self.finish_line(),
                _ if self.unfinished.len() < TAIL_LINE_BYTES => self.unfinished.push(*byte),
                _ => {}
            }
        }
    }

    pub(crate) fn tail(&self) -> Vec<String> {
        let unfinished = (!self.unfinished.is_empty()).then(|| text(&self.unfinished));
        self.tail.iter().cloned().chain(unfinished).collect()
    }

    pub(crate) fn truncated(&self) -> bool {
        self.truncated
    }

    fn append_to_file(&mut self, bytes: &[u8]) {
        if self.truncated {
            return;
        }
        let room = self.limit_bytes.saturating_sub(self.written_bytes);
        let fits = bytes.len().min(usize::try_from(room).unwrap_or(usize::MAX));
        let mut failed = self.file.write_all(&bytes[..fits]).is_err();
        self.written_bytes += fits as u64;
        if fits < bytes.len() {
            let note = format!(
                "\n[truncated: the log is limited to {} bytes]\n",
                self.limit_bytes
            );
            failed |= self.file.write_all(note.as_bytes()).is_err();
            self.truncated = true;
        }
        self.truncated |= failed;
    }

    fn finish_line(&mut self) {
        if self.tail.len() == self.tail_lines {
            self.tail.pop_front();
        }
        self.tail.push_back(text(&self.unfinished));
        self.unfinished.clear();
    }
}

fn text(line: &[u8]) -> String {
    let line = String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(line));
    results::quote::strip_ansi(&line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_bounded_and_the_tail_goes_on() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("n0.stderr.log");
        let mut log = StderrLog::open(&path, 10, 2).unwrap();
        log.append(b"first\nsec");
        assert!(!log.truncated());
        log.append(b"ond\nthird\nfour");
        assert!(log.truncated());
        assert_eq!(log.tail(), ["second", "third", "four"]);
        let file = std::fs::read_to_string(&path).unwrap();
        assert!(file.starts_with("first\nseco\n[truncated"), "{file}");
    }
}
