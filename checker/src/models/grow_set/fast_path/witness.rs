//! Turns a contradiction in a grow-only set history into a witness: a small subhistory that is not
//! linearizable.

use std::hash::Hash;

use super::{AddIndex, CompletedRead, Witness};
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

/// An anomaly, and the operations and values that demonstrate it.
struct Evidence<V> {
    kind: AnomalyKind,
    ops: Vec<u32>,
    values: Vec<V>,
}

impl<V: Copy + Ord + Hash> Contradiction<V> {
    /// Creates the contradiction for two reads whose results are not ordered by inclusion.
    pub(super) fn long_fork(smaller: &CompletedRead<'_, V>, larger: &CompletedRead<'_, V>) -> Self {
        let only_in_smaller = first_missing(smaller.values, larger.values);
        let only_in_larger = first_missing(larger.values, smaller.values);
        match (only_in_smaller, only_in_larger) {
            (Some(first), Some(second)) => Self::LongFork {
                reads: [smaller.op, larger.op],
                values: [first, second],
            },
            // Unreachable: `larger` is at least as large as `smaller` but is not a superset, so
            // each misses a value of the other.
            _ => Self::RealTimeViolation {
                earlier: smaller.op,
                later: larger.op,
            },
        }
    }

    /// Builds the witness, with its reads restricted to the values involved.
    pub(super) fn to_witness(
        &self,
        ops: &[TimedOp<GrowOnlySetOp<V>>],
        adds: &AddIndex<V>,
    ) -> Witness<GrowOnlySetOp<V>> {
        let evidence = match self {
            Self::ThinAirRead { read, value } => Evidence {
                kind: AnomalyKind::ThinAirRead,
                ops: vec![*read],
                values: vec![*value],
            },
            Self::LongFork { reads, values } => Evidence {
                kind: AnomalyKind::LongFork,
                ops: reads.to_vec(),
                values: values.to_vec(),
            },
            Self::RealTimeViolation { earlier, later } => {
                classify_order_violation(ops, *earlier, *later)
            }
        };

        let mut with_adds = evidence.ops.clone();
        with_adds.extend(evidence.values.iter().filter_map(|value| adds.get(value)));
        with_adds.sort_unstable();
        with_adds.dedup();

        let subhistory = with_adds
            .iter()
            .map(|op| restrict_to_values(&ops[*op as usize], &evidence.values))
            .collect();
        Witness {
            kind: evidence.kind,
            ops: evidence.ops,
            subhistory,
        }
    }
}

/// Classifies a real-time order violation.
fn classify_order_violation<V: Copy + Ord>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
    earlier: u32,
    later: u32,
) -> Evidence<V> {
    use GrowOnlySetOp::{Add, Read};
    let mut involved = vec![later, earlier];
    let (kind, values) = match (&ops[earlier as usize].op, &ops[later as usize].op) {
        (Add(value), Read(_)) => (AnomalyKind::FutureRead, vec![*value]),
        (Read(_), Add(value)) => (AnomalyKind::StaleRead, vec![*value]),
        (Read(smaller), Read(larger)) => {
            let missing = first_missing(larger, smaller);
            (AnomalyKind::StaleRead, missing.into_iter().collect())
        }
        (Add(first), Add(second)) => {
            if let Some(read) = ops.iter().position(|timed| separates(timed, first, second)) {
                involved.insert(0, read as u32);
            }
            (AnomalyKind::StaleRead, vec![*first, *second])
        }
    };
    Evidence {
        kind,
        ops: involved,
        values,
    }
}

/// Returns whether `timed` is a completed read that contains `first` but not `second`.
fn separates<V: Ord>(timed: &TimedOp<GrowOnlySetOp<V>>, first: &V, second: &V) -> bool {
    let GrowOnlySetOp::Read(values) = &timed.op else {
        return false;
    };
    let contains = |value| values.binary_search(value).is_ok();
    !timed.is_indeterminate() && contains(first) && !contains(second)
}

/// Returns the first of `values` that the sorted `set` lacks.
fn first_missing<V: Copy + Ord>(values: &[V], set: &[V]) -> Option<V> {
    values
        .iter()
        .copied()
        .find(|value| set.binary_search(value).is_err())
}

/// Returns a copy of the operation in which a read result contains only `values`.
fn restrict_to_values<V: Copy + Ord>(
    timed: &TimedOp<GrowOnlySetOp<V>>,
    values: &[V],
) -> TimedOp<GrowOnlySetOp<V>> {
    let op = match &timed.op {
        GrowOnlySetOp::Read(result) => {
            let kept = result
                .iter()
                .copied()
                .filter(|value| values.contains(value));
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
