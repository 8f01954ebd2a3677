//! The dependency graph (Adya, 1999), restricted to the edges that hold for every version order.
//!
//! Session and real-time order would double its size, so they are stored as indices instead.

use std::cell::OnceCell;

use super::adjacency::Adjacency;
use super::transactions::{NONE, Transactions, TxnId};
use super::versions::{Chain, VersionOrder, precedes_other_chains};
use crate::history::{EventKind, Op, Val};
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
    outgoing: Adjacency<(u32, Link)>,
    /// The reverse of `outgoing`, which most checks of valid histories do not need.
    incoming: OnceCell<Adjacency<(u32, Link)>>,
    /// The edges after their sources, while the graph is being built.
    new_edges: Vec<(u32, (u32, Link))>,
    hub_count: u32,
    pub(super) txn_count: u32,
    /// For each transaction that completed with `ok`, the previous and next one of its process.
    pub(super) session: Vec<SessionNeighbors>,
    /// For each transaction, the first one that started after it completed.
    pub(super) first_started_after: Vec<TxnId>,
    /// The inverse of `first_started_after`, as one linked list for each transaction.
    pub(super) completed_before: Vec<CompletionLinks>,
    /// The number of register versions that commit timestamps place directly after another.
    pub(super) timestamp_edges: usize,
}

/// The neighbors of a transaction in its process. Each may be [`NONE`].
#[derive(Clone)]
pub(super) struct SessionNeighbors {
    pub(super) previous: TxnId,
    pub(super) next: TxnId,
}

/// A numbering of the sessions.
pub(super) struct Sessions {
    /// The session of each transaction, or [`NONE`] if it may not have committed.
    numbers: Vec<u32>,
    pub(super) count: usize,
}

impl Sessions {
    /// Returns the session of a committed transaction, and `None` for any other or for a hub.
    pub(super) fn get(&self, txn: TxnId) -> Option<usize> {
        let number = *self.numbers.get(txn as usize)?;
        (number != NONE).then_some(number as usize)
    }
}

/// The links of a transaction in [`DependencyGraph::completed_before`]. Each may be [`NONE`].
#[derive(Clone)]
pub(super) struct CompletionLinks {
    /// The first entry of the transaction's own list.
    pub(super) head: TxnId,
    /// The successor of the transaction in the list that contains it.
    pub(super) next: TxnId,
}

impl DependencyGraph {
    /// Builds the graph in `O(n log n)` for n micro-operations. It has at most two edges for each.
    pub(super) fn new(txns: &Transactions<'_>, versions: &VersionOrder) -> Self {
        let count = txns.len() as usize;
        let no_neighbors = SessionNeighbors {
            previous: NONE,
            next: NONE,
        };
        let no_links = CompletionLinks {
            head: NONE,
            next: NONE,
        };
        let mut graph = Self {
            outgoing: Adjacency::new(0, std::iter::empty()),
            incoming: OnceCell::new(),
            hub_count: 0,
            new_edges: Vec::with_capacity(txns.writes.len() + 3 * txns.reads.len()),
            txn_count: txns.len(),
            session: vec![no_neighbors; count],
            first_started_after: vec![NONE; count],
            completed_before: vec![no_links; count],
            timestamp_edges: 0,
        };

        graph.add_reads(txns, versions);
        for key in 0..txns.keys.len() as u32 {
            if txns.is_list_append {
                graph.add_append_order(key, txns);
            } else {
                graph.add_commit_order(key, txns);
            }
        }
        graph.add_sessions_and_real_time(txns);

        let edges = std::mem::take(&mut graph.new_edges);
        graph.outgoing = Adjacency::new(count + graph.hub_count as usize, edges.iter().copied());
        graph
    }

    fn add(&mut self, from: TxnId, link: Link, to: TxnId) {
        if from != to {
            self.new_edges.push((from, (to, link)));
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
        let hub = self.txn_count + self.hub_count;
        self.hub_count += 1;
        let mut writers: Vec<TxnId> = chains
            .iter()
            .map(|chain| txns.write(chain.first).txn)
            .collect();
        writers.sort_unstable();
        for writer in &writers {
            self.add(hub, Link::Auxiliary, *writer);
        }
        (hub, writers)
    }

    /// Adds the write-write edges of a list. The appends that nobody read follow all others.
    fn add_append_order(&mut self, key: u32, txns: &Transactions<'_>) {
        let list = &txns.lists[key as usize];
        let unread = txns
            .writes_to(key)
            .filter(|id| txns.write(*id).rank == NONE);

        // The previous writer, and the previous one that completed with `ok`.
        let mut previous = None;
        let mut previous_ok = None;
        for id in list.order.iter().copied().chain(unread) {
            let Some(writer) = txns.committed_writer(id) else {
                continue;
            };
            let twin = list.read.and_then(|read| txns.failed_twin(id, read.txn));
            let is_ok = txns.op(writer).outcome == EventKind::Ok && twin.is_none();

            if is_ok && let Some(earlier) = previous_ok {
                self.add(earlier, Link::WriteWrite, writer);
            }
            let are_both_ok = is_ok && previous == previous_ok;
            if !are_both_ok && let Some(earlier) = previous {
                self.add(earlier, Link::WriteWriteIfCommitted, writer);
            }

            let was_read = txns.write(id).rank != NONE;
            if was_read {
                previous = Some(writer);
                if is_ok {
                    previous_ok = Some(writer);
                }
            }
        }
    }

    /// Adds the write-write edges of a register that follow from commit timestamps. Ties are
    /// ignored.
    fn add_commit_order(&mut self, key: u32, txns: &Transactions<'_>) {
        let mut commits: Vec<(Val, TxnId)> = txns
            .writes_to(key)
            .map(|id| txns.write(id))
            .filter(|write| write.is_final && txns.op(write.txn).outcome == EventKind::Ok)
            .map(|write| (txns.history.origin(write.txn).commit_ts, write.txn))
            .filter(|(time, _)| *time != Val::NULL)
            .collect();
        commits.sort_unstable();

        let mut previous = None;
        for same_time in commits.chunk_by(|(time, _), (next_time, _)| time == next_time) {
            let &[(_, writer)] = same_time else {
                continue;
            };
            if let Some(earlier) = previous {
                self.add(earlier, Link::WriteWrite, writer);
                self.timestamp_edges += 1;
            }
            previous = Some(writer);
        }
    }

    /// Numbers the paths that session order forms among the committed transactions.
    pub(super) fn number_sessions(&self, txns: &Transactions<'_>) -> Sessions {
        let mut numbers = vec![NONE; self.session.len()];
        let mut count = 0;
        for (txn, neighbors) in self.session.iter().enumerate() {
            if neighbors.previous != NONE {
                numbers[txn] = numbers[neighbors.previous as usize];
            } else if txns.is_committed[txn] {
                numbers[txn] = count as u32;
                count += 1;
            }
        }
        Sessions { numbers, count }
    }

    fn add_sessions_and_real_time(&mut self, txns: &Transactions<'_>) {
        let history = txns.history;
        let mut last_by_process = vec![NONE; history.processes.len()];
        for (txn, op) in (0..).zip(&history.ops) {
            if !txns.is_committed[txn as usize] {
                continue;
            }
            let process = op.process as usize;
            let previous = last_by_process[process];

            // An indeterminate transaction may take effect at any time, so nothing follows it.
            if op.outcome != EventKind::Ok {
                if previous != NONE {
                    self.add(previous, Link::Process, txn);
                }
                continue;
            }

            if previous != NONE {
                self.session[previous as usize].next = txn;
                self.session[txn as usize].previous = previous;
            }
            if history.processes[process] != Val::NULL {
                last_by_process[process] = txn;
            }
            self.add_real_time(txn, &history.ops);
        }
    }

    /// Links a completed transaction to the first one that started after it, if there is one.
    fn add_real_time(&mut self, txn: TxnId, ops: &[Op]) {
        let index = txn as usize;
        let op = &ops[index];
        // Each event has its own position, which bounds the number of calls before the return.
        let end = (index + (op.ret - op.call) as usize + 1).min(ops.len());
        let next = index + ops[index..end].partition_point(|later| later.call < op.ret);

        if next < ops.len() {
            self.first_started_after[index] = next as u32;
            self.completed_before[index].next = self.completed_before[next].head;
            self.completed_before[next].head = txn;
        }
    }

    /// Returns the edges at a transaction or hub, each with the node at its other end.
    #[inline]
    pub(super) fn neighbors(
        &self,
        index: u32,
        direction: petgraph::Direction,
    ) -> impl Iterator<Item = (u32, Link)> {
        let edges = match direction {
            petgraph::Outgoing => &self.outgoing,
            petgraph::Incoming => self.incoming.get_or_init(|| self.reverse()),
        };
        edges.get(index).iter().copied()
    }

    fn reverse(&self) -> Adjacency<(u32, Link)> {
        let edges = (0..self.node_count() as u32).flat_map(|from| {
            self.outgoing
                .get(from)
                .iter()
                .map(move |&(to, link)| (to, (from, link)))
        });
        Adjacency::new(self.node_count(), edges)
    }

    /// Returns the number of transactions and hubs.
    pub(super) fn node_count(&self) -> usize {
        self.outgoing.len()
    }
}
