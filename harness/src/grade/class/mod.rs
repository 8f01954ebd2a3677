//! Grades a directory of submissions in parallel, for `grade --all`.
//!
//! A submission is finished once its `grade.json` exists. Its inputs are stored next to that, so
//! the same command resumes after a kill and skips unchanged submissions.

mod dry_run;
mod merge;
mod request;
mod resume;
mod retention;
mod roster;
mod submission;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use checker::formatting::{format_truncated_list, pluralize};
use results::Exit;
use results::document::{ClassDocument, GradeDocument, Submission};
use results::outcome::{
    EXPORT_DIR, SUBMISSIONS_DIR, read_class_file, submission_dir, write_class_file,
    write_grade_file,
};
use results::quote::escape_control;
use results::run_dir::{DirLock, ResultKind, remove_tree, resolve_subdir};
use results::writing::{Inputs, Regrade, keep_previous};
use serde_json::json;

use super::layout::SubmissionLayout;
use super::regrade::{ItemSelection, check_suite, usable};
use super::worker::{GradeListener, GradeTask, grade_all, suite_access};
use super::{GradeRequest, SuiteSource};
use crate::error::FatalError;
use crate::program::Settings;
use crate::program::fingerprint::installed::InstalledFiles;
use crate::program::sandbox_policy::Trust;
use crate::run::environment::current_exe_hash;
use crate::run::report::missing_pages;
use crate::run::store::{claim_dir, result_dir, stored_results};
use crate::workers::{EventLog, Executor, ProgressLine, Reporter};
pub(crate) use dry_run::SubmissionPlan;
pub(crate) use merge::merge;
pub(crate) use request::ClassRequest;
use resume::{Decision, Resume, SavedGrade};
use roster::RosterEntry;
pub(crate) use submission::ClassSubmission;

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
    /// Lists the submissions, and locks the directory of the results. By default, that is the
    /// newest one with the same settings.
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

        let has_same_settings = |dir: &PathBuf| {
            read_class_file(dir)
                .is_ok_and(|class| class.suite == *suite && class.settings_hash == settings_hash)
        };
        let out = request
            .out
            .clone()
            .or_else(|| stored_results().find(has_same_settings));
        let dir = result_dir(out, &format!("class-{suite}"), request.target.seed)?;

        let lock = claim_dir(&dir, ResultKind::Class)?;
        resolve_subdir(&dir, SUBMISSIONS_DIR)?;
        let earlier = usable(read_class_file(&dir).map(Some), reporter)?;
        let earlier_ids = earlier.iter().flat_map(ClassDocument::item_ids);
        let items = ItemSelection::new(&request.suite, &whole.suite, earlier_ids);

        let roster = request.load_roster(&dir, &layout)?;
        let shared_hash = request.shared_inputs_hash(&whole, settings);
        let plan_hash =
            ClassRequest::<S>::plan_hash(&roster, &items.all_ids(), &shared_hash, settings);
        let mut grader = Self {
            _lock: lock,
            roster: roster.entries,
            class: ClassDocument {
                schema: ClassDocument::SCHEMA.to_owned(),
                suite: suite.clone(),
                settings_hash,
                plan_hash,
                other_shards: roster
                    .other_shards
                    .into_iter()
                    .map(|entry| entry.name)
                    .collect(),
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
        };
        if let Some(earlier) = &earlier {
            grader.check_earlier(earlier, reporter)?;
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
        let mut names = BTreeSet::from_iter(earlier.submissions.iter().map(|known| &known.name));
        let has_other_shard = self
            .class
            .other_shards
            .iter()
            .any(|name| names.contains(name));
        if has_other_shard && earlier.plan_hash == self.class.plan_hash {
            let message = format!("{dir} already contains another shard. Choose another --out.");
            return Err(FatalError::new(Exit::CannotCreate, message));
        }

        for entry in &self.roster {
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
            let submission = Submission {
                name: entry.name.clone(),
                merged: entry.merged.clone(),
                grade: items.pending_grade(None),
            };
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
        for (index, saved) in saved_grades.into_iter().enumerate() {
            let entry = &self.roster[index];
            let submission = &mut self.class.submissions[index];
            let hash = self
                .request
                .inputs_hash(entry, &resume.shared.shared, settings);
            let decision = resume.decide(&entry.name, &hash, saved.as_ref());
            let earlier = saved.map(|saved| saved.grade);
            match decision {
                Decision::Keep => {
                    submission.grade = earlier.expect("only a saved grade is kept");
                    if let Err(error) =
                        missing_pages::save_for_submission(&self.dir, submission, settings)
                    {
                        reporter.info(&format!("Cannot write the HTML report: {error}"));
                    }
                }
                Decision::Grade(inputs) => {
                    submission.grade = items.pending_grade(earlier.as_ref());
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

        let remaining = self.pending.len();
        if remaining < self.roster.len() {
            let kept = pluralize(self.roster.len() - remaining, "grade");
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
        access.hidden.extend_from_slice(&self.request.report_files);
        access.hidden.extend(self.request.overrides.clone());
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
            steps: BTreeMap::new(),
            spent: Duration::ZERO,
            access,
        }
    }
}

/// Saves each grade as soon as it is final.
struct GradeWriter<'a, 'b, S> {
    grader: &'a mut ClassGrader<'b, S>,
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

        let Submission { name, grade, .. } = submission;
        let saved = pending
            .inputs
            .write(&dir)
            .and_then(|()| write_grade_file(&dir, grade))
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
