//! The dependency graph of a history, with session-order and reads-from edges.
//!
//! Write-write and read-write edges depend on the consistency level and are stored in `order`.

use std::hash::Hash;
use std::ops::Range;

use rustc_hash::{FxHashMap, FxHashSet};

use super::input::{Access, DuplicateWriteError, SessionOp};

/// Sentinel index for a missing node.
pub(super) const NONE: u32 = u32::MAX;
/// Sentinel index for the implicit write of the initial value.
pub(super) const INITIAL: u32 = u32::MAX - 1;

/// An operation in the graph.
#[derive(Debug, Clone, Copy)]
pub(super) struct Node {
    /// The index of the operation in the history.
    pub op: u32,
    /// The session, renumbered densely from 0.
    pub session: u32,
    /// The key, renumbered densely from 0.
    pub key: u32,
    /// The write that this operation reads from, [`INITIAL`] for the initial value, or [`NONE`] if
    /// it does not read.
    pub source: u32,
    /// The predecessor in session order, or [`NONE`].
    pub prev: u32,
    /// Whether the operation writes a value.
    pub is_write: bool,
    /// Whether the outcome is unknown. An indeterminate node has no successor in session order.
    pub is_indeterminate: bool,
}

impl Node {
    /// Returns whether the operation read a value and completed.
    pub(super) fn is_read(&self) -> bool {
        self.source != NONE && !self.is_indeterminate
    }
}

/// The operations of a history, linked by session order and reads-from.
#[derive(Debug)]
pub(super) struct DependencyGraph {
    /// The determinate operations, grouped by session and in session order, followed by the
    /// indeterminate writes.
    pub nodes: Vec<Node>,
    /// The index of each session's first node, followed by the index of the first indeterminate
    /// write.
    pub session_starts: Vec<u32>,
    /// Number of keys.
    pub key_count: u32,
    /// The node of each operation, or [`NONE`] if the operation is not in the graph.
    pub node_by_op: Vec<u32>,
}

/// A read of a value that no successful or indeterminate operation wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct UnwrittenRead {
    /// A reads-from path that starts at a completed read, passes through indeterminate updates, and
    /// ends at the operation that read the value.
    pub ops: Vec<u32>,
    /// The aborted write of the value, if there is one.
    pub aborted: Option<u32>,
}

/// The location of a node in its chain, which is a session or a single indeterminate write.
#[derive(Clone, Copy)]
pub(super) struct ChainPosition {
    pub chain: u32,
    /// The position in the chain, counting from 1.
    pub position: u32,
}

/// The key that sorts operations into the order of [`DependencyGraph::nodes`].
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct NodeSortKey {
    is_indeterminate: bool,
    session: u32,
    call: u32,
    op: u32,
}

impl DependencyGraph {
    /// Builds the graph in `O(n log n)` time for n operations. An indeterminate write is included
    /// only if another node reads from it.
    ///
    /// # Errors
    ///
    /// The outer error means that written values are not unique. The inner error is a thin-air or
    /// aborted read, which violates every level.
    pub(super) fn new<V: Copy + Eq + Hash>(
        initial: V,
        ops: &[SessionOp<V>],
    ) -> Result<Result<Self, UnwrittenRead>, DuplicateWriteError<V>> {
        let writers = index_writers(initial, ops)?;
        let is_included = match select_ops(initial, ops, &writers) {
            Ok(is_included) => is_included,
            Err(unwritten) => return Ok(Err(unwritten)),
        };

        // Renumber sessions and keys densely from 0, preserving their order.
        let sessions = dense_ranks(ops.iter().map(|op| op.session));
        let keys = dense_ranks(ops.iter().map(|op| op.key));
        let mut order = Vec::with_capacity(ops.len());
        for (index, op) in (0..).zip(ops) {
            if is_included[index as usize] {
                order.push(NodeSortKey {
                    is_indeterminate: op.timed.is_indeterminate(),
                    session: sessions[&op.session],
                    call: op.timed.call,
                    op: index,
                });
            }
        }
        order.sort_unstable();

        let mut node_by_op = vec![NONE; ops.len()];
        for (id, entry) in (0..).zip(&order) {
            node_by_op[entry.op as usize] = id;
        }

        let mut graph = Self {
            nodes: Vec::with_capacity(order.len()),
            session_starts: vec![0; sessions.len() + 1],
            key_count: keys.len() as u32,
            node_by_op,
        };
        for entry in &order {
            let op = &ops[entry.op as usize];
            let source = match read_value(op) {
                None => NONE,
                Some(value) => match writers.get(&(op.key, value)) {
                    Some(&writer) => graph.node_by_op[writer as usize],
                    None => INITIAL,
                },
            };
            graph.push(Node {
                op: entry.op,
                session: entry.session,
                key: keys[&op.key],
                source,
                prev: NONE,
                is_write: op.timed.op.written_value().is_some(),
                is_indeterminate: entry.is_indeterminate,
            });
        }

        graph.finalize(ops);
        Ok(Ok(graph))
    }

    fn push(&mut self, mut node: Node) {
        if !node.is_indeterminate {
            let last = self.nodes.last();
            if last.is_some_and(|last| last.session == node.session) {
                node.prev = self.nodes.len() as u32 - 1;
            }
            self.session_starts[node.session as usize + 1] += 1;
        }
        self.nodes.push(node);
    }

    /// Converts the per-session counts to start indices and links indeterminate writes to their
    /// session predecessors.
    fn finalize<V>(&mut self, ops: &[SessionOp<V>]) {
        counts_to_starts(&mut self.session_starts);

        let call = |node: &Node| ops[node.op as usize].timed.call;
        for id in self.determinate_count()..self.nodes.len() {
            let node = self.nodes[id];
            let Range { start, end } = self.session_range(node.session);
            let session_nodes = &self.nodes[start as usize..end as usize];
            let earlier = session_nodes.partition_point(|other| call(other) < call(&node));
            if earlier > 0 {
                self.nodes[id].prev = start + earlier as u32 - 1;
            }
        }
    }

    pub(super) fn node(&self, id: u32) -> &Node {
        &self.nodes[id as usize]
    }

    pub(super) fn session_count(&self) -> u32 {
        self.session_starts.len() as u32 - 1
    }

    /// Returns the determinate nodes of a session.
    pub(super) fn session_range(&self, session: u32) -> Range<u32> {
        self.session_starts[session as usize]..self.session_starts[session as usize + 1]
    }

    /// Returns the nodes that write, sorted by key and then by chain.
    pub(super) fn writes_by_key(&self) -> Vec<u32> {
        let mut writes: Vec<u32> = (0..self.nodes.len() as u32)
            .filter(|id| self.node(*id).is_write)
            .collect();
        // The sort is stable: within a key, writes stay ordered by chain.
        writes.sort_by_key(|id| self.node(*id).key);
        writes
    }

    /// Returns the index of the first indeterminate write, which is also the number of determinate
    /// nodes.
    pub(super) fn determinate_count(&self) -> usize {
        self.session_starts
            .last()
            .map_or(0, |begin| *begin as usize)
    }

    /// Returns the number of chains. Each session is one chain, and each indeterminate write is a
    /// separate chain.
    pub(super) fn chain_count(&self) -> u32 {
        self.session_count() + (self.nodes.len() - self.determinate_count()) as u32
    }

    /// Returns the chain of a node and its 1-based position in that chain. Nodes are sorted by
    /// chain.
    pub(super) fn chain_position(&self, id: u32) -> ChainPosition {
        let node = self.node(id);
        if node.is_indeterminate {
            ChainPosition {
                chain: self.session_count() + id - self.determinate_count() as u32,
                position: 1,
            }
        } else {
            ChainPosition {
                chain: node.session,
                position: id + 1 - self.session_starts[node.session as usize],
            }
        }
    }

    /// Returns the number of determinate operations in the node's session, up to and including the
    /// node.
    pub(super) fn session_position(&self, id: u32) -> u32 {
        let node = self.node(id);
        let last = if node.is_indeterminate { node.prev } else { id };
        match last {
            NONE => 0,
            last => last + 1 - self.session_starts[node.session as usize],
        }
    }

    /// Returns a number that sorts the node within its session. A determinate node has a unique
    /// rank in its session, and precedes all nodes of higher rank in session order.
    pub(super) fn rank(&self, id: u32) -> u32 {
        let even_rank = 2 * self.session_position(id);
        if self.node(id).is_indeterminate {
            even_rank + 1
        } else {
            even_rank
        }
    }
}

/// Turns a 0 followed by the sizes of consecutive groups into their starts followed by the total.
pub(super) fn counts_to_starts(counts: &mut [u32]) {
    for index in 1..counts.len() {
        counts[index] += counts[index - 1];
    }
}

/// Returns the value that an operation read, if any.
pub(super) fn read_value<V: Copy + Eq>(op: &SessionOp<V>) -> Option<V> {
    op.timed.op.read_value()
}

fn dense_ranks(numbers: impl Iterator<Item = u32>) -> FxHashMap<u32, u32> {
    let distinct: FxHashSet<u32> = numbers.collect();
    let mut sorted: Vec<u32> = distinct.into_iter().collect();
    sorted.sort_unstable();
    sorted.into_iter().zip(0..).collect()
}

/// Maps `(key, value)` to the index of the operation that wrote the value.
type Writers<V> = FxHashMap<(u32, V), u32>;

fn index_writers<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
) -> Result<Writers<V>, DuplicateWriteError<V>> {
    let mut writers = Writers::default();
    writers.reserve(ops.len() / 2);
    for (index, op) in (0..).zip(ops) {
        let Some(value) = op.timed.op.written_value() else {
            continue;
        };
        let first = writers.insert((op.key, value), index);
        if first.is_some() || value == initial {
            return Err(DuplicateWriteError {
                key: op.key,
                value,
                ops: [first, Some(index)],
            });
        }
    }
    Ok(writers)
}

/// Returns, for each operation, whether it belongs in the graph.
fn select_ops<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    writers: &Writers<V>,
) -> Result<Vec<bool>, UnwrittenRead> {
    let is_committed = |op: &SessionOp<V>| {
        !op.timed.is_indeterminate() && !matches!(op.timed.op, Access::Aborted(_))
    };
    let mut is_included: Vec<bool> = ops.iter().map(is_committed).collect();

    let mut path = Vec::new();
    for first in (0..ops.len()).filter(|index| is_committed(&ops[*index])) {
        // Follow reads-from edges through indeterminate writes, which must have taken effect.
        let mut reader = first;
        path.clear();
        while let Some(value) = read_value(&ops[reader])
            && value != initial
        {
            path.push(reader as u32);
            let Some(&writer) = writers.get(&(ops[reader].key, value)) else {
                return Err(UnwrittenRead {
                    aborted: find_aborted_write(ops, &ops[reader], value),
                    ops: path,
                });
            };

            if is_included[writer as usize] {
                break;
            }
            is_included[writer as usize] = true;
            reader = writer as usize;
        }
    }
    Ok(is_included)
}

/// Returns an aborted write of `value` to the read's key that started before the read completed.
fn find_aborted_write<V: Copy + Eq>(
    ops: &[SessionOp<V>],
    read: &SessionOp<V>,
    value: V,
) -> Option<u32> {
    let index = ops.iter().position(|op| {
        op.key == read.key
            && op.timed.call < read.timed.ret
            && op.timed.op == Access::Aborted(value)
    })?;
    Some(index as u32)
}
