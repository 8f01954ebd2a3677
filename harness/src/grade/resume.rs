//! Decides which cells of a grade are still current, and says why the others run again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::Verdict;
use checker::formatting::{format_truncated_list, pluralize};
use results::document::{GradeDocument, ItemResult};
use results::outcome::read_grade_file;
use results::quote::escape_control;
use results::run_dir::RunDirError;
use results::writing::Inputs;

use super::regrade::{ItemSelection, usable};
use crate::program::Settings;
use crate::program::fingerprint::installed::{InstalledFiles, describe_changes};
use crate::workers::Reporter;

/// The number of submissions or items that a message names.
const MAX_NAMED: usize = 5;

/// A finished grade, with what it was made from.
pub(super) struct SavedGrade {
    pub(super) grade: GradeDocument,
    pub(super) inputs: Inputs,
}

impl SavedGrade {
    /// Reads the grade in `dir`, unless it is missing or damaged.
    pub(super) fn read(dir: &Path, reporter: &dyn Reporter) -> Result<Option<Self>, RunDirError> {
        let Some(grade) = usable(read_grade_file(dir), reporter)? else {
            return Ok(None);
        };
        let inputs = Inputs::read(dir)?;
        Ok(Some(Self { grade, inputs }))
    }
}

/// The reason to run cells again. If several apply, the first is given.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Staleness {
    Version,
    InstalledFiles,
    SharedInputs,
    Program,
    /// The items with these IDs have no current result.
    Items(Vec<String>),
    /// The results are current, but another attempt may decide them.
    Undecided,
}

/// The work that one program needs.
pub(super) struct Decision {
    /// The grade with the cells that are current. The others have not run.
    pub(super) grade: GradeDocument,
    /// The IDs of the items to run.
    pub(super) ids: Vec<String>,
    /// The inputs of the grade once they have run, without the installed files that they will read.
    pub(super) inputs: Inputs,
    reason: Option<Staleness>,
    changed_files: BTreeSet<String>,
    /// Whether an earlier result has become stale, and `--item` leaves its item out.
    leaves_stale_cells: bool,
}

/// Compares saved grades with the current inputs, and collects the differences.
pub(super) struct Resume<'a> {
    items: &'a ItemSelection,
    /// The inputs of every program's cells.
    shared: &'a Inputs,
    /// Returns whether a selected cell runs again although it is current.
    is_repeated: fn(&ItemResult) -> bool,
    pub(super) installed: InstalledFiles,
    names_by_reason: BTreeMap<Staleness, Vec<String>>,
    changed_files: BTreeSet<String>,
    partly_stale_count: usize,
}

impl<'a> Resume<'a> {
    pub(super) fn new(
        items: &'a ItemSelection,
        shared: &'a Inputs,
        is_repeated: fn(&ItemResult) -> bool,
        settings: &Settings,
    ) -> Self {
        Self {
            items,
            shared,
            is_repeated,
            installed: InstalledFiles::new(settings),
            names_by_reason: BTreeMap::new(),
            changed_files: BTreeSet::new(),
            partly_stale_count: 0,
        }
    }

    /// Decides about the program that now has the fingerprint `program`.
    pub(super) fn decide(&mut self, program: &str, saved: Option<&SavedGrade>) -> Decision {
        let mut decision = Decision {
            grade: self.items.blank_grade(),
            ids: self.items.selected.clone(),
            inputs: Inputs {
                program: program.to_owned(),
                ..self.shared.clone()
            },
            reason: None,
            changed_files: BTreeSet::new(),
            leaves_stale_cells: false,
        };
        let Some(saved) = saved else {
            return decision;
        };

        decision.changed_files = self.installed.changes(&saved.inputs.installed);
        decision.reason = find_common_change(&saved.inputs, &decision);
        let items = self.keep_current_cells(saved, &mut decision);
        if decision.reason.is_none() {
            self.choose_items(&items, &mut decision);
        }
        // These are the inputs of the cells that stay.
        if decision.ids.len() < items.len() && decision.changed_files.is_empty() {
            decision
                .inputs
                .installed
                .clone_from(&saved.inputs.installed);
        }

        let mut earlier = saved.grade.clone();
        earlier.adjust(None);
        decision.grade = earlier.with_items(items);
        decision
    }

    /// Returns all cells. Those that are not current have not run.
    fn keep_current_cells(&self, saved: &SavedGrade, decision: &mut Decision) -> Vec<ItemResult> {
        let mut items = std::mem::take(&mut decision.grade.items);
        for item in &mut items {
            let mut known_items = saved.grade.items.iter();
            let Some(known) = known_items.find(|known| known.id == item.id && !known.is_pending())
            else {
                continue;
            };

            let hash = self.shared.items.get(&item.id);
            let is_same_item = hash.is_some() && hash == saved.inputs.items.get(&item.id);
            if decision.reason.is_none() && is_same_item {
                *item = known.clone();
                item.points = item.earned_points.take().unwrap_or(item.points);
            } else if !self.items.selected.contains(&item.id) {
                "its result is from before a change".clone_into(&mut item.note);
                decision.leaves_stale_cells = true;
            }
        }
        items
    }

    /// Chooses those of the selected `items` that must run, although no common input has changed.
    fn choose_items(&self, items: &[ItemResult], decision: &mut Decision) {
        let select = |is_wanted: &dyn Fn(&ItemResult) -> bool| {
            let wanted = items.iter().filter(|item| is_wanted(item));
            let ids = wanted.map(|item| item.id.clone());
            Vec::from_iter(ids.filter(|id| self.items.selected.contains(id)))
        };

        let pending = select(&ItemResult::is_pending);
        if !pending.is_empty() {
            decision.reason = Some(Staleness::Items(pending));
        } else if !select(&self.is_repeated).is_empty() {
            decision.reason = Some(Staleness::Undecided);
        }

        // The search for a program and its first start depend on the other items.
        let must_run = |item: &ItemResult| (self.is_repeated)(item) || !has_reached_program(item);
        decision.ids = match decision.reason {
            Some(_) => select(&must_run),
            None => Vec::new(),
        };
    }

    /// Notes for [`Self::report`] that `decision` is carried out for the program `name`.
    pub(super) fn note(&mut self, name: &str, decision: &mut Decision) {
        self.partly_stale_count += usize::from(decision.leaves_stale_cells);
        if let Some(reason) = decision.reason.take().filter(|_| !decision.ids.is_empty()) {
            self.changed_files.append(&mut decision.changed_files);
            let names = self.names_by_reason.entry(reason).or_default();
            names.push(escape_control(name).into_owned());
        }
    }

    /// Says which programs are graded again, and why.
    pub(super) fn report(&mut self, reporter: &dyn Reporter) {
        for (staleness, names) in std::mem::take(&mut self.names_by_reason) {
            let reason = match staleness {
                Staleness::Version => "this is another version of Splitbrain",
                Staleness::InstalledFiles => &describe_changes(&self.changed_files),
                Staleness::SharedInputs => {
                    "an option, a variable or the layout that the suite expects has changed"
                }
                Staleness::Program => "their files, overrides or build tools have changed",
                Staleness::Items(ids) => {
                    let ids = format_truncated_list(ids.into_iter(), MAX_NAMED);
                    &format!("there is no current result for {ids}")
                }
                Staleness::Undecided => "the machine may have failed",
            };
            let names = format_truncated_list(names.into_iter(), MAX_NAMED);
            reporter.info(&format!("Grading {names} again, because {reason}."));
        }
        self.report_stale_cells(reporter);
    }

    /// Says that `--item` leaves out cells that are stale.
    pub(super) fn report_stale_cells(&self, reporter: &dyn Reporter) {
        if self.partly_stale_count > 0 {
            let grades = pluralize(self.partly_stale_count, "grade");
            reporter.info(&format!(
                "Other items of {grades} are from before a change, and no longer count. To update \
                 them, omit --item."
            ));
        }
    }
}

/// Returns a change since `saved` that makes all cells of a program stale.
fn find_common_change(saved: &Inputs, decision: &Decision) -> Option<Staleness> {
    let now = &decision.inputs;
    if saved.splitbrain != now.splitbrain {
        Some(Staleness::Version)
    } else if !decision.changed_files.is_empty() {
        Some(Staleness::InstalledFiles)
    // A consent is never remembered, so its absence must not cost a result.
    } else if saved.shared != now.shared || !saved.consents.is_superset(&now.consents) {
        Some(Staleness::SharedInputs)
    } else if saved.program != now.program {
        Some(Staleness::Program)
    } else {
        None
    }
}

/// Returns whether a program was found, built and started for `item`.
pub(super) fn has_reached_program(item: &ItemResult) -> bool {
    let mut leaves = item.leaves().into_iter();
    leaves.any(|leaf| leaf.verdict == Verdict::Valid || leaf.has_run())
}
