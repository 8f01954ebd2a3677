//! Infers the offset of each appended value from the results of operations.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::contradiction::{Contradiction, Observation, Occupant};
use super::{completed_ops, find_longest_read};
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
                let earlier_append = append_by_value.insert(value, id);
                if is_unsupported || earlier_append.is_some() {
                    return None;
                }
            }
        }

        let mut offsets = Self {
            appends: vec![NONE; append_by_value.len()],
            observed_by: vec![NONE; append_by_value.len()],
            offset_by_op: vec![NONE; ops.len()],
        };
        if let Err(contradiction) = offsets.record_observations(ops, &append_by_value) {
            return Some(Err(contradiction));
        }
        offsets.reserve_tail(ops);
        Some(Ok(offsets))
    }

    fn record_observations<V: Copy + Eq + Hash>(
        &mut self,
        ops: &[TimedOp<LogOp<V>>],
        append_by_value: &FxHashMap<V, u32>,
    ) -> Result<(), Contradiction> {
        let find_append = |value: &V, by: u32| match append_by_value.get(value) {
            Some(&append) => Ok(append),
            None => Err(Contradiction::ThinAirRead { by }),
        };

        let (longest_read, longest_values) = find_longest_read(ops).unwrap_or((NONE, &[]));
        for (offset, value) in (0..).zip(longest_values) {
            let append = find_append(value, longest_read)?;
            self.record(append, offset, longest_read)?;
        }

        for (id, timed) in completed_ops(ops) {
            if let Some((offset, value)) = timed.op.observed_entry() {
                let append = find_append(&value, id)?;
                self.record(append, offset, id)?;
            } else if let LogOp::Read(values) = &timed.op {
                for (value, expected) in values.iter().zip(longest_values) {
                    if value != expected {
                        let appends = [find_append(value, id)?, find_append(expected, id)?];
                        let reads = [id, longest_read];
                        return Err(Contradiction::LongFork { reads, appends });
                    }
                }
            }
        }
        Ok(())
    }

    /// Records that operation `by` observed `append` at `offset`. Fails if this contradicts an
    /// earlier observation or the offset is out of range.
    fn record(&mut self, append: u32, offset: u32, by: u32) -> Result<(), Contradiction> {
        let known_offset = self.offset_by_op[append as usize];
        if known_offset == offset {
            return Ok(());
        }

        let index = offset as usize;
        if known_offset != NONE {
            return Err(Contradiction::InconsistentOffsets {
                append,
                first: Observation::new(self.observed_by[known_offset as usize], known_offset),
                second: Observation::new(by, offset),
                occupant: self.occupant(index),
            });
        }
        if index >= self.appends.len() {
            // There are too few appends for the log to reach this offset.
            return Err(Contradiction::OffsetOutOfRange { by });
        }
        if let Some(occupant) = self.occupant(index) {
            return Err(Contradiction::DuplicateOffset {
                appends: [occupant.append, append],
                by: [occupant.observed_by, by],
            });
        }

        self.assign(index, append);
        self.observed_by[index] = by;
        Ok(())
    }

    /// Returns the append that was observed at `offset`, if any.
    fn occupant(&self, offset: usize) -> Option<Occupant> {
        let append = *self.appends.get(offset)?;
        if append == NONE {
            return None;
        }
        Some(Occupant {
            append,
            observed_by: self.observed_by[offset],
        })
    }

    /// Resizes the map so that every completed append with an unknown offset fits after the last
    /// observed offset.
    fn reserve_tail<V>(&mut self, ops: &[TimedOp<LogOp<V>>]) {
        let last_observed = self.appends.iter().rposition(|append| *append != NONE);
        let observed_len = last_observed.map_or(0, |offset| offset + 1);
        self.observed_by.truncate(observed_len);
        self.appends.truncate(observed_len);

        let tail_len = self
            .unassigned_appends(ops)
            .into_iter()
            .filter(|&append| !ops[append as usize].is_indeterminate())
            .count();
        self.appends.resize(observed_len + tail_len, NONE);
    }

    /// Returns the appends whose offset is unknown, in invocation order.
    pub(super) fn unassigned_appends<V>(&self, ops: &[TimedOp<LogOp<V>>]) -> Vec<u32> {
        (0..)
            .zip(ops)
            .filter(|(_, timed)| matches!(timed.op, LogOp::Append { .. }))
            .map(|(append, _)| append)
            .filter(|&append| self.offset_by_op[append as usize] == NONE)
            .collect()
    }

    /// Assigns `append` to an unoccupied offset.
    pub(super) fn assign(&mut self, offset: usize, append: u32) {
        self.appends[offset] = append;
        self.offset_by_op[append as usize] = offset as u32;
    }

    /// Returns the offset of `append`, or `NONE` if it is unknown.
    pub(super) fn offset(&self, append: u32) -> usize {
        self.offset_by_op[append as usize] as usize
    }
}
