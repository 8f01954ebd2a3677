//! Turns a contradiction in a grow-only set history into a witness: a small subhistory that is not
//! linearizable.

use std::hash::Hash;

use super::{AddIndex, Witness};
use crate::history::TimedOp;
use crate::models::grow_set::spec::GrowOnlySetOp;
use crate::report::AnomalyKind;

/// The reason why a grow-only set history is not linearizable.
pub(super) enum Contradiction<V> {
    /// A read returned a value that was never added.
    ThinAirRead { read: u32, value: V },
    /// Each of two reads contains a value that the other one misses.
    LongFork { reads: [u32; 2], values: [V; 2] },
    /// `earlier` must be linearized before `later`, but `later` completed before `earlier` was
    /// invoked.
    RealTimeViolation { earlier: u32, later: u32 },
}

impl<V: Copy + Ord + Hash> Contradiction<V> {
    /// Creates the contradiction for two reads whose results are not ordered by inclusion. Each
    /// argument holds the index of a read and its sorted result.
    pub(super) fn long_fork(smaller: (u32, &[V]), larger: (u32, &[V])) -> Self {
        let missing = |values: &[V], other: &[V]| {
            values
                .iter()
                .copied()
                .find(|value| other.binary_search(value).is_err())
        };
        match (missing(smaller.1, larger.1), missing(larger.1, smaller.1)) {
            (Some(one), Some(other)) => Self::LongFork {
                reads: [smaller.0, larger.0],
                values: [one, other],
            },
            // Unreachable: `larger` is at least as large as `smaller` but is not a superset, so
            // each misses a value of the other.
            _ => Self::RealTimeViolation {
                earlier: smaller.0,
                later: larger.0,
            },
        }
    }

    /// Builds the witness, with its reads restricted to the values involved.
    pub(super) fn to_witness(
        &self,
        ops: &[TimedOp<GrowOnlySetOp<V>>],
        adds: &AddIndex<V>,
    ) -> Witness<GrowOnlySetOp<V>> {
        let (kind, involved, values) = match self {
            Self::ThinAirRead { read, value } => {
                (AnomalyKind::ThinAirRead, vec![*read], vec![*value])
            }
            Self::LongFork { reads, values } => {
                (AnomalyKind::LongFork, reads.to_vec(), values.to_vec())
            }
            Self::RealTimeViolation { earlier, later } => {
                classify_order_violation(ops, *earlier, *later)
            }
        };
        let mut all = involved.clone();
        all.extend(values.iter().filter_map(|value| adds.get(value)));
        all.sort_unstable();
        all.dedup();
        Witness {
            kind,
            subhistory: all
                .iter()
                .map(|op| restrict_to_values(&ops[*op as usize], &values))
                .collect(),
            ops: involved,
        }
    }
}

/// Classifies a real-time order violation. Returns the anomaly, and the operations and values that
/// demonstrate it.
fn classify_order_violation<V: Copy + Ord>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
    earlier: u32,
    later: u32,
) -> (AnomalyKind, Vec<u32>, Vec<V>) {
    use GrowOnlySetOp::{Add, Read};
    let pair = vec![later, earlier];
    match (&ops[earlier as usize].op, &ops[later as usize].op) {
        (Add(value), Read(_)) => (AnomalyKind::FutureRead, pair, vec![*value]),
        (Read(_), Add(value)) => (AnomalyKind::StaleRead, pair, vec![*value]),
        (Read(small), Read(large)) => {
            let missing = large
                .iter()
                .find(|value| small.binary_search(value).is_err());
            (
                AnomalyKind::StaleRead,
                pair,
                missing.copied().into_iter().collect(),
            )
        }
        (Add(first), Add(second)) => {
            // Find a read that contains the first value but not the second.
            let between = ops.iter().position(|timed| match &timed.op {
                Read(found) => {
                    let has = |value| found.binary_search(value).is_ok();
                    !timed.is_indeterminate() && has(first) && !has(second)
                }
                Add(_) => false,
            });
            let between = between.map(|at| at as u32);
            let all = between.into_iter().chain(pair).collect();
            (AnomalyKind::StaleRead, all, vec![*first, *second])
        }
    }
}

/// Returns a copy of the operation in which a read result contains only `values`.
fn restrict_to_values<V: Copy + Ord>(
    timed: &TimedOp<GrowOnlySetOp<V>>,
    values: &[V],
) -> TimedOp<GrowOnlySetOp<V>> {
    let op = match &timed.op {
        GrowOnlySetOp::Read(found) => {
            let kept = found.iter().copied().filter(|value| values.contains(value));
            GrowOnlySetOp::Read(kept.collect())
        }
        add @ GrowOnlySetOp::Add(_) => add.clone(),
    };
    TimedOp {
        call: timed.call,
        ret: timed.ret,
        op,
    }
}
