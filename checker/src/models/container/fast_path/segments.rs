//! Coordinate compression: splits time into segments at the endpoints of intervals.

use super::pairs::ValueOps;

/// A partition of time into consecutive segments. A set of n boundaries gives n + 1 segments.
pub(super) struct Segments {
    /// The boundaries between segments, sorted and distinct.
    boundaries: Vec<u32>,
}

impl Segments {
    /// Splits time at both ends of the presence interval of each of `values`.
    pub(super) fn from_presence_intervals<'a>(values: impl Iterator<Item = &'a ValueOps>) -> Self {
        let mut boundaries: Vec<u32> = values
            .flat_map(|value| [value.put_ret, value.take_call])
            .collect();
        boundaries.sort_unstable();
        boundaries.dedup();
        Self { boundaries }
    }

    /// Returns the number of segments.
    pub(super) fn count(&self) -> usize {
        self.boundaries.len() + 1
    }

    /// Returns the index of the segment that contains the instant just after `position`.
    pub(super) fn locate(&self, position: u32) -> usize {
        self.boundaries.partition_point(|end| *end <= position)
    }

    /// Returns the first position of `segment`. The segment starts just after it.
    pub(super) fn first_position(&self, segment: usize) -> u32 {
        if segment == 0 {
            0
        } else {
            self.boundaries[segment - 1]
        }
    }

    /// Returns the last position of `segment`. Panics for the final segment, which is unbounded.
    pub(super) fn last_position(&self, segment: usize) -> u32 {
        self.boundaries[segment] - 1
    }
}
