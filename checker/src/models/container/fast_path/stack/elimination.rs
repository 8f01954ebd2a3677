//! Repeatedly removes values that block no other value from a stack history.

use std::collections::BTreeSet;

use super::coverage::{Coverage, StabbingTree};
use crate::history::NEVER;
use crate::models::container::fast_path::pairs::ValueOps;
use crate::models::container::fast_path::segments::Segments;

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
        let ends = values
            .iter()
            .flat_map(|value| [value.put_ret, value.take_call]);
        let mut elimination = Self {
            segments: Segments::from_boundaries(ends.collect()),
            unblocked_ops: vec![0; values.len()],
            removals: Vec::with_capacity(values.len()),
            empty_segments: with_order.then(BTreeSet::new),
            values,
        };
        elimination.eliminate();
        elimination
    }

    fn eliminate(&mut self) {
        let ranges: Vec<(u32, u32)> = self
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
                    let value = range_id / 2;
                    self.unblocked_ops[value as usize] += 1;
                    if self.unblocked_ops[value as usize] == 2 {
                        ready.push(value);
                    }
                }
            }
            if ready.is_empty() {
                return;
            }
            for value in ready.drain(..) {
                let (from, until) = ranges[value as usize];
                coverage.uncover(from, until);
                self.record_removal(value, from, until);
            }
        }
    }

    /// Returns the half-open range of segments in which `value` is definitely present.
    fn presence_range(&self, value: &ValueOps) -> (u32, u32) {
        let [from, until] = [value.put_ret, value.take_call].map(|end| self.segments.locate(end));
        (from as u32, until as u32)
    }

    /// Returns the inclusive ranges of segments in which `value` can be pushed and popped.
    fn push_and_pop_ranges(&self, value: &ValueOps) -> [(u32, u32); 2] {
        let (pushed, popped) = self.presence_range(value);
        let last = match value.take_ret {
            NEVER => NEVER,
            ret => ret - 1,
        };
        let [first, last] = [value.put_call, last].map(|end| self.segments.locate(end) as u32);
        [(first, pushed - 1), (popped, last)]
    }

    /// Records the removal of a value. It is pushed at the last time the stack can be empty before
    /// segment `from`, and popped at the first such time from segment `until` on.
    fn record_removal(&mut self, value: u32, from: u32, until: u32) {
        let mut removal = Removal {
            value,
            pushed_at: 0,
            popped_at: 0,
        };
        if let Some(empty) = &self.empty_segments {
            let before = empty.range(..from).next_back();
            let after = empty.range(until..).next();
            removal.pushed_at =
                before.map_or(0, |segment| self.segments.last_position(*segment as usize));
            removal.popped_at =
                after.map_or(0, |segment| self.segments.first_position(*segment as usize));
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
        let values = self.values.iter().zip(&self.unblocked_ops);
        let remaining = values.filter(|(_, count)| **count < 2);
        remaining.map(|(value, _)| **value).collect()
    }
}
