//! Repeatedly removes values that block no other value from a stack history.

use std::collections::BTreeSet;
use std::ops::Range;

use super::coverage::{Coverage, StabbingTree};
use crate::history::NEVER;
use crate::models::container::fast_path::pairs::ValueOps;
use crate::models::container::fast_path::segments::Segments;

/// The number of operations on each value: a push and a pop.
const OPS_PER_VALUE: u8 = 2;

/// The state and result of eliminating values from a stack history.
pub(super) struct Elimination<'a> {
    /// The values that are definitely present for some interval. The other values cannot block
    /// anything.
    values: Vec<&'a ValueOps>,
    segments: Segments,
    /// For each value, how many of its two operations (push and pop) can take effect at the bottom
    /// of the stack.
    unblocked_ops: Vec<u8>,
    /// The removed values, in order of removal.
    removals: Vec<Removal>,
    /// The segments in which the stack can be empty. Tracked only if a linearization is requested.
    empty_segments: Option<BTreeSet<u32>>,
}

/// A value that was eliminated, with the positions after which it is pushed and popped.
pub(super) struct Removal {
    /// The index to pass to `Elimination::value`.
    pub(super) value: u32,
    pub(super) pushed_at: u32,
    pub(super) popped_at: u32,
}

impl<'a> Elimination<'a> {
    /// Eliminates as many of `values` as possible. Records push and pop positions only if
    /// `with_order` is set.
    pub(super) fn run(values: &'a [ValueOps], with_order: bool) -> Self {
        let values: Vec<&ValueOps> = values
            .iter()
            .filter(|value| value.has_presence_interval())
            .collect();
        let mut elimination = Self {
            segments: Segments::from_presence_intervals(values.iter().copied()),
            unblocked_ops: vec![0; values.len()],
            removals: Vec::with_capacity(values.len()),
            empty_segments: with_order.then(BTreeSet::new),
            values,
        };
        elimination.eliminate();
        elimination
    }

    fn eliminate(&mut self) {
        let ranges: Vec<Range<u32>> = self
            .values
            .iter()
            .map(|value| self.presence_range(value))
            .collect();
        let mut coverage = Coverage::new(self.segments.count(), &ranges);
        let mut blocked_ops = StabbingTree::new(
            self.values
                .iter()
                .flat_map(|value| self.push_and_pop_ranges(value)),
        );

        let mut ready: Vec<u32> = Vec::new();
        loop {
            while let Some(segment) = coverage.pop_uncovered() {
                if let Some(empty) = &mut self.empty_segments {
                    empty.insert(segment);
                }
                while let Some(range_id) = blocked_ops.pop_containing(segment) {
                    let value = range_id / u32::from(OPS_PER_VALUE);
                    self.unblocked_ops[value as usize] += 1;
                    if self.unblocked_ops[value as usize] == OPS_PER_VALUE {
                        ready.push(value);
                    }
                }
            }

            if ready.is_empty() {
                return;
            }
            for value in ready.drain(..) {
                let presence = &ranges[value as usize];
                coverage.uncover(presence);
                self.record_removal(value, presence);
            }
        }
    }

    /// Returns the half-open range of segments in which `value` is definitely present.
    fn presence_range(&self, value: &ValueOps) -> Range<u32> {
        let start = self.segments.locate(value.put_ret) as u32;
        let end = self.segments.locate(value.take_call) as u32;
        start..end
    }

    /// Returns the ranges of segments in which `value` can be pushed and popped.
    fn push_and_pop_ranges(&self, value: &ValueOps) -> [Range<u32>; 2] {
        let presence = self.presence_range(value);
        let latest_pop = match value.take_ret {
            NEVER => NEVER,
            ret => ret - 1,
        };
        let push_start = self.segments.locate(value.put_call) as u32;
        let pop_end = self.segments.locate(latest_pop) as u32 + 1;
        [push_start..presence.start, presence.end..pop_end]
    }

    /// Records the removal of a value. It is pushed at the last time the stack can be empty before
    /// the segments of its `presence`, and popped at the first such time after them.
    fn record_removal(&mut self, value: u32, presence: &Range<u32>) {
        let mut removal = Removal {
            value,
            pushed_at: 0,
            popped_at: 0,
        };
        if let Some(empty) = &self.empty_segments {
            if let Some(&segment) = empty.range(..presence.start).next_back() {
                removal.pushed_at = self.segments.last_position(segment as usize);
            }
            if let Some(&segment) = empty.range(presence.end..).next() {
                removal.popped_at = self.segments.first_position(segment as usize);
            }
        }
        self.removals.push(removal);
    }

    /// Returns the value that a `Removal` refers to by `index`.
    pub(super) fn value(&self, index: u32) -> &'a ValueOps {
        self.values[index as usize]
    }

    /// Returns the removed values, in order of removal.
    pub(super) fn removals(&self) -> &[Removal] {
        &self.removals
    }

    /// Returns the values that could not be removed because they block each other.
    pub(super) fn remaining(&self) -> Vec<ValueOps> {
        self.values
            .iter()
            .zip(&self.unblocked_ops)
            .filter(|(_, count)| **count < OPS_PER_VALUE)
            .map(|(value, _)| **value)
            .collect()
    }
}
