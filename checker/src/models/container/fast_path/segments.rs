//! Coordinate compression: splits time into segments at the endpoints of intervals.

/// A partition of time into consecutive segments. A set of n boundaries gives n + 1 segments.
pub(super) struct Segments {
    /// The boundaries between segments, sorted and distinct.
    boundaries: Vec<u32>,
}

impl Segments {
    /// Splits time at `positions`, which may be unsorted and contain duplicates.
    pub(super) fn from_boundaries(mut positions: Vec<u32>) -> Self {
        positions.sort_unstable();
        positions.dedup();
        Self {
            boundaries: positions,
        }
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
        segment
            .checked_sub(1)
            .map_or(0, |before| self.boundaries[before])
    }

    /// Returns the last position of `segment`. Panics for the final segment, which is unbounded.
    pub(super) fn last_position(&self, segment: usize) -> u32 {
        self.boundaries[segment] - 1
    }
}
