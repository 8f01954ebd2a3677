//! The fast path for grow-only sets whose reads return the whole set.
//!
//! In a linearizable history, the read results are ordered by inclusion. Sorting them by size gives
//! the order in which groups of values were added. No operation of a later group may complete
//! before an operation of an earlier group is invoked.
//!
//! The check is exact. It takes time linear in the total size of the read results, plus
//! `O(n log n)` for n operations. A contradiction involves at most three operations and two values,
//! and witnesses omit all other values.

mod repeated;
#[cfg(test)]
mod tests;
mod witness;

use std::hash::Hash;

use rustc_hash::FxHashMap;

use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::grow_set::spec::GrowOnlySetOp;
use crate::report::AnomalyKind;
use witness::Contradiction;

/// Checks a grow-only set history, which must be sorted by invocation.
#[must_use]
pub(crate) fn check<V: Copy + Ord + Hash>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
    with_order: bool,
) -> Option<FastPathResult<GrowOnlySetOp<V>>> {
    let Some(adds) = index_adds(ops) else {
        return repeated::MergedHistory::new(ops).check(with_order);
    };
    Some(match group_ops(ops, &adds) {
        Err(contradiction) => {
            let witness = contradiction.to_witness(ops, &adds);
            let minimal = Witness::from_candidates(ops, witness.subhistory.clone(), find_witness);
            FastPathResult::NotLinearizable(minimal.unwrap_or(witness))
        }
        Ok(groups) if with_order => FastPathResult::Linearizable(groups.concat()),
        Ok(_) => FastPathResult::Linearizable(Vec::new()),
    })
}

/// Returns a witness if `ops` is not linearizable and contains the add of every value that it
/// reads.
fn find_witness<V: Copy + Ord + Hash>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
) -> Option<Witness<GrowOnlySetOp<V>>> {
    let adds = index_adds(ops)?;
    let witness = group_ops(ops, &adds).err()?.to_witness(ops, &adds);
    (witness.kind != AnomalyKind::ThinAirRead).then_some(witness)
}

/// A map from each value to the index of the operation that added it.
type AddIndex<V> = FxHashMap<V, u32>;

/// Indexes the adds by value. Returns `None` if a value was added twice.
fn index_adds<V: Copy + Eq + Hash>(ops: &[TimedOp<GrowOnlySetOp<V>>]) -> Option<AddIndex<V>> {
    let mut adds = AddIndex::default();
    for (id, timed) in (0..).zip(ops) {
        if let GrowOnlySetOp::Add(value) = timed.op
            && adds.insert(value, id).is_some()
        {
            return None;
        }
    }
    Some(adds)
}

/// Partitions the operations into groups, in linearization order. A group holds either the reads
/// with one result, or the adds between two consecutive results. The last group holds the adds that
/// no read observed. The set's semantics allow any order within a group.
fn group_ops<V: Copy + Ord + Hash>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
    adds: &AddIndex<V>,
) -> Result<Vec<Vec<u32>>, Contradiction<V>> {
    let mut reads: Vec<(u32, &[V])> = Vec::new();
    for (id, timed) in (0..).zip(ops) {
        if let GrowOnlySetOp::Read(found) = &timed.op
            && !timed.is_indeterminate()
        {
            reads.push((id, found));
        }
    }
    reads.sort_by_key(|(_, found)| found.len());
    let mut is_read = vec![false; ops.len()];
    let mut groups: Vec<Vec<u32>> = vec![Vec::new()];
    let mut previous: (u32, &[V]) = (NEVER, &[]);
    for (read, found) in reads {
        let mut new_adds = Vec::new();
        for value in found {
            let Some(&add) = adds.get(value) else {
                return Err(Contradiction::ThinAirRead {
                    read,
                    value: *value,
                });
            };
            if !std::mem::replace(&mut is_read[add as usize], true) {
                new_adds.push(add);
            }
        }
        if found.len() - new_adds.len() != previous.1.len() {
            return Err(Contradiction::long_fork(previous, (read, found)));
        }
        if new_adds.is_empty() {
            groups
                .last_mut()
                .into_iter()
                .for_each(|group| group.push(read));
        } else {
            groups.extend([new_adds, vec![read]]);
        }
        previous = (read, found);
    }
    let is_unobserved = |id: &u32| {
        let timed = &ops[*id as usize];
        let is_add = matches!(timed.op, GrowOnlySetOp::Add(_));
        is_add && !is_read[*id as usize] && !timed.is_indeterminate()
    };
    let mut unobserved: Vec<u32> = (0..ops.len() as u32).filter(is_unobserved).collect();
    groups.push(std::mem::take(&mut unobserved));
    // Within a group, invocation order always respects real time.
    groups.iter_mut().for_each(|group| group.sort_unstable());
    check_real_time_order(ops, &groups)?;
    Ok(groups)
}

/// Checks that no operation of a later group completed before an operation of an earlier group was
/// invoked.
fn check_real_time_order<V: Copy>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
    groups: &[Vec<u32>],
) -> Result<(), Contradiction<V>> {
    // The operation with the latest invocation in the groups seen so far.
    let mut last: Option<u32> = None;
    for group in groups {
        if let Some(last) = last {
            let precedes_last = |id: &&u32| ops[**id as usize].precedes(&ops[last as usize]);
            if let Some(later) = group.iter().find(precedes_last) {
                return Err(Contradiction::RealTimeViolation {
                    earlier: last,
                    later: *later,
                });
            }
        }
        let members = group.iter().copied();
        last = last
            .into_iter()
            .chain(members)
            .max_by_key(|id| ops[*id as usize].call);
    }
    Ok(())
}
