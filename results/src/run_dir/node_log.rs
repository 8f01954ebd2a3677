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

/// A line that a process has written to a log.
#[derive(Debug, Clone)]
pub struct OutputLine {
    pub(crate) time_us: u64,
    pub(crate) process: Arc<str>,
    /// `stdout` or `stderr`.
    pub(crate) stream: &'static str,
    pub(crate) text: String,
}

/// Merges the logs of the processes `ids` in order of time. They share `max_bytes` for each stream.
pub(crate) fn read_output(dir: &RunDir, ids: &[String], max_bytes: u64) -> Vec<OutputLine> {
    let mut all = Vec::new();
    for (id, stream) in ids.iter().flat_map(|id| [(id, "stdout"), (id, "stderr")]) {
        let process = Arc::from(id.as_str());
        let name = format!("{NODES_DIR}/{id}.{stream}.log");
        let lines = read_timestamped_log(
            dir,
            &name,
            max_bytes / ids.len() as u64,
            MAX_TOTAL_LINES / ids.len(),
        );
        all.extend(lines.into_iter().map(|(time_us, text)| OutputLine {
            time_us,
            process: Arc::clone(&process),
            stream,
            text,
        }));
    }
    all.sort_by_key(|it| it.time_us);
    all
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
    let read = |path: &Path, max_bytes: u64| {
        let mut bytes = Vec::new();
        // An unreadable file is treated as empty.
        let _ = UntrustedDir::open(dir.path())
            .and_then(|dir| dir.open_file(path, MAX_LOG_FILE_BYTES))
            .and_then(|file| file.take(max_bytes).read_to_end(&mut bytes));
        bytes
    };
    let (log, times) = (
        read(path, max_bytes),
        read(
            &path.with_extension("times"),
            max_bytes.max(MAX_TOTAL_LOG_BYTES),
        ),
    );
    let times = String::from_utf8_lossy(&times);
    let mut times = times
        .lines()
        .filter_map(|line| {
            let (offset, time_ns) = line.split_once(' ')?;
            Some((offset.parse::<usize>().ok()?, time_ns.parse::<u64>().ok()?))
        })
        .peekable();
    let (mut lines, mut offset, mut time_us) = (Vec::new(), 0, 0);
    for line in log.split_inclusive(|byte| *byte == b'\n').take(max_lines) {
        while let Some((_, time_ns)) = times.next_if(|(from, _)| *from <= offset) {
            time_us = time_ns / 1000;
        }
        offset += line.len();
        let line = strip_ansi(&String::from_utf8_lossy(line.trim_ascii_end()));
        lines.push((time_us, escape_and_truncate_bytes(line.as_bytes(), 1000)));
    }
    if log.len() as u64 == max_bytes || offset < log.len() {
        lines.push((
            time_us,
            "[truncated: see the run directory for the full log]".to_owned(),
        ));
    }
    lines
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
        assert_eq!(
            read_timestamped_log(&dir, "n0.stderr.log", 100, 100)
                .iter()
                .map(|line| line.0)
                .collect::<Vec<_>>(),
            [1, 1, 5]
        );
    }
}
