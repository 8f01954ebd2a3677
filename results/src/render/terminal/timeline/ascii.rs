//! Renders a timeline as text, in the notation that `checker::history::read_diagram` parses, with
//! an `op N:` prefix in each bar.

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
    let names = timeline.ops.iter().map(|op| display_width(&op.process));
    let margin = names.max().unwrap_or_default() + 2;
    let available = columns.saturating_sub(margin + RIGHT_MARGIN);
    let whole = 0..timeline.end;
    let width = |spacing| timeline.layout(&whole, spacing).width;
    let (spacing, parts) = match [&WIDE, &NARROW]
        .into_iter()
        .find(|spacing| width(spacing) <= available)
    {
        Some(spacing) => (spacing, vec![whole]),
        None => {
            let fits = |part| timeline.layout(&part, &WIDE).width <= available;
            (&WIDE, timeline.split(fits))
        }
    };
    let layouts = parts.iter().map(|part| timeline.layout(part, spacing));
    let layouts: Vec<Layout<'_>> = layouts.collect();
    let lines = layouts
        .iter()
        .map(|layout| render_part(layout, spacing, margin));
    AsciiTimeline {
        lines: lines.collect::<Vec<_>>().join("\n"),
        legend: render_legend(&timeline, &layouts),
    }
}

fn render_legend(timeline: &Timeline<'_>, layouts: &[Layout<'_>]) -> String {
    let has = |predicate: fn(&WitnessOp) -> bool| timeline.ops.iter().any(|op| predicate(op));
    let entries = [
        (
            layouts
                .iter()
                .any(|layout| !layout.lock_intervals.is_empty()),
            "`==` lock held",
        ),
        (layouts.len() > 1, "`>` continues below"),
        (has(|op| op.end_line.is_none()), "`...` indeterminate"),
        (has(|op| op.has_failed), "`x` failed"),
    ];
    let entries = entries.iter().filter(|(is_used, _)| *is_used);
    let mut entries: Vec<String> = entries.map(|(_, entry)| (*entry).to_owned()).collect();
    if timeline.omitted > 0 {
        let earlier = pluralize(timeline.omitted, "earlier operation");
        entries.push(format!("{earlier} not shown"));
    }
    match entries.is_empty() {
        true => String::new(),
        false => format!("Legend: {}", entries.join(", ")),
    }
}

fn render_part(layout: &Layout<'_>, spacing: &Spacing, margin: usize) -> String {
    let bars = layout
        .bars
        .iter()
        .map(|bar| (bar.row, bar.start, render_bar(bar, spacing)));
    // A lock interval fills only the gap between two bars, which draw their own end markers.
    let holds = layout.lock_intervals.iter().map(|(row, held)| {
        let length = held.len().saturating_sub(1);
        (*row, held.start + 1, "=".repeat(length))
    });
    let mut pieces: Vec<(usize, usize, String)> = bars.chain(holds).collect();
    pieces.sort_by_key(|(_, from, _)| *from);
    let names = layout.processes.iter();
    let mut rows: Vec<String> = names.map(|name| format!("{name}:")).collect();
    for (row, from, piece) in pieces {
        let row = &mut rows[row];
        let blanks = (margin + from).saturating_sub(display_width(row));
        *row += &(" ".repeat(blanks) + &piece);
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
    let (end, overhang) = match bar.op.end_line {
        _ if bar.ends_later => (">", 1),
        None => ("...", 0),
        Some(_) if bar.op.has_failed => ("-x", 2),
        Some(_) => ("|", 1),
    };
    let rest = (bar.end + overhang - bar.start).saturating_sub(display_width(&text) + end.len());
    text += &"-".repeat(rest);
    text + end
}
