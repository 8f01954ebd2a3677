//! Grades a directory of submissions in parallel, for `grade --all`.
//!
//! A submission is finished once its `grade.json` exists. That file is written atomically and holds
//! a hash of all inputs, so the same command resumes after a kill and skips unchanged submissions.

mod dry_run;
mod request;
mod roster;
mod submission;

use std::collections::VecDeque;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::formatting::pluralize;
use results::Exit;
use results::document::{ClassDocument, GradeDocument, MACHINE_FAILED, Submission};
use results::outcome::{CLASS_FILE, GRADE_FILE, SUBMISSIONS_DIR, read_saved_grade, submission_dir};
use results::run_dir::{DirLock, read_json, remove_tree, write_json};
use serde_json::json;

use super::EventLog;
use super::error::FatalError;
use super::executor::{Batch, Executor, ProgressLine, Reporter, TaskResult};
use super::grade::{SuiteSource, placeholder_grade};
use super::store::{result_dir, stored_results};
use crate::run::report::save_grade_reports;
use crate::supervisor::prepare::hash_uploads;
pub(crate) use dry_run::SubmissionPlan;
pub(crate) use request::ClassRequest;
use roster::RosterEntry;
pub(crate) use submission::GradeTask;
use submission::Layout;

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
    layout: Layout,
    roster: Vec<RosterEntry>,
    inputs_hashes: Vec<String>,
    /// The indices of the submissions that have not been started.
    pending: VecDeque<usize>,
}

impl<'a, S: SuiteSource> ClassGrader<'a, S> {
    /// Lists the submissions, and locks the directory of the results. By default, that is the
    /// newest one with the same settings.
    pub(crate) fn open(
        request: &'a ClassRequest<S>,
        reporter: &dyn Reporter,
    ) -> Result<Self, FatalError> {
        let (layout, settings) = request.validate()?;
        let (location, suite) = (request.location()?, &request.suite.name);
        let settings_hash = hash(&format!("{location:?} {settings}"));
        let has_same_settings = |dir: &PathBuf| {
            let class = read_json::<ClassDocument>(&dir.join(CLASS_FILE));
            class.is_ok_and(|it| it.suite == *suite && it.settings_hash == settings_hash)
        };
        let dir = (request.out.clone()).or_else(|| stored_results().find(has_same_settings));
        let dir = result_dir(dir, &format!("class-{suite}"), request.target.seed)?;
        let mut grader = Self {
            _lock: DirLock::acquire(&dir)?,
            roster: request.load_roster(&dir)?,
            class: ClassDocument {
                schema: ClassDocument::SCHEMA.to_owned(),
                suite: suite.clone(),
                settings_hash,
                submissions: Vec::new(),
            },
            inputs_hashes: Vec::new(),
            pending: VecDeque::new(),
            request,
            dir,
            location,
            layout,
        };
        check_results_dir(&grader.dir)?;
        grader.pending = grader.restore(&settings, reporter)?;
        Ok(grader)
    }

    /// Loads the grades that are still valid, and returns the indices of the other submissions.
    fn restore(
        &mut self,
        settings: &str,
        reporter: &dyn Reporter,
    ) -> Result<VecDeque<usize>, FatalError> {
        let suite = &self.request.suite;
        let mut pending = VecDeque::new();
        for (index, entry) in self.roster.iter().enumerate() {
            let files = hash_uploads(&entry.uploads);
            let inputs_hash = hash(&format!(
                "{settings} {:?} {files}",
                (&entry.options, &entry.args)
            ));
            let mut submission = Submission {
                name: entry.name.clone(),
                grade: placeholder_grade(suite, Verdict::Unknown, "not-run", "not run yet"),
            };
            match read_saved_grade(&self.dir, &submission) {
                Some(saved) if saved.inputs_hash == inputs_hash && !saved.is_worth_retrying() => {
                    submission.grade = saved;
                }
                _ => {
                    // If this fails, so does the worker, which reports it for this submission.
                    let _ = remove_tree(&submission_dir(&self.dir, &submission).join(GRADE_FILE));
                    pending.push_back(index);
                }
            }
            self.inputs_hashes.push(inputs_hash);
            self.class.submissions.push(submission);
        }
        write_json(&self.dir.join(CLASS_FILE), &self.class)?;
        if pending.len() < self.roster.len() {
            let kept = pluralize(self.roster.len() - pending.len(), "grade");
            let (dir, remaining) = (self.dir.display(), pending.len());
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
        let mut batch = SubmissionBatch {
            grader: self,
            retries: VecDeque::new(),
            is_retrying: false,
            progress,
            log,
        };
        executor.run_batch(&dir, &mut batch)
    }
}

fn hash(text: &str) -> String {
    format!("blake3:{}", blake3::hash(text.as_bytes()))
}

/// Refuses to write into anything but the results of `grade --all`.
fn check_results_dir(dir: &Path) -> Result<(), FatalError> {
    let mut entries = dir.join(SUBMISSIONS_DIR).read_dir().into_iter().flatten();
    if entries.next().is_some() && !dir.join(CLASS_FILE).exists() {
        let error = format!(
            "{} already contains an unrelated `{SUBMISSIONS_DIR}` directory. Choose another --out.",
            dir.display()
        );
        return Err(FatalError::new(Exit::CannotCreate, error));
    }
    Ok(())
}

/// The pending submissions. One that fails because of the machine is tried once more at the end,
/// alone, because another submission may have used up the disk or the CPU.
struct SubmissionBatch<'a, 'b, S> {
    grader: &'a mut ClassGrader<'b, S>,
    retries: VecDeque<usize>,
    is_retrying: bool,
    progress: Box<dyn ProgressLine>,
    log: EventLog<'a>,
}

impl<S: SuiteSource> Batch for SubmissionBatch<'_, '_, S> {
    type Task = GradeTask<S>;
    /// The index of the submission.
    type Tag = usize;

    fn next_task(&mut self, is_idle: bool) -> Result<Option<(usize, GradeTask<S>)>, FatalError> {
        let (request, grader) = (self.grader.request, &mut *self.grader);
        self.is_retrying |= grader.pending.is_empty() && is_idle;
        let next = match self.is_retrying && is_idle {
            true => self.retries.pop_front(),
            false => grader.pending.pop_front(),
        };
        Ok(next.map(|index| {
            let mut entry = grader.roster[index].clone();
            entry.args.extend(request.args.clone());
            let task = GradeTask {
                suite: request.source.clone(),
                target: request.target.clone(),
                entry,
                layout: grader.layout.clone(),
                dir_name: grader.class.submissions[index].dir_name(),
                hidden: vec![grader.location.clone().into(), request.source.name().into()],
            };
            (index, task)
        }))
    }

    fn on_finish(
        &mut self,
        index: usize,
        result: TaskResult<GradeTask<S>>,
    ) -> Result<(), FatalError> {
        let grader = &mut *self.grader;
        let submission = &mut grader.class.submissions[index];
        let dir = submission_dir(&grader.dir, submission);
        let grade = result.unwrap_or_else(|error| {
            let (suite, reason) = (&grader.request.suite, error.to_string());
            let grade = placeholder_grade(suite, Verdict::Unknown, MACHINE_FAILED, &reason);
            // Best effort: the class report also shows the reason.
            let _ = save_grade_reports(&dir, &grade);
            grade
        });
        if grade.is_worth_retrying() && !self.is_retrying {
            self.retries.push_back(index);
            return Ok(());
        }
        submission.grade = GradeDocument {
            inputs_hash: grader.inputs_hashes[index].clone(),
            ..grade
        };
        let Submission { name, grade } = submission;
        if let Err(error) = write_json(&dir.join(GRADE_FILE), grade) {
            (self.progress).println(&format!("The grade of {name} was not saved: {error}"));
        }
        self.progress.on_job_finished(name, grade.verdict);
        let event = json!({"name": name, "points": grade.score(), "verdict": grade.verdict});
        (self.log)("submission", event)
    }
}
