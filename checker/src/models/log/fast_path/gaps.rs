//! Assigns appends to gaps, the log offsets that no operation observed.

use super::bounds::AppendBounds;
use super::contradiction::{Contradiction, Evidence, Observation};
use super::offsets::{NONE, OffsetMap};
use crate::history::TimedOp;
use crate::linearizability::fast_path::slots;
use crate::linearizability::fast_path::slots::SlotError;
use crate::models::log::spec::LogOp;
use crate::report::AnomalyKind;

/// Assigns appends with an unknown offset to offsets with an unknown value. The remaining completed
/// appends go at the end of the log.
///
/// Fails if no assignment satisfies `bounds`.
pub(super) fn fill<V>(
    ops: &[TimedOp<LogOp<V>>],
    offsets: &mut OffsetMap,
    bounds: &AppendBounds,
) -> Result<(), Contradiction> {
    let gaps: Vec<usize> = (0..offsets.appends.len())
        .filter(|&offset| offsets.appends[offset] == NONE)
        .collect();
    let intervals: Vec<(u32, u32)> = gaps
        .iter()
        .map(|&gap| (bounds.earliest[gap].position, bounds.latest[gap].position))
        .collect();
    let needed = gaps.partition_point(|&gap| gap < offsets.observed_by.len());
    let assignment = slots::assign_slots(ops, &offsets.unassigned_appends(ops), &intervals, needed);

    if let Some(failure) = assignment.failure {
        let partial = PartialFill {
            ops,
            offsets,
            bounds,
            gaps,
            filled: assignment.ops,
        };
        let evidence = match failure {
            SlotError::NoCandidate => partial.explain_unfilled_gap(),
            SlotError::DeadlineMissed { op, closed_slots } => {
                partial.explain_unassigned_append(op, closed_slots)
            }
        };
        return Err(Contradiction::OrderViolation(evidence));
    }

    for (offset, append) in gaps.iter().zip(&assignment.ops) {
        offsets.assign(*offset, *append);
    }
    if let Some(end) = gaps.get(assignment.ops.len()) {
        offsets.appends.truncate(*end);
    }
    Ok(())
}

/// A partial assignment of appends to gaps, used to explain why the next gap cannot be filled.
struct PartialFill<'a, V> {
    ops: &'a [TimedOp<LogOp<V>>],
    offsets: &'a OffsetMap,
    bounds: &'a AppendBounds,
    /// The offsets that no operation observed, in ascending order.
    gaps: Vec<usize>,
    /// The appends assigned to the leading gaps.
    filled: Vec<u32>,
}

impl<V> PartialFill<'_, V> {
    /// Returns the append whose offset `op` revealed. Returns `None` for empty polls and for reads
    /// of the whole log.
    fn observed_append(&self, op: u32) -> Option<u32> {
        match &self.ops[op as usize].op {
            LogOp::Append { .. } => Some(op),
            LogOp::Poll {
                offset,
                value: Some(_),
            } => Some(self.offsets.appends[*offset as usize]),
            LogOp::Poll { value: None, .. } | LogOp::Read(_) => None,
        }
    }

    /// Returns observations of `offset` by `op`, the append that it observed, and the operation
    /// that revealed that append's offset. `offset` is the position of the value among those kept
    /// in the witness.
    fn observations(&self, op: u32, offset: usize) -> Vec<Observation> {
        let mut observers = match self.observed_append(op) {
            Some(append) => {
                let revealed_by = self.offsets.observed_by[self.offsets.offset(append)];
                vec![revealed_by, op, append]
            }
            None => vec![op],
        };
        observers.dedup();
        observers
            .into_iter()
            .map(|observer| Observation::new(observer, offset as u32))
            .collect()
    }

    /// Returns the offset of the first gap that could not be filled.
    fn next_gap(&self) -> usize {
        self.gaps[self.filled.len()]
    }

    /// Explains a gap that no append can fill: a value was observed at an offset before enough
    /// appends had been invoked to fill the earlier offsets.
    fn explain_unfilled_gap(&self) -> Evidence {
        let early_op = self.bounds.latest[self.next_gap()].op;
        let mut kept = self.filled.clone();
        let mut earlier_gap_count = 0;
        if let Some(append) = self.observed_append(early_op) {
            let offset = self.offsets.offset(append);
            earlier_gap_count = self.gaps.partition_point(|&gap| gap < offset);
            kept.push(append);
        }

        let observations = self.observations(early_op, earlier_gap_count);
        Evidence::from_observations(AnomalyKind::OffsetOutOfRange, observations, kept)
    }

    /// Explains an append that fits no gap: more appends must precede an observed value or an empty
    /// poll than there are earlier offsets. `append` was invoked too late to fill the first
    /// `closed_gaps` gaps.
    fn explain_unassigned_append(&self, append: u32, closed_gaps: usize) -> Evidence {
        let late_op = self.bounds.earliest[self.next_gap()].op;
        let (earlier_appends, competitors) = self.filled.split_at(closed_gaps);
        let mut kept = earlier_appends.to_vec();
        let mut observations = Vec::new();
        // The offset that `late_op` gets in the witness.
        let mut late_offset = self.filled.len();

        if closed_gaps > 0 {
            // The other appends were invoked after this value was observed, so they must follow it.
            let early_op = self.bounds.latest[self.gaps[closed_gaps - 1]].op;
            observations = self.observations(early_op, closed_gaps);
            if let Some(early_append) = self.observed_append(early_op) {
                kept.push(early_append);
            }
            late_offset += 1;
        }
        kept.extend(competitors);
        kept.push(append);

        let late_append = self.observed_append(late_op);
        if let Some(late_append) = late_append {
            observations.extend(self.observations(late_op, late_offset));
            kept.push(late_append);
        }
        let kind = match late_append {
            None => AnomalyKind::MissedValue,
            Some(_) if self.filled.is_empty() => AnomalyKind::OutOfOrder,
            Some(_) => AnomalyKind::LostValue,
        };

        let mut ops = vec![append, late_op];
        ops.extend(competitors);
        ops.extend(observations.iter().map(|observation| observation.by));
        Evidence {
            kind,
            ops,
            kept,
            observations,
            empty_poll_offset: late_offset as u32,
        }
    }
}
