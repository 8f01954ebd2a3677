//! Reads the last lines of a text file without reading all of it.

use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use crate::quote;

/// Maximum number of bytes read from the end of a file.
const MAX_TAIL_BYTES: u64 = 16 * 1024;

/// Maximum length of a returned line, in characters.
const MAX_LINE_CHARS: usize = 300;

/// Returns up to `lines` non-blank lines from the last 16 KiB of a file. Control characters are
/// escaped, and long lines are truncated.
pub fn read_tail(path: &Path, lines: usize) -> io::Result<Vec<String>> {
    let mut file = super::open_regular_file(path, super::MAX_LOG_FILE_BYTES)?;
    let len = file.metadata()?.len();
    file.seek(SeekFrom::Start(len.saturating_sub(MAX_TAIL_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(MAX_TAIL_BYTES).read_to_end(&mut bytes)?;
    let mut last: Vec<String> = bytes
        .split(|b| *b == b'\n')
        .rev()
        .map(|line| line.strip_suffix(b"\r").unwrap_or(line))
        .filter(|line| !line.trim_ascii().is_empty())
        .take(lines)
        .map(|line| quote::escape_and_truncate_bytes(line, MAX_LINE_CHARS))
        .collect();
    last.reverse();
    Ok(last)
}
