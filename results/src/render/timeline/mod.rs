//! The timeline of operations: one row per process, events in the order of the history. Distances
//! only show that order, so that every label has room.

mod layout;
mod picture;
mod svg;
#[cfg(test)]
mod tests;

pub(super) use picture::picture;
pub(super) use svg::svg;

use std::ops::Range;

use super::text::width_of;
use crate::document::CheckedOp;
use layout::{Bar, Layout, Units};

/// Maximum number of operations drawn: those that the explanation mentions, then the last others.
const MAX_OPS: usize = 24;

/// Maximum length of the operation in a label, in characters.
const MAX_LABEL: usize = 28;

/// The operations drawn, and their events (invocations and completions), numbered from 0.
struct Timeline<'a> {
    ops: Vec<&'a CheckedOp>,
    /// Number of operations that are not drawn.
    left_out: usize,
    /// The line of each event in the history.
    events: Vec<u32>,
    /// The right end: the last event, or one more if that is an invocation.
    last: usize,
}

impl<'a> Timeline<'a> {
    fn of(ops: &'a [CheckedOp]) -> Self {
        let drawn = drawn(ops);
        let lines = |op: &&CheckedOp| std::iter::once(op.line).chain(op.end_line);
        let mut events: Vec<u32> = drawn.iter().flat_map(lines).collect();
        events.sort_unstable();
        events.dedup();
        // An invocation at the end needs room behind it.
        let is_invocation = |line: &u32| drawn.iter().any(|op| op.line == *line);
        let ends_open = events.last().is_some_and(is_invocation);
        Self {
            left_out: ops.len() - drawn.len(),
            ops: drawn,
            last: (events.len() + usize::from(ends_open)).saturating_sub(1),
            events,
        }
    }

    fn number(&self, line: u32) -> usize {
        self.events.binary_search(&line).unwrap_or_default()
    }

    /// The events of invocation and completion. An indeterminate operation extends to the next
    /// invocation of its process, or to the right end.
    fn span(&self, op: &CheckedOp) -> Range<usize> {
        let next = || {
            self.next(op)
                .map_or(self.last, |next| self.number(next.line))
        };
        let end = op.end_line.map_or_else(next, |line| self.number(line));
        self.number(op.line)..end
    }

    /// The next operation of the same process.
    fn next(&self, op: &CheckedOp) -> Option<&CheckedOp> {
        let mut ops = self.ops.iter().copied();
        ops.find(|next| next.process == op.process && next.line > op.line)
    }

    /// The processes that held a lock, each with the interval: from the completion of its `acquire`
    /// to its next invocation.
    fn holds(&self) -> impl Iterator<Item = (&'a str, Range<usize>)> {
        let acquired = |op: &CheckedOp| op.op.starts_with("acquire") && !op.has_failed;
        self.ops.iter().filter_map(move |op| {
            let from = self.number(op.end_line.filter(|_| acquired(op))?);
            let next = self.next(op);
            let to = next.map_or(self.last, |next| self.number(next.line));
            Some((op.process.as_str(), from..to))
        })
    }

    /// Splits a timeline that is too wide into parts, where the fewest operations are open.
    fn parts(&self, fits: impl Fn(Range<usize>) -> bool) -> Vec<Range<usize>> {
        let open = |at: usize| {
            let spans = self.ops.iter().map(|op| self.span(op));
            spans
                .filter(|span| span.start < at && at < span.end)
                .count()
        };
        let mut parts = Vec::new();
        let mut from = 0;
        while from < self.last {
            let most = (from + 1..=self.last).rfind(|to| fits(from..*to));
            let most = most.unwrap_or(from + 1);
            let half = from + (most - from).div_ceil(2);
            let to = (half..=most).min_by_key(|to| (open(*to), most - to));
            let to = to.filter(|_| most < self.last).unwrap_or(most);
            parts.push(from..to);
            from = to;
        }
        parts
    }
}

fn drawn(ops: &[CheckedOp]) -> Vec<&CheckedOp> {
    let explained = ops.iter().filter(|op| op.is_told).count();
    let mut room = MAX_OPS.saturating_sub(explained);
    let mut drawn: Vec<&CheckedOp> = ops
        .iter()
        .rev()
        .filter(|op| {
            let is_drawn = op.is_told || room > 0;
            room -= usize::from(!op.is_told && room > 0);
            is_drawn
        })
        .take(MAX_OPS)
        .collect();
    drawn.reverse();
    drawn
}

/// Labels a bar with the name that sentences and tables use for the operation: `op 5: read 1`.
fn label(op: &CheckedOp) -> String {
    match op.op.char_indices().nth(MAX_LABEL) {
        Some((end, _)) => format!("op {}: {}…", op.line, &op.op[..end]),
        None => format!("op {}: {}", op.line, op.op),
    }
}
