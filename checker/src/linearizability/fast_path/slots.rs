//! Greedily assigns operations to a sequence of slots, each of which has a time interval.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::history::TimedOp;

/// The operations assigned to the longest prefix of slots that could be filled.
pub(crate) struct SlotAssignment {
    pub(crate) ops: Vec<u32>,
    /// The reason why the assignment failed at the next slot, or `None` if it succeeded.
    pub(crate) failure: Option<SlotError>,
}

/// The reason why a slot cannot be filled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SlotError {
    /// Every operation invoked in time for the slot is already assigned to an earlier one.
    NoCandidate,
    /// An operation completed before the slot's interval starts, and no earlier slot is available.
    /// The first `closed_slots` slots ended before it was invoked, and the rest hold operations
    /// that also completed too early for this slot.
    DeadlineMissed {
        /// The operation that has no slot.
        op: u32,
        /// The number of leading slots that were already closed when the competing operations were
        /// invoked.
        closed_slots: usize,
    },
}

/// Assigns to each slot the operation that completed first among the unassigned ones invoked in
/// time (Glover, *Maximum matching in a convex bipartite graph*, 1967).
///
/// `intervals` holds the `(start, end)` positions of each slot, and both bounds must be
/// non-decreasing. `candidates` are indices into `ops`, in invocation order. The assignment fails
/// if one of the first `needed` slots cannot be filled, or if a completed operation misses its last
/// possible slot.
pub(crate) fn assign_slots<O>(
    ops: &[TimedOp<O>],
    candidates: &[u32],
    intervals: &[(u32, u32)],
    needed: usize,
) -> SlotAssignment {
    let mut candidates = candidates.iter().copied().peekable();
    // The unassigned operations that have been invoked, with the earliest completion on top.
    let mut available = BinaryHeap::new();
    let mut assignment = SlotAssignment {
        ops: Vec::new(),
        failure: None,
    };

    for (slot, &(start, end)) in intervals.iter().enumerate() {
        while let Some(op) = candidates.next_if(|&op| ops[op as usize].call < end) {
            available.push(Reverse((ops[op as usize].ret, op)));
        }

        let most_urgent = available.pop().map(|Reverse((_, op))| op);
        let is_needed = slot < needed;
        let fits_slot = |op: &u32| ops[*op as usize].ret >= start;
        match most_urgent {
            Some(op) if !fits_slot(&op) => {
                let last_closed_slot = assignment.ops.iter().rposition(fits_slot);
                let closed_slots = last_closed_slot.map_or(0, |last| last + 1);
                assignment.failure = Some(SlotError::DeadlineMissed { op, closed_slots });
                break;
            }
            Some(op) if is_needed || !ops[op as usize].is_indeterminate() => {
                assignment.ops.push(op);
            }
            _ => {
                assignment.failure = is_needed.then_some(SlotError::NoCandidate);
                break;
            }
        }
    }
    assignment
}
