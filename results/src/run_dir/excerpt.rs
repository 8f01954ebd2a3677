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
    let ops = anomaly.ops.iter().filter_map(|op| evidence.op(*op));
    let (node, time, window) = if let Some(op) = ops.max_by_key(|op| op.index) {
        let end = op.end.as_ref().map_or(u64::MAX, |end| end.time);
        let end = end.min(op.time.saturating_add(MAX_HANDLING_NS));
        (op.node.as_ref()?, op.time, [op.time, end])
    } else {
        let message = evidence.message(*anomaly.messages.iter().max()?)?;
        let time = message.steps.first()?.time;
        (&message.src, time, [time.saturating_sub(MARGIN_NS), time])
    };
    let window_us = window[0] / 1000..=window[1].saturating_add(MARGIN_NS) / 1000;
    let log = read_timestamped_log(
        dir,
        &RunDir::relative_stderr_path(node),
        MAX_LOG_BYTES,
        usize::MAX,
    );
    let lines = log.into_iter().filter(|(time_us, line)| {
        window_us.contains(time_us) && !line.is_empty() && !is_message_log(line)
    });
    let mut lines: Vec<String> = lines.map(|(_, line)| line).collect();
    lines.drain(..lines.len().saturating_sub(MAX_LINES));
    (!lines.is_empty()).then(|| StderrExcerpt {
        node: node.clone(),
        time,
        lines,
    })
}
