//! Decides which grades of a class are still valid, and says why the others are not.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::formatting::{format_truncated_list, pluralize};
use results::document::{GradeDocument, ItemCause, Submission};
use results::outcome::{read_saved_grade, submission_dir};
use results::quote::escape_control;
use results::run_dir::{RunDirError, remove_tree};
use results::writing::{Inputs, Regrade};

use crate::grade::regrade::{ItemSelection, usable};
use crate::program::fingerprint::installed::{InstalledFiles, describe_changes};
use crate::workers::Reporter;

/// The number of submissions that a message names.
const MAX_NAMED_SUBMISSIONS: usize = 5;

/// The finished grade of a submission, with what it was made from.
pub(super) struct SavedGrade {
    pub(super) grade: GradeDocument,
    inputs: Inputs,
}

impl SavedGrade {
    /// Reads the last finished grade of a submission. Undoes any regrade that did not finish.
    pub(super) fn read(
        class_dir: &Path,
        submission: &Submission,
        reporter: &dyn Reporter,
    ) -> Result<Option<Self>, RunDirError> {
        let dir = submission_dir(class_dir, submission);
        // A link may have come with the results, and would redirect the output.
        if dir.is_symlink() {
            remove_tree(&dir).map_err(|source| RunDirError::Write {
                path: dir.clone(),
                source,
            })?;
        }

        Regrade(&dir).roll_back()?;
        let Some(grade) = usable(read_saved_grade(class_dir, submission), reporter)? else {
            return Ok(None);
        };
        let inputs = Inputs::read(&dir)?;
        Ok(Some(Self { grade, inputs }))
    }
}

/// The reason to grade a submission again. If several apply, the first is given.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Staleness {
    Version,
    InstalledFiles,
    SharedInputs,
    OwnInputs,
    Items,
    Machine,
}

/// Compares saved grades with the current inputs, and collects the differences.
pub(super) struct Resume<'a> {
    items: &'a ItemSelection,
    /// The inputs that all submissions share.
    pub(super) shared: Inputs,
    installed: &'a mut InstalledFiles,
    names_by_reason: BTreeMap<Staleness, Vec<String>>,
    changed_files: BTreeSet<String>,
    /// The number of grades in which an item that `--item` leaves out has other inputs now.
    partly_stale_count: usize,
}

/// The work that a submission needs.
pub(super) enum Decision {
    Keep,
    /// The new grade will have these inputs, and the installed files that its programs read.
    Grade(Inputs),
}

impl<'a> Resume<'a> {
    pub(super) fn new(
        items: &'a ItemSelection,
        shared: Inputs,
        installed: &'a mut InstalledFiles,
    ) -> Self {
        Self {
            items,
            shared,
            installed,
            names_by_reason: BTreeMap::new(),
            changed_files: BTreeSet::new(),
            partly_stale_count: 0,
        }
    }

    /// Decides about the submission `name`, whose inputs now have this `hash`.
    pub(super) fn decide(
        &mut self,
        name: &str,
        hash: &str,
        saved: Option<&SavedGrade>,
    ) -> Decision {
        let mut inputs = self.shared.clone();
        for id in &self.items.selected {
            inputs.items.insert(id.clone(), hash.to_owned());
        }
        let Some(saved) = saved else {
            return Decision::Grade(inputs);
        };

        // A kept item stays valid only with the installed files that it may have read.
        let changed_files = self.installed.changes(&saved.inputs.installed);
        let mut has_stale_items = false;
        for id in self.items.kept_ids() {
            let known = saved.inputs.items.get(&id);
            if changed_files.is_empty() && known.is_some_and(|known| known == hash) {
                inputs.items.insert(id, hash.to_owned());
                inputs.installed.clone_from(&saved.inputs.installed);
            } else {
                has_stale_items |= has_graded(&saved.grade, &id);
            }
        }
        self.partly_stale_count += usize::from(has_stale_items);

        let Some(reason) = self.find_staleness(saved, hash, !changed_files.is_empty()) else {
            return Decision::Keep;
        };
        self.changed_files.extend(changed_files);
        let names = self.names_by_reason.entry(reason).or_default();
        names.push(escape_control(name).into_owned());
        Decision::Grade(inputs)
    }

    fn find_staleness(
        &self,
        SavedGrade { grade, inputs }: &SavedGrade,
        hash: &str,
        has_changed_files: bool,
    ) -> Option<Staleness> {
        let selected = &self.items.selected;
        let ids = grade.items.iter().map(|item| &item.id);
        let has_all_items = ids.eq(&self.items.all_ids())
            && selected.iter().all(|id| inputs.items.contains_key(id));
        let has_other_hash = |id| inputs.items.get(id).is_some_and(|known| known != hash);
        let mut items = grade
            .items
            .iter()
            .filter(|item| selected.contains(&item.id));

        if inputs.splitbrain != self.shared.splitbrain {
            Some(Staleness::Version)
        } else if has_changed_files {
            Some(Staleness::InstalledFiles)
        } else if inputs.shared != self.shared.shared {
            Some(Staleness::SharedInputs)
        } else if selected.iter().any(has_other_hash) {
            Some(Staleness::OwnInputs)
        } else if !has_all_items {
            Some(Staleness::Items)
        } else if items.any(|item| item.is_worth_retrying()) {
            Some(Staleness::Machine)
        } else {
            None
        }
    }

    /// Says which submissions are graded again, and why.
    pub(super) fn report(self, reporter: &dyn Reporter) {
        for (staleness, names) in self.names_by_reason {
            let reason = match staleness {
                Staleness::Version => "this is another version of Splitbrain",
                Staleness::InstalledFiles => &describe_changes(&self.changed_files),
                Staleness::SharedInputs => {
                    "the suite, a file that it names, an option or a variable has changed"
                }
                Staleness::OwnInputs => "their files, overrides or build tools have changed",
                Staleness::Items => "some items have no current result",
                Staleness::Machine => "the machine may have failed",
            };
            let names = format_truncated_list(names.into_iter(), MAX_NAMED_SUBMISSIONS);
            reporter.info(&format!("Grading {names} again, because {reason}."));
        }

        if self.partly_stale_count > 0 {
            let grades = pluralize(self.partly_stale_count, "grade");
            reporter.info(&format!(
                "The other items of {grades} are from before a change. To update them, omit --item."
            ));
        }
    }
}

fn has_graded(grade: &GradeDocument, id: &str) -> bool {
    let mut items = grade.items.iter();
    items.any(|item| item.id == id && item.cause != ItemCause::NotRun)
}
