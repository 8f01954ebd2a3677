//! Assigns appends to gaps, the log offsets that no operation observed.

use super::bounds::AppendBounds;
use super::contradiction::Contradiction;
use super::offsets::{NONE, OffsetMap};
use crate::history::TimedOp;
use crate::linearizability::fast_path::slots;
use crate::linearizability::fast_path::slots::{SlotAssignment, SlotError};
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
    let all = 0..offsets.appends.len();
    let gaps: Vec<usize> = all
        .filter(|offset| offsets.appends[*offset] == NONE)
        .collect();
    let times = gaps
        .iter()
        .map(|offset| (bounds.earliest[*offset].0, bounds.latest[*offset].0));
    let times: Vec<(u32, u32)> = times.collect();
    let needed = gaps.partition_point(|offset| *offset < offsets.observed_by.len());
    let SlotAssignment {
        ops: filled,
        failure,
    } = slots::assign_slots(ops, &offsets.unassigned_appends(ops), &times, needed);
    if let Some(failure) = failure {
        let gaps = PartialFill {
            ops,
            offsets,
            bounds,
            gaps,
            filled,
        };
        return Err(match failure {
            SlotError::NoCandidate => gaps.explain_unfilled_gap(),
            SlotError::DeadlineMissed {
                op,
                closed_slots: full,
            } => gaps.explain_unassigned_append(op, full),
        });
    }
    for (offset, append) in gaps.iter().zip(&filled) {
        offsets.assign(*offset, *append);
    }
    if let Some(end) = gaps.get(filled.len()) {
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
                value: found,
            } => found
                .as_ref()
                .map(|_| self.offsets.appends[*offset as usize]),
            LogOp::Read(_) => None,
        }
    }

    /// Returns `op`, the append that it observed, and the operation that revealed that append's
    /// offset, as `(operation index, offset)` pairs. `offset` is the position of the value among
    /// those kept in the witness.
    fn observers(&self, op: u32, offset: usize) -> Vec<(u32, u32)> {
        let append = self.observed_append(op);
        let observed_by =
            append.map(|append| self.offsets.observed_by[self.offsets.offset(append)]);
        let mut observers: Vec<u32> = [observed_by, Some(op), append]
            .into_iter()
            .flatten()
            .collect();
        observers.dedup();
        observers
            .into_iter()
            .map(|op| (op, offset as u32))
            .collect()
    }

    /// Explains a gap that no append can fill: a value was observed at an offset before enough
    /// appends had been invoked to fill the earlier offsets.
    fn explain_unfilled_gap(&self) -> Contradiction {
        let (_, early) = self.bounds.latest[self.gaps[self.filled.len()]];
        let observed = self.observed_append(early);
        let offset = observed.map_or(0, |append| self.offsets.offset(append));
        let before = self.gaps.partition_point(|gap| *gap < offset);
        let offsets = self.observers(early, before);
        Contradiction::OrderViolation {
            kind: AnomalyKind::OffsetOutOfRange,
            ops: offsets.iter().map(|(op, _)| *op).collect(),
            kept: self.filled.iter().copied().chain(observed).collect(),
            empty_poll_offset: 0,
            offsets,
        }
    }

    /// Explains an append that fits no gap: more appends must precede an observed value or an empty
    /// poll than there are earlier offsets. `append` was invoked too late to fill the first `full`
    /// gaps.
    fn explain_unassigned_append(&self, append: u32, full: usize) -> Contradiction {
        let (_, late) = self.bounds.earliest[self.gaps[self.filled.len()]];
        let (first, others) = self.filled.split_at(full);
        let mut kept = first.to_vec();
        let mut offsets = Vec::new();
        if let Some(last) = full.checked_sub(1) {
            // The other appends were invoked after this value was observed, so they must follow it.
            let (_, early) = self.bounds.latest[self.gaps[last]];
            offsets = self.observers(early, full);
            kept.extend(self.observed_append(early));
        }
        kept.extend(others);
        kept.push(append);
        let before = self.filled.len() + usize::from(full > 0);
        let observed = self.observed_append(late);
        let mut ops = vec![append, late];
        ops.extend(others);
        if observed.is_some() {
            offsets.extend(self.observers(late, before));
            kept.extend(observed);
        }
        ops.extend(offsets.iter().map(|(op, _)| *op));
        let kind = match observed {
            None => AnomalyKind::MissedValue,
            Some(_) if self.filled.is_empty() => AnomalyKind::OutOfOrder,
            Some(_) => AnomalyKind::LostValue,
        };
        Contradiction::OrderViolation {
            kind,
            ops,
            kept,
            empty_poll_offset: before as u32,
            offsets,
        }
    }
}
