//! A yes-or-no linearizability check that does not build a report.

use super::object::{Object, ObjectOp};
use crate::budget::Budget;
use crate::history::{TimedOp, Val};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::search::{SearchResult, search};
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
    match search(object.model(), ops, budget, false) {
        SearchResult::Linearizable(_) => Some(true),
        SearchResult::NotLinearizable { .. } => Some(false),
        SearchResult::Undecided { .. } => None,
    }
}

/// Tests cheap necessary conditions for linearizability, whose violations a search could take very
/// long to find. Returns the name of the violated condition and a witness.
pub(super) fn run_prechecks<O: Object>(
    object: &O,
    ops: &[TimedOp<ObjectOp<O>>],
) -> Option<(&'static str, Witness<ObjectOp<O>>)> {
    let thin_air = || Some(("values", find_thin_air_read(object, ops)?));
    thin_air().or_else(|| object.precheck(ops))
}

/// Finds the first thin-air read, which observed a value that no operation wrote.
fn find_thin_air_read<O: Object>(
    object: &O,
    ops: &[TimedOp<ObjectOp<O>>],
) -> Option<Witness<ObjectOp<O>>> {
    let written = ops
        .iter()
        .filter_map(|timed| object.written_value(&timed.op));
    let written: rustc_hash::FxHashSet<Val> = written.collect();
    let is_thin_air = |op: &ObjectOp<O>| {
        object
            .read_values(op)
            .iter()
            .any(|seen| !written.contains(seen))
    };
    let thin_air = ops.iter().position(|timed| is_thin_air(&timed.op))?;
    Some(Witness {
        kind: AnomalyKind::ThinAirRead,
        ops: vec![thin_air as u32],
        subhistory: vec![ops[thin_air].clone()],
    })
}
