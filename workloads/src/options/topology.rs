//! Computes the neighbours of each node in a topology.

use crate::options::Topology;

impl Topology {
    /// Returns the adjacency list of each node, in ascending order. The relation is symmetric.
    /// Takes time quadratic in `node_count`.
    #[must_use]
    pub fn neighbours(self, node_count: usize) -> Vec<Vec<usize>> {
        let side = grid_side(node_count);
        let mut neighbours = vec![Vec::new(); node_count];
        for low in 0..node_count {
            for high in low + 1..node_count {
                if self.are_linked(low, high, side) {
                    neighbours[low].push(high);
                    neighbours[high].push(low);
                }
            }
        }
        neighbours
    }

    /// Returns whether the node `low` is a neighbour of the later node `high`.
    fn are_linked(self, low: usize, high: usize, grid_side: usize) -> bool {
        match self {
            Self::Total => true,
            Self::Line => low + 1 == high,
            Self::Grid => {
                let is_above = low + grid_side == high;
                let is_to_the_left = low + 1 == high && !high.is_multiple_of(grid_side);
                is_above || is_to_the_left
            }
            Self::Tree | Self::Tree2 => low == parent(high, 2),
            Self::Tree3 => low == parent(high, 3),
            Self::Tree4 => low == parent(high, 4),
        }
    }
}

/// Returns the side length of the smallest square grid that holds `node_count` nodes.
fn grid_side(node_count: usize) -> usize {
    (1..).find(|side| side * side >= node_count).unwrap_or(1)
}

/// Returns the parent of `node` in a complete tree with this many `children` per node.
fn parent(node: usize, children: usize) -> usize {
    (node - 1) / children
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
            for node_count in 1..30 {
                let neighbours = topology.neighbours(node_count);

                let mut reached = vec![false; node_count];
                let mut pending = vec![0];
                while let Some(node) = pending.pop() {
                    if !reached[node] {
                        reached[node] = true;
                        pending.extend(&neighbours[node]);
                    }
                }
                assert!(!reached.contains(&false), "{topology} {node_count}");

                for (node, peers) in neighbours.iter().enumerate() {
                    for &peer in peers {
                        assert!(neighbours[peer].contains(&node), "{topology} {node_count}");
                    }
                }
            }
        }
    }
}
