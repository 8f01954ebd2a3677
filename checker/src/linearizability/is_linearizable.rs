//! A yes-or-no linearizability check that does not build a report.

use rustc_hash::FxHashSet;

use super::object::{Object, ObjectOp};
use crate::budget::Budget;
use crate::history::{TimedOp, Val};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::search::{SearchResult, search};
use crate::report::AnomalyKind;

/// The step limit of [`Object::specialized_search`], for each operation.
const SPECIALIZED_STEPS_PER_OP: u64 = 1_000;

/// Returns whether `ops` is linearizable, or `None` if the budget runs out. `ops` must be sorted by
/// invocation.
pub(crate) fn is_linearizable<O: Object>(
    object: &O,
    ops: &[TimedOp<ObjectOp<O>>],
    budget: &Budget<'_>,
) -> Option<bool> {
    if let Some(result) = object.fast_path(ops, false) {
        return Some(matches!(result, FastPathResult::Linearizable(_)));
    }
    if run_prechecks(object, ops).is_some() {
        return Some(false);
    }
    search_object(object, ops, budget, false).is_linearizable()
}

/// Tries the object's specialized search, and then the general one.
pub(super) fn search_object<O: Object>(
    object: &O,
    ops: &[TimedOp<ObjectOp<O>>],
    budget: &Budget<'_>,
    with_order: bool,
) -> SearchResult {
    let steps = SPECIALIZED_STEPS_PER_OP * ops.len() as u64;
    let result = budget.with_step_limit(steps, |share| {
        object.specialized_search(ops, share, with_order)
    });
    match result {
        None | Some(SearchResult::Undecided(_)) => search(object.model(), ops, budget, with_order),
        Some(result) => result,
    }
}

/// Tests cheap necessary conditions for linearizability, whose violations a search could take very
/// long to find. Returns the name of the violated condition and a witness.
pub(super) fn run_prechecks<O: Object>(
    object: &O,
    ops: &[TimedOp<ObjectOp<O>>],
) -> Option<(&'static str, Witness<ObjectOp<O>>)> {
    if let Some(witness) = find_thin_air_read(object, ops) {
        return Some(("values", witness));
    }
    object.precheck(ops)
}

/// Finds the first thin-air read, which observed a value that no operation wrote.
fn find_thin_air_read<O: Object>(
    object: &O,
    ops: &[TimedOp<ObjectOp<O>>],
) -> Option<Witness<ObjectOp<O>>> {
    let written_values: FxHashSet<Val> = ops
        .iter()
        .filter_map(|timed| object.written_value(&timed.op))
        .collect();
    let index = ops.iter().position(|timed| {
        object
            .read_values(&timed.op)
            .iter()
            .any(|value| !written_values.contains(value))
    })?;

    Some(Witness {
        kind: AnomalyKind::ThinAirRead,
        ops: vec![index as u32],
        subhistory: vec![ops[index].clone()],
    })
}
