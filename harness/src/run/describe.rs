//! Formats journal lines for display.

use std::fmt;

use checker::report::display_text;
use results::run_dir::{JournalEvent, JournalLine};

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
                time_ns: Some(parsed.time),
                text: describe_event(&parsed),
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

/// Describes the event of a journal line, without its time.
pub(crate) fn describe_event(line: &JournalLine<'_>) -> String {
    let src = line.src.as_deref().unwrap_or_default();
    let dest = line.dest.as_deref().unwrap_or_default();
    let reason = display_text(line.why.as_deref().unwrap_or_default());
    let message = match line.id {
        Some(id) => format!("message {id}"),
        None => "a message".to_owned(),
    };
    match line.event {
        JournalEvent::Send => {
            let body = line.body.map_or("", |body| body.get());
            format!("{src} sends {message} to {dest}: {body}")
        }
        JournalEvent::Deliver => format!("{message} from {src} reaches {dest}"),
        JournalEvent::Drop => format!("{message} from {src} to {dest} is dropped: {reason}"),
        JournalEvent::Fault => reason.into_owned(),
        JournalEvent::Node => format!("{src}: {reason}"),
    }
}
