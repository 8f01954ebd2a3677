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
pub(super) struct Rules {
    pub(super) isolation: Isolation,
    pub(super) precedence: Precedence,
}

impl Rules {
    /// Creates the rules that include both kinds of edges.
    pub(super) const fn new(isolation: Isolation, precedence: Precedence) -> Self {
        Self {
            isolation,
            precedence,
        }
    }

    /// Returns all rules, each after those that it includes.
    pub(super) fn all() -> impl DoubleEndedIterator<Item = Self> {
        use Isolation::{Committed, Serializable, Snapshot, Uncommitted};

        let isolations = [Uncommitted, Committed, Snapshot, Serializable];
        let precedences = [Precedence::None, Precedence::Process, Precedence::RealTime];
        precedences.into_iter().flat_map(move |precedence| {
            isolations.map(|isolation| Self::new(isolation, precedence))
        })
    }

    /// Returns whether every cycle under `other` is also one under these rules.
    pub(super) fn includes(self, other: Self) -> bool {
        self.isolation >= other.isolation && self.precedence >= other.precedence
    }

    /// Returns the isolation level that forbids cycles under these rules.
    pub(super) fn level(self) -> Level {
        use Isolation::{Committed, Serializable, Snapshot, Uncommitted};

        match (self.isolation, self.precedence) {
            (Uncommitted, Precedence::None) => Level::ReadUncommitted,
            (Uncommitted, Precedence::Process) => Level::StrongSessionReadUncommitted,
            (Uncommitted, Precedence::RealTime) => Level::StrongReadUncommitted,
            (Committed, Precedence::None) => Level::ReadCommitted,
            (Committed, Precedence::Process) => Level::StrongSessionReadCommitted,
            (Committed, Precedence::RealTime) => Level::StrongReadCommitted,
            (Snapshot, Precedence::None) => Level::SnapshotIsolation,
            (Snapshot, Precedence::Process) => Level::StrongSessionSnapshotIsolation,
            (Snapshot, Precedence::RealTime) => Level::StrongSnapshotIsolation,
            (Serializable, Precedence::None) => Level::Serializable,
            (Serializable, Precedence::Process) => Level::StrongSessionSerializable,
            (Serializable, Precedence::RealTime) => Level::StrictSerializable,
        }
    }

    /// Returns whether the view has the edges of this kind that the graph stores explicitly.
    #[inline(always)]
    fn includes_link(self, link: Link) -> bool {
        match link {
            Link::WriteWrite => true,
            Link::WriteWriteIfCommitted | Link::WriteRead => self.isolation >= Isolation::Committed,
            Link::Process | Link::RealTime => self.precedence >= Precedence::Process,
            Link::ReadWrite | Link::Auxiliary => self.isolation >= Isolation::Snapshot,
        }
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
    if node % NODES_PER_TXN == COMMIT {
        node - COMMIT + START
    } else {
        node
    }
}

pub(super) fn is_time(node: Node) -> bool {
    node % NODES_PER_TXN == TIME
}

fn time(txn: TxnId) -> Node {
    txn * NODES_PER_TXN + TIME
}

impl View<'_> {
    pub(super) fn node_count(&self) -> usize {
        self.graph.node_count() * NODES_PER_TXN as usize
    }

    pub(super) fn is_hub(&self, node: Node) -> bool {
        owner(node) >= self.graph.txn_count
    }

    /// Returns the commit node of a transaction, or its start node if the view uses no commit node.
    pub(super) fn commit(&self, txn: TxnId) -> Node {
        if self.rules.isolation == Isolation::Snapshot && txn < self.graph.txn_count {
            txn * NODES_PER_TXN + COMMIT
        } else {
            start(txn)
        }
    }

    /// Returns the node at which a traversal in `direction` enters a transaction.
    #[inline(always)]
    fn entry(&self, txn: TxnId, direction: Direction) -> Node {
        match direction {
            Outgoing => start(txn),
            Incoming => self.commit(txn),
        }
    }

    /// Returns the node at which a traversal in `direction` leaves a transaction.
    #[inline(always)]
    fn exit(&self, txn: TxnId, direction: Direction) -> Node {
        match direction {
            Outgoing => self.commit(txn),
            Incoming => start(txn),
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
        let rules = self.rules;
        let txn = owner(node);
        let entry = self.entry(txn, direction);
        let exit = self.exit(txn, direction);
        if node != exit && node != entry {
            if node == time(txn) && rules.precedence == Precedence::RealTime && !self.is_hub(node) {
                self.time_neighbors(txn, direction, visit);
            }
            return;
        }

        if node != exit {
            visit(exit, Link::Auxiliary);
        }

        for (other, link) in self.graph.neighbors(txn, direction) {
            if !rules.includes_link(link) {
                continue;
            }
            if matches!(link, Link::ReadWrite | Link::Auxiliary) {
                // Unlike all other edges, these lead from an entry to an exit.
                if node == entry {
                    visit(self.exit(other, direction), link);
                }
            } else if node == exit {
                visit(self.entry(other, direction), link);
            }
        }

        if node == exit && rules.precedence != Precedence::None && !self.is_hub(node) {
            self.precedence_neighbors(txn, direction, visit);
        }
    }

    /// Visits the neighbors of a transaction in session order and real-time order.
    #[inline(always)]
    fn precedence_neighbors(
        &self,
        txn: TxnId,
        direction: Direction,
        mut visit: impl FnMut(Node, Link),
    ) {
        let session = &self.graph.session[txn as usize];
        let neighbor = match direction {
            Outgoing => session.next,
            Incoming => session.previous,
        };
        if neighbor != NONE {
            visit(self.entry(neighbor, direction), Link::Process);
        }

        if self.rules.precedence != Precedence::RealTime {
            return;
        }
        match direction {
            Incoming => visit(time(txn), Link::Auxiliary),
            Outgoing => {
                let next = self.graph.first_started_after[txn as usize];
                if next != NONE {
                    visit(time(next), Link::RealTime);
                }
            }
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
        let mut completed = self.graph.completed_before[txn as usize].head;
        while completed != NONE {
            visit(self.commit(completed), Link::RealTime);
            completed = self.graph.completed_before[completed as usize].next;
        }
    }

    /// Returns the simplest edge from one node to another.
    pub(super) fn link(&self, from: Node, to: Node) -> Option<Link> {
        let mut simplest: Option<Link> = None;
        self.successors(from, |next, link| {
            if next == to && simplest.is_none_or(|simplest| link < simplest) {
                simplest = Some(link);
            }
        });
        simplest
    }
}
