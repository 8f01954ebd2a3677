//! Network partitions, represented as sets of directed links to cut. Every partition cuts at least
//! one link.

use workloads::event::{Partition, PartitionShape};
use workloads::random::RandomStream;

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

/// Returns the topology in which each of `targets` is isolated.
pub(super) fn isolating(targets: Vec<usize>) -> Partition<usize> {
    Partition {
        shape: PartitionShape::Targets,
        groups: vec![targets],
    }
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
    let (mut left, mut right) = (order[..size].to_vec(), order[size..].to_vec());
    left.sort_unstable();
    right.sort_unstable();
    let cut = left
        .iter()
        .flat_map(|&a| right.iter().flat_map(move |&b| [(a, b), (b, a)]))
        .collect();
    let groups = vec![left, right];
    (Partition { shape, groups }, cut)
}

/// Arranges the nodes in a ring, so that each receives from a bare majority: itself and its nearest
/// neighbors.
///
/// If the size of the majority is odd, a node receives from equally many nodes on each side, and
/// the partition is symmetric. Otherwise it receives from one more node on its left.
fn majorities_ring(order: Vec<usize>) -> Sampled {
    let n = order.len();
    let majority = n / 2 + 1;
    let left = majority / 2;
    let right = majority - 1 - left;
    let mut cut = Vec::new();
    for position in 0..n {
        for distance in right + 1..n - left {
            cut.push((order[(position + distance) % n], order[position]));
        }
    }
    let (shape, groups) = (PartitionShape::MajoritiesRing, vec![order]);
    (Partition { shape, groups }, cut)
}

/// Samples some of `nodes` nodes, in ascending order. `count` chooses their number.
pub(super) fn sample_nodes(
    nodes: usize,
    random: &mut RandomStream,
    count: impl FnOnce(&mut RandomStream) -> usize,
) -> Vec<usize> {
    let mut order = Vec::from_iter(0..nodes);
    random.shuffle(&mut order);
    order.truncate(count(random));
    order.sort_unstable();
    order
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::random::Seed;

    #[test]
    fn partition_cuts_links_between_distinct_nodes() {
        for nodes in 2..=9 {
            for seed in 0..200 {
                let mut random = Seed(seed).stream("test");
                let (partition, cut) = sample(nodes, &mut random);
                assert!(!cut.is_empty(), "{nodes} nodes: {partition:?}");
                assert!(cut.iter().all(|(a, b)| a != b && *a < nodes && *b < nodes));
            }
        }
    }

    #[test]
    fn ring_gives_each_node_a_distinct_majority() {
        for nodes in 3..=9 {
            let order: Vec<usize> = (0..nodes).collect();
            let (_, cut) = majorities_ring(order);
            let senders: Vec<Vec<usize>> = (0..nodes)
                .map(|to| {
                    (0..nodes)
                        .filter(|from| !cut.contains(&(*from, to)))
                        .collect()
                })
                .collect();
            assert!(
                senders.iter().all(|h| h.len() == nodes / 2 + 1),
                "{nodes}: {senders:?}"
            );
            assert!(
                (0..nodes).all(|i| (0..i).all(|j| senders[i] != senders[j])),
                "{nodes}: {senders:?}"
            );
        }
    }
}
