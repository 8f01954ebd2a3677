//! An ID generator, which must never return the same ID twice.

use rustc_hash::FxHashMap;

use crate::eventual::{new_violation, unknown_function};
use crate::history::{EventKind, History, Val};
use crate::interface::{Function, Interface};
use crate::report::{AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};

/// Checks a history of `generate`, in `O(n)` for n operations.
///
/// # Errors
///
/// Fails if the history contains another function.
pub(crate) fn check(history: &History) -> Result<Report, UnsupportedOp> {
    let mut first_ops = FxHashMap::default();
    let mut violations = AnomalyCollector::new();
    for (index, op) in (0..).zip(&history.ops) {
        if history.function(Interface::IdGenerator, op) != Some(Function::Generate) {
            return Err(unknown_function(Interface::IdGenerator, history, op));
        }
        if op.outcome != EventKind::Ok {
            continue;
        }

        let first = *first_ops.entry(op.response).or_insert(index);
        if first != index {
            violations.push_with(|| {
                let first_label = history.op_label_with_node(first);
                let second_label = history.op_label_with_node(index);
                let id = history.values.display(op.response);
                let summary = format!("{first_label} and {second_label} both returned {id}.");
                new_violation(AnomalyKind::DuplicateId, summary, [first, index])
            });
        }
    }

    let acknowledged = first_ops.len() + violations.count() as usize;
    let id_count = acknowledged - usize::from(first_ops.contains_key(&Val::NULL));
    let mut observations = Observations::new(history, id_count as u64, true);
    if id_count < 2 {
        observations = observations.without_results("fewer than two IDs were returned");
    }

    Ok(Report {
        noun: "generator",
        object_count: 1,
        checked_ops: acknowledged,
        observations: Some(observations),
        valid_summary: Some(format!("Every ID was unique ({acknowledged} checked).")),
        stats: [
            ("acknowledged", acknowledged.into()),
            ("duplicates", violations.count().into()),
        ]
        .into(),
        ..Report::from_violations(violations)
    })
}
