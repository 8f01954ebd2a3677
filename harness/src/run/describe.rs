//! Formats journal lines for display.

use checker::report::display_text;
use results::run_dir::{JournalEvent, JournalLine};

/// Returns the time and description of a journal line, or the raw line if it cannot be parsed.
pub(super) fn describe_line(line: &[u8]) -> String {
    match JournalLine::parse(line) {
        Ok(parsed) => format!(
            "{}  {}",
            format_seconds(parsed.time),
            describe_event(&parsed)
        ),
        Err(_) => String::from_utf8_lossy(line).into_owned(),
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

fn describe_event(line: &JournalLine<'_>) -> String {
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
