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
    let by_version = sort_by_version(ops);
    if has_timestamp_tie(ops, &by_version) {
        return None;
    }

    let mut points: Vec<(u32, usize, u32)> = Vec::with_capacity(by_version.len());
    // The bound that the reads of all older versions impose.
    let mut lower_bound = LowerBound::default();
    let version_of = |op: &u32| version(&ops[*op as usize].op);
    for group in by_version.chunk_by(|op, next| version_of(op) == version_of(next)) {
        let is_written = !is_read(&ops[group[0] as usize].op);
        let mut next_lower_bound = lower_bound;
        for &op in group {
            let timed = &ops[op as usize];
            let bound = match timed.op {
                VersionedOp::Write(_) => lower_bound,
                VersionedOp::Read(None) => LowerBound::default(),
                VersionedOp::Read(Some(_)) if is_written => {
                    let first_write = group[0];
                    LowerBound::new(ops, first_write, op).max(lower_bound)
                }
                VersionedOp::Read(Some(_)) => {
                    return Some(not_linearizable(ops, AnomalyKind::ThinAirRead, &[op]));
                }
            };
            if timed.ret < bound.call {
                return Some(bound_violation(ops, op, bound));
            }

            let position = bound.call.max(timed.call);
            let rank = points.len();
            points.push((position, rank, op));
            if is_read(&timed.op) {
                let own_invocation = LowerBound::new(ops, op, op);
                next_lower_bound = next_lower_bound.max(bound).max(own_invocation);
            }
        }
        lower_bound = next_lower_bound;
    }

    if !with_order {
        return Some(FastPathResult::Linearizable(Vec::new()));
    }
    points.sort_unstable();
    let order = points.into_iter().map(|(_, _, op)| op).collect();
    Some(FastPathResult::Linearizable(order))
}

/// Returns the indices of the writes and the completed reads, sorted by version.
fn sort_by_version<V: Copy + Ord>(ops: &[TimedOp<Op<V>>]) -> Vec<u32> {
    let is_relevant = |index: &u32| {
        let timed = &ops[*index as usize];
        !is_read(&timed.op) || !timed.is_indeterminate()
    };
    let mut indices: Vec<u32> = (0..ops.len() as u32).filter(is_relevant).collect();

    // Within a version, writes sort before reads. The stable sort preserves invocation order.
    indices.sort_by_key(|&index| {
        let op = &ops[index as usize].op;
        (version(op), is_read(op))
    });
    indices
}

/// Returns whether two different values were written with the same timestamp. `by_version` must be
/// sorted by version.
fn has_timestamp_tie<V: Copy + Ord>(ops: &[TimedOp<Op<V>>], by_version: &[u32]) -> bool {
    let mut last = None;
    for &index in by_version {
        let VersionedOp::Write((timestamp, value)) = ops[index as usize].op else {
            continue;
        };
        if let Some((last_timestamp, last_value)) = last
            && last_timestamp == timestamp
            && last_value != value
        {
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
    if read == early {
        not_linearizable(ops, AnomalyKind::FutureRead, &[read, invoked_op])
    } else if invoked_op == read {
        not_linearizable(ops, AnomalyKind::StaleRead, &[read, early])
    } else {
        not_linearizable(ops, AnomalyKind::StaleRead, &[read, early, invoked_op])
    }
}

/// Builds a witness from the `involved` operations and the first write of each version that they
/// read.
fn not_linearizable<V: Copy + Ord>(
    ops: &[TimedOp<Op<V>>],
    kind: AnomalyKind,
    involved: &[u32],
) -> FastPathResult<Op<V>> {
    let mut indices = involved.to_vec();
    for &op in involved {
        let VersionedOp::Read(Some(version)) = ops[op as usize].op else {
            continue;
        };
        let write = VersionedOp::Write(version);
        if let Some(writer) = ops.iter().position(|timed| timed.op == write) {
            indices.push(writer as u32);
        }
    }
    indices.sort_unstable();
    indices.dedup();

    FastPathResult::NotLinearizable(Witness {
        kind,
        ops: involved.to_vec(),
        subhistory: indices.iter().map(|op| ops[*op as usize].clone()).collect(),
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
        VersionedOp::Read(result) => result,
    }
}
