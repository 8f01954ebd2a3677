//! Draws a timeline of operations, with one row per process.
//!
//! The horizontal axis shows the order of events in the history. It is not to scale: events are
//! spaced so that every label fits.

mod ascii;
mod layout;
#[cfg(test)]
mod tests;

pub(super) use ascii::render_ascii;

use std::ops::Range;

use super::text::display_width;
use crate::document::WitnessOp;
use crate::quote::escape_and_truncate_end;
use crate::render::messages::select_ops;
use layout::{Bar, Layout, Spacing};

/// Maximum number of operations drawn. Those that the explanation mentions have priority, followed
/// by the most recent ones.
const MAX_OPS: usize = 24;

/// Maximum length of the operation text in a label.
const MAX_LABEL_CHARS: usize = 29;

/// The operations to draw and their events (invocations and completions), which are indexed from 0.
struct Timeline<'a> {
    ops: Vec<&'a WitnessOp>,
    /// Number of operations that are not drawn.
    omitted: usize,
    /// The history line number of each event, in ascending order.
    events: Vec<u32>,
    /// The event index of the right edge. It is the index of the last event, plus one if that event
    /// is an invocation.
    end: usize,
}

impl<'a> Timeline<'a> {
    fn new(ops: &'a [WitnessOp]) -> Self {
        let selected = select_ops(ops, MAX_OPS);
        let lines = |op: &&WitnessOp| std::iter::once(op.line).chain(op.end_line);
        let mut events: Vec<u32> = selected.iter().flat_map(lines).collect();
        events.sort_unstable();
        events.dedup();
        // A trailing invocation needs space for its bar.
        let is_invocation = |line: &u32| selected.iter().any(|op| op.line == *line);
        let ends_with_invocation = events.last().is_some_and(is_invocation);
        Self {
            omitted: ops.len() - selected.len(),
            ops: selected,
            end: (events.len() + usize::from(ends_with_invocation)).saturating_sub(1),
            events,
        }
    }

    fn event_index(&self, line: u32) -> usize {
        self.events.binary_search(&line).unwrap_or_default()
    }

    /// Returns the event indices from the invocation of `op` to its completion. An indeterminate
    /// operation extends to the next invocation of its process, or to the right edge.
    fn span(&self, op: &WitnessOp) -> Range<usize> {
        let next = || {
            self.next_op(op)
                .map_or(self.end, |next| self.event_index(next.line))
        };
        let end = op.end_line.map_or_else(next, |line| self.event_index(line));
        self.event_index(op.line)..end
    }

    /// Returns the next operation of the same process.
    fn next_op(&self, op: &WitnessOp) -> Option<&WitnessOp> {
        let mut ops = self.ops.iter().copied();
        ops.find(|next| next.process == op.process && next.line > op.line)
    }

    /// Returns the intervals during which a process held a lock. Each one runs from the completion
    /// of `acquire` to the next invocation of that process.
    fn lock_intervals(&self) -> impl Iterator<Item = (&'a str, Range<usize>)> {
        let acquired = |op: &WitnessOp| op.f == "acquire" && !op.has_failed;
        self.ops.iter().filter_map(move |op| {
            let from = self.event_index(op.end_line.filter(|_| acquired(op))?);
            let next = self.next_op(op);
            let to = next.map_or(self.end, |next| self.event_index(next.line));
            Some((op.process.as_str(), from..to))
        })
    }

    /// Splits the timeline into ranges of event indices that each satisfy `fits`, cutting where the
    /// fewest operations are pending.
    fn split(&self, fits: impl Fn(Range<usize>) -> bool) -> Vec<Range<usize>> {
        let pending_at = |at: usize| {
            let spans = self.ops.iter().map(|op| self.span(op));
            spans
                .filter(|span| span.start < at && at < span.end)
                .count()
        };
        let mut parts = Vec::new();
        let mut from = 0;
        while from < self.end {
            let max_end = (from + 1..=self.end).rfind(|to| fits(from..*to));
            let max_end = max_end.unwrap_or(from + 1);
            let half = from + (max_end - from).div_ceil(2);
            let to = (half..=max_end).min_by_key(|to| (pending_at(*to), max_end - to));
            let to = to.filter(|_| max_end < self.end).unwrap_or(max_end);
            parts.push(from..to);
            from = to;
        }
        parts
    }
}

/// Returns the label of a bar, such as `op 5: read 1`. Explanations and tables use the same
/// operation number.
fn label(op: &WitnessOp) -> String {
    format!(
        "op {}: {}",
        op.line,
        escape_and_truncate_end(&op.op, MAX_LABEL_CHARS)
    )
}
