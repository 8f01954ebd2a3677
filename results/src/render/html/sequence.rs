//! The sequence diagram of a failure. Unlike the viewer, it needs no script and stays small, so a
//! page can have many, and they survive a preview in a mail client.

use std::collections::BTreeSet;

use checker::formatting::format_seconds;
use maud::{Markup, html};

use crate::document::SequenceRow;
use crate::quote::escape_control;

/// Renders `rows`, or nothing if none is a message.
pub(super) fn render_sequence(rows: &[SequenceRow]) -> Markup {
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
            figcaption.soft {
                "Time runs downward. Repeated messages share a row."
                @if rows.iter().any(|row| row.is_witness) { " The red rows are the evidence." }
            }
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
