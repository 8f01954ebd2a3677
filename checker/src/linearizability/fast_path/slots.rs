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
    let mut invoked = BinaryHeap::new();
    let mut assignment = SlotAssignment {
        ops: Vec::new(),
        failure: None,
    };
    for (slot, (after, before)) in intervals.iter().enumerate() {
        while let Some(op) = candidates.next_if(|op| ops[*op as usize].call < *before) {
            invoked.push(Reverse((ops[op as usize].ret, op)));
        }
        let next = invoked.pop().map(|Reverse((_, op))| op);
        let is_needed = slot < needed;
        match next {
            Some(op) if ops[op as usize].ret < *after => {
                let fits_slot = |other: &u32| ops[*other as usize].ret >= *after;
                let full = assignment
                    .ops
                    .iter()
                    .rposition(fits_slot)
                    .map_or(0, |last| last + 1);
                assignment.failure = Some(SlotError::DeadlineMissed {
                    op,
                    closed_slots: full,
                });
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
