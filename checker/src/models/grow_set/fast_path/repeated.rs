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
    /// Indexed like `merged`.
    sources: Vec<Sources>,
}

/// The indices of the original operations that delimit a merged operation.
struct Sources {
    first_invoked: u32,
    first_completed: u32,
}

impl<'a, V: Copy + Ord + Hash> MergedHistory<'a, V> {
    /// Merges the duplicate adds in `ops`, which must be sorted by invocation.
    pub(super) fn new(ops: &'a [TimedOp<GrowOnlySetOp<V>>]) -> Self {
        let mut merged: Vec<TimedOp<GrowOnlySetOp<V>>> = Vec::with_capacity(ops.len());
        let mut sources: Vec<Sources> = Vec::with_capacity(ops.len());
        let mut index_by_value: FxHashMap<V, usize> = FxHashMap::default();
        for (id, timed) in (0..).zip(ops) {
            let index = match timed.op {
                GrowOnlySetOp::Add(value) => *index_by_value.entry(value).or_insert(merged.len()),
                GrowOnlySetOp::Read(_) => merged.len(),
            };

            let is_new = index == merged.len();
            if is_new {
                merged.push(timed.clone());
                sources.push(Sources {
                    first_invoked: id,
                    first_completed: id,
                });
            } else if timed.ret < merged[index].ret {
                merged[index].ret = timed.ret;
                sources[index].first_completed = id;
            }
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
        // An add without an effect precedes the operation whose slot it shares.
        const NO_EFFECT_RANK: u8 = 0;
        const EFFECTIVE_RANK: u8 = 1;

        let mut placements = Vec::with_capacity(self.ops.len());
        let mut is_placed = vec![false; self.ops.len()];
        let mut latest_call = 0;
        let mut latest_call_by_slot = Vec::with_capacity(order.len());
        for (slot, &merged_op) in order.iter().enumerate() {
            let op = self.sources[merged_op as usize].first_invoked;
            placements.push((slot, EFFECTIVE_RANK, op));
            is_placed[op as usize] = true;
            latest_call = latest_call.max(self.ops[op as usize].call);
            latest_call_by_slot.push(latest_call);
        }

        for (op, timed) in (0..).zip(self.ops) {
            if !is_placed[op as usize] && !timed.is_indeterminate() {
                let slot = latest_call_by_slot.partition_point(|&call| call < timed.ret);
                placements.push((slot, NO_EFFECT_RANK, op));
            }
        }

        placements.sort_unstable();
        placements.into_iter().map(|(_, _, op)| op).collect()
    }

    /// Maps a witness back to the original operations.
    ///
    /// A merged add that is last in `witness.ops` was invoked too late, so it maps to the original
    /// add that was invoked first. The other adds in `witness.ops` completed too early, so each
    /// maps to the original add that completed first.
    fn expand_witness(&self, witness: &Witness<GrowOnlySetOp<V>>) -> Witness<GrowOnlySetOp<V>> {
        let original = |op: &u32| {
            let sources = &self.sources[*op as usize];
            let completed_too_early = witness.ops.last() != Some(op) && witness.ops.contains(op);
            if completed_too_early {
                sources.first_completed
            } else {
                sources.first_invoked
            }
        };

        let mut subhistory = witness.subhistory.clone();
        for timed in &mut subhistory {
            let merged_op = self.merged.partition_point(|other| other.call < timed.call) as u32;
            let source = &self.ops[original(&merged_op) as usize];
            timed.call = source.call;
            timed.ret = source.ret;
        }
        subhistory.sort_unstable_by_key(|timed| timed.call);

        Witness {
            kind: witness.kind,
            ops: witness.ops.iter().map(original).collect(),
            subhistory,
        }
    }
}
