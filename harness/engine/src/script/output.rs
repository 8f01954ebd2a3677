//! A size-limited buffer for a program's output.

/// Maximum number of lines of output.
const MAX_LINES: usize = 10_000;
/// Maximum number of bytes of output.
const MAX_BYTES: usize = 32 * 1024 * 1024;

/// The lines of stdout, and how many of them arrived before stdin was closed.
#[derive(Debug, Default)]
pub struct OutputBuffer {
    /// The lines, with invalid UTF-8 replaced.
    pub lines: Vec<String>,
    bytes: usize,
    /// Number of lines received when the input ended.
    lines_before_end: Option<usize>,
}

impl OutputBuffer {
    /// Stores and returns a line, with invalid UTF-8 replaced. Returns `None` if the line does not
    /// fit.
    pub(super) fn push(&mut self, line: &[u8]) -> Option<&str> {
        if self.lines.len() >= MAX_LINES || self.bytes + line.len() > MAX_BYTES {
            return None;
        }
        self.bytes += line.len();
        self.lines.push(String::from_utf8_lossy(line).into_owned());
        self.lines.last().map(String::as_str)
    }

    /// Records the end of the program's input.
    pub(super) fn mark_input_closed(&mut self) {
        self.lines_before_end = Some(self.lines.len());
    }

    /// Returns true if there is output and all of it arrived after the input was closed.
    #[must_use]
    pub fn is_all_after_eof(&self) -> bool {
        self.lines_before_end == Some(0) && !self.lines.is_empty()
    }
}
