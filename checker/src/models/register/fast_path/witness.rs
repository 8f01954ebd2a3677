//! Reduces a contradiction to a witness: a small sub-history that is not linearizable on its own.
//!
//! A contradiction identifies only the earliest completions and latest invocations on some values.
//! These make poor evidence: the latest operation may be correct and long after the faulty one, and
//! the operations that it depends on are missing. This module therefore collects all operations on
//! the affected values and minimizes them with delta debugging.

use std::hash::Hash;

use rustc_hash::FxHashSet;

use super::blocks::Block;
use super::reads_and_writes::{read_value, written_value};
use super::values::ValueClusters;
use super::{Contradiction, INITIAL_CLUSTER, NONE};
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
    let candidates = related_ops(values, &ops);
    let minimized = Witness::from_candidates(values.ops, candidates, |subset| {
        find_witness(values, subset)
    });
    minimized.unwrap_or_else(|| Witness {
        kind,
        ops,
        subhistory: values.ops.to_vec(),
    })
}

/// Returns a witness if a `subset` of the history has a contradiction of its own.
fn find_witness<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    subset: &[TimedOp<RegisterOp<V>>],
) -> Option<Witness<RegisterOp<V>>> {
    let subhistory = drop_missing_dependencies(values, subset);
    let mut subset_values = ValueClusters::from_ops(values.initial, &subhistory)?;
    let contradiction = subset_values.build_blocks().err()?;
    let (kind, ops) = conflicting_ops(&subset_values, &contradiction);
    Some(Witness {
        kind,
        ops,
        subhistory,
    })
}

/// Returns the anomaly kind and the indices of the operations that contradict each other.
fn conflicting_ops<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    contradiction: &Contradiction,
) -> (AnomalyKind, Vec<u32>) {
    let writer = |cluster: u32| values.cluster(cluster).writer;
    let (kind, mut ops) = match *contradiction {
        Contradiction::ThinAirRead { op } => (AnomalyKind::ThinAirRead, vec![op]),
        Contradiction::FutureRead { read, write } => (AnomalyKind::FutureRead, vec![read, write]),
        Contradiction::DoubleCas { clusters } => {
            (AnomalyKind::DoubleCas, clusters.map(writer).to_vec())
        }
        Contradiction::CasCycle { cluster } => {
            let mut cycle = vec![writer(cluster)];
            let mut id = values.chains.predecessor(cluster);
            while id != cluster {
                cycle.push(writer(id));
                id = values.chains.predecessor(id);
            }
            (AnomalyKind::CasCycle, cycle)
        }
        Contradiction::OrderViolation { ret, call } => {
            let earlier = op_completed_at(values.ops, ret);
            let stale = op_invoked_at(values.ops, call);
            (AnomalyKind::StaleRead, vec![earlier, stale])
        }
        Contradiction::Overlap { zones } => {
            (AnomalyKind::StaleRead, delimiting_ops(values.ops, zones))
        }
    };

    // The initial value has no write operation.
    ops.retain(|op| *op != NONE);
    (kind, ops)
}

/// Returns the four operations that delimit two conflicting zones.
fn delimiting_ops<V>(ops: &[TimedOp<RegisterOp<V>>], [first, second]: [Block; 2]) -> Vec<u32> {
    let first_start = op_completed_at(ops, first.first_ret);
    let first_end = op_invoked_at(ops, first.last_call);
    let second_start = op_completed_at(ops, second.first_ret);
    let second_end = op_invoked_at(ops, second.last_call);

    // The last operation in the list is reported as the stale one. Choose the one whose value
    // became known last.
    let is_first_initial = first.first_ret == 0;
    if is_first_initial || value_known_at(ops, first_end) > value_known_at(ops, second_end) {
        vec![first_start, second_end, second_start, first_end]
    } else {
        vec![second_start, first_end, first_start, second_end]
    }
}

/// Returns the operation that completed at `time` (its position plus one), or `NONE`.
fn op_completed_at<O>(ops: &[TimedOp<O>], time: u32) -> u32 {
    ops.iter()
        .position(|timed| timed.ret != NEVER && timed.ret + 1 == time)
        .map_or(NONE, |index| index as u32)
}

/// Returns the operation that was invoked at `time` (its position plus one), or `NONE`.
fn op_invoked_at<O>(ops: &[TimedOp<O>], time: u32) -> u32 {
    ops.iter()
        .position(|timed| timed.call + 1 == time)
        .map_or(NONE, |index| index as u32)
}

/// Returns the position at which the value of `op` became known: the invocation of a write, or the
/// completion of any other operation.
fn value_known_at<V>(ops: &[TimedOp<RegisterOp<V>>], op: u32) -> u32 {
    match ops.get(op as usize) {
        Some(timed) if matches!(timed.op, RegisterOp::Write(_)) => timed.call,
        Some(timed) => timed.ret,
        None => 0,
    }
}

/// Returns `ops`, plus every operation on their values and on the values chained to those by
/// compare-and-sets.
fn related_ops<V: Copy + Eq + Hash>(
    values: &ValueClusters<'_, V>,
    ops: &[u32],
) -> Vec<TimedOp<RegisterOp<V>>> {
    let cluster_of = |timed: &TimedOp<_>| {
        let value = written_value(&timed.op).or(read_value(&timed.op))?;
        values.cluster_id(value)
    };

    let mut worklist: Vec<u32> = ops
        .iter()
        .filter_map(|&op| cluster_of(&values.ops[op as usize]))
        .collect();
    let mut clusters = FxHashSet::default();
    while let Some(id) = worklist.pop() {
        if id == NONE {
            continue;
        }
        let is_new = clusters.insert(id);
        if is_new {
            worklist.extend([values.chains.predecessor(id), values.chains.successor(id)]);
        }
    }

    let mut related = Vec::new();
    for (op, timed) in (0..).zip(values.ops) {
        if ops.contains(&op) || cluster_of(timed).is_some_and(|id| clusters.contains(&id)) {
            related.push(*timed);
        }
    }
    related
}

/// Removes dependencies on writes that are not in `ops`. A read of an omitted value becomes
/// indeterminate, and a compare-and-set that expects one becomes a plain write.
fn drop_missing_dependencies<V: Copy + Eq + Hash>(
    all_values: &ValueClusters<'_, V>,
    ops: &[TimedOp<RegisterOp<V>>],
) -> Vec<TimedOp<RegisterOp<V>>> {
    let kept_values: FxHashSet<V> = ops
        .iter()
        .filter_map(|timed| written_value(&timed.op))
        .collect();
    let is_omitted = |value: V| {
        let is_written = all_values
            .cluster_id(value)
            .is_some_and(|id| id != INITIAL_CLUSTER);
        is_written && !kept_values.contains(&value)
    };

    let mut subhistory = ops.to_vec();
    for timed in &mut subhistory {
        if read_value(&timed.op).is_some_and(is_omitted) {
            timed.ret = NEVER;
        } else if let RegisterOp::Cas { from, to, .. } = timed.op
            && is_omitted(from)
        {
            timed.op = RegisterOp::Write(to);
        }
    }
    subhistory
}
