//! Coverage queries over the intervals in which values are definitely present.

/// A set of presence intervals that supports coverage queries.
pub(super) struct IntervalCover {
    /// The intervals, sorted by start.
    intervals: Vec<PresenceInterval>,
    /// For each prefix of `intervals`, the index of the interval that ends last.
    furthest: Vec<u32>,
}

/// An interval between two event positions, exclusive, during which a value is definitely present.
#[derive(Debug, Clone, Copy)]
pub(super) struct PresenceInterval {
    pub(super) start: u32,
    pub(super) end: u32,
    /// The index of the value in the caller's list, or `NEVER` if the interval does not belong to
    /// one specific value.
    pub(super) value_index: u32,
}

impl IntervalCover {
    /// Builds the set in `O(n log n)` time for n intervals.
    pub(super) fn new(mut intervals: Vec<PresenceInterval>) -> Self {
        intervals.sort_unstable_by_key(|interval| interval.start);

        let mut furthest = Vec::with_capacity(intervals.len());
        let mut best = 0;
        for (index, interval) in intervals.iter().enumerate() {
            if interval.end > intervals[best].end {
                best = index;
            }
            furthest.push(best as u32);
        }
        Self {
            intervals,
            furthest,
        }
    }

    /// Returns the first position in `from..until` just after which no value is present.
    ///
    /// # Errors
    ///
    /// If the whole range is covered, returns the value indices of a minimal chain of intervals
    /// that covers it, in order.
    pub(super) fn first_uncovered(&self, from: u32, until: u32) -> Result<u32, Vec<u32>> {
        let mut chain = Vec::new();
        let mut position = from;
        while position < until {
            let started_count = self
                .intervals
                .partition_point(|interval| interval.start <= position);
            if started_count == 0 {
                return Ok(position);
            }

            let furthest = &self.intervals[self.furthest[started_count - 1] as usize];
            if furthest.end <= position {
                return Ok(position);
            }
            position = furthest.end;
            chain.push(furthest.value_index);
        }
        Err(chain)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_minimal_chain_or_first_gap() {
        let interval = |start, end, value_index| PresenceInterval {
            start,
            end,
            value_index,
        };
        let cover = IntervalCover::new(vec![
            interval(2, 5, 0),
            interval(0, 3, 1),
            interval(4, 9, 2),
            interval(3, 6, 3),
            interval(9, 12, 4),
        ]);
        assert_eq!(cover.first_uncovered(1, 8), Err(vec![1, 3, 2]));
        assert_eq!(cover.first_uncovered(4, 12), Err(vec![2, 4]));
        assert_eq!(cover.first_uncovered(4, 13), Ok(12));
        assert_eq!(cover.first_uncovered(20, 21), Ok(20));
    }
}
