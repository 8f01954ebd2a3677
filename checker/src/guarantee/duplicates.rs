//! Reports a read of a set that contains an element twice.

use rustc_hash::FxHashSet;

use crate::eventual::new_violation;
use crate::history::History;
use crate::report::{AnomalyKind, Report, UnsupportedOp};

/// Turns the error for an operation that a set model could not parse into an anomaly, if it is a
/// read with a duplicate. No state of a set explains such a read, so the models do not represent
/// it.
///
/// # Errors
///
/// Returns `error` if it has another cause.
pub(super) fn report_duplicate(
    history: &History,
    error: UnsupportedOp,
) -> Result<Report, UnsupportedOp> {
    let found = (0..).zip(&history.ops).find_map(|(index, op)| {
        let is_read =
            op.call_line == error.line && matches!(history.function_name(op), "read" | "r");
        let items = history.values.list_items(op.response).filter(|_| is_read)?;
        let mut seen = FxHashSet::default();
        Some((
            index,
            op.key,
            *items.iter().find(|item| !seen.insert(**item))?,
        ))
    });
    let (index, key, element) = found.ok_or(error)?;
    let action = format!("returned {} twice", history.values.display(element));
    let violation = new_violation(
        AnomalyKind::DuplicateElement,
        history.describe(index, &action) + ".",
        [index],
    );
    Ok(Report {
        noun: "set",
        object_count: 1,
        checked_ops: 1,
        violations: vec![violation.with_object(key, crate::history::Val::NULL, history)],
        ..Report::default()
    })
}
