//! Reduces a contradiction to a witness: a small sub-history that is not linearizable on its own.
//!
//! A contradiction identifies only the earliest completions and latest invocations on some values.
//! These make poor evidence: the latest operation may be correct and long after the faulty one, and
//! the operations that it depends on are missing. This module therefore collects all operations on
//! the affected values and minimizes them with delta debugging.

use std::hash::Hash;

use rustc_hash::FxHashSet;

use super::reads_and_writes::{read_value, written_value};
use super::values::ValueClusters;
use super::{Contradiction, NONE};
use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::Witness;
use crate::models::register::spec::RegisterOp;
use crate::report::AnomalyKind;

/// Builds a minimal witness from the operations on the values involved in `contradiction`. Falls
/// back to the whole history if no subset reproduces a contradiction.
pub(super) fn from_contradiction<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    contradiction: &Contradiction,
) -> Witness<RegisterOp<V>> {
    let (kind, ops) = conflicting_ops(values, contradiction);
    let minimized = Witness::from_candidates(values.ops, related_ops(values, &ops), |subset| {
        let subhistory = drop_missing_dependencies(values, subset);
        let mut subset_values = ValueClusters::from_ops(values.initial, &subhistory)?;
        let contradiction = subset_values.build_blocks().err()?;
        let (kind, ops) = conflicting_ops(&subset_values, &contradiction);
        Some(Witness {
            kind,
            ops,
            subhistory,
        })
    });
    minimized.unwrap_or_else(|| Witness {
        kind,
        ops,
        subhistory: values.ops.to_vec(),
    })
}

/// Returns the anomaly kind and the indices of the operations that contradict each other.
fn conflicting_ops<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    contradiction: &Contradiction,
) -> (AnomalyKind, Vec<u32>) {
    let index_or_none = |op: Option<usize>| op.map_or(NONE, |op| op as u32);
    let op_completed_at = |time: u32| {
        index_or_none(
            values
                .ops
                .iter()
                .position(|timed| timed.ret != NEVER && timed.ret + 1 == time),
        )
    };
    let op_invoked_at =
        |time: u32| index_or_none(values.ops.iter().position(|timed| timed.call + 1 == time));
    // A write's value is known at its invocation. The value of any other operation is known at its
    // completion.
    let known_at = |op: u32| match values.ops.get(op as usize) {
        Some(timed) if matches!(timed.op, RegisterOp::Write(_)) => timed.call,
        timed => timed.map_or(0, |timed| timed.ret),
    };
    let writer = |cluster: u32| values.cluster(cluster).writer;
    let (kind, mut ops) = match *contradiction {
        Contradiction::ThinAirRead { op } => (AnomalyKind::ThinAirRead, vec![op]),
        Contradiction::FutureRead { read, write } => (AnomalyKind::FutureRead, vec![read, write]),
        Contradiction::DoubleCas { clusters } => {
            (AnomalyKind::DoubleCas, clusters.map(writer).to_vec())
        }
        Contradiction::CasCycle { cluster } => {
            let next = |id: &u32| Some(values.chains.predecessor(*id)).filter(|n| *n != cluster);
            let cycle = std::iter::successors(Some(cluster), next);
            (AnomalyKind::CasCycle, cycle.map(writer).collect())
        }
        Contradiction::OrderViolation { ret, call } => (
            AnomalyKind::StaleRead,
            vec![op_completed_at(ret), op_invoked_at(call)],
        ),
        Contradiction::Overlap { zones: [a, b] } => {
            let [a_call, b_call] = [a, b].map(|zone| op_invoked_at(zone.last_call));
            let [a_ret, b_ret] = [a, b].map(|zone| op_completed_at(zone.first_ret));
            // The last operation in the list is reported as the stale one. Choose the one whose
            // value became known last.
            let ops = match a.first_ret == 0 || known_at(a_call) > known_at(b_call) {
                true => vec![a_ret, b_call, b_ret, a_call],
                false => vec![b_ret, a_call, a_ret, b_call],
            };
            (AnomalyKind::StaleRead, ops)
        }
    };
    // The initial value has no write operation.
    ops.retain(|op| *op != NONE);
    (kind, ops)
}

/// Returns `ops`, plus every operation on their values and on the values chained to those by
/// compare-and-sets.
fn related_ops<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    ops: &[u32],
) -> Vec<TimedOp<RegisterOp<V>>> {
    let cluster =
        |timed: &TimedOp<_>| values.cluster_id(written_value(&timed.op).or(read_value(&timed.op))?);
    let seeds = ops.iter().map(|op| &values.ops[*op as usize]);
    let mut worklist: Vec<u32> = seeds.filter_map(cluster).collect();
    let mut reached = FxHashSet::default();
    while let Some(id) = worklist.pop() {
        if id != NONE && reached.insert(id) {
            worklist.extend([values.chains.predecessor(id), values.chains.successor(id)]);
        }
    }
    let is_reached = |timed: &TimedOp<_>| cluster(timed).is_some_and(|n| reached.contains(&n));
    let all = (0..).zip(values.ops);
    let connected = all.filter(|(op, timed)| ops.contains(op) || is_reached(timed));
    connected.map(|(_, timed)| *timed).collect()
}

/// Removes dependencies on writes that are not in `ops`. A read of an omitted value becomes
/// indeterminate, and a compare-and-set that expects one becomes a plain write.
fn drop_missing_dependencies<V: Copy + Eq + Hash>(
    all: &ValueClusters<'_, V>,
    ops: &[TimedOp<RegisterOp<V>>],
) -> Vec<TimedOp<RegisterOp<V>>> {
    let kept_values: FxHashSet<V> = ops
        .iter()
        .filter_map(|timed| written_value(&timed.op))
        .collect();
    let is_omitted = |value: V| {
        let is_written = all.cluster_id(value).is_some_and(|id| id != 0);
        is_written && !kept_values.contains(&value)
    };
    let restricted = ops.iter().map(|timed| match timed.op {
        op if read_value(&op).is_some_and(is_omitted) => TimedOp {
            ret: NEVER,
            ..*timed
        },
        RegisterOp::Cas { from, to, .. } if is_omitted(from) => TimedOp {
            op: RegisterOp::Write(to),
            ..*timed
        },
        _ => *timed,
    });
    restricted.collect()
}
