//! Makes the changes to a grade that need no runs: new weights, titles, adjustments and names.

use results::document::{GradeDocument, ItemCause, Submission};

use super::roster::RosterEntry;
use crate::grade::GradeRequest;
use crate::grade::points::reweigh;

/// Returns the row of `entry` with this `grade`.
pub(super) fn to_row(
    entry: &RosterEntry,
    mut grade: GradeDocument,
    whole: &GradeRequest,
) -> Submission {
    if entry.files.is_empty() {
        for item in &mut grade.items {
            item.cause = ItemCause::NotSubmitted;
            "not submitted".clone_into(&mut item.note);
        }
    }

    grade.adjust(None);
    reweigh(&mut grade.items, whole);
    grade.adjust(entry.adjustment.clone());
    grade.bin = vec![entry.label()];
    grade.title.clone_from(&whole.suite.title);
    grade.rules = whole.suite.notes.clone().unwrap_or_default();
    Submission {
        name: entry.name.clone(),
        merged: entry.merged(),
        students: entry.students.clone(),
        is_late: entry.is_late,
        contents_hash: entry.contents_hash(),
        grade,
    }
}
