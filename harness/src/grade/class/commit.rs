//! Replaces the record of a class as a whole, although its grades finish one at a time.
//!
//! Writing `class.json` is the commit. Until then, each submission has its earlier files set aside,
//! so an interrupted command changes no export, and the same command continues it. A class that has
//! no finished grade to lose is committed at the start instead, and each grade when it finishes.

use std::path::{Path, PathBuf};

use results::document::{ClassDocument, GradeDocument, Submission};
use results::outcome::{GRADE_FILE, STAFF_REPORT_FILE, submission_dir, write_class_file};
use results::run_dir::{REPORT_FILE, RunDirError, remove_result, remove_tree};
use results::writing::Regrade;
use sandbox::lookup;

use super::files::Copies;
use super::update::{PendingRun, Update};
use crate::grade::regrade::begin;
use crate::program::Settings;
use crate::run::report::{missing_pages, own_command, save_grade_page};
use crate::workers::Reporter;

/// The new state of a class, and the work that leads to it.
pub(super) struct Transaction {
    /// The directory of the results.
    pub(super) dir: PathBuf,
    /// The grades so far.
    pub(super) class: ClassDocument,
    /// The work for each row.
    pub(super) updates: Vec<Update>,
    /// Whether the inputs have been committed at the start.
    is_direct: bool,
}

impl Transaction {
    /// Starts a class without rows.
    pub(super) fn new(dir: PathBuf, suite: String) -> Self {
        Self {
            dir,
            class: ClassDocument::new(suite),
            updates: Vec::new(),
            is_direct: false,
        }
    }

    pub(super) fn push(&mut self, row: Submission, update: Update) {
        self.class.submissions.push(row);
        self.updates.push(update);
    }

    /// Returns the submissions that must run, with their positions.
    pub(super) fn runs(&self) -> impl Iterator<Item = (usize, &PendingRun)> {
        let updates = self.updates.iter().enumerate();
        updates.filter_map(|(index, update)| match update {
            Update::Run(run) => Some((index, &**run)),
            _ => None,
        })
    }

    /// Returns whether any submission has a grade in its directory.
    pub(super) fn has_saved_grades(&self) -> bool {
        let mut rows = self.class.submissions.iter();
        rows.any(|row| lookup::exists(submission_dir(&self.dir, row).join(GRADE_FILE)))
    }

    /// Sets aside the grades that will be replaced. `earlier` is the committed class.
    pub(super) fn begin(
        &mut self,
        earlier: Option<&ClassDocument>,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<(), RunDirError> {
        let is_unfinished =
            earlier.is_none_or(|class| !class.submissions.iter().all(Submission::is_finished));
        self.is_direct = is_unfinished && self.runs().all(|(_, run)| run.earlier.is_none());
        if self.is_direct {
            self.commit(reporter, settings)?;
        }

        for (index, run) in self.runs() {
            let row = &self.class.submissions[index];
            let dir = submission_dir(&self.dir, row);
            begin(&dir, run.earlier.as_ref(), &row.grade, &run.ids)?;
        }
        Ok(())
    }

    /// Enters the finished `row` at `index`, and saves its grade. Its worker `has_pages` written
    /// that show it as it is.
    pub(super) fn finish_run(
        &mut self,
        index: usize,
        mut row: Submission,
        has_pages: bool,
        settings: &Settings,
    ) -> Result<(), RunDirError> {
        let Update::Run(run) = &mut self.updates[index] else {
            unreachable!("only a run finishes");
        };
        row.grade.inputs_hash = run.inputs.hash();
        let dir = submission_dir(&self.dir, &row);
        self.class.submissions[index] = row;
        let grade = &self.class.submissions[index].grade;

        // `grade.json` comes last, because it shows that the others are complete.
        run.inputs.write(&dir)?;
        if !has_pages {
            save_grade_page(&dir, grade, settings)?;
        }
        save_grade_file(&dir, grade, settings)?;
        run.is_finished = true;
        if self.is_direct {
            Regrade(&dir).commit()?;
        }
        Ok(())
    }

    /// Makes the new state that of the class, and brings the files of its rows up to date.
    pub(super) fn commit(
        &mut self,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<(), RunDirError> {
        let unfinished = self.runs().filter(|(_, run)| !run.is_finished);
        let rows = &self.class.submissions;
        let pending = unfinished.map(|(index, run)| (rows[index].name.clone(), run.inputs.hash()));
        let pending = pending.collect();
        let record = self.class.record.get_or_insert_default();
        record.pending = pending;

        // A page that is missing is rendered on demand, so no kill can leave an outdated one.
        for (row, update) in self.class.submissions.iter().zip(&self.updates) {
            if let Update::Revise(_) = update {
                remove_pages(&submission_dir(&self.dir, row))?;
            }
        }
        write_class_file(&self.dir, &self.class)?;

        for (row, update) in self.class.submissions.iter().zip(&mut self.updates) {
            if let Err(error) = settle(&self.dir, row, update, settings) {
                let name = &row.name;
                reporter.info(&format!("Cannot update the files of {name}: {error}"));
            }
        }
        let files = self.class.record.iter().flat_map(|record| &record.files);
        Copies(&self.dir).retain(files)
    }

    /// Ends a command that was interrupted. The finished grades wait for the next one.
    pub(super) fn interrupt(
        &mut self,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<(), RunDirError> {
        if self.is_direct {
            return self.commit(reporter, settings);
        }
        for (index, _) in self.runs().filter(|(_, run)| !run.is_finished) {
            Regrade(&submission_dir(&self.dir, &self.class.submissions[index])).roll_back()?;
        }
        reporter.info(&format!(
            "{} keeps its earlier grades and inputs. To continue, run the same command again.",
            self.dir.display()
        ));
        Ok(())
    }
}

/// Makes the directory of a committed `row` agree with it.
fn settle(
    class_dir: &Path,
    row: &Submission,
    update: &mut Update,
    settings: &Settings,
) -> Result<(), RunDirError> {
    let dir = submission_dir(class_dir, row);
    if row.is_missing() || matches!(update, Update::Run(run) if !run.is_finished) {
        return Ok(());
    }

    if let Update::Revise(dropped_ids) = update {
        save_grade_file(&dir, &row.grade, settings)?;
        for item_dir in dropped_ids.iter().map(|id| dir.join(id)) {
            // These files only waste space.
            let _ = remove_result(&item_dir);
        }
        *update = Update::None;
    }
    if Regrade(&dir).is_open() {
        Regrade(&dir).commit()?;
    }
    missing_pages::save_for_submission(class_dir, row, settings)
}

fn remove_pages(dir: &Path) -> Result<(), RunDirError> {
    for path in [REPORT_FILE, STAFF_REPORT_FILE].map(|name| dir.join(name)) {
        remove_tree(&path).map_err(|source| RunDirError::Write { path, source })?;
    }
    Ok(())
}

fn save_grade_file(
    dir: &Path,
    grade: &GradeDocument,
    settings: &Settings,
) -> Result<(), RunDirError> {
    own_command::write(&dir.join(GRADE_FILE), grade, &grade.replay, settings)
}
