//! Views of the dependency graph. Each has a cycle exactly if the graph violates one isolation
//! level.
//!
//! A view has three nodes per transaction:
//!
//! - A *time* node for the instant of its invocation. These form a path, through which real-time
//!   order takes a linear number of edges.
//! - A *start* node, which stands for the whole transaction in most views.
//! - A *commit* node, which only snapshot isolation uses. A read-write edge leads from a start to a
//!   commit, and other edges from a commit to a start. A cycle therefore never has two adjacent
//!   read-write edges (Cerone and Gotsman, "Analysing Snapshot Isolation", 2016).

use petgraph::{Direction, Incoming, Outgoing};

use super::graph::{DependencyGraph, Link};
use super::transactions::{NONE, TxnId};
use crate::level::Level;

/// The index of a node in a view.
pub(super) type Node = u32;

const TIME: u32 = 0;
const START: u32 = 1;
const COMMIT: u32 = 2;
const NODES_PER_TXN: u32 = 3;

/// The data dependencies that a view includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Isolation {
    /// Write-write edges.
    Uncommitted,
    /// Also write-read edges.
    Committed,
    /// Also read-write edges, but never two in a row.
    Snapshot,
    /// All edges.
    Serializable,
}

/// The order of events that a view includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Precedence {
    None,
    Process,
    /// Real-time order, and the order within each process.
    RealTime,
}

/// The edges that a view includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Rules(pub(super) Isolation, pub(super) Precedence);

impl Rules {
    /// Returns all rules, each after those that it includes.
    pub(super) fn all() -> impl DoubleEndedIterator<Item = Self> {
        use Isolation::{Committed, Serializable, Snapshot, Uncommitted};
        let precedences = [Precedence::None, Precedence::Process, Precedence::RealTime];
        precedences.into_iter().flat_map(|precedence| {
            [Uncommitted, Committed, Snapshot, Serializable].map(|it| Self(it, precedence))
        })
    }

    /// Returns whether every cycle under `other` is also one under these rules.
    pub(super) fn includes(self, other: Self) -> bool {
        self.0 >= other.0 && self.1 >= other.1
    }

    /// Returns the isolation level that forbids cycles under these rules.
    pub(super) fn level(self) -> Level {
        use Level::{
            ReadCommitted, ReadUncommitted, Serializable, SnapshotIsolation, StrictSerializable,
            StrongReadCommitted, StrongReadUncommitted, StrongSessionReadCommitted,
            StrongSessionReadUncommitted, StrongSessionSerializable,
            StrongSessionSnapshotIsolation, StrongSnapshotIsolation,
        };
        let levels = [
            [
                ReadUncommitted,
                StrongSessionReadUncommitted,
                StrongReadUncommitted,
            ],
            [
                ReadCommitted,
                StrongSessionReadCommitted,
                StrongReadCommitted,
            ],
            [
                SnapshotIsolation,
                StrongSessionSnapshotIsolation,
                StrongSnapshotIsolation,
            ],
            [Serializable, StrongSessionSerializable, StrictSerializable],
        ];
        levels[self.0 as usize][self.1 as usize]
    }
}

/// The dependency graph under some rules.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub(super) graph: &'a DependencyGraph,
    pub(super) rules: Rules,
}

/// Returns the transaction or hub that a node belongs to.
pub(super) fn owner(node: Node) -> TxnId {
    node / NODES_PER_TXN
}

pub(super) fn start(txn: TxnId) -> Node {
    txn * NODES_PER_TXN + START
}

/// Returns the start node in place of a commit node, and any other node unchanged.
pub(super) fn unsplit(node: Node) -> Node {
    node - u32::from(node % NODES_PER_TXN == COMMIT)
}

fn time(txn: TxnId) -> Node {
    txn * NODES_PER_TXN + TIME
}

impl View<'_> {
    pub(super) fn node_count(&self) -> usize {
        self.graph.edges.node_count() * NODES_PER_TXN as usize
    }

    pub(super) fn is_hub(&self, node: Node) -> bool {
        owner(node) >= self.graph.txn_count
    }

    pub(super) fn commit(&self, txn: TxnId) -> Node {
        match self.rules.0 == Isolation::Snapshot && txn < self.graph.txn_count {
            true => txn * NODES_PER_TXN + COMMIT,
            false => start(txn),
        }
    }

    /// Calls `visit` with each successor of `node` and the edge to it.
    #[inline]
    pub(super) fn successors(&self, node: Node, visit: impl FnMut(Node, Link)) {
        self.neighbors(node, Outgoing, visit);
    }

    /// Calls `visit` with each predecessor of `node` and the edge from it.
    #[inline]
    pub(super) fn predecessors(&self, node: Node, visit: impl FnMut(Node, Link)) {
        self.neighbors(node, Incoming, visit);
    }

    #[inline(always)]
    fn neighbors(&self, node: Node, direction: Direction, mut visit: impl FnMut(Node, Link)) {
        let (txn, Rules(isolation, precedence)) = (owner(node), self.rules);
        // Returns the nodes at which a transaction's edges in `direction` start and end. These are
        // the opposite for a read-write edge.
        let ends = |txn| match direction {
            Outgoing => (self.commit(txn), start(txn)),
            Incoming => (start(txn), self.commit(txn)),
        };
        let (near, far) = ends(txn);
        if node != near && node != far {
            if node == time(txn) && precedence == Precedence::RealTime && !self.is_hub(node) {
                self.time_neighbors(txn, direction, visit);
            }
            return;
        }
        if node != near {
            visit(near, Link::Auxiliary);
        }
        for (other, link) in self.graph.neighbors(txn, direction) {
            let is_included = match link {
                Link::WriteWrite => true,
                Link::WriteWriteIfCommitted | Link::WriteRead => isolation >= Isolation::Committed,
                Link::Process | Link::RealTime => precedence >= Precedence::Process,
                Link::ReadWrite | Link::Auxiliary => isolation >= Isolation::Snapshot,
            };
            match link {
                Link::ReadWrite | Link::Auxiliary if is_included && node == far => {
                    visit(ends(other).0, link);
                }
                Link::ReadWrite | Link::Auxiliary => {}
                _ if is_included && node == near => visit(ends(other).1, link),
                _ => {}
            }
        }
        if node != near || precedence == Precedence::None || self.is_hub(node) {
            return;
        }
        let other = self.graph.session[txn as usize][usize::from(direction == Outgoing)];
        if other != NONE {
            visit(ends(other).1, Link::Process);
        }
        match (
            precedence,
            direction,
            self.graph.first_started_after[txn as usize],
        ) {
            (Precedence::RealTime, Incoming, _) => visit(time(txn), Link::Auxiliary),
            (Precedence::RealTime, Outgoing, next) if next != NONE => {
                visit(time(next), Link::RealTime);
            }
            _ => {}
        }
    }

    #[inline(always)]
    fn time_neighbors(&self, txn: TxnId, direction: Direction, mut visit: impl FnMut(Node, Link)) {
        if direction == Outgoing {
            visit(start(txn), Link::Auxiliary);
            if txn + 1 < self.graph.txn_count {
                visit(time(txn + 1), Link::Auxiliary);
            }
            return;
        }
        if txn > 0 {
            visit(time(txn - 1), Link::Auxiliary);
        }
        let mut completed = self.graph.completed_before[txn as usize][0];
        while completed != NONE {
            visit(self.commit(completed), Link::RealTime);
            completed = self.graph.completed_before[completed as usize][1];
        }
    }

    /// Returns the simplest edge from one node to another.
    pub(super) fn link(&self, from: Node, to: Node) -> Option<Link> {
        let mut best: Option<Link> = None;
        self.successors(from, |next, link| {
            if next == to {
                best = Some(best.map_or(link, |best| best.min(link)));
            }
        });
        best
    }
}
