//! Formats journal lines for display.

use std::fmt;

use results::run_dir::JournalLine;

/// A journal line, prepared for display.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescribedLine {
    /// The time of the event in nanoseconds, or `None` if `text` is the raw line.
    pub time_ns: Option<u64>,
    /// A description of the event, or the raw line.
    pub text: String,
}

impl DescribedLine {
    /// Describes a journal line. Keeps the raw line if it cannot be parsed.
    pub(super) fn new(line: &[u8]) -> Self {
        match JournalLine::parse(line) {
            Ok(parsed) => Self {
                time_ns: Some(parsed.event.time_ns()),
                text: parsed.event.to_string(),
            },
            Err(_) => Self::raw(line),
        }
    }

    /// Keeps a journal line as it is.
    pub(super) fn raw(line: &[u8]) -> Self {
        Self {
            time_ns: None,
            text: String::from_utf8_lossy(line).into_owned(),
        }
    }
}

impl fmt::Display for DescribedLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.time_ns {
            Some(time_ns) => write!(f, "{}  {}", format_seconds(time_ns), self.text),
            None => f.write_str(&self.text),
        }
    }
}

/// Formats a time as seconds with nanosecond precision, because two runs may differ by that little.
pub(crate) fn format_seconds(time_ns: u64) -> String {
    format!(
        "{}.{:09} s",
        time_ns / 1_000_000_000,
        time_ns % 1_000_000_000
    )
}
