//! The directory of a single `grade`, which is a class of one program without a roster.

use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::formatting::pluralize;
use results::document::{GradeDocument, ItemResult};
use results::outcome::GRADE_FILE;
use results::run_dir::RunDirError;
use results::writing::{Inputs, Regrade, keep_previous};
use sandbox::lookup;
use workloads::suite::Suite;

use super::cells::CellHasher;
use super::layout::SubmissionLayout;
use super::points::reweigh;
use super::regrade::{ItemSelection, begin, check_suite};
use super::resume::{Resume, SavedGrade};
use super::worker::GivenProgram;
use super::{GradeRequest, GradeTarget, SuiteSource};
use crate::error::FatalError;
use crate::program::Settings;
use crate::program::fingerprint::installed::InstalledFiles;
use crate::run::environment::current_exe_hash;
use crate::supervisor::cancellation::RunLimits;
use crate::workers::Reporter;

/// The program, the suite and the settings of a single `grade`.
pub(crate) struct SingleRequest<'a, S> {
    pub(crate) source: &'a S,
    /// The suite that `source` loads.
    pub(crate) suite: &'a Suite,
    pub(crate) target: &'a GradeTarget,
    pub(crate) subject: &'a GivenProgram,
    pub(crate) limits: RunLimits,
    /// Whether a later command may continue the grade, and will need its fingerprints.
    pub(crate) is_continued: bool,
    /// The exports, which may lie next to the program.
    pub(crate) outputs: Vec<PathBuf>,
}

impl<S: SuiteSource> SingleRequest<'_, S> {
    /// Returns the request for the `whole` suite, with the inputs of its cells. If the command
    /// lacks a program that another item needs, both cover only the selected items.
    fn hash(
        &self,
        dir: &Path,
        whole: &Suite,
        settings: &Settings,
    ) -> Result<(GradeRequest, Inputs), FatalError> {
        let target = self.target;
        let resolve = |suite| match self.subject {
            GivenProgram::Named => Ok((None, self.source.request(suite, target, settings)?)),
            GivenProgram::Submission { .. } => {
                SubmissionLayout::new(self.source, suite, target, settings)
                    .map(|(layout, template)| (Some(layout), template))
            }
        };
        let (layout, request) = resolve(whole).or_else(|_| resolve(self.suite))?;

        let mut excluded = self.outputs.clone();
        excluded.extend([dir.to_owned(), self.source.name().into()]);
        let hasher = CellHasher { excluded, settings };
        let mut inputs = hasher.suite_inputs(&request, layout.as_ref(), target, self.limits);
        inputs.program = match self.subject {
            GivenProgram::Named => hasher.given_hash(&request, target),
            GivenProgram::Submission { path, args, .. } => {
                hasher.submission_hash(&request, target, path, args)
            }
        };
        Ok((request, inputs))
    }

    /// Returns the absolute paths of `--bin` and `--dir`, and the arguments of the program.
    fn name_programs(&self) -> Vec<String> {
        let program = self.target.program.as_ref();
        let paths = program.map(|program| &program.bin).into_iter();
        let mut words = Vec::new();
        for path in paths.chain(&self.target.dir).flat_map(std::path::absolute) {
            words.push(path.components().as_path().display().to_string());
        }
        words.extend(program.iter().flat_map(|program| program.args.clone()));
        words
    }

    /// Returns the grade in `dir`, and whether it is of the same program. Keeps one of another
    /// program or version available.
    fn read_earlier(
        &self,
        dir: &Path,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<(Option<SavedGrade>, bool), FatalError> {
        Regrade(dir).roll_back()?;
        let Some(saved) = SavedGrade::read(dir, reporter)? else {
            return Ok((None, false));
        };
        check_suite(dir, &saved.grade.suite, self.suite)?;

        let known = &saved.inputs;
        let is_other_program = !known.programs.is_empty() && known.programs != self.name_programs();
        if is_other_program || known.splitbrain != current_exe_hash(settings) {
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
        Ok((Some(saved), !is_other_program))
    }
}

/// The directory of a single `grade`, from the start of grading until the grade is saved.
pub(crate) struct GradeDir<'a> {
    dir: &'a Path,
    has_earlier: bool,
    /// The points and the maximum of the same program's earlier grade, if it has a score.
    earlier_score: Option<String>,
    /// The grade with the cells that are current.
    pub(crate) grade: GradeDocument,
    /// The IDs of the items to run.
    pub(crate) ids: Vec<String>,
    inputs: Inputs,
    installed: InstalledFiles,
}

impl<'a> GradeDir<'a> {
    /// Prepares `dir`, which must be claimed, for the grade of `request`.
    pub(crate) fn begin<S: SuiteSource>(
        dir: &'a Path,
        request: &SingleRequest<'_, S>,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let (earlier, is_same_program) = request.read_earlier(dir, reporter, settings)?;
        let saved = earlier.as_ref().filter(|_| is_same_program);
        let whole = match request.source.without_selection() {
            Some(source) => source.load(settings)?,
            None => request.suite.clone(),
        };
        let items = ItemSelection::new(request.suite, &whole, &|id| was_omitted(saved, id));

        let mut shared = Inputs {
            splitbrain: current_exe_hash(settings),
            ..Inputs::default()
        };
        let mut weights = None;
        if request.is_continued {
            let (whole_request, inputs) = request.hash(dir, &whole, settings)?;
            weights = Some(whole_request);
            shared = inputs;
        }
        shared.programs = request.name_programs();
        shared.omitted_items = Some(items.omitted.clone());

        // Only virtual time shows all that a program has read, and gives the same result again.
        let is_repeated: fn(&ItemResult) -> bool = if request.target.clock.is_virtual() {
            |item| {
                item.leaves()
                    .iter()
                    .any(|leaf| leaf.verdict == Verdict::Unknown)
            }
        } else {
            |_| true
        };
        let mut resume = Resume::new(&items, &shared, is_repeated, settings);
        let mut decision = resume.decide(&shared.program, saved);
        resume.note("", &mut decision);
        resume.report_stale_cells(reporter);

        let mut grade = decision.grade;
        if let Some(weights) = &weights {
            reweigh(&mut grade.items, weights);
        }
        grade.adjust(None);
        grade.title.clone_from(&whole.title);
        grade.rules = whole.notes.unwrap_or_default();

        let grade_dir = Self {
            dir,
            has_earlier: earlier.is_some(),
            earlier_score: saved.and_then(|saved| describe_score(&saved.grade)),
            grade,
            ids: decision.ids,
            inputs: decision.inputs,
            installed: resume.installed,
        };
        grade_dir.set_aside(earlier.as_ref().map(|saved| &saved.grade), reporter)?;
        Ok(grade_dir)
    }

    fn set_aside(
        &self,
        earlier: Option<&GradeDocument>,
        reporter: &dyn Reporter,
    ) -> Result<(), RunDirError> {
        let cells = self.grade.items.iter();
        let kept = cells.filter(|item| !item.is_pending() && !self.ids.contains(&item.id));
        if let count @ 1.. = kept.count() {
            let items = pluralize(count, "unchanged item");
            reporter.info(&format!("Keeping {items} from {}.", self.dir.display()));
        }

        // The startup check belongs to the grade as long as nothing runs.
        if !self.ids.is_empty() {
            begin(self.dir, earlier, &self.grade, &self.ids)?;
        }
        // No cell is current before its grade is complete.
        let unfinished = Inputs {
            items: Default::default(),
            ..self.inputs.clone()
        };
        unfinished.write(self.dir)
    }

    /// Returns whether the directory keeps its earlier grade, because the new one `is_interrupted`.
    pub(crate) fn keeps_earlier(&self, is_interrupted: bool) -> bool {
        self.has_earlier && is_interrupted && !self.ids.is_empty()
    }

    /// Replaces the earlier grade with `grade` for good, unless that was interrupted or not saved.
    /// Its programs have opened the `installed_paths`.
    pub(crate) fn finish(
        mut self,
        grade: &GradeDocument,
        installed_paths: Vec<String>,
        is_interrupted: bool,
        reporter: &dyn Reporter,
    ) -> Result<(), RunDirError> {
        let is_saved = lookup::exists(self.dir.join(GRADE_FILE));
        if self.keeps_earlier(is_interrupted) || (self.has_earlier && !is_saved) {
            Regrade(self.dir).roll_back()?;
            reporter.info(&format!("{} keeps its earlier grade.", self.dir.display()));
            return Ok(());
        }
        if !is_saved {
            return Ok(());
        }

        if !is_interrupted && !self.inputs.items.is_empty() {
            self.installed
                .record(&mut self.inputs.installed, installed_paths);
            self.inputs.write(self.dir)?;
        }
        if Regrade(self.dir).is_open() {
            Regrade(self.dir).commit()?;
        }
        if let Some((earlier, now)) = self.earlier_score.zip(describe_score(grade))
            && earlier != now
        {
            reporter.info(&format!("The score has changed from {earlier} to {now}."));
        }
        Ok(())
    }
}

/// Returns whether no earlier command has selected the item `id`.
fn was_omitted(saved: Option<&SavedGrade>, id: &str) -> bool {
    let Some(saved) = saved else {
        return true;
    };
    match &saved.inputs.omitted_items {
        Some(omitted) => omitted.iter().any(|omitted| omitted == id),
        None => saved.grade.items.iter().all(|item| item.id != id),
    }
}

fn describe_score(grade: &GradeDocument) -> Option<String> {
    Some(format!("{} of {}", grade.score()?, grade.max_points))
}
