//! Answers in constant time whether a path leads from one node to another.
//!
//! Each session is a path, so a vector clock describes all ancestors of a node (Jagadish, "A
//! Compression Technique to Materialize Transitive Closure", 1990).

use crate::txn::graph::Sessions;
use crate::txn::order::IncrementalOrder;
use crate::txn::view::{Node, is_time, owner};

/// The transitive closure of the known and assumed edges at one moment.
pub(super) struct Reachability<'a> {
    sessions: &'a Sessions,
    /// For each node and session, the bound below which the session's nodes reach the node.
    clocks: Vec<Node>,
}

impl<'a> Reachability<'a> {
    /// Takes `O(k m)` for k sessions and m edges. The view must include session order.
    pub(super) fn new(order: &IncrementalOrder<'_>, sessions: &'a Sessions) -> Self {
        let width = sessions.count;
        let mut clocks = vec![0; width * order.nodes().len()];
        let mut clock = vec![0; width];
        for &node in order.nodes() {
            clock.fill(0);
            order.predecessors(node, |predecessor| {
                let other_clock = &clocks[predecessor as usize * width..];
                for (entry, other) in clock.iter_mut().zip(other_clock) {
                    *entry = (*entry).max(*other);
                }
            });
            if !is_time(node)
                && let Some(session) = sessions.get(owner(node))
            {
                clock[session] = node + 1;
            }
            clocks[node as usize * width..][..width].copy_from_slice(&clock);
        }
        Self { sessions, clocks }
    }

    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.clocks[..])
    }

    /// Returns whether a path, which may be empty, leads from a start or commit node to another.
    /// Overlooks the paths from transactions that may not have committed.
    pub(super) fn reaches(&self, from: Node, to: Node) -> bool {
        match self.sessions.get(owner(from)) {
            Some(session) => from < self.clocks[to as usize * self.sessions.count + session],
            None => from == to,
        }
    }
}
