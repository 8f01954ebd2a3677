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

use checker::interface::{Function, Interface};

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
    /// The position of each event, in ascending order.
    events: Vec<u32>,
    /// The event index of the right edge. It is the index of the last event, plus one if that event
    /// is an invocation.
    end: usize,
}

impl<'a> Timeline<'a> {
    fn new(ops: &'a [WitnessOp]) -> Self {
        let selected = select_ops(ops, MAX_OPS);

        let mut events = Vec::new();
        for op in &selected {
            events.push(op.positions.start);
            if op.end_line.is_some() {
                events.push(op.positions.end);
            }
        }
        events.sort_unstable();
        events.dedup();

        // A trailing invocation needs space for its bar.
        let is_invocation =
            |position: &u32| selected.iter().any(|op| op.positions.start == *position);
        let end = if events.last().is_some_and(is_invocation) {
            events.len()
        } else {
            events.len().saturating_sub(1)
        };

        Self {
            omitted: ops.len() - selected.len(),
            ops: selected,
            end,
            events,
        }
    }

    fn event_index(&self, position: u32) -> usize {
        self.events.binary_search(&position).unwrap_or_default()
    }

    /// Returns the event indices from the invocation of `op` to its completion. An indeterminate
    /// operation extends to the next invocation of its process, or to the right edge.
    fn span(&self, op: &WitnessOp) -> Range<usize> {
        let end = match op.end_line {
            Some(_) => self.event_index(op.positions.end),
            None => self.next_invocation(op),
        };
        self.event_index(op.positions.start)..end
    }

    /// Returns the event index of the next invocation of the same process, or else the right edge.
    fn next_invocation(&self, op: &WitnessOp) -> usize {
        self.ops
            .iter()
            .find(|next| next.process == op.process && next.positions.start > op.positions.start)
            .map_or(self.end, |next| self.event_index(next.positions.start))
    }

    /// Returns the intervals during which a process held a lock. Each one runs from the completion
    /// of `acquire` to the next invocation of that process.
    fn lock_intervals(&self) -> Vec<(&'a str, Range<usize>)> {
        let mut intervals = Vec::new();
        for op in &self.ops {
            if Interface::Lock.function(&op.f) == Some(Function::Acquire)
                && !op.has_failed
                && op.end_line.is_some()
            {
                let span = self.event_index(op.positions.end)..self.next_invocation(op);
                if span.start <= span.end {
                    intervals.push((op.process.as_str(), span));
                }
            }
        }
        intervals
    }

    /// Splits the timeline into ranges of event indices that each satisfy `fits`, cutting where the
    /// fewest operations are pending.
    fn split(&self, fits: impl Fn(Range<usize>) -> bool) -> Vec<Range<usize>> {
        let mut parts = Vec::new();
        let mut start = 0;
        while start < self.end {
            let max_end = (start + 1..=self.end)
                .rfind(|end| fits(start..*end))
                .unwrap_or(start + 1);
            let end = if max_end < self.end {
                self.best_cut(start, max_end)
            } else {
                max_end
            };
            parts.push(start..end);
            start = end;
        }
        parts
    }

    /// Returns the last event with the fewest pending operations in the second half of a part.
    fn best_cut(&self, start: usize, max_end: usize) -> usize {
        let middle = start + (max_end - start).div_ceil(2);
        (middle..=max_end)
            .rev()
            .min_by_key(|event| self.pending_count(*event))
            .unwrap_or(max_end)
    }

    /// Returns the number of operations that start before `event` and end after it.
    fn pending_count(&self, event: usize) -> usize {
        self.ops
            .iter()
            .map(|op| self.span(op))
            .filter(|span| span.start < event && event < span.end)
            .count()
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
