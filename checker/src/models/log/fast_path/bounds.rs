//! Lower and upper bounds on the linearization points of appends.

use super::completed_ops;
use super::offsets::{NONE, OffsetMap};
use crate::history::{NEVER, TimedOp};
use crate::models::log::spec::LogOp;

/// A bound on a linearization point. Bounds are ordered by position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Bound {
    pub(super) position: u32,
    /// The index of the operation that imposes the bound.
    pub(super) op: u32,
}

impl Bound {
    fn new(position: u32, op: u32) -> Self {
        Self { position, op }
    }
}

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
        let mut earliest = vec![Bound::new(0, NONE); offsets.appends.len()];
        let mut latest = vec![Bound::new(NEVER, NONE); offsets.appends.len()];
        for (offset, &append) in offsets.appends.iter().enumerate() {
            if append != NONE {
                let timed = &ops[append as usize];
                earliest[offset] = Bound::new(timed.call, append);
                latest[offset] = Bound::new(timed.ret, append);
            }
        }

        for (id, timed) in completed_ops(ops) {
            // The minimum and maximum log length that are consistent with this operation.
            let (min_len, max_len) = match &timed.op {
                LogOp::Append { .. } => continue,
                LogOp::Read(values) => (values.len(), values.len()),
                LogOp::Poll { offset, value } => match value {
                    Some(_) => (*offset as usize + 1, usize::MAX),
                    None => (0, *offset as usize),
                },
            };
            if let Some(last_observed) = min_len.checked_sub(1) {
                latest[last_observed] = latest[last_observed].min(Bound::new(timed.ret, id));
            }
            if let Some(first_missed) = earliest.get_mut(max_len) {
                *first_missed = (*first_missed).max(Bound::new(timed.call, id));
            }
        }

        for offset in 1..earliest.len() {
            earliest[offset] = earliest[offset].max(earliest[offset - 1]);
        }
        for offset in (1..latest.len()).rev() {
            latest[offset - 1] = latest[offset - 1].min(latest[offset]);
        }
        Self { earliest, latest }
    }

    /// Finds the first offset whose upper bound precedes its lower bound. Returns the operations
    /// that impose the lower and the upper bound, in that order.
    pub(super) fn find_inversion(&self) -> Option<(u32, u32)> {
        self.earliest
            .iter()
            .zip(&self.latest)
            .find(|(lower, upper)| upper.position < lower.position)
            .map(|(lower, upper)| (lower.op, upper.op))
    }
}
