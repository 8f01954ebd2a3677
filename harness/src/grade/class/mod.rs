//! Grades a directory of submissions in parallel, for `grade --all`.
//!
//! A submission is finished once its `grade.json` exists. That file is written atomically and holds
//! a hash of all inputs, so the same command resumes after a kill and skips unchanged submissions.

mod dry_run;
mod merge;
mod request;
mod retention;
mod roster;
mod submission;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::Verdict;
use checker::formatting::pluralize;
use results::Exit;
use results::document::{ClassDocument, GradeDocument, Submission};
use results::outcome::{
    CLASS_FILE, EXPORT_DIR, GRADE_FILE, SUBMISSIONS_DIR, read_class_file, read_saved_grade,
    submission_dir, write_class_file, write_grade_file,
};
use results::run_dir::{DirLock, remove_tree, resolve_subdir};
use sandbox::lookup;
use serde_json::json;

use super::layout::SubmissionLayout;
use super::worker::{GradeListener, GradeTask, grade_all, suite_access};
use super::{GradeRequest, SuiteSource, placeholder_grade};
use crate::error::FatalError;
use crate::program::sandbox_policy::Trust;
use crate::program::{Program, Settings};
use crate::run::store::{result_dir, stored_results};
use crate::workers::{EventLog, Executor, ProgressLine, Reporter};
pub(crate) use dry_run::SubmissionPlan;
pub(crate) use merge::merge;
pub(crate) use request::ClassRequest;
use roster::RosterEntry;
pub(crate) use submission::ClassSubmission;

/// The state of grading. `roster`, `inputs_hashes` and `class.submissions` have the same order.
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
    inputs_hashes: Vec<String>,
    /// The indices of the submissions that have no valid grade yet.
    pending: Vec<usize>,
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
        let settings_hash = request.settings_hash(&template, &location, settings);

        let has_same_settings = |dir: &PathBuf| {
            read_class_file(dir)
                .is_ok_and(|class| class.suite == *suite && class.settings_hash == settings_hash)
        };
        let out = request
            .out
            .clone()
            .or_else(|| stored_results().find(has_same_settings));
        let dir = result_dir(out, &format!("class-{suite}"), request.target.seed)?;

        let lock = DirLock::acquire(&dir)?;
        let roster = request.load_roster(&dir, &layout)?;
        let shared_hash = request.shared_inputs_hash(&template, settings);
        let plan_hash = ClassRequest::<S>::plan_hash(&roster, &shared_hash, settings);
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
            inputs_hashes: Vec::new(),
            pending: Vec::new(),
            request,
            dir,
            location,
            layout,
            template,
        };
        check_results_dir(&grader.dir)?;
        grader.check_shard()?;
        grader.pending = grader.restore(&shared_hash, reporter, settings)?;
        Ok(grader)
    }

    /// Refuses to replace the results of another shard.
    fn check_shard(&self) -> Result<(), FatalError> {
        if let Ok(earlier) = read_class_file(&self.dir)
            && earlier.plan_hash == self.class.plan_hash
            && earlier
                .submissions
                .iter()
                .any(|submission| self.class.other_shards.contains(&submission.name))
        {
            let message = format!(
                "{} already contains another shard. Choose another --out.",
                self.dir.display()
            );
            return Err(FatalError::new(Exit::CannotCreate, message));
        }
        Ok(())
    }

    /// Loads the grades that are still valid, and returns the indices of the other submissions.
    fn restore(
        &mut self,
        shared_hash: &str,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<Vec<usize>, FatalError> {
        let suite = &self.request.suite;

        let mut pending = Vec::new();
        for (index, entry) in self.roster.iter().enumerate() {
            let inputs_hash = self.request.inputs_hash(entry, shared_hash, settings);
            let mut submission = Submission {
                name: entry.name.clone(),
                merged: entry.merged.clone(),
                grade: placeholder_grade(suite, Verdict::Unknown, "not-run", "not finished"),
            };

            match read_saved_grade(&self.dir, &submission) {
                Ok(Some(saved))
                    if saved.inputs_hash == inputs_hash && !saved.is_worth_retrying() =>
                {
                    submission.grade = saved;
                }
                _ => {
                    // If this fails, so does the worker, which reports it for this submission.
                    let _ = remove_tree(&submission_dir(&self.dir, &submission).join(GRADE_FILE));
                    pending.push(index);
                }
            }
            self.inputs_hashes.push(inputs_hash);
            self.class.submissions.push(submission);
        }
        write_class_file(&self.dir, &self.class)?;

        if pending.len() < self.roster.len() {
            let kept = pluralize(self.roster.len() - pending.len(), "grade");
            let dir = self.dir.display();
            let remaining = pending.len();
            reporter.info(&format!(
                "Resuming {dir}: {kept} unchanged, {remaining} to do."
            ));
        }
        Ok(pending)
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
            .map(|index| self.task(*index, &executor.settings))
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
        // Only this submission may read the files that its overrides name.
        let mut own_grants = Program::new("", &entry.args).all_grants();
        own_grants.extend(entry.options.grants());
        let common_grants = self.request.target.build.grants();
        own_grants.retain(|grant| !common_grants.contains(grant));

        entry.args.extend_from_slice(&self.request.args);
        let dir = submission_dir(&self.dir, &self.class.submissions[index]);

        let mut access = suite_access(&self.template, &entry.options, &entry.args, settings);
        let own_files = own_grants.iter().map(|grant| grant.path().to_owned());
        access.item_files.extend(own_files);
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
            trust: Trust::Submission,
            is_watched: false,
            steps: BTreeMap::new(),
            spent: Duration::ZERO,
            access,
        }
    }
}

/// Refuses to write into anything but the results of `grade --all`.
fn check_results_dir(dir: &Path) -> Result<(), FatalError> {
    resolve_subdir(dir, SUBMISSIONS_DIR)?;
    let has_submissions = dir
        .join(SUBMISSIONS_DIR)
        .read_dir()
        .is_ok_and(|mut entries| entries.next().is_some());
    if has_submissions && !lookup::exists(dir.join(CLASS_FILE)) {
        let error = format!(
            "{} already contains an unrelated `{SUBMISSIONS_DIR}` directory. Choose another --out.",
            dir.display()
        );
        return Err(FatalError::new(Exit::CannotCreate, error));
    }
    Ok(())
}

/// Saves each grade as soon as it is final.
struct GradeWriter<'a, 'b, S> {
    grader: &'a mut ClassGrader<'b, S>,
    progress: Box<dyn ProgressLine>,
    log: EventLog<'a>,
}

impl<S> GradeListener for GradeWriter<'_, '_, S> {
    fn on_grade(&mut self, task_index: usize, grade: GradeDocument) -> Result<(), FatalError> {
        if grade.interrupted {
            return Ok(());
        }
        let grader = &mut *self.grader;
        let index = grader.pending[task_index];
        let submission = &mut grader.class.submissions[index];
        let dir = submission_dir(&grader.dir, submission);
        submission.grade = GradeDocument {
            inputs_hash: grader.inputs_hashes[index].clone(),
            ..grade
        };

        let Submission { name, grade, .. } = submission;
        if let Err(error) = write_grade_file(&dir, grade) {
            self.progress
                .println(&format!("The grade of {name} was not saved: {error}"));
        }
        self.progress.on_job_finished(name, grade.verdict);
        let event = json!({"name": name, "points": grade.score(), "verdict": grade.verdict});
        (self.log)("submission", event)
    }
}
