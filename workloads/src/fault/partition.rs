//! Network partitions, represented as sets of directed links to cut. Every partition cuts at least
//! one link.

use serde::{Deserialize, Serialize};

use crate::random::RandomStream;

/// The topology of a partition. `N` identifies a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition<N> {
    /// The kind of topology.
    pub shape: PartitionShape,
    /// The two sides, of which the smaller is first, or else the one group that `shape` describes.
    pub groups: Vec<Vec<N>>,
}

impl Partition<usize> {
    /// Returns the topology in which each of `targets` is isolated.
    #[must_use]
    pub fn isolating(targets: Vec<usize>) -> Self {
        Self {
            shape: PartitionShape::Targets,
            groups: vec![targets],
        }
    }
}

/// The kind of topology of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartitionShape {
    /// Two sides, as equal as possible.
    Halves,
    /// One node is isolated from the rest.
    SingleNode,
    /// Fewer than a third of the nodes are isolated from the rest.
    Minority,
    /// The group is a ring. Every node receives from a majority, but no two from the same one.
    MajoritiesRing,
    /// Each node of the group is isolated from all other nodes.
    Targets,
}

/// The kinds of partition, each with its minimum number of nodes.
const KINDS: &[(PartitionShape, usize)] = &[
    (PartitionShape::Halves, 2),
    (PartitionShape::SingleNode, 2),
    (PartitionShape::MajoritiesRing, 3),
    (PartitionShape::Minority, 4),
];

/// A partition, and the directed links (from, to) that it cuts.
type Sampled = (Partition<usize>, Vec<(usize, usize)>);

/// Samples a partition of a random kind for a cluster of at least 2 nodes.
pub(super) fn sample(nodes: usize, random: &mut RandomStream) -> Sampled {
    let possible: Vec<PartitionShape> = KINDS
        .iter()
        .filter(|(_, min_nodes)| nodes >= *min_nodes)
        .map(|(kind, _)| *kind)
        .collect();
    let shape = random
        .choose(&possible)
        .copied()
        .unwrap_or(PartitionShape::SingleNode);
    sample_with_shape(shape, nodes, random)
}

/// Samples a partition that isolates one node from the rest.
pub(super) fn isolate_one(nodes: usize, random: &mut RandomStream) -> Sampled {
    sample_with_shape(PartitionShape::SingleNode, nodes, random)
}

fn sample_with_shape(shape: PartitionShape, nodes: usize, random: &mut RandomStream) -> Sampled {
    let mut order: Vec<usize> = (0..nodes).collect();
    random.shuffle(&mut order);
    match shape {
        PartitionShape::Halves => split_at(shape, &order, nodes / 2),
        PartitionShape::SingleNode | PartitionShape::Targets => split_at(shape, &order, 1),
        PartitionShape::Minority => split_at(shape, &order, (nodes - 1) / 3),
        PartitionShape::MajoritiesRing => majorities_ring(order),
    }
}

/// Cuts all links between the first `size` nodes of `order` and the rest.
fn split_at(shape: PartitionShape, order: &[usize], size: usize) -> Sampled {
    let mut left = order[..size].to_vec();
    let mut right = order[size..].to_vec();
    left.sort_unstable();
    right.sort_unstable();

    let mut cut = Vec::new();
    for &left_node in &left {
        for &right_node in &right {
            cut.push((left_node, right_node));
            cut.push((right_node, left_node));
        }
    }

    let groups = vec![left, right];
    (Partition { shape, groups }, cut)
}

/// Arranges the nodes in a ring, so that each receives from a bare majority: itself and its nearest
/// neighbors.
///
/// If the size of the majority is odd, a node receives from equally many nodes on each side, and
/// the partition is symmetric. Otherwise it receives from one more node on its left.
fn majorities_ring(order: Vec<usize>) -> Sampled {
    let node_count = order.len();
    let majority = node_count / 2 + 1;
    let left_senders = majority / 2;
    let right_senders = majority - 1 - left_senders;

    let mut cut = Vec::new();
    for (position, &to) in order.iter().enumerate() {
        for distance in right_senders + 1..node_count - left_senders {
            let from = order[(position + distance) % node_count];
            cut.push((from, to));
        }
    }

    let partition = Partition {
        shape: PartitionShape::MajoritiesRing,
        groups: vec![order],
    };
    (partition, cut)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Seed;

    #[test]
    fn partition_cuts_links_between_distinct_nodes() {
        for nodes in 2..=9 {
            for seed in 0..200 {
                let mut random = Seed(seed).stream("test");
                let (partition, cut) = sample(nodes, &mut random);
                assert!(!cut.is_empty(), "{nodes} nodes: {partition:?}");
                for (from, to) in cut {
                    assert_ne!(from, to);
                    assert!(from < nodes && to < nodes);
                }
            }
        }
    }

    #[test]
    fn ring_gives_each_node_a_distinct_majority() {
        for nodes in 3..=9 {
            let (_, cut) = majorities_ring((0..nodes).collect());

            let mut majorities = Vec::new();
            for to in 0..nodes {
                let senders: Vec<usize> = (0..nodes)
                    .filter(|&from| !cut.contains(&(from, to)))
                    .collect();
                assert_eq!(senders.len(), nodes / 2 + 1, "{nodes}: {senders:?}");
                assert!(!majorities.contains(&senders), "{nodes}: {senders:?}");
                majorities.push(senders);
            }
        }
    }
}
