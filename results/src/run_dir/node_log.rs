//! Reads a node's log together with the time of each line.

use std::io::Read;
use std::path::Path;

use super::{MAX_LOG_FILE_BYTES, open_regular_file};
use crate::quote::{escape_and_truncate_bytes, strip_ansi};

/// Maximum number of bytes of stderr that a report reads, summed over all nodes. Also limits the
/// bytes read from each `.times` file.
pub(crate) const MAX_TOTAL_LOG_BYTES: u64 = 4 << 20;

/// Reads the first `max_bytes` of a log as `(time_us, line)` pairs. The times come from the
/// `.times` file next to the log, which maps byte offsets to timestamps.
pub(crate) fn read_timestamped_log(path: &Path, max_bytes: u64) -> Vec<(u64, String)> {
    let read = |path: &Path, max_bytes: u64| {
        let mut bytes = Vec::new();
        // An unreadable file is treated as empty.
        let _ = open_regular_file(path, MAX_LOG_FILE_BYTES)
            .and_then(|file| file.take(max_bytes).read_to_end(&mut bytes));
        bytes
    };
    // `open_regular_file` checks only the last component of the path.
    if path.parent().is_some_and(Path::is_symlink) {
        return Vec::new();
    }
    let (log, times) = (
        read(path, max_bytes),
        read(&path.with_extension("times"), MAX_TOTAL_LOG_BYTES),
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
    for line in log.split_inclusive(|byte| *byte == b'\n') {
        while let Some((_, time_ns)) = times.next_if(|(from, _)| *from <= offset) {
            time_us = time_ns / 1000;
        }
        offset += line.len();
        let line = strip_ansi(&String::from_utf8_lossy(line.trim_ascii_end()));
        lines.push((time_us, escape_and_truncate_bytes(line.as_bytes(), 1000)));
    }
    if log.len() as u64 == max_bytes {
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
        let log = temp.path().join("n0.stderr.log");
        std::fs::write(&log, "one\ntwo\nsix\n").expect("write succeeds");
        std::fs::write(log.with_extension("times"), "0 1000\n6 5000\n").expect("write succeeds");
        assert_eq!(
            read_timestamped_log(&log, 100)
                .iter()
                .map(|line| line.0)
                .collect::<Vec<_>>(),
            [1, 1, 5]
        );
    }
}
