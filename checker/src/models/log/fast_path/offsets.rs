//! Infers the offset of each appended value from the results of operations.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::contradiction::Contradiction;
use crate::history::TimedOp;
use crate::models::log::spec::LogOp;

/// The sentinel for a missing offset or operation index.
pub(super) const NONE: u32 = u32::MAX;

/// A two-way mapping between log offsets and the appends that occupy them.
pub(super) struct OffsetMap {
    /// The append at each offset, or `NONE` if it is unknown. The last observed offset is followed
    /// by one entry for each completed append with an unknown offset.
    pub(super) appends: Vec<u32>,
    /// The operation that observed each offset, or `NONE`. Ends at the last observed offset.
    pub(super) observed_by: Vec<u32>,
    /// The offset of each append, indexed by operation, or `NONE` if it is unknown.
    offset_by_op: Vec<u32>,
}

impl OffsetMap {
    /// Infers offsets from `ops`, and fails if the observations contradict each other.
    ///
    /// Returns `None` if a value was appended twice or an indeterminate append has an offset.
    pub(super) fn from_ops<V: Copy + Eq + Hash>(
        ops: &[TimedOp<LogOp<V>>],
    ) -> Option<Result<Self, Contradiction>> {
        let mut append_by_value: FxHashMap<V, u32> = FxHashMap::default();
        for (id, timed) in (0..).zip(ops) {
            if let LogOp::Append { value, offset } = timed.op {
                let is_unsupported = offset.is_some() && timed.is_indeterminate();
                if is_unsupported || append_by_value.insert(value, id).is_some() {
                    return None;
                }
            }
        }
        let mut offsets = Self {
            appends: vec![NONE; append_by_value.len()],
            observed_by: vec![NONE; append_by_value.len()],
            offset_by_op: vec![NONE; ops.len()],
        };
        let result = offsets.record_observations(ops, &append_by_value);
        Some(result.map(|()| {
            offsets.reserve_tail(ops);
            offsets
        }))
    }

    fn record_observations<V: Copy + Eq + Hash>(
        &mut self,
        ops: &[TimedOp<LogOp<V>>],
        append_by_value: &FxHashMap<V, u32>,
    ) -> Result<(), Contradiction> {
        let completed = || {
            (0..)
                .zip(ops)
                .filter(|(_, timed)| !timed.is_indeterminate())
        };
        let find = |value: &V, by: u32| {
            append_by_value
                .get(value)
                .copied()
                .ok_or(Contradiction::ThinAirRead { by })
        };
        let mut longest: (u32, &[V]) = (NONE, &[]);
        for (id, timed) in completed() {
            if let LogOp::Read(found) = &timed.op
                && found.len() > longest.1.len()
            {
                longest = (id, found);
            }
        }
        for (offset, value) in (0..).zip(longest.1) {
            self.record(find(value, longest.0)?, offset, longest.0)?;
        }
        for (id, timed) in completed() {
            match &timed.op {
                LogOp::Append { value, offset } => {
                    if let Some(offset) = offset {
                        self.record(find(value, id)?, *offset, id)?;
                    }
                }
                LogOp::Read(found) => {
                    let differs = found
                        .iter()
                        .zip(longest.1)
                        .find(|(one, other)| one != other);
                    if let Some((one, other)) = differs {
                        let appends = [find(one, id)?, find(other, id)?];
                        let reads = [id, longest.0];
                        return Err(Contradiction::LongFork { reads, appends });
                    }
                }
                LogOp::Poll {
                    offset,
                    value: found,
                } => {
                    if let Some(value) = found {
                        self.record(find(value, id)?, *offset, id)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// Records that operation `by` observed `append` at `offset`. Fails if this contradicts an
    /// earlier observation or the offset is out of range.
    fn record(&mut self, append: u32, offset: u32, by: u32) -> Result<(), Contradiction> {
        let at = offset as usize;
        let previous = self.offset_by_op[append as usize];
        if previous == offset {
            return Ok(());
        }
        if previous != NONE {
            let by = [self.observed_by[previous as usize], by];
            let other = self.appends.get(at).copied().filter(|other| *other != NONE);
            let occupant = other.map(|other| (other, self.observed_by[at]));
            let offsets = [previous, offset];
            return Err(Contradiction::InconsistentOffsets {
                append,
                offsets,
                by,
                other: occupant,
            });
        }
        if self.appends.get(at).is_none() {
            // There are too few appends for the log to reach this offset.
            return Err(Contradiction::OffsetOutOfRange { by });
        }
        if self.appends[at] != NONE {
            return Err(Contradiction::DuplicateOffset {
                appends: [self.appends[at], append],
                by: [self.observed_by[at], by],
            });
        }
        (self.appends[at], self.observed_by[at]) = (append, by);
        self.offset_by_op[append as usize] = offset;
        Ok(())
    }

    /// Resizes the map so that every completed append with an unknown offset fits after the last
    /// observed offset.
    fn reserve_tail<V>(&mut self, ops: &[TimedOp<LogOp<V>>]) {
        let end = self.appends.iter().rposition(|append| *append != NONE);
        let known = end.map_or(0, |last| last + 1);
        self.observed_by.truncate(known);
        let is_completed = |id: &u32| !ops[*id as usize].is_indeterminate();
        let others = self
            .unassigned_appends(ops)
            .into_iter()
            .filter(is_completed)
            .count();
        self.appends.truncate(known);
        self.appends.resize(known + others, NONE);
    }

    /// Returns the appends whose offset is unknown, in invocation order.
    pub(super) fn unassigned_appends<V>(&self, ops: &[TimedOp<LogOp<V>>]) -> Vec<u32> {
        let appends = (0..).zip(ops).filter(|(id, timed)| {
            matches!(timed.op, LogOp::Append { .. }) && self.offset_by_op[*id as usize] == NONE
        });
        appends.map(|(id, _)| id).collect()
    }

    /// Assigns `append` to an offset that no operation observed.
    pub(super) fn assign(&mut self, offset: usize, append: u32) {
        self.appends[offset] = append;
        self.offset_by_op[append as usize] = offset as u32;
    }

    /// Returns the offset of `append`, or `NONE` if it is unknown.
    pub(super) fn offset(&self, append: u32) -> usize {
        self.offset_by_op[append as usize] as usize
    }
}
