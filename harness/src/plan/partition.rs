//! Network partitions, represented as sets of directed links to cut. Every partition cuts at least
//! one link.

use workloads::random::RandomStream;

use super::names::format_nodes;

/// The kinds of partition, each with its minimum number of nodes.
const KINDS: &[(PartitionKind, usize)] = &[
    (PartitionKind::Halves, 2),
    (PartitionKind::One, 2),
    (PartitionKind::MajoritiesRing, 3),
    (PartitionKind::Minority, 4),
];

/// The topology of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PartitionKind {
    /// Two groups, as equal as possible.
    Halves,
    /// One node isolated from the rest.
    One,
    /// Every node receives from a majority, but no two nodes receive from the same majority.
    MajoritiesRing,
    /// Fewer than a third of the nodes, isolated from the rest.
    Minority,
}

/// A partition: its description and the directed links (from, to) that are cut.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Partition {
    pub(crate) description: String,
    pub(crate) cut_links: Vec<(usize, usize)>,
}

/// Samples a partition of a random kind for the nodes `ids`, of which there must be at least 2.
pub(crate) fn sample(ids: &[String], random: &mut RandomStream) -> Partition {
    let possible: Vec<PartitionKind> = KINDS
        .iter()
        .filter(|(_, min_nodes)| ids.len() >= *min_nodes)
        .map(|(kind, _)| *kind)
        .collect();
    let kind = random
        .choose(&possible)
        .copied()
        .unwrap_or(PartitionKind::One);
    sample_with_kind(kind, ids, random)
}

/// Samples a partition that isolates one node from the rest.
pub(crate) fn isolate_one(ids: &[String], random: &mut RandomStream) -> Partition {
    sample_with_kind(PartitionKind::One, ids, random)
}

fn sample_with_kind(kind: PartitionKind, ids: &[String], random: &mut RandomStream) -> Partition {
    let nodes = ids.len();
    let mut order: Vec<usize> = (0..nodes).collect();
    random.shuffle(&mut order);
    match kind {
        PartitionKind::Halves => split_at("halves", &order, nodes / 2, ids),
        PartitionKind::One => split_at("one", &order, 1, ids),
        PartitionKind::Minority => split_at("minority", &order, (nodes - 1) / 3, ids),
        PartitionKind::MajoritiesRing => majorities_ring(&order, ids),
    }
}

/// Cuts all links between the first `size` nodes of `order` and the rest.
fn split_at(kind: &str, order: &[usize], size: usize, ids: &[String]) -> Partition {
    let (mut left, mut right) = (order[..size].to_vec(), order[size..].to_vec());
    left.sort_unstable();
    right.sort_unstable();
    let cut = left
        .iter()
        .flat_map(|&a| right.iter().flat_map(move |&b| [(a, b), (b, a)]))
        .collect();
    Partition {
        description: format!(
            "{kind}: {} | {}",
            format_nodes(&left, ids),
            format_nodes(&right, ids)
        ),
        cut_links: cut,
    }
}

/// Arranges the nodes in a ring, so that each receives from a bare majority: itself and its nearest
/// neighbors.
///
/// If the size of the majority is odd, a node receives from equally many nodes on each side, and
/// the partition is symmetric. Otherwise it receives from one more node on its left.
fn majorities_ring(order: &[usize], ids: &[String]) -> Partition {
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
    let mut cycle = order.to_vec();
    cycle.push(order[0]);
    let path: Vec<&str> = cycle.iter().map(|node| ids[*node].as_str()).collect();
    Partition {
        description: format!("majorities ring: {}", path.join(" - ")),
        cut_links: cut,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::names::default_ids;
    use workloads::random::Seed;

    #[test]
    fn partition_cuts_links_between_distinct_nodes() {
        for nodes in 2..=9 {
            for seed in 0..200 {
                let mut random = Seed(seed).stream("test");
                let partition = sample(&default_ids(nodes), &mut random);
                assert!(
                    !partition.cut_links.is_empty(),
                    "{nodes} nodes: {partition:?}"
                );
                assert!(
                    partition
                        .cut_links
                        .iter()
                        .all(|(a, b)| a != b && *a < nodes && *b < nodes)
                );
            }
        }
    }

    #[test]
    fn ring_gives_each_node_a_distinct_majority() {
        for nodes in 3..=9 {
            let order: Vec<usize> = (0..nodes).collect();
            let Partition { cut_links: cut, .. } =
                majorities_ring(&order, &vec![String::new(); nodes]);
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
