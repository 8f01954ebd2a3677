//! Renders a timeline as text, in the notation that `checker::history::read_diagram` parses, with
//! an `op N:` prefix in each bar.

use std::ops::Range;

use checker::formatting::pluralize;

use super::{Bar, Layout, Spacing, Timeline, display_width, label};
use crate::document::WitnessOp;

/// Spacing for bars like `|- op 3: write 1 -|`.
const WIDE: Spacing = Spacing {
    gap: 2,
    label_padding: 5,
};

/// Spacing for bars like `|op 3: write 1|`.
const NARROW: Spacing = Spacing {
    gap: 2,
    label_padding: 1,
};

/// Columns reserved after the last event, for the `-x` marker of a failed operation.
const RIGHT_MARGIN: usize = 2;

/// A timeline rendered as text.
pub(in crate::render) struct AsciiTimeline {
    /// One line per process. A timeline that is too wide is split into parts, which are separated
    /// by a blank line.
    pub(in crate::render) lines: String,
    /// The legend for the markers that occur in `lines`. Empty if there is nothing to explain.
    pub(in crate::render) legend: String,
}

/// Renders `ops` as a text timeline that is at most `columns` wide. Tries wide bars first, then
/// narrow bars, and otherwise splits the timeline into parts.
pub(in crate::render) fn render_ascii(ops: &[WitnessOp], columns: usize) -> AsciiTimeline {
    let timeline = Timeline::new(ops);
    let name_width = timeline
        .ops
        .iter()
        .map(|op| display_width(&op.process))
        .max()
        .unwrap_or_default();
    let margin = name_width + ": ".len();
    let available = columns.saturating_sub(margin + RIGHT_MARGIN);
    let fits = |part: &Range<usize>, spacing| timeline.layout(part, spacing).width <= available;

    let whole = 0..timeline.end;
    let (spacing, parts) = if fits(&whole, &WIDE) {
        (&WIDE, vec![whole])
    } else if fits(&whole, &NARROW) {
        (&NARROW, vec![whole])
    } else {
        (&WIDE, timeline.split(|part| fits(&part, &WIDE)))
    };

    let layouts: Vec<Layout<'_>> = parts
        .iter()
        .map(|part| timeline.layout(part, spacing))
        .collect();
    let pictures: Vec<String> = layouts
        .iter()
        .map(|layout| render_part(layout, spacing, margin))
        .collect();
    AsciiTimeline {
        lines: pictures.join("\n"),
        legend: render_legend(&timeline, &layouts),
    }
}

fn render_legend(timeline: &Timeline<'_>, layouts: &[Layout<'_>]) -> String {
    let mut entries = Vec::new();
    if layouts
        .iter()
        .any(|layout| !layout.lock_intervals.is_empty())
    {
        entries.push("`==` lock held".to_owned());
    }
    let mut bars = layouts.iter().flat_map(|layout| &layout.bars);
    if bars.any(|bar| bar.ends_later) {
        entries.push("`>` continues below".to_owned());
    }
    if timeline.ops.iter().any(|op| op.end_line.is_none()) {
        entries.push("`...` indeterminate".to_owned());
    }
    if timeline.ops.iter().any(|op| op.has_failed) {
        entries.push("`x` failed".to_owned());
    }
    if timeline.omitted > 0 {
        let earlier = pluralize(timeline.omitted, "earlier operation");
        entries.push(format!("{earlier} not shown"));
    }

    if entries.is_empty() {
        return String::new();
    }
    format!("Legend: {}", entries.join(", "))
}

/// The text of a bar or a lock interval, and its position.
struct Piece {
    row: usize,
    column: usize,
    text: String,
}

fn render_part(layout: &Layout<'_>, spacing: &Spacing, margin: usize) -> String {
    let mut pieces = Vec::new();
    for bar in &layout.bars {
        pieces.push(Piece {
            row: bar.row,
            column: bar.start,
            text: render_bar(bar, spacing),
        });
    }
    // A lock interval fills only the gap between two bars, which draw their own end markers.
    for (row, columns) in &layout.lock_intervals {
        pieces.push(Piece {
            row: *row,
            column: columns.start + 1,
            text: "=".repeat(columns.len().saturating_sub(1)),
        });
    }
    pieces.sort_by_key(|piece| piece.column);

    let mut rows: Vec<String> = layout
        .processes
        .iter()
        .map(|name| format!("{name}:"))
        .collect();
    for piece in pieces {
        let row = &mut rows[piece.row];
        let blanks = (margin + piece.column).saturating_sub(display_width(row));
        row.push_str(&" ".repeat(blanks));
        row.push_str(&piece.text);
    }
    rows.iter().map(|row| format!("{row}\n")).collect()
}

fn render_bar(bar: &Bar<'_>, spacing: &Spacing) -> String {
    let begin = if bar.starts_earlier { '>' } else { '|' };
    let label = label(bar.op);
    let mut text = if spacing.label_padding == NARROW.label_padding {
        format!("{begin}{label}")
    } else {
        format!("{begin}- {label} ")
    };

    // The overhang is the number of columns that the marker takes from `bar.end` onwards.
    let (end_marker, overhang) = if bar.ends_later {
        (">", 1)
    } else if bar.op.end_line.is_none() {
        ("...", 0)
    } else if bar.op.has_failed {
        ("-x", 2)
    } else {
        ("|", 1)
    };

    let width = bar.end + overhang - bar.start;
    let dashes = width.saturating_sub(display_width(&text) + end_marker.len());
    text += &"-".repeat(dashes);
    text + end_marker
}
