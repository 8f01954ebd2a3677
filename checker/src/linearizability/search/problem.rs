//! The input of a search: the ordered events, and the role and kind of each operation.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rustc_hash::FxHashMap;

use super::slot_set::SlotSet;
use crate::history::{Interner, TimedOp};
use crate::linearizability::model::{Model, Role};

/// The index of an operation in the history.
pub(crate) type OpId = u32;

/// An invocation or a return. Indeterminate operations have no return.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Event {
    Call(OpId),
    Return(OpId),
}

/// A history preprocessed for searching. It does not depend on the model's types.
pub(crate) struct Problem {
    /// The invocation and return positions of each operation.
    pub(crate) ops: Vec<TimedOp<()>>,
    pub(crate) events: Vec<Event>,
    pub(crate) roles: Vec<Role>,
    /// The kind of each operation. Operations with equal arguments and results have the same kind.
    pub(crate) kinds: Vec<u32>,
    /// The slot of each operation. Operations that are pending at the same time have different
    /// slots.
    pub(crate) slots: Vec<u32>,
    /// Number of slots, which equals the maximum number of operations pending at once.
    pub(crate) slot_count: usize,
    /// Indeterminate operations, grouped by kind and in invocation order.
    pub(crate) indeterminate: Vec<Vec<OpId>>,
    /// Maps a kind to its index in `indeterminate`.
    pub(crate) indeterminate_kinds: FxHashMap<u32, u32>,
}

impl Problem {
    pub(crate) fn new<M: Model>(model: &M, ops: &[TimedOp<M::Op>]) -> Self {
        let roles = ops.iter().map(|timed| model.role(&timed.op)).collect();
        let mut interner = Interner::default();
        let kinds = ops.iter().map(|timed| interner.intern(&timed.op)).collect();
        let interval = |timed: &TimedOp<M::Op>| TimedOp {
            call: timed.call,
            ret: timed.ret,
            op: (),
        };
        Self::from_parts(ops.iter().map(interval).collect(), roles, kinds)
    }

    fn from_parts(ops: Vec<TimedOp<()>>, roles: Vec<Role>, kinds: Vec<u32>) -> Self {
        let mut problem = Self {
            events: sorted_events(&ops, &roles),
            slots: vec![0; ops.len()],
            ops,
            roles,
            kinds,
            slot_count: 0,
            indeterminate: Vec::new(),
            indeterminate_kinds: FxHashMap::default(),
        };
        problem.assign_slots();
        problem.collect_indeterminate();
        problem
    }

    pub(crate) fn op(&self, id: OpId) -> &TimedOp<()> {
        &self.ops[id as usize]
    }

    pub(crate) fn role(&self, id: OpId) -> Role {
        self.roles[id as usize]
    }

    pub(crate) fn slot(&self, id: OpId) -> usize {
        self.slots[id as usize] as usize
    }

    /// Returns the history position of the event at this index, or `u32::MAX` past the last event.
    pub(crate) fn event_position(&self, event: usize) -> u32 {
        match self.events.get(event) {
            Some(Event::Call(id)) => self.op(*id).call,
            Some(Event::Return(id)) => self.op(*id).ret,
            None => u32::MAX,
        }
    }

    /// Returns whether the set type `B` can hold all slots.
    pub(crate) fn fits_in<B: SlotSet>(&self) -> bool {
        self.slot_count <= B::CAPACITY
    }

    /// Assigns the lowest free slot to each operation, so that the slot count equals the maximum
    /// concurrency.
    fn assign_slots(&mut self) {
        let mut vacant = BinaryHeap::new();
        for event in &self.events {
            match *event {
                Event::Call(id) if !self.ops[id as usize].is_indeterminate() => {
                    if let Some(Reverse(slot)) = vacant.pop() {
                        self.slots[id as usize] = slot;
                    } else {
                        self.slots[id as usize] = self.slot_count as u32;
                        self.slot_count += 1;
                    }
                }
                Event::Call(_) => {}
                Event::Return(id) => vacant.push(Reverse(self.slots[id as usize])),
            }
        }
    }

    fn collect_indeterminate(&mut self) {
        for event in &self.events {
            let Event::Call(id) = *event else { continue };
            if !self.ops[id as usize].is_indeterminate() {
                continue;
            }
            let next_index = self.indeterminate.len() as u32;
            let kind = self.kinds[id as usize];
            let index = *self.indeterminate_kinds.entry(kind).or_insert(next_index);
            if index == next_index {
                self.indeterminate.push(Vec::new());
            }
            self.indeterminate[index as usize].push(id);
        }
    }
}

/// Returns the events in history order, omitting indeterminate observers.
fn sorted_events(ops: &[TimedOp<()>], roles: &[Role]) -> Vec<Event> {
    let mut events = Vec::with_capacity(2 * ops.len());
    for (id, (timed, role)) in (0..).zip(ops.iter().zip(roles)) {
        if !timed.is_indeterminate() {
            events.push((timed.call, Event::Call(id)));
            events.push((timed.ret, Event::Return(id)));
        } else if *role != Role::Observer {
            events.push((timed.call, Event::Call(id)));
        }
    }
    events.sort_unstable_by_key(|(position, _)| *position);
    events.into_iter().map(|(_, event)| event).collect()
}
