//! Reports a read of a set that contains an element twice.

use rustc_hash::FxHashSet;

use crate::eventual::new_violation;
use crate::history::{History, Val};
use crate::interface::Interface;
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
    for (index, op) in (0..).zip(&history.ops) {
        if op.call_line == error.line
            && history.is_read(Interface::Set, op)
            && let Some(items) = history.values.list_items(op.response)
            && let Some(element) = find_duplicate(items)
        {
            return Ok(build_report(history, index, element));
        }
    }
    Err(error)
}

/// Returns the first item that repeats an earlier one.
fn find_duplicate(items: &[Val]) -> Option<Val> {
    let mut seen = FxHashSet::default();
    for &item in items {
        let is_new = seen.insert(item);
        if !is_new {
            return Some(item);
        }
    }
    None
}

/// Builds the report for a `read` that returned `element` twice.
fn build_report(history: &History, read: u32, element: Val) -> Report {
    let key = history.ops[read as usize].key;
    let action = format!("returned {} twice", history.values.display(element));
    let summary = history.describe(read, &action) + ".";
    let violation = new_violation(AnomalyKind::DuplicateElement, summary, [read]);

    Report {
        noun: "set",
        object_count: 1,
        checked_ops: 1,
        violations: vec![violation.with_object(key, Val::NULL, history)],
        ..Report::default()
    }
}
