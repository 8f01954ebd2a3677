//! Extracts the stderr output that a node wrote at the time of an anomaly.

use checker::report::Anomaly;

use super::{RunDir, read_timestamped_log};
use crate::document::{Evidence, StderrExcerpt};
use crate::quote::is_message_log;

/// Maximum number of lines in an excerpt. The last lines are kept, because they hold the end of a
/// stack trace.
const MAX_LINES: usize = 5;
/// Maximum number of bytes of a log that are searched.
const MAX_LOG_BYTES: u64 = 4 << 20;
/// Maximum time after a request in which a line is attributed to that request.
const MAX_HANDLING_NS: u64 = 50_000_000;
/// The tolerance for attributing a line to an event. It extends the time window after a request,
/// and both before and after the sending of a message.
const MARGIN_NS: u64 = 1_000_000;

/// Returns the lines that a node wrote while it handled the last operation of the anomaly. For an
/// anomaly without operations, returns the lines written around the time its last message was sent.
pub(super) fn stderr_excerpt(
    dir: &RunDir,
    anomaly: &Anomaly,
    evidence: &Evidence,
) -> Option<StderrExcerpt> {
    let window = find_window(anomaly, evidence)?;
    let start_us = window.start_ns / 1000;
    let end_us = window.end_ns.saturating_add(MARGIN_NS) / 1000;

    let log = RunDir::relative_stderr_path(window.node);
    let mut lines = Vec::new();
    for (time_us, line) in read_timestamped_log(dir, &log, MAX_LOG_BYTES, usize::MAX) {
        if (start_us..=end_us).contains(&time_us) && !line.is_empty() && !is_message_log(&line) {
            lines.push(line);
        }
    }
    if lines.is_empty() {
        return None;
    }

    lines.drain(..lines.len().saturating_sub(MAX_LINES));
    Some(StderrExcerpt {
        node: window.node.to_owned(),
        time: window.event_ns,
        lines,
    })
}

/// The period in which a node may have logged something about an event.
struct LogWindow<'a> {
    node: &'a str,
    event_ns: u64,
    start_ns: u64,
    end_ns: u64,
}

/// Returns the window of the anomaly's last operation, or else that of its last message.
fn find_window<'a>(anomaly: &Anomaly, evidence: &'a Evidence) -> Option<LogWindow<'a>> {
    let last_op = anomaly
        .ops
        .iter()
        .filter_map(|index| evidence.op(*index))
        .max_by_key(|op| op.index);
    if let Some(op) = last_op {
        let completion_ns = op.end.as_ref().map_or(u64::MAX, |end| end.time);
        return Some(LogWindow {
            node: op.node.as_ref()?,
            event_ns: op.time,
            start_ns: op.time,
            end_ns: completion_ns.min(op.time.saturating_add(MAX_HANDLING_NS)),
        });
    }

    let last_id = *anomaly.messages.iter().max()?;
    let message = evidence.message(last_id)?;
    let sent_ns = message.steps.first()?.time;
    Some(LogWindow {
        node: &message.src,
        event_ns: sent_ns,
        start_ns: sent_ns.saturating_sub(MARGIN_NS),
        end_ns: sent_ns,
    })
}
