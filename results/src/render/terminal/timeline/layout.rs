//! Computes the horizontal positions of the operations in a timeline.

use std::ops::Range;

use super::{Timeline, display_width, label};
use crate::document::WitnessOp;

/// Width reserved for the marker of an indeterminate operation.
const INDETERMINATE_MARKER_CHARS: usize = 4;

/// The layout of a part of the timeline, in columns.
pub(super) struct Layout<'a> {
    /// The operations in order of invocation.
    pub(super) bars: Vec<Bar<'a>>,
    /// The intervals in which a process holds a lock, as `(row, column range)`.
    pub(super) lock_intervals: Vec<(usize, Range<usize>)>,
    /// The processes, one per row.
    pub(super) processes: Vec<&'a str>,
    /// The total width.
    pub(super) width: usize,
}

/// The bar that represents one operation, in the row of its process.
pub(super) struct Bar<'a> {
    pub(super) op: &'a WitnessOp,
    pub(super) row: usize,
    pub(super) start: usize,
    /// The column of the completion. If the operation does not complete in this part of the
    /// timeline, the column where the bar ends.
    pub(super) end: usize,
    /// Whether the operation was invoked in an earlier part.
    pub(super) starts_earlier: bool,
    /// Whether the operation continues in a later part.
    pub(super) ends_later: bool,
}

/// Spacing parameters, in columns.
pub(super) struct Spacing {
    /// Minimum distance between two events.
    pub(super) gap: usize,
    /// The columns that a bar needs in addition to its label, for its end markers and dashes.
    pub(super) label_padding: usize,
}

impl<'a> Timeline<'a> {
    /// Lays out the part of the timeline between two event indices.
    pub(super) fn layout(&self, part: &Range<usize>, spacing: &Spacing) -> Layout<'a> {
        let overlaps_part = |span: &Range<usize>| span.start < part.end && part.start < span.end;
        let visible: Vec<(&WitnessOp, Range<usize>)> = self
            .ops
            .iter()
            .map(|op| (*op, self.span(op)))
            .filter(|(_, span)| overlaps_part(span))
            .collect();
        let mut locks = self.lock_intervals();
        locks.retain(|(_, span)| overlaps_part(span));

        let mut processes: Vec<&str> = Vec::new();
        for process in self.ops.iter().map(|op| op.process.as_str()) {
            let is_active = visible.iter().any(|(op, _)| op.process == process)
                || locks.iter().any(|(holder, _)| *holder == process);
            if is_active && !processes.contains(&process) {
                processes.push(process);
            }
        }
        let row_of = |process: &str| {
            processes
                .iter()
                .position(|known| *known == process)
                .unwrap_or_default()
        };

        let positions = event_positions(&visible, part, spacing);
        let position_of = |event: usize| positions[event.clamp(part.start, part.end) - part.start];

        let mut bars = Vec::new();
        for (op, span) in visible {
            bars.push(Bar {
                op,
                row: row_of(&op.process),
                start: position_of(span.start),
                end: position_of(span.end),
                starts_earlier: span.start < part.start,
                ends_later: part.end < span.end,
            });
        }
        let mut lock_intervals = Vec::new();
        for (holder, span) in locks {
            let columns = position_of(span.start)..position_of(span.end);
            lock_intervals.push((row_of(holder), columns));
        }

        Layout {
            bars,
            lock_intervals,
            width: position_of(part.end),
            processes,
        }
    }
}

/// Returns the position of each event in `part`, chosen so that every label fits in its bar.
fn event_positions(
    visible: &[(&WitnessOp, Range<usize>)],
    part: &Range<usize>,
    spacing: &Spacing,
) -> Vec<usize> {
    let mut positions = vec![0; part.len() + 1];
    for event in 1..positions.len() {
        positions[event] = positions[event - 1] + spacing.gap;
        for (op, span) in visible {
            let ends_here = span.end.min(part.end) == part.start + event;
            if ends_here {
                let bar_start = positions[span.start.saturating_sub(part.start)];
                positions[event] = positions[event].max(bar_start + min_bar_width(op, spacing));
            }
        }
    }
    positions
}

/// Returns the number of columns that the label and the markers of `op` need.
fn min_bar_width(op: &WitnessOp, spacing: &Spacing) -> usize {
    let mut width = display_width(&label(op)) + spacing.label_padding;
    if op.end_line.is_none() {
        width += INDETERMINATE_MARKER_CHARS;
    }
    width
}
