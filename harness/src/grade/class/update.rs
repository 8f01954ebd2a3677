//! Finds the work that each row of a class needs, by comparing its saved grade with its inputs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use results::document::{ClassDocument, GradeDocument, ItemCause, Submission};
use results::outcome::{GRADE_FILE, resolve_submission_dir, submission_dir};
use results::run_dir::{RunDirError, remove_tree};
use results::writing::{Inputs, Regrade};
use sandbox::lookup;

use super::files::Copies;
use super::roster::RosterEntry;
use crate::grade::GradeRequest;
use crate::grade::cells::CellHasher;
use crate::grade::points::reweigh;
use crate::grade::regrade::{ItemSelection, dropped_ids};
use crate::grade::resume::{Decision, Resume, SavedGrade};
use crate::program::fingerprint::Fingerprint;
use crate::workers::Reporter;

/// The work for one row.
pub(super) enum Update {
    /// The student has not submitted, or the saved grade and its pages are right.
    None,
    /// The grade changes without a run, and loses the results of the items with these IDs.
    Revise(Vec<String>),
    Run(Box<PendingRun>),
}

/// A submission that is about to be graded.
pub(super) struct PendingRun {
    /// The grade that it replaces.
    pub(super) earlier: Option<GradeDocument>,
    /// The IDs of the items to run.
    pub(super) ids: Vec<String>,
    pub(super) inputs: Inputs,
    pub(super) is_finished: bool,
}

/// Decides about the rows of one class.
pub(super) struct Planner<'a> {
    pub(super) dir: &'a Path,
    /// The rows as of the last command that has ended, by their names.
    pub(super) committed: BTreeMap<&'a str, &'a Submission>,
    pub(super) items: &'a ItemSelection,
    pub(super) whole: &'a GradeRequest,
    /// The arguments of every program.
    pub(super) args: &'a [String],
    pub(super) hasher: &'a CellHasher<'a>,
    pub(super) resume: Resume<'a>,
    pub(super) reporter: &'a dyn Reporter,
    /// The fingerprints of options and tools, which most submissions share.
    pub(super) hashes: BTreeMap<String, String>,
}

impl<'a> Planner<'a> {
    pub(super) fn index(earlier: Option<&'a ClassDocument>) -> BTreeMap<&'a str, &'a Submission> {
        let rows = earlier.iter().flat_map(|class| &class.submissions);
        rows.map(|row| (row.name.as_str(), row)).collect()
    }

    /// Returns the row of `entry` before anything has run, and the work that it needs.
    pub(super) fn plan(
        &mut self,
        entry: &mut RosterEntry,
    ) -> Result<(Submission, Update), RunDirError> {
        let blank = to_row(entry, self.items.blank_grade(), self.whole);
        if blank.is_missing() {
            return Ok((blank, Update::None));
        }

        let dir = self.open_dir(&blank)?;
        let committed = self.committed.get(entry.name.as_str()).copied();
        let (saved, mut decision) = self.decide(entry, &dir, committed)?;
        let earlier = saved.map(|saved| saved.grade);
        if !decision.ids.is_empty() && !entry.locate(Copies(self.dir), self.hasher.settings) {
            mark_files_missing(entry, &mut decision);
        }
        self.resume.note(&entry.name, &mut decision);

        if !decision.ids.is_empty() {
            let grade = self.items.pending_grade(&decision.grade, &decision.ids);
            let run = PendingRun {
                earlier,
                ids: decision.ids,
                inputs: decision.inputs,
                is_finished: false,
            };
            return Ok((to_row(entry, grade, self.whole), Update::Run(Box::new(run))));
        }

        let row = to_row(entry, decision.grade, self.whole);
        // A kill may have left the pages of the committed row next to an older `grade.json`.
        let finished = committed.filter(|known| known.is_finished() && !Regrade(&dir).is_open());
        let mut known = earlier.iter().chain(finished.map(|known| &known.grade));
        let update = if earlier.is_none() || known.all(|known| known.has_same_results(&row.grade)) {
            Update::None
        } else {
            Update::Revise(dropped_ids(earlier.as_ref(), &row.grade))
        };
        Ok((row, update))
    }

    /// Returns the directory of a submission. Undoes a regrade in it that did not finish.
    fn open_dir(&self, row: &Submission) -> Result<PathBuf, RunDirError> {
        let dir = submission_dir(self.dir, row);
        // A link may have come with the results, and would redirect the output.
        if dir.is_symlink() {
            remove_tree(&dir).map_err(|source| RunDirError::Write {
                path: dir.clone(),
                source,
            })?;
        }
        if !lookup::exists(dir.join(GRADE_FILE)) {
            Regrade(&dir).roll_back()?;
        }
        resolve_submission_dir(self.dir, row)
    }

    /// Decides by the saved grade in `dir`. An interrupted command may have left a finished grade
    /// there that is not committed. It stays only if this command needs nothing else.
    fn decide(
        &mut self,
        entry: &RosterEntry,
        dir: &Path,
        committed: Option<&Submission>,
    ) -> Result<(Option<SavedGrade>, Decision), RunDirError> {
        let program = self.program_hash(entry);
        let mut saved = SavedGrade::read(dir, self.reporter)?;
        let mut decision = self.resume.decide(&program, saved.as_ref());
        if !Regrade(dir).is_open() {
            return Ok((saved, decision));
        }

        let grades = saved.as_ref().zip(committed);
        if grades.is_some_and(|(saved, row)| saved.grade.has_same_results(&row.grade)) {
            Regrade(dir).commit()?;
        } else if !decision.ids.is_empty() {
            Regrade(dir).roll_back()?;
            saved = SavedGrade::read(dir, self.reporter)?;
            decision = self.resume.decide(&program, saved.as_ref());
        }
        Ok((saved, decision))
    }

    /// Returns the fingerprint of the files of a submission, its options and its tools.
    fn program_hash(&mut self, entry: &RosterEntry) -> String {
        let facts = || entry.files.iter().map(|(file, _)| &file.facts);
        let tools = BTreeSet::from_iter(facts().flat_map(|file| &file.tools));
        let args = [&entry.args, self.args].concat();
        let key = format!("{:?}", (&entry.options, &args, &tools));
        let setup = self.hashes.entry(key).or_insert_with(|| {
            let mut fingerprint = Fingerprint::local(self.hasher.settings);
            fingerprint.add_value(&self.hasher.options_hash(self.whole, &entry.options, &args));
            for tool in tools {
                fingerprint.add_tool(tool);
            }
            fingerprint.finish()
        });

        let mut text = setup.clone();
        for (file, names) in &entry.files {
            // The name of a directory is not part of the copy.
            let names = (!file.facts.is_dir).then_some(names);
            text += &format!("{:?}", (names, &file.facts.fingerprint));
        }
        format!("blake3:{}", blake3::hash(text.as_bytes()))
    }
}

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

/// Leaves the stale cells of a submission without a result, because its files are unavailable.
fn mark_files_missing(entry: &RosterEntry, decision: &mut Decision) {
    let source = match entry.files[0].0.facts.source.as_str() {
        "" => "their folder",
        source => source,
    };
    for item in decision
        .grade
        .items
        .iter_mut()
        .filter(|item| item.is_pending())
    {
        item.note = format!("the results have no copy of the files. Pass {source} to --all again");
    }
    decision.ids.clear();
}
