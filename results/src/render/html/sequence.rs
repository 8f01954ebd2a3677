//! A sequence diagram of the messages around an anomaly. Unlike the viewer, it needs no script and
//! stays small, so a page can have many, and they survive a preview in a mail client.

use checker::formatting::{format_seconds, shorten_values};
use checker::report::Anomaly;
use maud::{Markup, html};

use crate::message_body::format_body;
use crate::quote::{escape_and_truncate_middle, escape_control};
use crate::run_dir::JournalEvent;
use crate::trace::{ExcerptRow, Trace};

const MAX_MESSAGE_CHARS: usize = 300;
const MAX_FATES: usize = 3;
/// The delay from which the arrival of a message is worth mentioning.
const LATE_NS: u64 = 50_000_000;

/// Renders the diagram, or nothing if the trace has no messages.
pub(super) fn render_sequence(trace: &Trace, anomaly: &Anomaly) -> Markup {
    let rows = trace.excerpt(anomaly);
    let mut lanes = Vec::new();
    for row in rows
        .iter()
        .filter(|row| row.event.event == JournalEvent::Send)
    {
        let message = &trace.messages[row.event.subject];
        lanes.extend([message.src, message.dest]);
    }
    lanes.sort_unstable();
    lanes.dedup();
    if lanes.is_empty() {
        return html! {};
    }

    html! {
        figure.sequence style={ "--lanes:" (lanes.len()) } {
            figcaption { "Selected messages around the failure. Others between them are omitted." }
            div.parties aria-hidden="true" {
                @for &lane in &lanes { b { (escape_control(&trace.names[lane])) } }
            }
            ol {
                @for row in &rows {
                    @if row.event.event == JournalEvent::Send {
                        (message_row(trace, row, &lanes))
                    } @else {
                        @let time = format_seconds(row.event.time_ns);
                        li.notice { (time) " " (row.event.description) }
                    }
                }
            }
        }
    }
}

fn message_row(trace: &Trace, row: &ExcerptRow<'_>, lanes: &[usize]) -> Markup {
    let message = &trace.messages[row.event.subject];
    let [from, to] =
        [message.src, message.dest].map(|party| lanes.partition_point(|&lane| lane < party));
    let position = format!("--first:{};--span:{}", from.min(to), from.abs_diff(to));
    let is_lost = row
        .fates
        .iter()
        .all(|fate| fate.event == JournalEvent::Drop);

    let route = format!(
        "{} → {}",
        trace.names[message.src], trace.names[message.dest]
    );
    let body = shorten_values(&format_body(&message.body));
    html! {
        li.evidence[row.is_evidence] {
            span.lanes { i.leftward[to < from].lost[is_lost] style=(position) {} }
            span {
                span.soft { (format_seconds(row.event.time_ns)) " " (escape_control(&route)) } " "
                code { (escape_and_truncate_middle(&body, MAX_MESSAGE_CHARS)) } " "
                span.unknown { (describe_fates(row)) }
            }
        }
    }
}

/// Describes a drop, a delay or a duplication. Returns an empty string for a normal delivery.
fn describe_fates(row: &ExcerptRow<'_>) -> String {
    let mut phrases = Vec::new();
    for fate in row.fates.iter().take(MAX_FATES) {
        let is_late = fate.time_ns.saturating_sub(row.event.time_ns) >= LATE_NS;
        let time = format_seconds(fate.time_ns);
        // A connection can work for a while before it is reset.
        if fate.event == JournalEvent::Drop && is_late {
            phrases.push(format!("dropped at {time}: {}", fate.description));
        } else if fate.event == JournalEvent::Drop {
            phrases.push(format!("dropped: {}", fate.description));
        } else if is_late || row.fates.len() > 1 {
            phrases.push(format!("arrived at {time}"));
        }
    }
    phrases.dedup();
    phrases.join(", ")
}
