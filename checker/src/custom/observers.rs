//! Determines whether a history observes the state of a custom model.
//!
//! A custom model need not declare its reads, so an update may be a blind write or may have a
//! result. The model's own steps tell them apart.

use crate::linearizability::{Model, Role};
use crate::report::{Report, Verdict};

/// Withdraws the evidence of a valid report, unless one of `completed_ops` observes the state.
/// Takes no step of the model if one is declared as an observer.
pub(super) fn require_observer<M: Model>(
    report: &mut Report,
    model: &M,
    mut completed_ops: impl Iterator<Item = M::Op> + Clone,
) {
    if report.verdict() != Verdict::Valid {
        return;
    }

    let is_declared = completed_ops
        .clone()
        .any(|op| model.role(&op) == Role::Observer);
    let has_observer = is_declared || completed_ops.any(|op| depends_on_state(model, &op));
    if !has_observer {
        report.discard_results("no result depended on the state of the model");
    }
}

/// Returns whether the model rejects `op` in the initial state, as it does a read of a written
/// value, or directly after itself, as it does the acquisition of a lock.
fn depends_on_state<M: Model>(model: &M, op: &M::Op) -> bool {
    let first_successor = |state: &M::State| model.step(state, op).into_iter().next();
    match first_successor(&model.initial()) {
        Some(state) => first_successor(&state).is_none(),
        None => true,
    }
}
