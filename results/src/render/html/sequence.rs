//! A sequence diagram of a small run, or of the messages around an anomaly. Unlike the viewer, it
//! needs no script and stays small, so a page can have many, and they survive a preview in a mail
//! client.

use std::collections::BTreeSet;

use checker::formatting::{format_seconds, shorten_values};
use checker::report::{Anomaly, AnomalyKind};
use maud::{Markup, html};

use crate::document::SequenceRow;
use crate::message_body::format_body;
use crate::quote::{escape_and_truncate_middle, escape_control};
use crate::run_dir::JournalEvent;
use crate::trace::{ExcerptRow, Trace};

const MAX_MESSAGE_CHARS: usize = 300;
const MAX_FATES: usize = 3;
/// The delay from which the arrival of a message is worth mentioning.
const LATE_NS: u64 = 50_000_000;

/// Renders all rows of a small run.
pub(super) fn render_whole_run(rows: &[SequenceRow]) -> Markup {
    render_diagram("Time runs downward. Repeated messages share a row.", rows)
}

/// Renders the messages around an anomaly, or nothing if the trace has none.
pub(super) fn render_excerpt(trace: &Trace, anomaly: &Anomaly) -> Markup {
    // No single message shows that a run as a whole exceeds a limit.
    if matches!(
        anomaly.kind,
        AnomalyKind::TooManyMessages | AnomalyKind::TooSlow
    ) {
        return html! {};
    }

    let excerpt = trace.excerpt(anomaly);
    let rows = Vec::from_iter(excerpt.iter().map(|row| to_row(trace, row)));
    let caption = "Selected messages around the failure. Others between them are omitted.";
    render_diagram(caption, &rows)
}

fn render_diagram(caption: &str, rows: &[SequenceRow]) -> Markup {
    let mut parties = BTreeSet::new();
    for row in rows.iter().filter(|row| !row.dests.is_empty()) {
        parties.insert(&row.src);
        parties.extend(&row.dests);
    }
    let lanes = Vec::from_iter(parties);
    if lanes.is_empty() {
        return html! {};
    }

    html! {
        figure.sequence style={ "--lanes:" (lanes.len()) } {
            figcaption { (caption) }
            div.parties aria-hidden="true" {
                @for name in &lanes { b { (escape_control(name)) } }
            }
            ol {
                @for row in rows {
                    @if row.dests.is_empty() {
                        li.notice { (format_seconds(row.time)) " " (escape_control(&row.text)) }
                    } @else {
                        (message_row(row, &lanes))
                    }
                }
            }
        }
    }
}

fn message_row(row: &SequenceRow, lanes: &[&String]) -> Markup {
    let lane_of = |party: &String| lanes.partition_point(|&lane| lane < party);
    let from = lane_of(&row.src);
    html! {
        li.evidence[row.is_witness] {
            span.lanes {
                @for to in row.dests.iter().map(lane_of) {
                    @let style = format!("--first:{};--span:{}", from.min(to), from.abs_diff(to));
                    i.leftward[to < from].lost[row.is_lost] style=(style) {}
                }
            }
            span {
                span.soft {
                    (format_seconds(row.time)) " "
                    @if !row.op.is_empty() { "op " (escape_control(&row.op)) ": " }
                    (escape_control(&row.route()))
                }
                " " code { (escape_control(&row.text)) }
                @if !row.outcome.is_empty() {
                    " " span.unknown[row.is_lost] { "⇒ " (escape_control(&row.outcome)) }
                }
            }
        }
    }
}

fn to_row(trace: &Trace, row: &ExcerptRow<'_>) -> SequenceRow {
    let time = row.event.time_ns;
    if row.event.event != JournalEvent::Send {
        return SequenceRow {
            time,
            text: row.event.description.clone(),
            ..SequenceRow::default()
        };
    }

    let message = &trace.messages[row.event.subject];
    let body = shorten_values(&format_body(&message.body));
    let mut fates = row.fates.iter();
    SequenceRow {
        time,
        op: String::new(),
        src: trace.names[message.src].clone(),
        dests: vec![trace.names[message.dest].clone()],
        text: escape_and_truncate_middle(&body, MAX_MESSAGE_CHARS),
        outcome: describe_fates(row),
        is_lost: fates.all(|fate| fate.event == JournalEvent::Drop),
        is_witness: row.is_evidence,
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
