//! Reads a node's log together with the time of each line.

use std::io::Read;
use std::path::Path;
use std::sync::Arc;

use super::{MAX_LOG_FILE_BYTES, NODES_DIR, RunDir};
use crate::quote::{escape_and_truncate_bytes, strip_ansi};
use crate::untrusted::UntrustedDir;

/// Maximum number of bytes of logs that a report reads, summed over all nodes.
pub(crate) const MAX_TOTAL_LOG_BYTES: u64 = 4 << 20;

/// Maximum number of lines of each stream, summed over all nodes. Even an empty line takes memory.
const MAX_TOTAL_LINES: usize = 2_000_000;

/// The length at which a line is truncated.
const MAX_LINE_CHARS: usize = 1000;

/// A line that a process has written to a log.
#[derive(Debug, Clone)]
pub struct OutputLine {
    pub(crate) time_us: u64,
    pub(crate) process: Arc<str>,
    /// `stdout`, `stderr`, or `disk` for a file operation.
    pub(crate) stream: &'static str,
    pub(crate) text: String,
}

/// Merges the logs of the processes `ids` in order of time. They share `max_bytes` for each stream.
pub(crate) fn read_output(
    dir: &RunDir,
    ids: &[String],
    streams: &[&'static str],
    max_bytes: u64,
) -> Vec<OutputLine> {
    let mut lines = Vec::new();
    for id in ids {
        let process = Arc::from(id.as_str());
        let byte_share = max_bytes / ids.len() as u64;
        let line_share = MAX_TOTAL_LINES / ids.len();
        for &stream in streams {
            let name = format!("{NODES_DIR}/{id}.{stream}.log");
            let log = read_timestamped_log(dir, &name, byte_share, line_share);
            lines.extend(log.into_iter().map(|(time_us, text)| OutputLine {
                time_us,
                process: Arc::clone(&process),
                stream,
                text,
            }));
        }
    }

    lines.sort_by_key(|line| line.time_us);
    lines
}

/// Reads the start of the log `name` as `(time_us, line)` pairs. The times come from the
/// `.times` file next to the log, which maps byte offsets to timestamps.
pub(crate) fn read_timestamped_log(
    dir: &RunDir,
    name: &str,
    max_bytes: u64,
    max_lines: usize,
) -> Vec<(u64, String)> {
    let path = Path::new(name);
    let log = read_start(dir, path, max_bytes);
    let times_bytes = read_start(
        dir,
        &path.with_extension("times"),
        max_bytes.max(MAX_TOTAL_LOG_BYTES),
    );
    let times_text = String::from_utf8_lossy(&times_bytes);
    let mut timestamps = times_text.lines().filter_map(Timestamp::parse).peekable();

    let mut lines = Vec::new();
    let mut offset = 0;
    let mut time_us = 0;
    for line in log.split_inclusive(|byte| *byte == b'\n').take(max_lines) {
        while let Some(timestamp) = timestamps.next_if(|timestamp| timestamp.offset <= offset) {
            time_us = timestamp.time_ns / 1000;
        }
        offset += line.len();

        let plain = strip_ansi(&String::from_utf8_lossy(line.trim_ascii_end()));
        let text = escape_and_truncate_bytes(plain.as_bytes(), MAX_LINE_CHARS);
        lines.push((time_us, text));
    }

    let is_truncated = log.len() as u64 == max_bytes || offset < log.len();
    if is_truncated {
        let notice = "[truncated: see the run directory for the full log]";
        lines.push((time_us, notice.to_owned()));
    }
    lines
}

/// Reads the first `max_bytes` of a file of the run. An unreadable file is treated as empty.
fn read_start(dir: &RunDir, path: &Path, max_bytes: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    let _ = UntrustedDir::open(dir.path())
        .and_then(|dir| dir.open_file(path, MAX_LOG_FILE_BYTES))
        .and_then(|file| file.take(max_bytes).read_to_end(&mut bytes));
    bytes
}

/// A line of a `.times` file: the time at which the bytes from `offset` onwards were written.
struct Timestamp {
    offset: usize,
    time_ns: u64,
}

impl Timestamp {
    fn parse(line: &str) -> Option<Self> {
        let (offset, time_ns) = line.split_once(' ')?;
        Some(Self {
            offset: offset.parse().ok()?,
            time_ns: time_ns.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_line_has_timestamp_of_first_byte() {
        let temp = tempfile::tempdir().expect("create temp dir");
        let dir = RunDir::create_at(temp.path()).expect("create directory");
        let log = temp.path().join("n0.stderr.log");
        std::fs::write(&log, "one\ntwo\nsix\n").expect("write succeeds");
        std::fs::write(log.with_extension("times"), "0 1000\n6 5000\n").expect("write succeeds");

        let lines = read_timestamped_log(&dir, "n0.stderr.log", 100, 100);

        let times_us: Vec<u64> = lines.iter().map(|(time_us, _)| *time_us).collect();
        assert_eq!(times_us, [1, 1, 5]);
    }
}
