//! Replaces an earlier grade, or only the items that `--item` selects.

use std::path::Path;

use checker::Verdict;
use checker::formatting::pluralize;
use results::Exit;
use results::document::{GradeDocument, ItemCause, ItemResult};
use results::outcome::{GRADE_FILE, read_grade_file};
use results::run_dir::RunDirError;
use results::writing::{Inputs, Regrade, keep_previous};
use sandbox::lookup;
use workloads::suite::Suite;

use super::{GradeTarget, SuiteSource, placeholder_grade};
use crate::error::FatalError;
use crate::program::Settings;
use crate::run::environment::current_exe_hash;
use crate::workers::Reporter;

/// The items of a result: those that a command grades, and those that it keeps.
pub(super) struct ItemSelection {
    /// The IDs of the items to grade.
    pub(super) selected: Vec<String>,
    /// A grade with all items, none of which has run.
    blank: GradeDocument,
}

impl ItemSelection {
    /// Adds the `earlier` items that the `whole` suite still has to those of `selected`.
    pub(super) fn new<'a>(
        selected: &Suite,
        whole: &Suite,
        earlier: impl Iterator<Item = &'a str>,
    ) -> Self {
        let selected = item_ids(selected);
        let earlier = Vec::from_iter(earlier);
        let mut suite = whole.clone();
        suite
            .items
            .retain(|item| selected.contains(&item.id) || earlier.contains(&item.id.as_str()));

        let cause = ItemCause::NotRun;
        let blank = placeholder_grade(&suite, Verdict::Unknown, cause.as_ref(), "not finished");
        Self { selected, blank }
    }

    /// Returns the IDs of all items.
    pub(super) fn all_ids(&self) -> Vec<String> {
        self.blank
            .items
            .iter()
            .map(|item| item.id.clone())
            .collect()
    }

    /// Returns the IDs of the items that are not graded now.
    pub(super) fn kept_ids(&self) -> Vec<String> {
        let mut ids = self.all_ids();
        ids.retain(|id| !self.selected.contains(id));
        ids
    }

    /// Returns the grade before the selected items have run. The others come from `earlier`.
    pub(super) fn pending_grade(&self, earlier: Option<&GradeDocument>) -> GradeDocument {
        let mut items = self.blank.items.clone();
        for item in &mut items {
            if self.selected.contains(&item.id) {
                continue;
            }
            let mut earlier_items = earlier.iter().flat_map(|grade| &grade.items);
            match earlier_items.find(|known| known.id == item.id) {
                // An item that the teacher has hidden since must not be shown.
                Some(known) => {
                    *item = ItemResult {
                        visibility: item.visibility.take(),
                        ..known.clone()
                    };
                }
                None => "left out by --item".clone_into(&mut item.note),
            }
        }
        GradeDocument::new(&self.blank.suite, &self.blank.title, &[], items)
    }

    /// Sets aside the `earlier` grade in `dir`, and the files of the items that are not kept.
    pub(super) fn begin(
        &self,
        dir: &Path,
        earlier: Option<&GradeDocument>,
    ) -> Result<(), RunDirError> {
        let kept = self.kept_ids();
        let mut ids = self.selected.clone();
        for item in earlier.iter().flat_map(|grade| &grade.items) {
            // The ID of a stored item is untrusted.
            let is_name = !item.id.is_empty() && !item.id.contains(['/', '.']);
            if is_name && !kept.contains(&item.id) {
                ids.push(item.id.clone());
            }
        }
        Regrade(dir).begin(&ids)
    }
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

/// The directory of a single `grade`, from the start of grading until the grade is saved.
pub(crate) struct GradeDir<'a> {
    dir: &'a Path,
    has_earlier: bool,
    /// All items of the new grade, if it keeps some. See [`GradeDocument::with_other_items`].
    pub(crate) all_items: Vec<ItemResult>,
}

impl<'a> GradeDir<'a> {
    /// Prepares `dir`, which must be claimed, for the grade of `target`.
    pub(crate) fn begin(
        dir: &'a Path,
        source: &impl SuiteSource,
        suite: &Suite,
        target: &GradeTarget,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        Regrade(dir).roll_back()?;
        let earlier = usable(read_grade_file(dir), reporter)?;
        let inputs = Inputs {
            splitbrain: current_exe_hash(settings),
            programs: name_programs(target),
            ..Inputs::default()
        };

        let mut kept = None;
        if let Some(grade) = &earlier {
            check_suite(dir, &grade.suite, suite)?;
            let known = Inputs::read(dir)?;
            let is_other_program = !known.programs.is_empty() && known.programs != inputs.programs;
            if is_other_program || known.splitbrain != inputs.splitbrain {
                let origin = if is_other_program {
                    "of another program"
                } else {
                    "from another version of Splitbrain"
                };
                let previous = keep_previous(dir)?;
                let previous = previous.display();
                reporter.info(&format!(
                    "The earlier grade is {origin}. It stays in {previous}."
                ));
            }
            kept = (!is_other_program).then_some(grade);
        }

        let whole = match source.without_selection() {
            Some(source) if kept.is_some() => source.load(settings)?,
            _ => suite.clone(),
        };
        let kept_items = kept.iter().flat_map(|grade| &grade.items);
        let items = ItemSelection::new(suite, &whole, kept_items.map(|item| item.id.as_str()));
        let mut all_items = Vec::new();
        if !items.kept_ids().is_empty() {
            let count = pluralize(items.kept_ids().len(), "other item");
            reporter.info(&format!("Keeping {count} from {}.", dir.display()));
            all_items = items.pending_grade(kept).items;
        }

        items.begin(dir, earlier.as_ref())?;
        inputs.write(dir)?;
        Ok(Self {
            dir,
            has_earlier: earlier.is_some(),
            all_items,
        })
    }

    /// Replaces the earlier grade for good, unless the new one was interrupted or not saved.
    pub(crate) fn finish(
        self,
        is_interrupted: bool,
        reporter: &dyn Reporter,
    ) -> Result<(), RunDirError> {
        let is_saved = lookup::exists(self.dir.join(GRADE_FILE));
        if self.has_earlier && (is_interrupted || !is_saved) {
            Regrade(self.dir).roll_back()?;
            reporter.info(&format!("{} keeps its earlier grade.", self.dir.display()));
        } else if is_saved {
            Regrade(self.dir).commit()?;
        }
        Ok(())
    }
}

/// Returns the absolute paths of `--bin` and `--dir`, and the arguments of the program.
fn name_programs(target: &GradeTarget) -> Vec<String> {
    let program = target.program.as_ref();
    let paths = program
        .map(|program| &program.bin)
        .into_iter()
        .chain(&target.dir);
    let mut words = Vec::new();
    for path in paths.flat_map(std::path::absolute) {
        words.push(path.components().as_path().display().to_string());
    }
    words.extend(program.iter().flat_map(|program| program.args.clone()));
    words
}
