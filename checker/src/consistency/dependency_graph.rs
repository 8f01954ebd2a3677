//! The dependency graph of a history, with session-order and reads-from edges.
//!
//! Write-write and read-write edges depend on the consistency level and are stored in `order`.

use std::hash::Hash;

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
            Ok(needed) => needed,
            Err(unwritten) => return Ok(Err(unwritten)),
        };
        // Renumber sessions and keys densely from 0, preserving their order.
        let sessions = dense_ranks(ops.iter().map(|op| op.session));
        let keys = dense_ranks(ops.iter().map(|op| op.key));
        let mut order: Vec<(bool, u32, u32, u32)> = Vec::with_capacity(ops.len());
        for (number, op) in (0..)
            .zip(ops)
            .filter(|(number, _)| is_included[*number as usize])
        {
            let is_indeterminate = op.timed.is_indeterminate();
            order.push((
                is_indeterminate,
                sessions[&op.session],
                op.timed.call,
                number,
            ));
        }
        order.sort_unstable();
        let mut node_by_op = vec![NONE; ops.len()];
        for (node, (.., op)) in (0..).zip(&order) {
            node_by_op[*op as usize] = node;
        }
        let mut graph = Self {
            nodes: Vec::with_capacity(order.len()),
            session_starts: vec![0; sessions.len() + 1],
            key_count: keys.len() as u32,
            node_by_op: Vec::new(),
        };
        for &(is_indeterminate, session, _, number) in &order {
            let op = &ops[number as usize];
            let source = read_value(op).map_or(NONE, |value| {
                let writer = writers.get(&(op.key, value));
                writer.map_or(INITIAL, |writer| node_by_op[*writer as usize])
            });
            graph.push(Node {
                op: number,
                session,
                key: keys[&op.key],
                source,
                prev: NONE,
                is_write: op.timed.op.written_value().is_some(),
                is_indeterminate,
            });
        }
        graph.node_by_op = node_by_op;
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
        for at in 1..self.session_starts.len() {
            self.session_starts[at] += self.session_starts[at - 1];
        }
        let call = |node: &Node| ops[node.op as usize].timed.call;
        for at in self.determinate_count()..self.nodes.len() {
            let node = self.nodes[at];
            let (start, end) = self.session_range(node.session);
            let session_nodes = &self.nodes[start as usize..end as usize];
            let earlier = session_nodes.partition_point(|other| call(other) < call(&node));
            if earlier > 0 {
                self.nodes[at].prev = start + earlier as u32 - 1;
            }
        }
    }

    pub(super) fn node(&self, at: u32) -> &Node {
        &self.nodes[at as usize]
    }

    pub(super) fn session_count(&self) -> u32 {
        self.session_starts.len() as u32 - 1
    }

    /// Returns the half-open range of a session's determinate nodes as `(start, end)`.
    pub(super) fn session_range(&self, session: u32) -> (u32, u32) {
        (
            self.session_starts[session as usize],
            self.session_starts[session as usize + 1],
        )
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
    pub(super) fn chain_position(&self, at: u32) -> (u32, u32) {
        let node = self.node(at);
        if node.is_indeterminate {
            return (
                self.session_count() + at - self.determinate_count() as u32,
                1,
            );
        }
        (
            node.session,
            at + 1 - self.session_starts[node.session as usize],
        )
    }

    /// Returns the number of determinate operations in the node's session, up to and including the
    /// node.
    pub(super) fn session_position(&self, at: u32) -> u32 {
        let node = self.node(at);
        let last = if node.is_indeterminate { node.prev } else { at };
        match last {
            NONE => 0,
            last => last + 1 - self.session_starts[node.session as usize],
        }
    }

    /// Returns a number that sorts the node within its session. A determinate node has a unique
    /// rank in its session, and precedes all nodes of higher rank in session order.
    pub(super) fn rank(&self, at: u32) -> u32 {
        2 * self.session_position(at) + u32::from(self.node(at).is_indeterminate)
    }
}

/// Returns the value that an operation read, if any.
pub(super) fn read_value<V: Copy + Eq>(op: &SessionOp<V>) -> Option<V> {
    op.timed.op.read_value()
}

fn dense_ranks(numbers: impl Iterator<Item = u32>) -> FxHashMap<u32, u32> {
    let known: FxHashSet<u32> = numbers.collect();
    let mut sorted: Vec<u32> = known.into_iter().collect();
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
    for (number, op) in (0..).zip(ops) {
        let Some(value) = op.timed.op.written_value() else {
            continue;
        };
        let first = writers.insert((op.key, value), number);
        if first.is_some() || value == initial {
            let ops = [first, Some(number)];
            let key = op.key;
            return Err(DuplicateWriteError { key, value, ops });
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
    let mut chain = Vec::new();
    for first in (0..ops.len()).filter(|at| is_committed(&ops[*at])) {
        // Follow reads-from edges through indeterminate writes, which must have taken effect.
        let mut at = first;
        chain.clear();
        while let Some(value) = read_value(&ops[at]).filter(|value| *value != initial) {
            chain.push(at as u32);
            let Some(&writer) = writers.get(&(ops[at].key, value)) else {
                return Err(UnwrittenRead {
                    aborted: find_aborted_write(ops, &ops[at], value),
                    ops: chain,
                });
            };
            at = writer as usize;
            if std::mem::replace(&mut is_included[at], true) {
                break;
            }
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
    let is_match = |op: &SessionOp<V>| {
        let is_in_time = op.key == read.key && op.timed.call < read.timed.ret;
        is_in_time && matches!(op.timed.op, Access::Aborted(it) if it == value)
    };
    ops.iter().position(is_match).map(|at| at as u32)
}
