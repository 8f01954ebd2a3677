//! Makes the changes to a grade that need no runs: new weights, adjustments and names.

use results::document::{GradeDocument, ItemCause, Submission};

use super::roster::RosterEntry;
use crate::grade::GradeRequest;
use crate::grade::points::reweigh;
use crate::grade::regrade::ItemSelection;

/// Returns the row of `entry` before anything has run.
pub(super) fn blank_submission(entry: &RosterEntry, items: &ItemSelection) -> Submission {
    let mut grade = items.pending_grade(None);
    if entry.uploads.is_empty() {
        for item in &mut grade.items {
            item.cause = ItemCause::NotSubmitted;
            "not submitted".clone_into(&mut item.note);
        }
    }
    Submission {
        name: entry.name.clone(),
        merged: entry.merged.clone(),
        students: entry.students.clone(),
        is_late: entry.is_late,
        grade,
    }
}

/// Gives `grade` the weights of the `whole` suite, and the adjustment and the label of `entry`.
/// Returns whether that has changed it.
pub(super) fn revise(grade: &mut GradeDocument, entry: &RosterEntry, whole: &GradeRequest) -> bool {
    let before = grade.clone();
    grade.adjust(None);
    reweigh(&mut grade.items, whole);
    grade.adjust(entry.adjustment.clone());
    grade.bin = vec![entry.label()];
    *grade != before
}
