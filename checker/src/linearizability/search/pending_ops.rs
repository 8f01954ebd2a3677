//! Tracks the pending operations as a cursor moves forward and backward through the history.

use super::problem::{Event, OpId, Problem};
use super::slot_set::SlotSet;
use crate::linearizability::model::Role;

/// The operations that are pending at the cursor, grouped by role.
pub(crate) struct PendingOps<B> {
    /// The cursor, as the number of events passed.
    pub(crate) position: usize,
    /// The operation that occupies each slot.
    pub(crate) op_by_slot: Vec<OpId>,
    pub(crate) observers: B,
    pub(crate) overwrites: B,
    pub(crate) updates: B,
    /// For each slot, the identical pending operations that return earlier. Identical operations
    /// are interchangeable, so only the one that returns first needs to be tried.
    earlier_duplicates: Vec<B>,
    /// Number of indeterminate operations of each kind that have been invoked.
    pub(crate) indeterminate_counts: Vec<u32>,
}

impl<B: SlotSet> PendingOps<B> {
    pub(crate) fn new(problem: &Problem) -> Self {
        Self {
            position: 0,
            op_by_slot: vec![0; problem.slot_count],
            observers: B::default(),
            overwrites: B::default(),
            updates: B::default(),
            earlier_duplicates: vec![B::default(); problem.slot_count],
            indeterminate_counts: vec![0; problem.indeterminate.len()],
        }
    }

    /// Returns the pending operations that may change the state.
    pub(crate) fn mutators(&self) -> B {
        self.overwrites.union(self.updates)
    }

    /// Returns the slots of the mutators that are not yet linearized. Among identical operations,
    /// returns only the one that returns first.
    pub(crate) fn candidates(&self, linearized: B) -> impl Iterator<Item = usize> + '_ {
        let remaining = self.mutators().difference(linearized);
        remaining
            .slots()
            .filter(move |slot| !self.earlier_duplicates[*slot].intersects(remaining))
    }

    /// Moves the cursor past the next event.
    pub(crate) fn advance(&mut self, problem: &Problem) {
        match problem.events[self.position] {
            Event::Call(id) if problem.op(id).is_indeterminate() => {
                self.indeterminate_counts[indeterminate_kind(problem, id)] += 1;
            }
            Event::Call(id) => self.insert(problem, id),
            Event::Return(id) => self.remove(problem.slot(id)),
        }
        self.position += 1;
    }

    /// Moves the cursor back by one event.
    pub(crate) fn rewind(&mut self, problem: &Problem) {
        self.position -= 1;
        match problem.events[self.position] {
            Event::Call(id) if problem.op(id).is_indeterminate() => {
                self.indeterminate_counts[indeterminate_kind(problem, id)] -= 1;
            }
            Event::Call(id) => self.remove(problem.slot(id)),
            Event::Return(id) => self.insert(problem, id),
        }
    }

    fn insert(&mut self, problem: &Problem, id: OpId) {
        let slot = problem.slot(id);
        let bit = B::singleton(slot);
        self.op_by_slot[slot] = id;
        if problem.role(id) == Role::Observer {
            self.observers = self.observers.union(bit);
            return;
        }

        self.earlier_duplicates[slot] = B::default();
        for other in self.mutators().slots() {
            let other_id = self.op_by_slot[other];
            if problem.kinds[other_id as usize] != problem.kinds[id as usize] {
                continue;
            }
            if problem.op(other_id).ret < problem.op(id).ret {
                self.earlier_duplicates[slot] =
                    self.earlier_duplicates[slot].union(B::singleton(other));
            } else {
                self.earlier_duplicates[other] = self.earlier_duplicates[other].union(bit);
            }
        }

        match problem.role(id) {
            Role::Overwrite => self.overwrites = self.overwrites.union(bit),
            _ => self.updates = self.updates.union(bit),
        }
    }

    fn remove(&mut self, slot: usize) {
        let bit = B::singleton(slot);
        self.observers = self.observers.difference(bit);
        self.overwrites = self.overwrites.difference(bit);
        self.updates = self.updates.difference(bit);
        for other in self.mutators().slots() {
            self.earlier_duplicates[other] = self.earlier_duplicates[other].difference(bit);
        }
    }
}

fn indeterminate_kind(problem: &Problem, id: OpId) -> usize {
    problem.indeterminate_kinds[&problem.kinds[id as usize]] as usize
}
