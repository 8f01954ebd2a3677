//! Computes the neighbours of each node in a topology.

use crate::options::Topology;

impl Topology {
    /// Returns the adjacency lists of `n` nodes, each in ascending order. The relation is
    /// symmetric. Takes O(n²) time.
    #[must_use]
    pub fn neighbours(self, n: usize) -> Vec<Vec<usize>> {
        let are_linked: Box<dyn Fn(usize, usize) -> bool> = match self {
            Self::Total => Box::new(|_, _| true),
            Self::Line => Box::new(|a, b| a + 1 == b),
            Self::Grid => {
                let side = grid_side(n);
                Box::new(move |a, b| a + side == b || (a + 1 == b && b % side != 0))
            }
            Self::Tree | Self::Tree2 => parent_predicate(2),
            Self::Tree3 => parent_predicate(3),
            Self::Tree4 => parent_predicate(4),
        };
        let neighbours_of = |node: usize| {
            (0..n)
                .filter(|other| *other != node)
                .filter(|other| are_linked(node.min(*other), node.max(*other)))
                .collect()
        };
        (0..n).map(neighbours_of).collect()
    }
}

/// Returns the side length of the smallest square grid that holds `n` nodes.
fn grid_side(n: usize) -> usize {
    (1..).find(|side| side * side >= n).unwrap_or(1)
}

/// Returns a predicate for whether node `a` is the parent of node `b` in a complete tree with this
/// many children per node.
fn parent_predicate(children: usize) -> Box<dyn Fn(usize, usize) -> bool> {
    Box::new(move |a, b| (b - 1) / children == a)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grid_with_partial_last_row() {
        // 0 1 2
        // 3 4
        let expected = [vec![1, 3], vec![0, 2, 4], vec![1], vec![0, 4], vec![1, 3]];
        assert_eq!(Topology::Grid.neighbours(5), expected);
    }

    #[test]
    fn line_and_tree_neighbours() {
        assert_eq!(Topology::Line.neighbours(3), [vec![1], vec![0, 2], vec![1]]);
        let tree = Topology::Tree3.neighbours(6);
        assert_eq!(tree[0], [1, 2, 3]);
        assert_eq!(tree[1], [0, 4, 5]);
        assert_eq!(tree[5], [1]);
    }

    #[test]
    fn every_topology_is_connected_and_symmetric() {
        for topology in <Topology as strum::VariantArray>::VARIANTS {
            for n in 1..30 {
                let neighbours = topology.neighbours(n);
                let mut reached = vec![false; n];
                let mut todo = vec![0];
                while let Some(node) = todo.pop() {
                    if !std::mem::replace(&mut reached[node], true) {
                        todo.extend(&neighbours[node]);
                    }
                }
                assert!(reached.iter().all(|r| *r), "{topology} {n}");
                let is_symmetric =
                    |a: usize| neighbours[a].iter().all(|b| neighbours[*b].contains(&a));
                assert!((0..n).all(is_symmetric), "{topology} {n}");
            }
        }
    }
}
