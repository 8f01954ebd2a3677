//! Renders the sequence of a failure, with one row for each message or fault.

use checker::formatting::format_seconds;

use super::grid::COLUMN_GAP;
use super::style::{Style, Tone};
use super::text::{display_width, wrap};
use crate::document::SequenceRow;
use crate::quote::escape_control;

/// The least width to which a message is wrapped, in terminal columns.
const MIN_WIDTH: usize = 24;
/// The text between a message and its outcome.
const ARROW: &str = "⇒ ";
/// The start of a row that the anomaly refers to.
const WITNESS_MARK: char = '>';

/// Renders `rows`. A `Grid` would give the messages and the outcomes a column each, and wrap far
/// more of them.
pub(in crate::render) fn render_sequence(rows: &[SequenceRow], style: Style) -> String {
    let labels: Vec<[String; 2]> = rows.iter().map(to_labels).collect();
    let [time_width, route_width] = [0, 1].map(|column| {
        let texts = labels.iter().map(|label| display_width(&label[column]));
        texts.max().unwrap_or(0)
    });

    let mut text = String::new();
    for (row, [time, route]) in rows.iter().zip(&labels) {
        let gap = " ".repeat(COLUMN_GAP);
        let mark = if row.is_witness { WITNESS_MARK } else { ' ' };
        let mut head = format!("{mark} {time:>time_width$}{gap}");
        if !route.is_empty() {
            head += &format!("{route:route_width$}{gap}");
        }

        let indent = display_width(&head);
        let width = style.columns().saturating_sub(indent).max(MIN_WIDTH);
        for line in to_lines(row, width) {
            text += &format!("{head:indent$}{}\n", style.paint(tone(row), &line));
            head.clear();
        }
    }
    text
}

/// Returns the time and the route of a row.
fn to_labels(row: &SequenceRow) -> [String; 2] {
    let route = escape_control(&row.route()).into_owned();
    [format_seconds(row.time), route]
}

/// Wraps the text of a row. Its outcome follows in the same line if it fits.
fn to_lines(row: &SequenceRow, width: usize) -> Vec<String> {
    // A column for the operation would take its room from the messages between nodes.
    let mut lines = match row.op.as_str() {
        "" => wrap(&row.text, width),
        op => wrap(&format!("op {op}: {}", row.text), width),
    };
    if row.outcome.is_empty() {
        return lines;
    }

    let indent = display_width(ARROW);
    let mut outcome = wrap(&row.outcome, width - indent);
    for (index, line) in outcome.iter_mut().enumerate() {
        let prefix = if index == 0 { ARROW } else { "" };
        *line = format!("{prefix:indent$}{line}");
    }
    match (lines.last_mut(), &outcome[..]) {
        (Some(last), [only]) if display_width(last) + display_width(only) < width => {
            *last += &format!(" {only}");
        }
        _ => lines.extend(outcome),
    }
    lines
}

fn tone(row: &SequenceRow) -> Tone {
    if row.is_witness {
        Tone::Strong
    } else if row.is_lost || row.dests.is_empty() {
        Tone::Warning
    } else {
        Tone::Plain
    }
}
