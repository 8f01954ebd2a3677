//! Grades a directory of submissions in parallel, for `grade --all`.
//!
//! A submission is finished once its `grade.json` exists. Its inputs are stored next to that, so
//! the same command resumes after a kill and skips unchanged submissions.
//!
//! `roster` matches the files, whose `names` it reads, with the `table` of students. `gradebook`
//! and `feedback` write what goes back to the learning management system.

mod dry_run;
mod feedback;
mod gradebook;
mod merge;
mod names;
mod overrides;
mod request;
mod retention;
mod revise;
mod roster;
mod submission;
mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::formatting::{format_truncated_list, pluralize};
use results::Exit;
use results::document::{ClassDocument, GradeDocument, Submission};
use results::outcome::{
    EXPORT_DIR, GRADE_FILE, SUBMISSIONS_DIR, read_class_file, submission_dir, write_class_file,
};
use results::quote::escape_control;
use results::run_dir::{DirLock, ResultKind, RunDirError, remove_tree, resolve_subdir};
use results::writing::{Inputs, Regrade, keep_previous};
use serde_json::json;

use super::layout::SubmissionLayout;
use super::regrade::{ItemSelection, check_suite, usable};
use super::resume::{Decision, Resume, SavedGrade};
use super::worker::{GradeListener, GradeTask, grade_all, suite_access};
use super::{GradeRequest, SuiteSource};
use crate::error::FatalError;
use crate::program::Settings;
use crate::program::fingerprint::installed::InstalledFiles;
use crate::program::sandbox_policy::Trust;
use crate::run::environment::current_exe_hash;
use crate::run::report::{missing_pages, own_command, save_grade_page};
use crate::run::store::claim_dir;
use crate::workers::{EventLog, Executor, ProgressLine, Reporter};
pub(crate) use dry_run::SubmissionPlan;
pub(crate) use feedback::write_feedback;
pub(crate) use gradebook::Gradebook;
pub(crate) use merge::merge;
use overrides::track_adjustments;
pub(crate) use request::ClassRequest;
use revise::{blank_submission, revise};
use roster::RosterEntry;
pub(crate) use submission::ClassSubmission;
pub(crate) use table::StudentTable;

/// The state of grading. `roster` and `class.submissions` have the same order.
pub(crate) struct ClassGrader<'a, S> {
    request: &'a ClassRequest<S>,
    /// The directory of the results.
    pub(crate) dir: PathBuf,
    /// The grades so far.
    pub(crate) class: ClassDocument,
    _lock: DirLock,
    /// The canonical path of the submissions.
    location: PathBuf,
    layout: SubmissionLayout,
    /// The request for a placeholder in place of a submission.
    template: GradeRequest,
    /// The same, with the items that `--item` leaves out.
    whole: GradeRequest,
    roster: Vec<RosterEntry>,
    /// The submissions that have no valid grade yet.
    pending: Vec<Pending>,
    installed: InstalledFiles,
}

/// A submission that is about to be graded.
struct Pending {
    /// Its position in the roster.
    index: usize,
    /// The fingerprint of its inputs that are known in advance.
    hash: String,
    inputs: Inputs,
}

impl<'a, S: SuiteSource> ClassGrader<'a, S> {
    /// Lists the submissions, and locks the directory of the results.
    pub(crate) fn open(
        request: &'a ClassRequest<S>,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let (layout, template) = request.validate(settings)?;
        let location = request.location()?;
        let suite = &request.suite.name;
        let whole = request.whole_template(&template, settings)?;
        let settings_hash = request.settings_hash(&whole, &location, settings);

        let dir = request.result_dir(&settings_hash)?;
        let lock = claim_dir(&dir, ResultKind::Class)?;
        resolve_subdir(&dir, SUBMISSIONS_DIR)?;
        let earlier = usable(read_class_file(&dir).map(Some), reporter)?;
        let earlier_ids = earlier.iter().flat_map(ClassDocument::item_ids);
        let items = ItemSelection::new(&request.suite, &whole.suite, earlier_ids);

        let mut roster = request.load_roster(&dir, &layout, &whole.suite)?;
        let shared_hash = request.shared_inputs_hash(&whole, settings);
        let plan_hash =
            ClassRequest::<S>::plan_hash(&roster, &whole, &items.all_ids(), &shared_hash, settings);
        let keeps_earlier = request.overrides.is_none();
        track_adjustments(
            &mut roster.entries,
            earlier.as_ref(),
            keeps_earlier,
            settings,
        );

        let mut grader = Self {
            _lock: lock,
            roster: roster.entries,
            class: ClassDocument {
                schema: ClassDocument::SCHEMA.to_owned(),
                suite: suite.clone(),
                settings_hash,
                plan_hash,
                other_shards: Vec::from_iter(
                    roster.other_shards.into_iter().map(|entry| entry.name),
                ),
                gradebooks: Vec::new(),
                submissions: Vec::new(),
                ignored: roster.ignored,
            },
            installed: InstalledFiles::new(settings),
            pending: Vec::new(),
            request,
            dir,
            location,
            layout,
            template,
            whole,
        };
        if let Some(earlier) = earlier {
            grader.check_earlier(&earlier, reporter)?;
        }
        grader.restore(&items, shared_hash, reporter, settings)?;
        Ok(grader)
    }

    /// Refuses to replace the results of another suite or shard. Names the submissions that the
    /// class no longer has.
    fn check_earlier(
        &self,
        earlier: &ClassDocument,
        reporter: &dyn Reporter,
    ) -> Result<(), FatalError> {
        const MAX_NAMED_SUBMISSIONS: usize = 5;

        let dir = self.dir.display();
        check_suite(&self.dir, &earlier.suite, &self.request.suite)?;
        let submitted = earlier
            .submissions
            .iter()
            .filter(|known| !known.is_missing());
        let mut names = BTreeSet::from_iter(submitted.map(|known| &known.name));
        let has_other_shard = self
            .class
            .other_shards
            .iter()
            .any(|name| names.contains(name));
        if has_other_shard && earlier.plan_hash == self.class.plan_hash {
            let message = format!("{dir} already contains another shard. Choose another --out.");
            return Err(FatalError::new(Exit::CannotCreate, message));
        }

        for entry in self.roster.iter().filter(|entry| !entry.uploads.is_empty()) {
            names.remove(&entry.name);
        }
        if !names.is_empty() {
            let names = names
                .into_iter()
                .map(|name| escape_control(name).into_owned());
            let list = format_truncated_list(names, MAX_NAMED_SUBMISSIONS);
            reporter.info(&format!(
                "No longer in the class: {list}. Their results stay in {dir}/{SUBMISSIONS_DIR}."
            ));
        }
        Ok(())
    }

    /// Lists the submissions as unfinished, and returns their saved grades. Keeps those of another
    /// version available.
    fn read_grades(
        &mut self,
        items: &ItemSelection,
        version: &str,
        reporter: &dyn Reporter,
    ) -> Result<Vec<Option<SavedGrade>>, FatalError> {
        let mut grades = Vec::new();
        for entry in &self.roster {
            let mut submission = blank_submission(entry, items);
            revise(&mut submission.grade, entry, &self.whole);
            grades.push(SavedGrade::read(&self.dir, &submission, reporter)?);
            self.class.submissions.push(submission);
        }

        if grades.iter().any(Option::is_some) && Inputs::read(&self.dir)?.splitbrain != version {
            let previous = keep_previous(&self.dir)?;
            reporter.info(&format!(
                "The earlier grades are from another version of Splitbrain. They stay in {}.",
                previous.display()
            ));
        }
        Ok(grades)
    }

    /// Takes over the grades that are still valid, and sets the others aside.
    fn restore(
        &mut self,
        items: &ItemSelection,
        shared_hash: String,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let shared = Inputs {
            splitbrain: current_exe_hash(settings),
            shared: shared_hash,
            ..Inputs::default()
        };
        let saved_grades = self.read_grades(items, &shared.splitbrain, reporter)?;

        let mut resume = Resume::new(items, shared, &mut self.installed);
        let mut replaced = Vec::new();
        let mut kept_count = 0_usize;
        for (index, saved) in saved_grades.into_iter().enumerate() {
            let entry = &self.roster[index];
            let submission = &mut self.class.submissions[index];
            if submission.is_missing() {
                continue;
            }
            let hash = self
                .request
                .inputs_hash(entry, &resume.shared.shared, settings);
            let decision = resume.decide(&entry.name, &hash, saved.as_ref());
            let earlier = saved.map(|saved| saved.grade);
            match decision {
                Decision::Keep => {
                    submission.grade = earlier.expect("only a saved grade is kept");
                    if revise(&mut submission.grade, entry, &self.whole) {
                        let dir = submission_dir(&self.dir, submission);
                        save(&dir, &submission.grade, true, settings)?;
                    }
                    if let Err(error) =
                        missing_pages::save_for_submission(&self.dir, submission, settings)
                    {
                        reporter.info(&format!("Cannot write the HTML report: {error}"));
                    }
                    kept_count += 1;
                }
                Decision::Grade(inputs) => {
                    submission.grade = items.pending_grade(earlier.as_ref());
                    revise(&mut submission.grade, entry, &self.whole);
                    replaced.push((submission_dir(&self.dir, submission), earlier));
                    self.pending.push(Pending {
                        index,
                        hash,
                        inputs,
                    });
                }
            }
        }

        write_class_file(&self.dir, &self.class)?;
        resume.shared.write(&self.dir)?;
        for (dir, earlier) in replaced {
            items.begin(&dir, earlier.as_ref())?;
        }

        if kept_count > 0 {
            let kept = pluralize(kept_count, "grade");
            let remaining = self.pending.len();
            let dir = self.dir.display();
            reporter.info(&format!(
                "Resuming {dir}: {kept} unchanged, {remaining} to do."
            ));
        }
        resume.report(reporter);
        Ok(())
    }

    /// Grades the submissions that have no valid grade. `log` receives a `submission` event for
    /// each.
    pub(crate) fn grade(
        &mut self,
        log: EventLog<'_>,
        executor: &mut Executor,
    ) -> Result<(), FatalError> {
        let mut progress = executor.reporter.progress("submissions");
        progress.set_total(self.pending.len(), None);

        let dir = self.dir.join(SUBMISSIONS_DIR);
        let tasks = self
            .pending
            .iter()
            .map(|pending| self.task(pending.index, &executor.settings))
            .collect();
        let suite = &self.request.suite;
        let mut writer = GradeWriter {
            grader: self,
            settings: executor.settings.clone(),
            progress,
            log,
        };
        let result = grade_all(tasks, suite, &dir, &mut writer, executor);

        // The next command unpacks the archive of a class again, and replaces any leftovers.
        let _ = remove_tree(&self.dir.join(EXPORT_DIR));
        result
    }

    fn task(&self, index: usize, settings: &Settings) -> GradeTask<S, ClassSubmission> {
        let mut entry = self.roster[index].clone();
        entry.args.extend_from_slice(&self.request.args);
        let submission = &self.class.submissions[index];
        let dir = submission_dir(&self.dir, submission);

        let mut access = suite_access(&self.template, &entry.options, &entry.args, settings);
        access.hidden = vec![self.location.clone(), self.dir.clone()];
        access.hidden.extend_from_slice(&self.request.teacher_files);
        access.writable.push(dir.clone());
        for upload in &entry.uploads {
            if let Ok(path) = std::path::absolute(upload.path()) {
                access.uploads.push(path);
            }
        }

        GradeTask {
            suite: self.request.source.clone(),
            target: self.request.target.clone(),
            subject: ClassSubmission {
                entry,
                layout: self.layout.clone(),
            },
            dir,
            all_items: submission.grade.items.clone(),
            trust: Trust::Submission,
            is_watched: false,
            jobs: 1,
            steps: BTreeMap::new(),
            spent: Duration::ZERO,
            access,
        }
    }
}

/// Saves a finished grade. If it `is_revised`, its pages come first, so that a kill cannot leave
/// them outdated.
fn save(
    dir: &Path,
    grade: &GradeDocument,
    is_revised: bool,
    settings: &Settings,
) -> Result<(), RunDirError> {
    if is_revised {
        save_grade_page(dir, grade, settings)?;
    }
    own_command::write(&dir.join(GRADE_FILE), grade, &grade.replay, settings)
}

/// Saves each grade as soon as it is final.
struct GradeWriter<'a, 'b, S> {
    grader: &'a mut ClassGrader<'b, S>,
    settings: Settings,
    progress: Box<dyn ProgressLine>,
    log: EventLog<'a>,
}

impl<S> GradeListener for GradeWriter<'_, '_, S> {
    fn on_installed_files(&mut self, task_index: usize, paths: Vec<String>) {
        let recorded = &mut self.grader.pending[task_index].inputs.installed;
        self.grader.installed.record(recorded, paths);
    }

    fn on_grade(&mut self, task_index: usize, grade: GradeDocument) -> Result<(), FatalError> {
        if grade.interrupted {
            return Ok(());
        }
        let grader = &mut *self.grader;
        let pending = &grader.pending[task_index];
        let submission = &mut grader.class.submissions[pending.index];
        let dir = submission_dir(&grader.dir, submission);
        submission.grade = GradeDocument {
            inputs_hash: pending.hash.clone(),
            ..grade
        };

        let entry = &grader.roster[pending.index];
        let is_revised = revise(&mut submission.grade, entry, &grader.whole);

        let Submission { name, grade, .. } = submission;
        let saved = pending
            .inputs
            .write(&dir)
            .and_then(|()| save(&dir, grade, is_revised, &self.settings))
            .and_then(|()| Regrade(&dir).commit());
        if let Err(error) = saved {
            self.progress
                .println(&format!("The grade of {name} was not saved: {error}"));
        }
        self.progress.on_job_finished(name, grade.verdict);
        let event = json!({"name": name, "points": grade.score(), "verdict": grade.verdict});
        (self.log)("submission", event)
    }
}
