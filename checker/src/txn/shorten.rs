//! Shortens a cycle before it is explained.

use super::cycle::{Cycle, Dependency, Shape, cyclic_pairs};
use super::graph::Link;
use super::transactions::{Transactions, TxnId};

/// Skips the transactions of a cycle that only pass an order on, without changing its class. The
/// graph links only adjacent versions, but a read also misses all versions after the next one.
pub(super) fn shorten(txns: &Transactions<'_>, cycle: &Cycle) -> Cycle {
    let shape = cycle.class().shape;
    let mut edges = cycle.edges.clone();
    let first = (0..edges.len()).min_by_key(|index| start_priority(&edges[*index]));
    edges.rotate_left(first.unwrap_or(0));

    let mut short_edges: Vec<Dependency> = Vec::with_capacity(edges.len());
    for (&edge, next) in cyclic_pairs(&edges) {
        // Two adjacent read-write edges would turn any other cycle into G2-item.
        let allows_read_write = shape == Shape::G2Item || next.link != Link::ReadWrite;
        if let Some(last) = short_edges.last_mut()
            && let Some(shortcut) = merge(*last, edge, allows_read_write)
            && txns.find_reason(shortcut).is_some()
        {
            *last = shortcut;
        } else {
            short_edges.push(edge);
        }
    }
    Cycle { edges: short_edges }
}

/// Ranks an edge as the start of an explanation. The lowest rank is the best.
fn start_priority(edge: &Dependency) -> (u8, TxnId) {
    let link_rank = match edge.link {
        Link::ReadWrite => 0,
        Link::WriteWrite => 1,
        _ => 2,
    };
    (link_rank, edge.from)
}

/// Returns the edge that could replace two consecutive edges, judging by their kinds.
fn merge(first: Dependency, second: Dependency, allows_read_write: bool) -> Option<Dependency> {
    use Link::{Process, ReadWrite, RealTime, WriteRead, WriteWrite};

    if first.from == second.to || first.assumption.is_some() || second.assumption.is_some() {
        return None;
    }

    let link = match (first.link, second.link) {
        (ReadWrite, WriteWrite) if allows_read_write => ReadWrite,
        (WriteWrite, WriteWrite | WriteRead) | (Process, Process) => second.link,
        (Process | RealTime, Process | RealTime) => RealTime,
        _ => return None,
    };
    Some(Dependency::new(first.from, link, second.to))
}
