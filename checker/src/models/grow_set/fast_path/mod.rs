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
    let contradiction = group_ops(ops, &adds).err()?;
    let witness = contradiction.to_witness(ops, &adds);
    (witness.kind != AnomalyKind::ThinAirRead).then_some(witness)
}

/// A map from each value to the index of the operation that added it.
type AddIndex<V> = FxHashMap<V, u32>;

/// Indexes the adds by value. Returns `None` if a value was added twice.
fn index_adds<V: Copy + Eq + Hash>(ops: &[TimedOp<GrowOnlySetOp<V>>]) -> Option<AddIndex<V>> {
    let mut adds = AddIndex::default();
    for (id, timed) in (0..).zip(ops) {
        if let GrowOnlySetOp::Add(value) = timed.op {
            let earlier_add = adds.insert(value, id);
            if earlier_add.is_some() {
                return None;
            }
        }
    }
    Some(adds)
}

/// A completed read.
struct CompletedRead<'a, V> {
    /// The index of the operation.
    op: u32,
    /// The sorted result.
    values: &'a [V],
}

/// Returns the completed reads, sorted by the size of their results.
fn reads_by_size<V>(ops: &[TimedOp<GrowOnlySetOp<V>>]) -> Vec<CompletedRead<'_, V>> {
    let mut reads = Vec::new();
    for (op, timed) in (0..).zip(ops) {
        if let GrowOnlySetOp::Read(values) = &timed.op
            && !timed.is_indeterminate()
        {
            reads.push(CompletedRead { op, values });
        }
    }
    reads.sort_by_key(|read| read.values.len());
    reads
}

/// Partitions the operations into groups, in linearization order. A group holds either the reads
/// with one result, or the adds between two consecutive results. The last group holds the adds that
/// no read observed. The set's semantics allow any order within a group.
fn group_ops<V: Copy + Ord + Hash>(
    ops: &[TimedOp<GrowOnlySetOp<V>>],
    adds: &AddIndex<V>,
) -> Result<Vec<Vec<u32>>, Contradiction<V>> {
    let mut is_observed = vec![false; ops.len()];
    let mut groups: Vec<Vec<u32>> = vec![Vec::new()];
    let mut previous = CompletedRead {
        op: NEVER,
        values: &[],
    };
    for read in reads_by_size(ops) {
        let mut new_adds = Vec::new();
        for &value in read.values {
            let Some(&add) = adds.get(&value) else {
                return Err(Contradiction::ThinAirRead {
                    read: read.op,
                    value,
                });
            };
            if !is_observed[add as usize] {
                is_observed[add as usize] = true;
                new_adds.push(add);
            }
        }

        let includes_previous = read.values.len() - new_adds.len() == previous.values.len();
        if !includes_previous {
            return Err(Contradiction::long_fork(&previous, &read));
        }

        if !new_adds.is_empty() {
            groups.push(new_adds);
            groups.push(vec![read.op]);
        } else if let Some(equal_reads) = groups.last_mut() {
            equal_reads.push(read.op);
        }
        previous = read;
    }

    let mut unobserved_adds = Vec::new();
    for (id, timed) in (0..).zip(ops) {
        let is_add = matches!(timed.op, GrowOnlySetOp::Add(_));
        if is_add && !is_observed[id as usize] && !timed.is_indeterminate() {
            unobserved_adds.push(id);
        }
    }
    groups.push(unobserved_adds);

    // Within a group, invocation order always respects real time.
    for group in &mut groups {
        group.sort_unstable();
    }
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
    let mut last_invoked: Option<u32> = None;
    for group in groups {
        if let Some(earlier) = last_invoked {
            for &later in group {
                if ops[later as usize].precedes(&ops[earlier as usize]) {
                    return Err(Contradiction::RealTimeViolation { earlier, later });
                }
            }
        }

        for &op in group {
            if last_invoked.is_none_or(|last| ops[last as usize].call <= ops[op as usize].call) {
                last_invoked = Some(op);
            }
        }
    }
    Ok(())
}
