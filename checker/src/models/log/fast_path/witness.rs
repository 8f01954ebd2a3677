//! Reduces a contradiction to a witness: a small sub-history that is not linearizable on its own.
//!
//! Removing values from a valid log history leaves a valid log history. A witness therefore omits
//! all irrelevant values and renumbers the offsets of the remaining ones.

use super::contradiction::{Contradiction, Evidence, Observation, Occupant};
use super::offsets::OffsetMap;
use crate::history::TimedOp;
use crate::linearizability::fast_path::Witness;
use crate::models::log::spec::LogOp;
use crate::report::AnomalyKind;

impl Contradiction {
    /// Creates the contradiction for an append that must follow the invocation of `late` and
    /// precede the completion of `early`, although `early` completed before `late` was invoked.
    pub(super) fn from_inversion<V>(
        ops: &[TimedOp<LogOp<V>>],
        offsets: &OffsetMap,
        late: u32,
        early: u32,
    ) -> Self {
        let early_op = &ops[early as usize].op;
        let early_offset = match early_op {
            LogOp::Append { .. } => offsets.offset(early),
            // A read observes its last offset.
            LogOp::Read(values) => values.len().saturating_sub(1),
            LogOp::Poll { offset, .. } => *offset as usize,
        };

        let mut involved = vec![early, late];
        if !matches!(ops[late as usize].op, LogOp::Append { .. }) {
            let missed_append = offsets.appends[early_offset];
            return Self::order_violation(AnomalyKind::MissedValue, involved, &[missed_append]);
        }

        let late_offset = offsets.offset(late);
        if matches!(early_op, LogOp::Read(_)) || late_offset == early_offset {
            return Self::order_violation(AnomalyKind::FutureRead, involved, &[late]);
        }

        for offset in [late_offset, early_offset] {
            if let Some(&observer) = offsets.observed_by.get(offset) {
                involved.push(observer);
            }
        }
        let early_append = offsets.appends[early_offset];
        Self::order_violation(AnomalyKind::OutOfOrder, involved, &[late, early_append])
    }

    /// Creates a contradiction between the operations `involved` and `appends`. Its witness keeps
    /// only the values of `appends`.
    fn order_violation(kind: AnomalyKind, mut involved: Vec<u32>, appends: &[u32]) -> Self {
        involved.extend(appends);
        Self::OrderViolation(Evidence::new(kind, involved, appends.to_vec()))
    }

    /// Builds a witness that is restricted to the values involved in this contradiction.
    pub(super) fn into_witness<V: Copy + Eq>(self, ops: &[TimedOp<LogOp<V>>]) -> Witness<LogOp<V>> {
        let keeps_results = matches!(
            self,
            Self::ThinAirRead { .. } | Self::OffsetOutOfRange { .. }
        );
        let evidence = self.into_evidence(ops);
        let values: Vec<V> = evidence
            .kept
            .iter()
            .filter_map(|&append| appended_value(&ops[append as usize]))
            .collect();

        let mut involved = Vec::new();
        for op in &evidence.ops {
            if !involved.contains(op) {
                involved.push(*op);
            }
        }

        let mut indices = [&evidence.ops[..], &evidence.kept[..]].concat();
        indices.sort_unstable();
        indices.dedup();
        let mut subhistory = Vec::with_capacity(indices.len());
        for index in indices {
            let TimedOp { call, ret, ref op } = ops[index as usize];
            let op = if keeps_results {
                op.clone()
            } else {
                evidence.restrict_op(index, op, &values)
            };
            subhistory.push(TimedOp { call, ret, op });
        }

        Witness {
            kind: evidence.kind,
            ops: involved,
            subhistory,
        }
    }

    fn into_evidence<V: Copy>(self, ops: &[TimedOp<LogOp<V>>]) -> Evidence {
        match self {
            Self::ThinAirRead { by } => {
                Evidence::new(AnomalyKind::ThinAirRead, vec![by], Vec::new())
            }
            Self::OffsetOutOfRange { by } => {
                let is_append = |id: &u32| appended_value(&ops[*id as usize]).is_some();
                let appends = (0..ops.len() as u32).filter(is_append).collect();
                Evidence::new(AnomalyKind::OffsetOutOfRange, vec![by], appends)
            }
            Self::LongFork { reads, appends } => {
                Evidence::new(AnomalyKind::LongFork, reads.to_vec(), appends.to_vec())
            }
            Self::DuplicateOffset { appends, by } => {
                let observations = by.map(|observer| Observation::new(observer, 0)).to_vec();
                Evidence::from_observations(
                    AnomalyKind::DuplicateOffset,
                    observations,
                    appends.to_vec(),
                )
            }
            Self::InconsistentOffsets {
                append,
                first,
                second,
                occupant,
            } => Evidence::value_at_two_offsets(append, first, second, occupant),
            Self::OrderViolation(evidence) => evidence,
        }
    }
}

impl Evidence {
    /// Creates the evidence for [`Contradiction::InconsistentOffsets`]. The lower of the two
    /// offsets becomes 0, and the higher one 1.
    fn value_at_two_offsets(
        append: u32,
        first: Observation,
        second: Observation,
        occupant: Option<Occupant>,
    ) -> Self {
        let mut kept = vec![append];
        let mut observations = Vec::new();
        if first.offset < second.offset {
            observations.push(Observation::new(first.by, 0));
            observations.push(Observation::new(second.by, 1));
        } else {
            observations.push(Observation::new(first.by, 1));
            observations.push(Observation::new(second.by, 0));
            if let Some(occupant) = occupant {
                observations.push(Observation::new(occupant.observed_by, 0));
                kept.push(occupant.append);
            }
        }
        Self::from_observations(AnomalyKind::ValueAtTwoOffsets, observations, kept)
    }

    /// Restricts the operation with this index to `values`, and renumbers its offset.
    fn restrict_op<V: Copy + Eq>(&self, index: u32, op: &LogOp<V>, values: &[V]) -> LogOp<V> {
        match *op {
            LogOp::Append { offset: None, .. } => op.clone(),
            LogOp::Append { value, .. } => LogOp::Append {
                value,
                offset: self.new_offset(index, value, values),
            },
            LogOp::Read(ref result) => {
                let kept = result.iter().filter(|value| values.contains(value));
                LogOp::Read(kept.copied().collect())
            }
            LogOp::Poll { value, .. } => {
                let offset = value.and_then(|value| self.new_offset(index, value, values));
                LogOp::Poll {
                    offset: offset.unwrap_or(self.empty_poll_offset),
                    value,
                }
            }
        }
    }

    /// Returns the offset at which `op` observes `value` in the witness. An explicit observation
    /// overrides the position in `values`.
    fn new_offset<V: Copy + Eq>(&self, op: u32, value: V, values: &[V]) -> Option<u32> {
        for observation in &self.observations {
            if observation.by == op {
                return Some(observation.offset);
            }
        }
        let index = values.iter().position(|&kept| kept == value)?;
        Some(index as u32)
    }
}

fn appended_value<V: Copy>(timed: &TimedOp<LogOp<V>>) -> Option<V> {
    match timed.op {
        LogOp::Append { value, .. } => Some(value),
        _ => None,
    }
}
