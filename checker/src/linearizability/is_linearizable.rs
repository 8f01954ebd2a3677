//! A yes-or-no linearizability check that does not build a report.

use rustc_hash::FxHashSet;

use super::object::{Object, ObjectOp};
use crate::budget::Budget;
use crate::history::{TimedOp, Val};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::report::AnomalyKind;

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
    object.search(ops, budget, false).is_linearizable()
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
