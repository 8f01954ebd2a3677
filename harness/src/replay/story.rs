//! Describes lines of the journal.

use checker::run::display_text;
use results::run_dir::{JournalEvent, JournalLine};

/// Time and description of a line, or the line itself if it cannot be parsed.
pub(super) fn describe(line: &[u8]) -> String {
    match JournalLine::parse(line) {
        Ok(parsed) => format!("{}  {}", seconds(parsed.time), sentence(&parsed)),
        Err(_) => String::from_utf8_lossy(line).into_owned(),
    }
}

/// Formats seconds to the nanosecond, because a difference may be that small.
pub(super) fn seconds(time_ns: u64) -> String {
    format!(
        "{}.{:09} s",
        time_ns / 1_000_000_000,
        time_ns % 1_000_000_000
    )
}

fn sentence(line: &JournalLine<'_>) -> String {
    let src = line.src.as_deref().unwrap_or_default();
    let dest = line.dest.as_deref().unwrap_or_default();
    let why = display_text(line.why.as_deref().unwrap_or_default());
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
        JournalEvent::Drop => format!("{message} from {src} to {dest} is dropped: {why}"),
        JournalEvent::Fault => why.into_owned(),
        JournalEvent::Node => format!("{src}: {why}"),
    }
}
