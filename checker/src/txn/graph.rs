//! The dependency graph (Adya, 1999), restricted to the edges that hold for every version order.
//!
//! Session and real-time order would double its size, so they are stored as indices instead.

use petgraph::graph::{DiGraph, NodeIndex};

use super::transactions::{NONE, Transactions, TxnId};
use super::versions::{Chain, VersionOrder, precedes_other_chains};
use crate::history::{EventKind, Val};
use crate::report::Relation;

/// The kind of an edge. If two nodes have several edges, an explanation uses the first kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Link {
    /// An edge that leaves an auxiliary node, or leads from a transaction's start to its commit.
    Auxiliary,
    WriteWrite,
    /// A write-write dependency that involves an indeterminate transaction. Under read uncommitted,
    /// that transaction may have aborted although its write was observed.
    WriteWriteIfCommitted,
    WriteRead,
    Process,
    RealTime,
    ReadWrite,
}

impl Link {
    pub(super) fn relation(self) -> Option<Relation> {
        Some(match self {
            Self::Auxiliary => return None,
            Self::WriteWrite | Self::WriteWriteIfCommitted => Relation::WriteWrite,
            Self::WriteRead => Relation::WriteRead,
            Self::Process => Relation::Process,
            Self::RealTime => Relation::RealTime,
            Self::ReadWrite => Relation::ReadWrite,
        })
    }
}

/// The dependencies between the committed transactions.
pub(super) struct DependencyGraph {
    /// A node for each transaction, followed by the hubs. A hub stands for the read-write edges
    /// from the readers of a key's last known version to all later writers, of which there can be
    /// quadratically many.
    pub(super) edges: DiGraph<(), Link>,
    pub(super) txn_count: u32,
    /// For each transaction that completed with `ok`, the previous and next one of its process.
    pub(super) session: Vec<[TxnId; 2]>,
    /// For each transaction, the first one that started after it completed.
    pub(super) first_started_after: Vec<TxnId>,
    /// The inverse of `first_started_after`, as linked lists: the head of each transaction's list,
    /// and its successor in the list that contains it.
    pub(super) completed_before: Vec<[TxnId; 2]>,
    /// The number of register versions that commit timestamps place directly after another.
    pub(super) timestamp_edges: usize,
}

impl DependencyGraph {
    /// Builds the graph in `O(n log n)` for n micro-operations. It has at most two edges for each.
    pub(super) fn new(txns: &Transactions<'_>, versions: &VersionOrder) -> Self {
        let count = txns.len() as usize;
        let mut graph = Self {
            edges: DiGraph::with_capacity(count, txns.writes.len() + 3 * txns.reads.len()),
            txn_count: txns.len(),
            session: vec![[NONE; 2]; count],
            first_started_after: vec![NONE; count],
            completed_before: vec![[NONE; 2]; count],
            timestamp_edges: 0,
        };
        (0..count).for_each(|_| _ = graph.edges.add_node(()));
        graph.add_reads(txns, versions);
        for key in 0..txns.keys.len() as u32 {
            match txns.is_list_append {
                true => graph.add_append_order(key, txns),
                false => graph.add_commit_order(key, txns),
            }
        }
        graph.add_sessions_and_real_time(txns);
        graph
    }

    fn add(&mut self, from: TxnId, link: Link, to: TxnId) {
        if from != to {
            self.edges.add_edge(from.into(), to.into(), link);
        }
    }

    fn add_reads(&mut self, txns: &Transactions<'_>, versions: &VersionOrder) {
        let mut hubs = vec![None; txns.keys.len()];
        for read in &txns.reads {
            if let Some(writer) = txns.committed_writer(read.version) {
                self.add(writer, Link::WriteRead, read.txn);
            }
            if let Some(writer) = versions.next_writer(*read, txns) {
                self.add(read.txn, Link::ReadWrite, writer);
            }
            let others = &versions.keys[read.key as usize].others;
            if others.is_empty() || !precedes_other_chains(*read, txns) {
                continue;
            }
            let (hub, writers) =
                hubs[read.key as usize].get_or_insert_with(|| self.add_hub(others, txns));
            // A reader that is also among the later writers has lost an update. Its edge to the
            // hub would be a dependency on itself.
            if writers.binary_search(&read.txn).is_err() {
                self.add(read.txn, Link::ReadWrite, *hub);
            }
        }
    }

    /// Adds a hub with an edge to the first writer of each chain. Returns it with those writers, in
    /// ascending order.
    fn add_hub(&mut self, chains: &[Chain], txns: &Transactions<'_>) -> (u32, Vec<TxnId>) {
        let hub = self.edges.add_node(()).index() as u32;
        let mut writers: Vec<TxnId> = chains.iter().map(|it| txns.write(it.first).txn).collect();
        writers.sort_unstable();
        for writer in &writers {
            self.add(hub, Link::Auxiliary, *writer);
        }
        (hub, writers)
    }

    /// Adds the write-write edges of a list. The appends that nobody read follow all others.
    fn add_append_order(&mut self, key: u32, txns: &Transactions<'_>) {
        let order = &txns.lists[key as usize].order;
        let unread = txns
            .writes_to(key)
            .filter(|id| txns.write(*id).rank == NONE);
        // The previous writer, and the previous one that completed with `ok`.
        let (mut previous, mut previous_ok) = (None, None);
        for id in order.iter().copied().chain(unread) {
            let Some(writer) = txns.committed_writer(id) else {
                continue;
            };
            let twin = txns.lists[key as usize]
                .read
                .and_then(|it| txns.failed_twin(id, it.txn));
            let is_ok = txns.op(writer).outcome == EventKind::Ok && twin.is_none();
            if let Some(earlier) = previous_ok.filter(|_| is_ok) {
                self.add(earlier, Link::WriteWrite, writer);
            }
            if let Some(earlier) = previous.filter(|_| !is_ok || previous != previous_ok) {
                self.add(earlier, Link::WriteWriteIfCommitted, writer);
            }
            if txns.write(id).rank != NONE {
                previous = Some(writer);
                previous_ok = if is_ok { previous } else { previous_ok };
            }
        }
    }

    /// Adds the write-write edges of a register that follow from commit timestamps. Ties are
    /// ignored.
    fn add_commit_order(&mut self, key: u32, txns: &Transactions<'_>) {
        let writes = txns.writes_to(key).map(|id| txns.write(id));
        let writers = writes.filter(|it| it.is_final && txns.op(it.txn).outcome == EventKind::Ok);
        let timed = writers.map(|write| (txns.history.origin(write.txn).commit_ts, write.txn));
        let mut timed: Vec<_> = timed.filter(|(time, _)| *time != Val::NULL).collect();
        timed.sort_unstable();
        let groups = timed.chunk_by(|one, other| one.0 == other.0);
        let writers: Vec<_> = groups
            .filter(|it| it.len() == 1)
            .map(|it| it[0].1)
            .collect();
        for pair in writers.windows(2) {
            self.add(pair[0], Link::WriteWrite, pair[1]);
            self.timestamp_edges += 1;
        }
    }

    fn add_sessions_and_real_time(&mut self, txns: &Transactions<'_>) {
        let ops = &txns.history.ops;
        let mut last_by_process = vec![NONE; txns.history.processes.len()];
        for (txn, op) in (0..)
            .zip(ops)
            .filter(|(txn, _)| txns.is_committed[*txn as usize])
        {
            let last = &mut last_by_process[op.process as usize];
            // An indeterminate transaction may take effect at any time, so nothing follows it.
            if op.outcome != EventKind::Ok {
                if *last != NONE {
                    self.add(*last, Link::Process, txn);
                }
                continue;
            }
            if *last != NONE {
                self.session[*last as usize][1] = txn;
                self.session[txn as usize][0] = *last;
            }
            if txns.history.processes[op.process as usize] != Val::NULL {
                *last = txn;
            }
            // Each event has its own position, which bounds the number of calls before the return.
            let end = (txn as usize + (op.ret - op.call) as usize + 1).min(ops.len());
            let next = txn as usize + ops[txn as usize..end].partition_point(|it| it.call < op.ret);
            if next < ops.len() {
                self.first_started_after[txn as usize] = next as u32;
                let head = std::mem::replace(&mut self.completed_before[next][0], txn);
                self.completed_before[txn as usize][1] = head;
            }
        }
    }

    /// Returns the edges at a transaction or hub, each with the node at its other end.
    pub(super) fn neighbors(
        &self,
        index: u32,
        direction: petgraph::Direction,
    ) -> impl Iterator<Item = (u32, Link)> {
        let first = self.edges.first_edge(NodeIndex::from(index), direction);
        let ids = std::iter::successors(first, move |id| self.edges.next_edge(*id, direction));
        ids.map(move |id| {
            let edge = &self.edges.raw_edges()[id.index()];
            let other = match direction {
                petgraph::Outgoing => edge.target(),
                petgraph::Incoming => edge.source(),
            };
            (other.index() as u32, edge.weight)
        })
    }
}
