//! Lower and upper bounds on the linearization points of appends.

use super::offsets::{NONE, OffsetMap};
use crate::history::{NEVER, TimedOp};
use crate::models::log::spec::LogOp;

/// A position in the history, and the index of the operation that imposes the bound.
type Bound = (u32, u32);

/// The bounds on the linearization point of the append at each offset. Both bounds are
/// non-decreasing in the offset.
pub(super) struct AppendBounds {
    /// For each offset, the invocation that the append must follow.
    pub(super) earliest: Vec<Bound>,
    /// For each offset, the completion that the append must precede.
    pub(super) latest: Vec<Bound>,
}

impl AppendBounds {
    /// Computes the bounds from the appends themselves and from the reads and polls that observed
    /// or missed them.
    pub(super) fn new<V>(ops: &[TimedOp<LogOp<V>>], offsets: &OffsetMap) -> Self {
        let mut earliest: Vec<Bound> = vec![(0, NONE); offsets.appends.len()];
        let mut latest: Vec<Bound> = vec![(NEVER, NONE); offsets.appends.len()];
        let known = (0..).zip(&offsets.appends);
        for (place, append) in known.filter(|(_, append)| **append != NONE) {
            let place: usize = place;
            earliest[place] = (ops[*append as usize].call, *append);
            latest[place] = (ops[*append as usize].ret, *append);
        }
        let completed = (0..)
            .zip(ops)
            .filter(|(_, timed)| !timed.is_indeterminate());
        for (id, timed) in completed {
            // The minimum and maximum log length that are consistent with this operation.
            let (min_len, max_len) = match &timed.op {
                LogOp::Append { .. } => continue,
                LogOp::Read(found) => (found.len(), found.len()),
                LogOp::Poll {
                    offset,
                    value: found,
                } => match found {
                    Some(_) => (*offset as usize + 1, usize::MAX),
                    None => (0, *offset as usize),
                },
            };
            if let Some(last) = min_len.checked_sub(1) {
                latest[last] = latest[last].min((timed.ret, id));
            }
            if let Some(first) = earliest.get_mut(max_len) {
                *first = (*first).max((timed.call, id));
            }
        }
        for at in 1..earliest.len() {
            earliest[at] = earliest[at].max(earliest[at - 1]);
        }
        for at in (1..latest.len()).rev() {
            latest[at - 1] = latest[at - 1].min(latest[at]);
        }
        Self { earliest, latest }
    }

    /// Finds the first offset whose upper bound precedes its lower bound. Returns the operations
    /// that impose the lower and the upper bound, in that order.
    pub(super) fn find_inversion(&self) -> Option<(u32, u32)> {
        let mut bounds = self.earliest.iter().zip(&self.latest);
        let (late, early) = bounds.find(|(earliest, latest)| latest.0 < earliest.0)?;
        Some((late.1, early.1))
    }
}
