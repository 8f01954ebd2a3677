//! The timeline as text, in the checker's diagram notation with an `op N:` prefix in each bar.

use super::{Bar, Layout, Timeline, Units, label, width_of};
use crate::document::CheckedOp;
use crate::render::text::counted;

/// `|- op 3: write 1 -|`
const WIDE: Units = Units {
    gap: 2,
    around_label: 5,
    letter: 1,
};

/// `|op 3: write 1|`
const NARROW: Units = Units {
    gap: 2,
    around_label: 1,
    letter: 1,
};

/// Width of what may follow the last event: `-x`
const BEHIND: usize = 2;

/// A timeline as text.
pub(in super::super) struct Picture {
    /// One line per process; an empty line between parts.
    pub(in super::super) lines: String,
    /// The legend of its signs, as far as they occur.
    pub(in super::super) signs: String,
}

/// Draws the timeline in this width: with wide bars, with narrow bars, or in parts.
pub(in super::super) fn picture(ops: &[CheckedOp], columns: usize) -> Picture {
    let time = Timeline::of(ops);
    let names = time.ops.iter().map(|op| width_of(&op.process));
    let margin = names.max().unwrap_or_default() + 2;
    let room = columns.saturating_sub(margin + BEHIND);
    let whole = 0..time.last;
    let width = |units| time.layout(&whole, units).width;
    let (units, parts) = match [&WIDE, &NARROW]
        .into_iter()
        .find(|units| width(units) <= room)
    {
        Some(units) => (units, vec![whole]),
        None => {
            let fits = |part| time.layout(&part, &WIDE).width <= room;
            (&WIDE, time.parts(fits))
        }
    };
    let layouts = parts.iter().map(|part| time.layout(part, units));
    let layouts: Vec<Layout<'_>> = layouts.collect();
    let lines = layouts.iter().map(|layout| drawn(layout, units, margin));
    Picture {
        lines: lines.collect::<Vec<_>>().join("\n"),
        signs: signs(&time, &layouts),
    }
}

fn signs(time: &Timeline<'_>, layouts: &[Layout<'_>]) -> String {
    let has = |is: fn(&CheckedOp) -> bool| time.ops.iter().any(|op| is(op));
    let signs = [
        (
            layouts.iter().any(|layout| !layout.holds.is_empty()),
            "`==` lock held",
        ),
        (layouts.len() > 1, "`>` continues below"),
        (has(|op| op.end_line.is_none()), "`...` indeterminate"),
        (has(|op| op.has_failed), "`x` failed"),
    ];
    let signs = signs.iter().filter(|(is_there, _)| *is_there);
    let mut signs: Vec<String> = signs.map(|(_, sign)| (*sign).to_owned()).collect();
    if time.left_out > 0 {
        let earlier = counted(time.left_out as u64, "earlier operation");
        signs.push(format!("{earlier} not shown"));
    }
    match signs.is_empty() {
        true => String::new(),
        false => format!("Legend: {}", signs.join(", ")),
    }
}

fn drawn(layout: &Layout<'_>, units: &Units, margin: usize) -> String {
    let bars = layout
        .bars
        .iter()
        .map(|bar| (bar.row, bar.from, bar_of(bar, units)));
    // Only between the ends of two bars, which are drawn already.
    let holds = layout.holds.iter().map(|(row, held)| {
        let length = held.len().saturating_sub(1);
        (*row, held.start + 1, "=".repeat(length))
    });
    let mut pieces: Vec<(usize, usize, String)> = bars.chain(holds).collect();
    pieces.sort_by_key(|(_, from, _)| *from);
    let names = layout.processes.iter();
    let mut rows: Vec<String> = names.map(|name| format!("{name}:")).collect();
    for (row, from, piece) in pieces {
        let row = &mut rows[row];
        let blanks = (margin + from).saturating_sub(width_of(row));
        *row += &(" ".repeat(blanks) + &piece);
    }
    rows.iter().map(|row| format!("{row}\n")).collect()
}

fn bar_of(bar: &Bar<'_>, units: &Units) -> String {
    let begin = if bar.starts_earlier { '>' } else { '|' };
    let label = label(bar.op);
    let mut text = if units.around_label == NARROW.around_label {
        format!("{begin}{label}")
    } else {
        format!("{begin}- {label} ")
    };
    let (end, behind) = match bar.op.end_line {
        _ if bar.ends_later => (">", 1),
        None => ("...", 0),
        Some(_) if bar.op.has_failed => ("-x", 2),
        Some(_) => ("|", 1),
    };
    let rest = (bar.to + behind - bar.from).saturating_sub(width_of(&text) + end.len());
    text += &"-".repeat(rest);
    text + end
}
