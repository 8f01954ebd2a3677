//! Suffix-minimum queries that find the value whose take completes first.

use crate::history::NEVER;

/// A Fenwick tree of values keyed by position. A query returns the earliest take completion among
/// the values at or after a position (Fenwick, *A new data structure for cumulative frequency
/// tables*, 1994).
pub(super) struct SuffixMinTree {
    /// The positions at which values can be inserted, sorted.
    positions: Vec<u32>,
    /// For each node, the earliest take completion and the index of its value.
    nodes: Vec<(u32, u32)>,
}

impl SuffixMinTree {
    /// Creates an empty tree that accepts values at the given positions.
    pub(super) fn new(positions: impl Iterator<Item = u32>) -> Self {
        let mut positions: Vec<u32> = positions.collect();
        positions.sort_unstable();
        let nodes = vec![(NEVER, NEVER); positions.len() + 1];
        Self { positions, nodes }
    }

    /// Inserts the value with index `value`, whose take completes at `ret`, in `O(log n)`.
    /// `position` must be one of those passed to `new`.
    pub(super) fn insert(&mut self, position: u32, ret: u32, value: u32) {
        let mut at = self.suffix_len(position);
        while let Some(node) = self.nodes.get_mut(at) {
            *node = (*node).min((ret, value));
            at += at & at.wrapping_neg();
        }
    }

    /// Returns the earliest take completion among the values at or after `position`, and the index
    /// of that value, in `O(log n)`. Returns `None` if none of them has a completed take.
    pub(super) fn suffix_min(&self, position: u32) -> Option<(u32, u32)> {
        let mut at = self.suffix_len(position);
        let mut first = (NEVER, NEVER);
        while at > 0 {
            first = first.min(self.nodes[at]);
            at &= at - 1;
        }
        (first.0 != NEVER).then_some(first)
    }

    /// Returns the number of positions at or after `position`.
    fn suffix_len(&self, position: u32) -> usize {
        self.positions.len() - self.positions.partition_point(|at| *at < position)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn query_ignores_earlier_positions() {
        let mut tree = SuffixMinTree::new([7, 3, 5, 9].into_iter());
        assert_eq!(tree.suffix_min(0), None);
        tree.insert(3, 10, 0);
        tree.insert(7, 20, 1);
        tree.insert(9, 30, 2);
        tree.insert(5, 25, 3);
        let first = [0, 3, 4, 6, 7, 8, 9, 10].map(|at| tree.suffix_min(at).map(|(_, value)| value));
        let expected = [
            Some(0),
            Some(0),
            Some(1),
            Some(1),
            Some(1),
            Some(2),
            Some(2),
            None,
        ];
        assert_eq!(first, expected);
    }
}
