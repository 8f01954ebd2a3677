//! Interns states and caches transitions, so that configurations are small and cheap to compare.

use std::cell::Cell;
use std::ops::Range;

use rustc_hash::FxHashMap;

use super::problem::OpId;
use crate::history::{Interner, TimedOp};
use crate::linearizability::model::Model;

/// Maximum number of operation kinds with cached transitions. With more kinds, few entries would be
/// reused.
const MAX_CACHED_KINDS: u32 = 4096;

/// A lookup in a larger cache takes longer than a step of most models.
const MAX_CACHED_TRANSITIONS: usize = 1 << 14;

/// The approximate size of an entry in the table of transitions, including its overhead.
const TRANSITION_ENTRY_BYTES: usize = 24;

/// A type-erased model with interned states, so that the search is not compiled again for each
/// model.
pub(crate) trait TransitionSystem {
    /// Returns the ID of the initial state.
    fn initial(&mut self) -> u32;

    /// Appends the IDs of the states that operation `id` can produce from `state` to `next`.
    fn step(&mut self, state: u32, id: OpId, next: &mut Vec<u32>);

    /// See [`Model::step_cost`].
    fn step_cost(&self) -> u64;

    /// See [`Model::prefetch`].
    fn prefetch(&self, state: u32, ids: &mut dyn Iterator<Item = OpId>);

    /// Returns the approximate memory usage in bytes.
    fn memory_bytes(&self) -> usize;
}

/// Implements `TransitionSystem` for a model and the operations of a history.
pub(crate) struct ModelAdapter<'a, M: Model> {
    model: &'a M,
    ops: &'a [TimedOp<M::Op>],
    states: Interner<M::State>,
}

impl<'a, M: Model> ModelAdapter<'a, M> {
    pub(crate) fn new(model: &'a M, ops: &'a [TimedOp<M::Op>]) -> Self {
        Self {
            model,
            ops,
            states: Interner::default(),
        }
    }
}

impl<M: Model> TransitionSystem for ModelAdapter<'_, M> {
    fn initial(&mut self) -> u32 {
        self.states.intern(self.model.initial())
    }

    fn step(&mut self, state: u32, id: OpId, next: &mut Vec<u32>) {
        let state = &self.states.as_slice()[state as usize];
        let op = &self.ops[id as usize].op;
        for after in self.model.step(state, op) {
            next.push(self.states.intern(after));
        }
    }

    fn step_cost(&self) -> u64 {
        self.model.step_cost()
    }

    fn prefetch(&self, state: u32, ids: &mut dyn Iterator<Item = OpId>) {
        let state = &self.states.as_slice()[state as usize];
        let mut ops = ids.map(|id| &self.ops[id as usize].op);
        self.model.prefetch(state, &mut ops);
    }

    fn memory_bytes(&self) -> usize {
        self.states.memory_bytes()
    }
}

/// The explored states and a cache of the transitions between them.
pub(crate) struct StateSpace<'a> {
    pub(super) system: &'a mut dyn TransitionSystem,
    /// Maps a state and operation kind to the range of its successors in `next_states`.
    transitions: FxHashMap<(u32, u32), Range<u32>>,
    next_states: Vec<u32>,
    /// The cost of all transitions so far. The unit is a lookup in the cache.
    pub(super) work: u64,
    step_cost: u64,
}

impl<'a> StateSpace<'a> {
    pub(crate) fn new(system: &'a mut dyn TransitionSystem) -> Self {
        Self {
            work: 0,
            step_cost: system.step_cost(),
            system,
            transitions: FxHashMap::default(),
            next_states: Vec::new(),
        }
    }

    /// Returns the ID of the initial state.
    pub(crate) fn initial(&mut self) -> u32 {
        self.system.initial()
    }

    /// Appends the states that operation `id` can produce from `state` to `next`. The result is
    /// cached by the operation's `kind`.
    pub(crate) fn step(&mut self, state: u32, id: OpId, kind: u32, next: &mut Vec<u32>) {
        self.work += 1;
        if let Some(range) = self.transitions.get(&(state, kind)) {
            next.extend_from_slice(&self.next_states[range.start as usize..range.end as usize]);
            return;
        }

        self.work += self.step_cost;
        let old_len = next.len();
        self.system.step(state, id, next);
        if kind < MAX_CACHED_KINDS && self.transitions.len() < MAX_CACHED_TRANSITIONS {
            let start = self.next_states.len() as u32;
            self.next_states.extend_from_slice(&next[old_len..]);
            let end = self.next_states.len() as u32;
            self.transitions.insert((state, kind), start..end);
        }
    }

    /// Returns whether the model allows operation `id`, of the given `kind`, in `state`.
    pub(crate) fn is_enabled(&mut self, state: u32, id: OpId, kind: u32) -> bool {
        if let Some(range) = self.transitions.get(&(state, kind)) {
            self.work += 1;
            return !range.is_empty();
        }
        let mut next = Vec::new();
        self.step(state, id, kind, &mut next);
        !next.is_empty()
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.system.memory_bytes()
            + self.transitions.capacity() * TRANSITION_ENTRY_BYTES
            + self.next_states.capacity() * size_of::<u32>()
    }
}

/// The number of linearized indeterminate operations of one kind.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct KindCount {
    kind: u32,
    count: u32,
}

/// Interns usages. A usage counts the linearized indeterminate operations of each kind. It is
/// sorted by kind and has no zero counts.
pub(crate) struct UsageTable {
    usages: Interner<Box<[KindCount]>>,
    /// The number of counts that have been copied or compared.
    touched_counts: Cell<u64>,
}

impl UsageTable {
    pub(crate) fn new() -> Self {
        let mut usages = Interner::default();
        usages.intern(Box::default());
        Self {
            usages,
            touched_counts: Cell::new(0),
        }
    }

    /// The ID of the usage in which all counts are zero.
    pub(crate) const EMPTY: u32 = 0;

    fn counts(&self, usage: u32) -> &[KindCount] {
        &self.usages.as_slice()[usage as usize]
    }

    /// Returns the cost of all operations so far, in the unit of [`StateSpace::work`].
    pub(crate) fn work(&self) -> u64 {
        self.touched_counts.get() / 2
    }

    /// Returns the count for `kind` in a usage.
    pub(crate) fn count(&self, usage: u32, kind: u32) -> u32 {
        let counts = self.counts(usage);
        match counts.binary_search_by_key(&kind, |entry| entry.kind) {
            Ok(index) => counts[index].count,
            Err(_) => 0,
        }
    }

    /// Returns the ID of the usage that results from incrementing the count for `kind`.
    pub(crate) fn increment(&mut self, usage: u32, kind: u32) -> u32 {
        let mut counts = self.counts(usage).to_vec();
        match counts.binary_search_by_key(&kind, |entry| entry.kind) {
            Ok(index) => counts[index].count += 1,
            Err(index) => counts.insert(index, KindCount { kind, count: 1 }),
        }
        self.touched_counts
            .update(|total| total + counts.len() as u64);
        self.usages.intern(counts.into())
    }

    /// Returns whether every count in `usage` is at most the corresponding count in `other`.
    pub(crate) fn is_subset(&self, usage: u32, other: u32) -> bool {
        let is_covered = |entry: &KindCount| {
            self.touched_counts.update(|total| total + 1);
            entry.count <= self.count(other, entry.kind)
        };
        usage == other || self.counts(usage).iter().all(is_covered)
    }

    /// Returns the approximate memory usage in bytes.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.usages.memory_bytes()
    }
}
