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
        intervals.sort_unstable_by_key(|cover| cover.start);
        let mut best = 0;
        let furthest = (0..intervals.len()).map(|at| {
            if intervals[at].end > intervals[best].end {
                best = at;
            }
            best as u32
        });
        let furthest = furthest.collect();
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
        let mut covered = from;
        while covered < until {
            let started = self.intervals.partition_point(|c| c.start <= covered);
            let furthest = started.checked_sub(1).map(|last| {
                let furthest = self.furthest[last] as usize;
                &self.intervals[furthest]
            });
            match furthest {
                Some(cover) if cover.end > covered => {
                    covered = cover.end;
                    chain.push(cover.value_index);
                }
                _ => return Ok(covered),
            }
        }
        Err(chain)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_minimal_chain_or_first_gap() {
        let cover = |(from, until, value_index)| PresenceInterval {
            start: from,
            end: until,
            value_index,
        };
        let covers = [(2, 5, 0), (0, 3, 1), (4, 9, 2), (3, 6, 3), (9, 12, 4)];
        let covers = IntervalCover::new(covers.map(cover).to_vec());
        assert_eq!(covers.first_uncovered(1, 8), Err(vec![1, 3, 2]));
        assert_eq!(covers.first_uncovered(4, 12), Err(vec![2, 4]));
        assert_eq!(covers.first_uncovered(4, 13), Ok(12));
        assert_eq!(covers.first_uncovered(20, 21), Ok(20));
    }
}
