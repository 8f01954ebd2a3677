//! Computes the coverage statistics that depend on the model.

use super::model::{Model, Role};
use super::object::{Object, ObjectOp};
use crate::history::TimedOp;
use crate::report::Coverage;

impl Coverage {
    /// Computes the per-object statistics in `O(n)` time. `ops` must be sorted by invocation.
    pub(super) fn from_ops<M: Model>(model: &M, ops: &[TimedOp<M::Op>]) -> Self {
        let mut coverage = Self::default();
        let mut last_ret = 0;
        let mut first_update_ret = u32::MAX;
        let next_calls = ops.iter().skip(1).map(|next| next.call).chain([u32::MAX]);
        for (timed, next_call) in ops.iter().zip(next_calls) {
            let overlaps = last_ret > timed.call || next_call < timed.ret;
            coverage.overlapping += usize::from(overlaps);
            last_ret = last_ret.max(timed.ret);

            // Branchless, because the mix of reads and updates is unpredictable.
            let is_read = model.role(&timed.op) == Role::Observer;
            let follows_update = first_update_ret < timed.call;
            coverage.exposed_reads += usize::from(is_read & follows_update);
            let update_ret = if is_read { u32::MAX } else { timed.ret };
            first_update_ret = first_update_ret.min(update_ret);
        }
        coverage
    }
}

/// Returns whether the object can have left its initial state. Writes of the initial value and
/// removals from an empty collection do not achieve that. Stops at the first update that does.
pub(super) fn has_update<O: Object>(object: &O, ops: &[TimedOp<ObjectOp<O>>]) -> bool {
    let model = object.model();
    let mut updates = ops
        .iter()
        .filter(|timed| model.role(&timed.op) != Role::Observer);
    if O::IS_CUSTOM {
        // A custom model may check results without keeping any state.
        return updates.next().is_some();
    }

    let initial = model.initial();
    updates.any(|timed| {
        let mut next_states = model.step(&initial, &timed.op).into_iter();
        next_states.any(|next| next != initial)
    })
}
