//! The dependency graph of a history: session order and reads-from edges. The edges between writes,
//! and from reads to later writes, depend on the level: see `order`.

use std::hash::Hash;

use rustc_hash::{FxHashMap, FxHashSet};

use super::input::{Access, NotUnique, SessionOp};

/// No node.
pub(super) const NONE: u32 = u32::MAX;
/// The write of an initial value.
pub(super) const INITIAL: u32 = u32::MAX - 1;

/// An operation in the graph.
#[derive(Debug, Clone, Copy)]
pub(super) struct Node {
    /// Its number in the history.
    pub op: u32,
    /// Its session, numbered from 0.
    pub session: u32,
    /// Its key, numbered from 0.
    pub key: u32,
    /// The write it reads from, [`INITIAL`], or [`NONE`] if it does not read.
    pub from: u32,
    /// Its predecessor in session order, or [`NONE`].
    pub before: u32,
    /// Whether it wrote.
    pub writes: bool,
    /// Whether it is indeterminate: such a node precedes no other of its session.
    pub is_indeterminate: bool,
}

impl Node {
    /// Whether it read a value and returned.
    pub(super) fn reads(&self) -> bool {
        self.from != NONE && !self.is_indeterminate
    }
}

/// All nodes: session by session in their order, and then the indeterminate writes.
#[derive(Debug)]
pub(super) struct DependencyGraph {
    pub nodes: Vec<Node>,
    /// Index of the first node of each session, and then that of the first indeterminate write.
    pub begins: Vec<u32>,
    /// Number of keys.
    pub keys: u32,
    /// By operation: its node, or [`NONE`].
    pub node_of: Vec<u32>,
}

/// A read of a value that was not written.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct UnwrittenRead {
    /// A chain from a read over indeterminate updates to the one that read the value.
    pub ops: Vec<u32>,
    /// The aborted write of the value, if there is one.
    pub aborted: Option<u32>,
}

impl DependencyGraph {
    /// Builds the graph. An indeterminate write is in it only if another node reads from it.
    ///
    /// Takes `O(n log n)` for n operations.
    pub(super) fn new<V: Copy + Eq + Hash>(
        initial: V,
        ops: &[SessionOp<V>],
    ) -> Result<Result<Self, UnwrittenRead>, NotUnique<V>> {
        let writers = writers(initial, ops)?;
        let needed = match needed(initial, ops, &writers) {
            Ok(needed) => needed,
            Err(unwritten) => return Ok(Err(unwritten)),
        };
        // Sessions and keys are numbered from 0, in the order of their numbers in the history.
        let sessions = ranks(ops.iter().map(|op| op.session));
        let keys = ranks(ops.iter().map(|op| op.key));
        let mut order: Vec<(bool, u32, u32, u32)> = Vec::with_capacity(ops.len());
        for (number, op) in (0..)
            .zip(ops)
            .filter(|(number, _)| needed[*number as usize])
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
        let mut node_of = vec![NONE; ops.len()];
        for (node, (.., op)) in (0..).zip(&order) {
            node_of[*op as usize] = node;
        }
        let mut graph = Self {
            nodes: Vec::with_capacity(order.len()),
            begins: vec![0; sessions.len() + 1],
            keys: keys.len() as u32,
            node_of: Vec::new(),
        };
        for &(is_indeterminate, session, _, number) in &order {
            let op = &ops[number as usize];
            let from = found(op).map_or(NONE, |value| {
                let writer = writers.get(&(op.key, value));
                writer.map_or(INITIAL, |writer| node_of[*writer as usize])
            });
            graph.add(Node {
                op: number,
                session,
                key: keys[&op.key],
                from,
                before: NONE,
                writes: op.timed.op.written().is_some(),
                is_indeterminate,
            });
        }
        graph.node_of = node_of;
        graph.close(ops);
        Ok(Ok(graph))
    }

    fn add(&mut self, mut node: Node) {
        if !node.is_indeterminate {
            let last = self.nodes.last();
            if last.is_some_and(|last| last.session == node.session) {
                node.before = self.nodes.len() as u32 - 1;
            }
            self.begins[node.session as usize + 1] += 1;
        }
        self.nodes.push(node);
    }

    /// Turns counts into indices, and links indeterminate writes to their predecessors.
    fn close<V>(&mut self, ops: &[SessionOp<V>]) {
        for at in 1..self.begins.len() {
            self.begins[at] += self.begins[at - 1];
        }
        let call = |node: &Node| ops[node.op as usize].timed.call;
        for at in self.indeterminate_begin()..self.nodes.len() {
            let node = self.nodes[at];
            let (begin, end) = self.session(node.session);
            let of_session = &self.nodes[begin as usize..end as usize];
            let earlier = of_session.partition_point(|other| call(other) < call(&node));
            if earlier > 0 {
                self.nodes[at].before = begin + earlier as u32 - 1;
            }
        }
    }

    pub(super) fn node(&self, at: u32) -> &Node {
        &self.nodes[at as usize]
    }

    pub(super) fn sessions(&self) -> u32 {
        self.begins.len() as u32 - 1
    }

    /// The nodes of a session, as begin and end.
    pub(super) fn session(&self, session: u32) -> (u32, u32) {
        (
            self.begins[session as usize],
            self.begins[session as usize + 1],
        )
    }

    /// Index of the first indeterminate write.
    pub(super) fn indeterminate_begin(&self) -> usize {
        self.begins.last().map_or(0, |begin| *begin as usize)
    }

    /// Number of chains: the sessions, and each indeterminate write by itself.
    pub(super) fn chains(&self) -> u32 {
        self.sessions() + (self.nodes.len() - self.indeterminate_begin()) as u32
    }

    /// The chain of a node, and its place there, from 1. Chains ascend with the nodes.
    pub(super) fn place(&self, at: u32) -> (u32, u32) {
        let node = self.node(at);
        if node.is_indeterminate {
            return (self.sessions() + at - self.indeterminate_begin() as u32, 1);
        }
        (node.session, at + 1 - self.begins[node.session as usize])
    }

    /// Number of determinate operations in its session up to and including this node.
    pub(super) fn position(&self, at: u32) -> u32 {
        let node = self.node(at);
        let last = if node.is_indeterminate {
            node.before
        } else {
            at
        };
        match last {
            NONE => 0,
            last => last + 1 - self.begins[node.session as usize],
        }
    }

    /// Its rank in session order. A determinate node precedes all nodes of higher ranks, and shares
    /// its rank with none.
    pub(super) fn rank(&self, at: u32) -> u32 {
        2 * self.position(at) + u32::from(self.node(at).is_indeterminate)
    }
}

/// The value that an operation read.
pub(super) fn found<V: Copy + Eq>(op: &SessionOp<V>) -> Option<V> {
    op.timed.op.found()
}

fn ranks(numbers: impl Iterator<Item = u32>) -> FxHashMap<u32, u32> {
    let known: FxHashSet<u32> = numbers.collect();
    let mut sorted: Vec<u32> = known.into_iter().collect();
    sorted.sort_unstable();
    sorted.into_iter().zip(0..).collect()
}

type Writers<V> = FxHashMap<(u32, V), u32>;

fn writers<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
) -> Result<Writers<V>, NotUnique<V>> {
    let mut writers = Writers::default();
    writers.reserve(ops.len() / 2);
    for (number, op) in (0..).zip(ops) {
        let Some(value) = op.timed.op.written() else {
            continue;
        };
        let first = writers.insert((op.key, value), number);
        if first.is_some() || value == initial {
            let ops = [first, Some(number)];
            let key = op.key;
            return Err(NotUnique { key, value, ops });
        }
    }
    Ok(writers)
}

/// By operation: whether it is in the graph.
fn needed<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    writers: &Writers<V>,
) -> Result<Vec<bool>, UnwrittenRead> {
    let is_certain = |op: &SessionOp<V>| {
        !op.timed.is_indeterminate() && !matches!(op.timed.op, Access::Aborted(_))
    };
    let mut needed: Vec<bool> = ops.iter().map(is_certain).collect();
    let mut chain = Vec::new();
    for first in (0..ops.len()).filter(|at| is_certain(&ops[*at])) {
        // Determinate operations read from indeterminate writes, and these from others.
        let mut at = first;
        chain.clear();
        while let Some(value) = found(&ops[at]).filter(|value| *value != initial) {
            chain.push(at as u32);
            let Some(&writer) = writers.get(&(ops[at].key, value)) else {
                return Err(UnwrittenRead {
                    aborted: aborted(ops, &ops[at], value),
                    ops: chain,
                });
            };
            at = writer as usize;
            if std::mem::replace(&mut needed[at], true) {
                break;
            }
        }
    }
    Ok(needed)
}

/// Returns the aborted write of a value, unless it began after the read had ended.
fn aborted<V: Copy + Eq>(ops: &[SessionOp<V>], read: &SessionOp<V>, value: V) -> Option<u32> {
    let is_it = |op: &SessionOp<V>| {
        let is_in_time = op.key == read.key && op.timed.call < read.timed.ret;
        is_in_time && matches!(op.timed.op, Access::Aborted(it) if it == value)
    };
    ops.iter().position(is_it).map(|at| at as u32)
}
