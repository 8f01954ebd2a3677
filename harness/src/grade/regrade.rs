//! Chooses the items of a grade, and sets aside the files of those that run again.

use std::path::Path;

use checker::Verdict;
use results::Exit;
use results::document::{GradeDocument, ItemCause};
use results::run_dir::RunDirError;
use results::writing::Regrade;
use workloads::suite::Suite;

use super::placeholder_grade;
use crate::error::FatalError;
use crate::workers::Reporter;

/// The items of a result, and those of them that a command may grade.
pub(super) struct ItemSelection {
    /// The IDs of the items that `--item` selects, or of all.
    pub(super) selected: Vec<String>,
    /// The IDs of the suite's items that no command has selected. The result does not list them.
    pub(super) omitted: Vec<String>,
    /// A grade with all other items, none of which has run.
    blank: GradeDocument,
}

impl ItemSelection {
    /// Adds the `selected` items to those of the `whole` suite that earlier commands have not
    /// omitted. For a new result, `was_omitted` accepts every ID.
    pub(super) fn new(selected: &Suite, whole: &Suite, was_omitted: &dyn Fn(&str) -> bool) -> Self {
        let selected = item_ids(selected);
        let mut omitted = item_ids(whole);
        omitted.retain(|id| !selected.contains(id) && was_omitted(id));
        let mut suite = whole.clone();
        suite.items.retain(|item| !omitted.contains(&item.id));

        let cause = ItemCause::NotRun;
        let mut blank = placeholder_grade(&suite, Verdict::Unknown, cause.as_ref(), "not finished");
        blank.rules = whole.notes.clone().unwrap_or_default();
        for item in &mut blank.items {
            if !selected.contains(&item.id) {
                "left out by --item".clone_into(&mut item.note);
            }
        }
        Self {
            selected,
            omitted,
            blank,
        }
    }

    /// Returns the grade before any item has run.
    pub(super) fn blank_grade(&self) -> GradeDocument {
        self.blank.clone()
    }

    /// Returns `grade` without the results of the items with these IDs.
    pub(super) fn pending_grade(&self, grade: &GradeDocument, ids: &[String]) -> GradeDocument {
        let cells = grade.items.iter().zip(&self.blank.items);
        let items = cells.map(|(known, blank)| {
            if ids.contains(&blank.id) {
                blank
            } else {
                known
            }
        });
        self.blank_grade().with_items(items.cloned().collect())
    }
}

/// Returns the IDs of the items of `earlier` that have no result in `grade`.
pub(super) fn dropped_ids(earlier: Option<&GradeDocument>, grade: &GradeDocument) -> Vec<String> {
    let mut ids = Vec::new();
    for item in earlier.iter().flat_map(|earlier| &earlier.items) {
        // The ID of a stored item is untrusted.
        let is_name = !item.id.is_empty() && !item.id.contains(['/', '.']);
        let mut cells = grade.items.iter();
        if is_name && !cells.any(|cell| cell.id == item.id && !cell.is_pending()) {
            ids.push(item.id.clone());
        }
    }
    ids
}

/// Sets aside the `earlier` grade in `dir`, with the files of the items that are about to run as
/// `ids`, or that `grade` has dropped.
pub(super) fn begin(
    dir: &Path,
    earlier: Option<&GradeDocument>,
    grade: &GradeDocument,
    ids: &[String],
) -> Result<(), RunDirError> {
    Regrade(dir).begin(&[ids, &dropped_ids(earlier, grade)].concat())
}

/// Returns the IDs of the top-level items of a suite.
pub(super) fn item_ids(suite: &Suite) -> Vec<String> {
    suite.items.iter().map(|item| item.id.clone()).collect()
}

/// Returns the document that has been `read`, or `None` if it is missing or damaged. One in a later
/// format is an error, because this version cannot tell what it would replace.
pub(super) fn usable<T>(
    read: Result<Option<T>, RunDirError>,
    reporter: &dyn Reporter,
) -> Result<Option<T>, RunDirError> {
    match read {
        Err(RunDirError::UnsupportedFormat { .. }) => read,
        Err(error) if error.exit_code() == Exit::NoInput => Ok(None),
        Err(error) if error.exit_code() == Exit::BadData => {
            reporter.info(&format!("{error}. It will be replaced."));
            Ok(None)
        }
        _ => read,
    }
}

/// Fails unless the results in `dir`, which are of the suite `found`, are of `suite`.
pub(super) fn check_suite(dir: &Path, found: &str, suite: &Suite) -> Result<(), FatalError> {
    if found == suite.name {
        return Ok(());
    }
    let message = format!(
        "{} has the results of the suite {found:?}, and not of {:?}. Choose another --out.",
        dir.display(),
        suite.name
    );
    Err(FatalError::new(Exit::CannotCreate, message))
}
