//! Handles grow-only sets in which a value is added more than once.
//!
//! Only one add of a value has an effect. Its linearization point lies between the earliest
//! invocation and the earliest completion of all adds of that value. The add that was invoked first
//! can always be the effective one, with the others as no-ops after it. All adds of a value are
//! therefore merged into one that spans this interval.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::{FastPathResult, Witness, check};
use crate::history::TimedOp;
use crate::models::grow_set::spec::GrowOnlySetOp;

/// A history in which all adds of a value are merged into one.
pub(super) struct MergedHistory<'a, V> {
    ops: &'a [TimedOp<GrowOnlySetOp<V>>],
    merged: Vec<TimedOp<GrowOnlySetOp<V>>>,
    /// For each merged operation, the original operation that was invoked first and the one that
    /// completed first.
    sources: Vec<[u32; 2]>,
}

impl<'a, V: Copy + Ord + Hash> MergedHistory<'a, V> {
    /// Merges the duplicate adds in `ops`, which must be sorted by invocation.
    pub(super) fn new(ops: &'a [TimedOp<GrowOnlySetOp<V>>]) -> Self {
        let mut merged: Vec<TimedOp<GrowOnlySetOp<V>>> = Vec::with_capacity(ops.len());
        let mut sources: Vec<[u32; 2]> = Vec::with_capacity(ops.len());
        let mut adds: FxHashMap<V, usize> = FxHashMap::default();
        for (id, timed) in (0..).zip(ops) {
            if let GrowOnlySetOp::Add(value) = timed.op {
                let at = *adds.entry(value).or_insert(merged.len());
                if let Some(first) = merged.get_mut(at) {
                    if timed.ret < first.ret {
                        (first.ret, sources[at][1]) = (timed.ret, id);
                    }
                    continue;
                }
            }
            merged.push(timed.clone());
            sources.push([id; 2]);
        }
        Self {
            ops,
            merged,
            sources,
        }
    }

    /// Checks the merged history and maps the result back to the original operations.
    pub(super) fn check(&self, with_order: bool) -> Option<FastPathResult<GrowOnlySetOp<V>>> {
        Some(match check(&self.merged, with_order)? {
            FastPathResult::Linearizable(order) if with_order => {
                FastPathResult::Linearizable(self.expand_order(&order))
            }
            FastPathResult::Linearizable(order) => FastPathResult::Linearizable(order),
            FastPathResult::NotLinearizable(witness) => {
                FastPathResult::NotLinearizable(self.expand_witness(&witness))
            }
        })
    }

    /// Maps a linearization back to the original operations. Adds without an effect are linearized
    /// as late as possible.
    fn expand_order(&self, order: &[u32]) -> Vec<u32> {
        let first_called = |op: &u32| self.sources[*op as usize][0];
        let order: Vec<u32> = order.iter().map(first_called).collect();
        let mut last_call = 0;
        let calls = order.iter().map(|op| {
            last_call = self.ops[*op as usize].call.max(last_call);
            last_call
        });
        let calls: Vec<u32> = calls.collect();
        let mut is_placed = vec![false; self.ops.len()];
        order.iter().for_each(|op| is_placed[*op as usize] = true);
        let has_no_effect = |op: &u32| {
            let timed = &self.ops[*op as usize];
            !is_placed[*op as usize] && !timed.is_indeterminate()
        };
        let without_effect = (0..self.ops.len() as u32).filter(has_no_effect);
        let sort_key = |op: u32| {
            let ret = self.ops[op as usize].ret;
            (calls.partition_point(|call| *call < ret), 0, op)
        };
        let placed = (0..).zip(&order).map(|(at, op)| (at, 1, *op));
        let mut all: Vec<(usize, u8, u32)> = without_effect.map(sort_key).chain(placed).collect();
        all.sort_unstable();
        all.into_iter().map(|(_, _, op)| op).collect()
    }

    /// Maps a witness back to the original operations.
    ///
    /// A merged add that is last in `witness.ops` was invoked too late, so it maps to the original
    /// add that was invoked first. The other adds in `witness.ops` completed too early, so each
    /// maps to the original add that completed first.
    fn expand_witness(&self, witness: &Witness<GrowOnlySetOp<V>>) -> Witness<GrowOnlySetOp<V>> {
        let last = witness.ops.last();
        let original = |op: &u32| {
            let is_early = Some(op) != last && witness.ops.contains(op);
            self.sources[*op as usize][usize::from(is_early)]
        };
        let original_index = |timed: &TimedOp<_>| {
            let at = self.merged.partition_point(|other| other.call < timed.call);
            original(&(at as u32))
        };
        let subhistory = witness.subhistory.iter().map(|timed| {
            let TimedOp { call, ret, .. } = self.ops[original_index(timed) as usize];
            let op = timed.op.clone();
            TimedOp { call, ret, op }
        });
        let mut subhistory: Vec<_> = subhistory.collect();
        subhistory.sort_unstable_by_key(|timed| timed.call);
        Witness {
            kind: witness.kind,
            ops: witness.ops.iter().map(original).collect(),
            subhistory,
        }
    }
}
