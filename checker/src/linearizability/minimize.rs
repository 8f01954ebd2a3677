//! Minimizes a non-linearizable set of operations with [`delta_debug`].
//!
//! Not every removal is sound. For example, removing a write would make the reads of its value
//! invalid for an unrelated reason. The remaining operations must be non-linearizable whether or
//! not the removed ones took effect, which allows these removals:
//!
//! - All operations on one value, together, if no other operation depends on them.
//! - Any read.
//! - Any other operation that no remaining read needs, if the violation persists when that
//!   operation is treated as indeterminate.

use rustc_hash::{FxHashMap, FxHashSet};

use super::is_linearizable::run_prechecks;
use super::object::{Object, ObjectOp, ObjectState};
use super::window::{Window, is_non_linearizable};
use crate::budget::Budget;
use crate::delta_debug::delta_debug;
use crate::history::{NEVER, Val};
use crate::linearizability::model::{Model, Role};

/// Maximum window size for removing operations one by one. Larger windows take too long to search.
const MAX_OPS: usize = 60;

/// The step limit for [`minimize_custom`]. A step of a custom model can be slow.
const MAX_CUSTOM_STEPS: u64 = 2_000_000;

/// A window over the states and operations of the object type `O`.
pub(super) type ObjectWindow<O> = Window<ObjectState<O>, ObjectOp<O>>;

/// Removes the operations that are not needed to show the violation. Always keeps `stuck`, the
/// operation that cannot be linearized.
pub(super) fn minimize<O: Object>(
    object: &O,
    window: &ObjectWindow<O>,
    stuck: u32,
    budget: &Budget<'_>,
) -> ObjectWindow<O> {
    if object.is_custom()
        && let Some(small) = budget.with_step_limit(MAX_CUSTOM_STEPS, |it| {
            minimize_custom(object, window, stuck, it)
        })
    {
        return small;
    }
    let fails = |window: &ObjectWindow<O>| {
        budget.run_trial(|budget| is_non_linearizable(object.model(), window, budget))
    };
    let window = remove_unrelated(object, window, &[stuck], budget, fails);
    if window.op_indices.len() > MAX_OPS {
        return window;
    }
    // The window may already fail the prechecks, because it can read values written before it
    // starts.
    let passes_prechecks = run_prechecks(object, &window.timed_ops).is_none();
    let only = |kept: &[u32]| window.filter(|at| kept.contains(&window.op_indices[at]));
    // A custom model does not say which updates a result depends on. Keep enough of them that
    // `stuck` is the only operation that looks wrong.
    let blames_only_stuck = |kept: &[u32]| {
        let mut others = only(kept);
        let mut ops = others.op_indices.iter().zip(&mut others.timed_ops);
        if let Some((_, timed)) = ops.find(|(op, _)| **op == stuck) {
            timed.ret = NEVER;
        }
        !fails(&others)
    };
    let must_keep_blame = object.is_custom() && blames_only_stuck(&window.op_indices);
    let kept = delta_debug(window.op_indices.clone(), budget, |kept| {
        if !kept.contains(&stuck)
            || must_keep_blame && !blames_only_stuck(kept)
            || passes_prechecks && run_prechecks(object, &only(kept).timed_ops).is_some()
        {
            return false;
        }
        let mut with_removed = window.filter(|at| {
            kept.contains(&window.op_indices[at]) || !is_read_only(object, &window.timed_ops[at].op)
        });
        for (op, timed) in with_removed
            .op_indices
            .iter()
            .zip(&mut with_removed.timed_ops)
        {
            if !kept.contains(op) {
                timed.ret = NEVER;
            }
        }
        fails(&with_removed)
    });
    only(&kept)
}

/// Removes operations outright, because a search with many indeterminate ones is too slow. The
/// rest must fail in the same way: only because of `stuck`, and only because of its timing if that
/// was so before. Returns `None` if the removed operations turn out to explain the result.
fn minimize_custom<O: Object>(
    object: &O,
    window: &ObjectWindow<O>,
    stuck: u32,
    budget: &Budget<'_>,
) -> Option<ObjectWindow<O>> {
    let only =
        |kept: &[u32]| window.filter(|at| kept.binary_search(&window.op_indices[at]).is_ok());
    let decide = |window: &ObjectWindow<O>| {
        budget.run_trial(|it| window.is_linearizable(object.model(), it))
    };
    let symptoms = |kept: &[u32]| {
        let (mut rest, at) = (only(kept), kept.binary_search(&stuck).ok()?);
        decide(&rest).filter(|it| !it)?;
        rest.timed_ops[at].call = 0;
        Some([decide(&rest)?, decide(&rest.filter(|it| it != at))?])
    };
    // Keep only the indeterminate operations that the others need.
    let is_needed = |kept: &[u32], at: usize| {
        !window.timed_ops[at].is_indeterminate()
            || kept.binary_search(&window.op_indices[at]).is_ok()
    };
    let optional = window.filter(|at| !is_needed(&[], at)).op_indices;
    let optional = delta_debug(optional, budget, |kept| {
        decide(&window.filter(|at| is_needed(kept, at) && window.op_indices[at] != stuck))
            == Some(true)
    });
    let start = window.filter(|at| is_needed(&optional, at)).op_indices;
    let expected = Some(symptoms(&start)?);
    let kept = delta_debug(start, budget, |kept| symptoms(kept) == expected);
    let mut relaxed = window.filter(|_| true);
    for (_, timed) in window
        .op_indices
        .iter()
        .zip(&mut relaxed.timed_ops)
        .filter(|it| !kept.contains(it.0))
    {
        timed.ret = NEVER;
    }
    (decide(&relaxed) != Some(true)).then(|| only(&kept))
}

/// Removes reads, and whole groups of operations on one value, for as long as `fails` holds. Keeps
/// the `involved` operations and all updates of their values.
pub(super) fn remove_unrelated<O: Object>(
    object: &O,
    window: &ObjectWindow<O>,
    involved: &[u32],
    budget: &Budget<'_>,
    fails: impl Fn(&ObjectWindow<O>) -> bool,
) -> ObjectWindow<O> {
    let value = |at: usize| object.independent_value(&window.timed_ops[at].op);
    let is_involved = |at: &usize| involved.contains(&window.op_indices[*at]);
    let all = 0..window.op_indices.len();
    let involved_values: FxHashSet<Val> =
        all.clone().filter(is_involved).filter_map(value).collect();
    let mut groups: FxHashMap<Result<Val, usize>, u32> = FxHashMap::default();
    let group_of: Vec<Option<u32>> = all
        .map(|at| {
            let group = match value(at) {
                Some(value) if !involved_values.contains(&value) => Ok(value),
                _ if is_read_only(object, &window.timed_ops[at].op) && !is_involved(&at) => Err(at),
                _ => return None,
            };
            let next = groups.len() as u32;
            Some(*groups.entry(group).or_insert(next))
        })
        .collect();
    let only = |kept: &[u32]| {
        window.filter(|at| group_of[at].is_none_or(|group| kept.binary_search(&group).is_ok()))
    };
    let all = (0..groups.len() as u32).collect();
    only(&delta_debug(all, budget, |kept| fails(&only(kept))))
}

fn is_read_only<O: Object>(object: &O, op: &ObjectOp<O>) -> bool {
    object.model().role(op) == Role::Observer
}
