//! Reduces a contradiction to a witness: a small sub-history that is not linearizable on its own.
//!
//! Removing values from a valid log history leaves a valid log history. A witness therefore omits
//! all irrelevant values and renumbers the offsets of the remaining ones.

use super::contradiction::Contradiction;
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
        let op_offset = |op: u32| match &ops[op as usize].op {
            LogOp::Append { .. } => offsets.offset(op),
            LogOp::Read(found) => found.len().saturating_sub(usize::from(op == early)),
            LogOp::Poll { offset, .. } => *offset as usize,
        };
        let (first, last) = (op_offset(late), op_offset(early));
        let append_at = |offset: usize| offsets.appends[offset];
        let observed_by = |offset: usize| offsets.observed_by.get(offset).copied();
        let mut involved = vec![early, late];
        let (kind, kept) = match (&ops[late as usize].op, &ops[early as usize].op) {
            (LogOp::Append { .. }, LogOp::Read(_)) => (AnomalyKind::FutureRead, vec![late]),
            (LogOp::Append { .. }, _) if first == last => (AnomalyKind::FutureRead, vec![late]),
            (LogOp::Append { .. }, _) => {
                involved.extend(observed_by(first).into_iter().chain(observed_by(last)));
                (AnomalyKind::OutOfOrder, vec![late, append_at(last)])
            }
            _ => (AnomalyKind::MissedValue, vec![append_at(last)]),
        };
        involved.extend(&kept);
        Self::OrderViolation {
            kind,
            ops: involved,
            kept,
            empty_poll_offset: 0,
            offsets: Vec::new(),
        }
    }

    /// Builds a witness that is restricted to the values involved in this contradiction.
    pub(super) fn to_witness<V: Copy + Eq>(&self, ops: &[TimedOp<LogOp<V>>]) -> Witness<LogOp<V>> {
        let evidence = self.evidence(ops);
        let mut all = [&evidence.ops[..], &evidence.kept[..]].concat();
        all.sort_unstable();
        all.dedup();
        let mut involved = Vec::new();
        for op in &evidence.ops {
            if !involved.contains(op) {
                involved.push(*op);
            }
        }
        let kept = evidence
            .kept
            .iter()
            .filter_map(|op| appended_value(&ops[*op as usize]));
        let values: Vec<V> = kept.collect();
        let reduce = |op: &u32| {
            let timed = &ops[*op as usize];
            let observation = evidence.offsets.iter().find(|(by, _)| by == op);
            if matches!(
                self,
                Self::ThinAirRead { .. } | Self::OffsetOutOfRange { .. }
            ) {
                timed.clone()
            } else {
                restrict_op(
                    timed,
                    &values,
                    observation.map(|(_, offset)| *offset),
                    evidence.empty_poll_offset,
                )
            }
        };
        Witness {
            kind: evidence.kind,
            subhistory: all.iter().map(reduce).collect(),
            ops: involved,
        }
    }

    fn evidence<V: Copy>(&self, all: &[TimedOp<LogOp<V>>]) -> Evidence {
        let evidence = |kind, ops: &[u32], kept: &[u32]| Evidence {
            kind,
            ops: ops.to_vec(),
            kept: kept.to_vec(),
            offsets: Vec::new(),
            empty_poll_offset: 0,
        };
        match self {
            Self::ThinAirRead { by } => evidence(AnomalyKind::ThinAirRead, &[*by], &[]),
            Self::OffsetOutOfRange { by } => {
                let is_append = |id: &u32| appended_value(&all[*id as usize]).is_some();
                let appends: Vec<u32> = (0..all.len() as u32).filter(is_append).collect();
                evidence(AnomalyKind::OffsetOutOfRange, &[*by], &appends)
            }
            Self::LongFork { reads, appends } => evidence(AnomalyKind::LongFork, reads, appends),
            Self::DuplicateOffset { appends, by } => Evidence {
                offsets: by.iter().map(|by| (*by, 0)).collect(),
                ..evidence(AnomalyKind::DuplicateOffset, by, appends)
            },
            Self::InconsistentOffsets {
                append,
                offsets: [one, two],
                by: [by_one, by_two],
                other,
            } => match other.filter(|_| two < one) {
                Some((other, by_other)) => Evidence {
                    offsets: vec![(*by_one, 1), (*by_two, 0), (by_other, 0)],
                    ..evidence(
                        AnomalyKind::ValueAtTwoOffsets,
                        &[*by_one, *by_two, by_other],
                        &[*append, other],
                    )
                },
                None => Evidence {
                    offsets: vec![
                        (*by_one, u32::from(one > two)),
                        (*by_two, u32::from(two > one)),
                    ],
                    ..evidence(
                        AnomalyKind::ValueAtTwoOffsets,
                        &[*by_one, *by_two],
                        &[*append],
                    )
                },
            },
            Self::OrderViolation {
                kind,
                ops,
                kept,
                empty_poll_offset,
                offsets,
            } => Evidence {
                empty_poll_offset: *empty_poll_offset,
                offsets: offsets.clone(),
                ..evidence(*kind, ops, kept)
            },
        }
    }
}

/// The operations and values that make up the witness of a contradiction.
struct Evidence {
    kind: AnomalyKind,
    /// Operations that contradict each other.
    ops: Vec<u32>,
    /// The appends of the values to keep in the witness, in log order.
    kept: Vec<u32>,
    /// Pairs of an operation index and the offset that it observed, as an index into `kept`.
    offsets: Vec<(u32, u32)>,
    /// The offset that polls which found nothing get in the witness, as an index into `kept`.
    empty_poll_offset: u32,
}

fn appended_value<V: Copy>(timed: &TimedOp<LogOp<V>>) -> Option<V> {
    match timed.op {
        LogOp::Append { value, .. } => Some(value),
        _ => None,
    }
}

/// Restricts an operation to `values` and renumbers its offset. `fixed_offset` overrides the
/// position in `values`, and an empty poll gets `empty_poll_offset`.
fn restrict_op<V: Copy + Eq>(
    timed: &TimedOp<LogOp<V>>,
    values: &[V],
    fixed_offset: Option<u32>,
    empty_poll_offset: u32,
) -> TimedOp<LogOp<V>> {
    let new_offset = |value: &V| {
        let index = values.iter().position(|kept| kept == value);
        fixed_offset.or(index.map(|at| at as u32))
    };
    let op = match &timed.op {
        LogOp::Append { value, offset } => LogOp::Append {
            value: *value,
            offset: offset.and_then(|_| new_offset(value)),
        },
        LogOp::Read(found) => LogOp::Read(
            found
                .iter()
                .copied()
                .filter(|value| values.contains(value))
                .collect(),
        ),
        LogOp::Poll { value: found, .. } => LogOp::Poll {
            offset: found
                .as_ref()
                .and_then(new_offset)
                .unwrap_or(empty_poll_offset),
            value: *found,
        },
    };
    TimedOp {
        call: timed.call,
        ret: timed.ret,
        op,
    }
}
