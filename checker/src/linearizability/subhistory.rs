//! Splits a history into subhistories, one for each object, that can be checked independently.

use rustc_hash::FxHashMap;

use crate::history::{EventKind, History, Op, TimedOp, Val};
use crate::interface::{Function, Interface};

/// The operations on one object, in invocation order.
#[derive(Debug)]
pub(crate) struct Subhistory<O> {
    pub(crate) key: Val,
    /// The set element, if elements are checked independently. Null otherwise.
    pub(crate) element: Val,
    pub(crate) ops: Vec<TimedOp<O>>,
    /// The index in the history of each operation in `ops`.
    pub(crate) op_indices: Vec<u32>,
    /// Operations that certainly had no effect, with their indices in the history.
    pub(crate) failed: Vec<(u32, O)>,
    /// The number of `ops` that completed and observed the state.
    pub(crate) observation_count: u64,
}

/// The subhistories of a history, in order of first appearance.
#[derive(Debug)]
pub(crate) struct Subhistories<O> {
    pub(crate) all: Vec<Subhistory<O>>,
    index_by_object: FxHashMap<(Val, Val), u32>,
    /// Capacity to reserve for the first subhistory, which usually receives all operations.
    capacity: usize,
}

impl<O> Default for Subhistories<O> {
    fn default() -> Self {
        Self {
            all: Vec::new(),
            index_by_object: FxHashMap::default(),
            capacity: 0,
        }
    }
}

impl<O> Subhistories<O> {
    /// Creates an empty collection that expects `capacity` operations.
    pub(crate) fn with_capacity(capacity: usize) -> Self {
        Self {
            capacity,
            ..Self::default()
        }
    }

    /// Returns a sink for the model operations parsed from `recorded`, whose index in the history
    /// is `op_index`.
    pub(crate) fn sink<'a>(&'a mut self, op_index: u32, recorded: &'a Op) -> OpSink<'a, O> {
        OpSink {
            subhistories: self,
            op_index,
            recorded,
            observes_state: false,
        }
    }

    /// Returns the index of the subhistory for this key and element, creating it if necessary.
    #[inline(never)]
    fn get_or_insert(&mut self, key: Val, element: Val) -> u32 {
        let next_index = self.all.len() as u32;
        let index = *self
            .index_by_object
            .entry((key, element))
            .or_insert(next_index);
        if index == next_index {
            let capacity = std::mem::take(&mut self.capacity);
            self.all.push(Subhistory {
                key,
                element,
                ops: Vec::with_capacity(capacity),
                op_indices: Vec::with_capacity(capacity),
                failed: Vec::new(),
                observation_count: 0,
            });
        }
        index
    }
}

/// Receives the model operations parsed from one recorded operation, and adds them to their
/// subhistories.
pub struct OpSink<'a, O> {
    subhistories: &'a mut Subhistories<O>,
    op_index: u32,
    recorded: &'a Op,
    /// Whether the operation counts as an observation, provided that it has completed.
    observes_state: bool,
}

impl<O> OpSink<'_, O> {
    /// Looks up the function of the recorded operation. Its declaration determines whether the
    /// operations that are added afterwards count as observations.
    #[inline(always)]
    pub fn resolve(&mut self, interface: Interface, history: &History) -> Option<Function> {
        let declaration = history.declaration(interface, self.recorded)?;
        self.observes_state = declaration.access.observes_state();
        Some(declaration.function)
    }

    /// Counts the operations that are added afterwards as observations. This is for custom models,
    /// and for a blind function that has returned an optional result, such as an offset.
    pub fn mark_as_observation(&mut self) {
        self.observes_state = true;
    }

    /// The reverse, for a result that even a system without any state would return.
    pub fn mark_as_blind(&mut self) {
        self.observes_state = false;
    }

    /// Adds an operation that took effect or may have taken effect.
    #[inline(always)]
    pub fn push(&mut self, op: O) {
        self.push_for_element(Val::NULL, op);
    }

    /// Adds an operation that took effect or may have taken effect to the subhistory of `element`,
    /// a set element that is checked independently.
    #[inline(always)]
    pub fn push_for_element(&mut self, element: Val, op: O) {
        let op_index = self.op_index;
        let recorded = self.recorded;
        // Branchless, because the mix of reads and updates is unpredictable.
        let is_complete = !recorded.is_indeterminate();
        let is_observation = self.observes_state & is_complete;

        let subhistory = self.subhistory_mut(element);
        subhistory.observation_count += u64::from(is_observation);
        subhistory.op_indices.push(op_index);
        subhistory.ops.push(TimedOp {
            call: recorded.call,
            ret: recorded.ret,
            op,
        });
    }

    /// Adds an operation that certainly had no effect.
    pub fn push_failed(&mut self, op: O) {
        self.push_failed_for_element(Val::NULL, op);
    }

    /// Adds an operation that certainly had no effect to the subhistory of `element`, a set element
    /// that is checked independently.
    #[cold]
    pub fn push_failed_for_element(&mut self, element: Val, op: O) {
        let op_index = self.op_index;
        self.subhistory_mut(element).failed.push((op_index, op));
    }

    /// Adds an operation as failed if it completed with `fail`, and as possibly effective
    /// otherwise.
    #[inline(always)]
    pub fn push_by_outcome(&mut self, op: O) {
        if self.recorded.outcome == EventKind::Fail {
            self.push_failed(op);
        } else {
            self.push(op);
        }
    }

    /// Like [`Self::push_by_outcome`], for an operation that returns `false` if it is refused.
    #[inline(always)]
    pub fn push_unless_refused(&mut self, op: O) {
        if self.recorded.returned_false() {
            self.push_failed(op);
        } else {
            self.push_by_outcome(op);
        }
    }

    #[inline(always)]
    fn subhistory_mut(&mut self, element: Val) -> &mut Subhistory<O> {
        let subhistories = &mut *self.subhistories;
        let key = self.recorded.key;
        let index = match &subhistories.all[..] {
            [only] if only.key == key && only.element == element => 0,
            _ => subhistories.get_or_insert(key, element),
        };
        &mut subhistories.all[index as usize]
    }
}
