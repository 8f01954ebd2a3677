//! Suffix-minimum queries that find the value whose take completes first.

use super::pairs::TakeCompletion;
use crate::history::NEVER;

/// A Fenwick tree of values keyed by position. A query returns the earliest take completion among
/// the values at or after a position (Fenwick, *A new data structure for cumulative frequency
/// tables*, 1994).
pub(super) struct SuffixMinTree {
    /// The positions at which values can be inserted, sorted.
    positions: Vec<u32>,
    /// For each node, the earliest take completion.
    nodes: Vec<TakeCompletion>,
}

impl SuffixMinTree {
    /// Creates an empty tree that accepts values at the given positions.
    pub(super) fn new(positions: impl Iterator<Item = u32>) -> Self {
        let mut positions: Vec<u32> = positions.collect();
        positions.sort_unstable();
        let nodes = vec![TakeCompletion::NONE; positions.len() + 1];
        Self { positions, nodes }
    }

    /// Inserts the value with index `value`, whose take completes at `ret`, in `O(log n)`.
    /// `position` must be one of those passed to `new`.
    pub(super) fn insert(&mut self, position: u32, ret: u32, value: u32) {
        let take = TakeCompletion {
            position: ret,
            value_index: value,
        };
        let mut index = self.suffix_len(position);
        while let Some(node) = self.nodes.get_mut(index) {
            *node = take.min(*node);
            index += index.isolate_lowest_one();
        }
    }

    /// Returns the earliest take completion among the values at or after `position`, in
    /// `O(log n)`. Returns `None` if none of them has a completed take.
    pub(super) fn suffix_min(&self, position: u32) -> Option<TakeCompletion> {
        let mut index = self.suffix_len(position);
        let mut earliest = TakeCompletion::NONE;
        while index > 0 {
            earliest = earliest.min(self.nodes[index]);
            index -= index.isolate_lowest_one();
        }
        (earliest.position != NEVER).then_some(earliest)
    }

    /// Returns the number of positions at or after `position`.
    fn suffix_len(&self, position: u32) -> usize {
        self.positions.len() - self.positions.partition_point(|key| *key < position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_ignores_earlier_positions() {
        let mut tree = SuffixMinTree::new([7, 3, 5, 9].into_iter());
        assert!(tree.suffix_min(0).is_none());

        tree.insert(3, 10, 0);
        tree.insert(7, 20, 1);
        tree.insert(9, 30, 2);
        tree.insert(5, 25, 3);
        let first_taken = |position| tree.suffix_min(position).map(|take| take.value_index);
        assert_eq!(first_taken(0), Some(0));
        assert_eq!(first_taken(3), Some(0));
        assert_eq!(first_taken(4), Some(1));
        assert_eq!(first_taken(6), Some(1));
        assert_eq!(first_taken(7), Some(1));
        assert_eq!(first_taken(8), Some(2));
        assert_eq!(first_taken(9), Some(2));
        assert_eq!(first_taken(10), None);
    }
}
