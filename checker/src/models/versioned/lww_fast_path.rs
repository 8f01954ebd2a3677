//! Fast path for last-writer-wins registers, which keep the version with the greatest timestamp.
//!
//! The stored version never decreases. A read must therefore be linearized after a write of its
//! version, and before all reads and writes of greater versions. The algorithm visits operations in
//! version order and gives each the earliest linearization point that these constraints allow. The
//! history is linearizable if and only if no operation completes before its point.
//!
//! The result is exact even if a version is written several times. Takes `O(n log n)` time and
//! `O(n)` memory for n operations. A witness consists of at most two conflicting operations and the
//! writes of the versions that they read.

#[cfg(test)]
mod tests;

use crate::history::TimedOp;
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::versioned::spec::{LwwEntry, VersionedOp};
use crate::report::AnomalyKind;

type Op<V> = VersionedOp<LwwEntry<V>, Option<LwwEntry<V>>>;

/// Checks whether `ops`, sorted by invocation, are linearizable. Builds the linearization only if
/// `with_order` is set.
///
/// Returns `None` if different values were written with the same timestamp, because either write
/// may win.
#[must_use]
pub(crate) fn check<V: Copy + Ord>(
    ops: &[TimedOp<Op<V>>],
    with_order: bool,
) -> Option<FastPathResult<Op<V>>> {
    let is_relevant = |op: &u32| {
        let timed = &ops[*op as usize];
        matches!(timed.op, VersionedOp::Write(_)) || !timed.is_indeterminate()
    };
    let mut by_version: Vec<u32> = (0..ops.len() as u32).filter(is_relevant).collect();
    // Within a version, writes sort before reads. The stable sort preserves invocation order.
    by_version.sort_by_key(|op| {
        (
            version(&ops[*op as usize].op),
            is_read(&ops[*op as usize].op),
        )
    });
    if has_timestamp_tie(ops, &by_version) {
        return None;
    }
    let mut points: Vec<(u32, usize, u32)> = Vec::with_capacity(by_version.len());
    let mut lower_bound = LowerBound::default();
    let same_version =
        |a: &u32, b: &u32| version(&ops[*a as usize].op) == version(&ops[*b as usize].op);
    for group in by_version.chunk_by(same_version) {
        let mut latest = lower_bound;
        for op in group {
            let timed = &ops[*op as usize];
            let bound = match (is_read(&timed.op), version(&timed.op)) {
                (false, _) => lower_bound,
                (true, None) => LowerBound::default(),
                (true, Some(_)) if is_read(&ops[group[0] as usize].op) => {
                    return Some(not_linearizable(ops, AnomalyKind::ThinAirRead, &[*op]));
                }
                (true, Some(_)) => LowerBound::new(ops, group[0], *op).max(lower_bound),
            };
            if timed.ret < bound.call {
                return Some(bound_violation(ops, *op, bound));
            }
            let time = bound.call.max(timed.call);
            points.push((time, points.len(), *op));
            if is_read(&timed.op) {
                latest = latest.max(bound).max(LowerBound::new(ops, *op, *op));
            }
        }
        lower_bound = latest;
    }
    if !with_order {
        return Some(FastPathResult::Linearizable(Vec::new()));
    }
    points.sort_unstable();
    let order = points.into_iter().map(|(_, _, op)| op).collect();
    Some(FastPathResult::Linearizable(order))
}

/// Returns whether two different values were written with the same timestamp. `by_version` must be
/// sorted by version.
fn has_timestamp_tie<V: Copy + Ord>(ops: &[TimedOp<Op<V>>], by_version: &[u32]) -> bool {
    let written = by_version.iter().map(|op| &ops[*op as usize].op);
    let written = written.filter(|op| !is_read(op)).filter_map(version);
    let mut last = None;
    for (timestamp, value) in written {
        if last.is_some_and(|(before, other)| before == timestamp && other != value) {
            return true;
        }
        last = Some((timestamp, value));
    }
    false
}

/// A lower bound on linearization points.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct LowerBound {
    /// The position at which `invoked_op` was invoked.
    call: u32,
    /// The operation whose invocation sets the bound.
    invoked_op: u32,
    /// The index of the read that imposes the bound. `invoked_op` is this read, or the write of the
    /// version that it returned.
    read: u32,
}

impl LowerBound {
    fn new<V>(ops: &[TimedOp<Op<V>>], invoked_op: u32, read: u32) -> Self {
        let call = ops[invoked_op as usize].call;
        Self {
            call,
            invoked_op,
            read,
        }
    }
}

/// Reports that operation `early` completed before `late`, the lower bound on its linearization
/// point.
fn bound_violation<V: Copy + Ord>(
    ops: &[TimedOp<Op<V>>],
    early: u32,
    late: LowerBound,
) -> FastPathResult<Op<V>> {
    let LowerBound {
        invoked_op, read, ..
    } = late;
    match (read == early, invoked_op == read) {
        (true, _) => not_linearizable(ops, AnomalyKind::FutureRead, &[read, invoked_op]),
        (_, true) => not_linearizable(ops, AnomalyKind::StaleRead, &[read, early]),
        (_, false) => not_linearizable(ops, AnomalyKind::StaleRead, &[read, early, invoked_op]),
    }
}

/// Builds a witness from the `involved` operations and the first write of each version that they
/// read.
fn not_linearizable<V: Copy + Ord>(
    ops: &[TimedOp<Op<V>>],
    kind: AnomalyKind,
    involved: &[u32],
) -> FastPathResult<Op<V>> {
    let first_writer = |op: &u32| {
        let read = version(&ops[*op as usize].op)?;
        let writes =
            |timed: &TimedOp<Op<V>>| matches!(timed.op, VersionedOp::Write(v) if v == read);
        ops.iter().position(writes).map(|at| at as u32)
    };
    let reads = involved.iter().filter(|op| is_read(&ops[**op as usize].op));
    let mut all: Vec<u32> = reads.filter_map(first_writer).collect();
    all.extend(involved);
    all.sort_unstable();
    all.dedup();
    FastPathResult::NotLinearizable(Witness {
        kind,
        ops: involved.to_vec(),
        subhistory: all.iter().map(|op| ops[*op as usize].clone()).collect(),
    })
}

fn is_read<V>(op: &Op<V>) -> bool {
    matches!(op, VersionedOp::Read(_))
}

/// Returns the version that `op` writes or reads. `None` is the initial state and sorts before
/// every version.
fn version<V: Copy>(op: &Op<V>) -> Option<LwwEntry<V>> {
    match *op {
        VersionedOp::Write(version) => Some(version),
        VersionedOp::Read(found) => found,
    }
}
