//! Grades each submission in a confined worker, alone or as part of a class.
//!
//! - `access`: the paths that the worker needs.
//! - `budget`: the limit on the total time.
//! - `isolation`: keeps submissions apart where their sandbox does not.
//! - `notices`: the progress that the worker reports.
//! - `queue`: replaces workers that die, and retries after faults of the machine.
//! - `shrinking`: finds smaller runs for the failures of a grade.
//! - `project`: finds and builds the programs of a submission.
//! - `given`: the subject of a single `grade`.

mod access;
mod budget;
mod given;
mod isolation;
mod notices;
mod project;
mod queue;
mod shrinking;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use results::Exit;
use results::document::{GradeDocument, ItemResult};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use workloads::suite::Suite;

use super::deadline::within;
use super::resume::has_reached_program;
use super::{GradeRequest, GradeTarget, StepOutcome, SuiteSource, grade, unprepared_grade};
use crate::error::FatalError;
use crate::os;
use crate::os::deadline;
use crate::prepare::{PrepareError, PrepareErrorKind, Workspace};
use crate::program::Settings;
use crate::program::sandbox_policy::{Trust, WorkerAccess};
use crate::supervisor::cancellation::{Cancellation, RunLimits};
use crate::workers::{Executor, Task, send_notice};
pub(crate) use access::{given_access, submission_access, suite_access};
use budget::TimeBudget;
pub(crate) use given::GivenProgram;
pub(crate) use notices::GradeNotice;
use notices::NoticeSender;
pub(crate) use project::Project;
pub(crate) use queue::{GradeListener, grade_all};
pub(crate) use shrinking::ShrinkTask;

/// A subject whose programs have been found and built.
pub(crate) struct Prepared {
    pub(crate) request: GradeRequest,
    /// The copy that the programs run from, if it is needed later.
    pub(crate) workspace: Option<Workspace>,
    /// A reason why the chosen program may not be the one that its author meant.
    doubt: Option<String>,
}

/// The origin of the programs to grade, which also decides what is kept of the results in `dir`.
pub(crate) trait Subject: Clone + Serialize + DeserializeOwned {
    /// The name by which a worker recognizes the type of its task.
    const KIND: &'static str;
    /// Whether a later command keeps the grade unless it is interrupted.
    const IS_RESUMABLE: bool = true;

    /// Removes what an earlier attempt has written for the items with these IDs. Runs in the
    /// parent.
    fn clear(&self, _dir: &Path, _ids: &[String]) -> io::Result<()> {
        Ok(())
    }

    /// Finds and builds the programs.
    async fn prepare<S: SuiteSource>(
        task: &GradeTask<S, Self>,
        suite: &Suite,
        limits: RunLimits,
        settings: &Settings,
    ) -> Result<Prepared, PrepareError>;

    /// Is called after each item, with all results so far.
    fn on_item_finish(&self, _dir: &Path, _items: &[ItemResult]) {}

    /// Returns [`GradeDocument::student_args`].
    fn student_args<S: SuiteSource>(_task: &GradeTask<S, Self>) -> Option<Vec<String>> {
        None
    }

    /// Returns the final form of the grade.
    fn finish(
        &self,
        _dir: &Path,
        grade: GradeDocument,
        _prepared: Option<Prepared>,
        _settings: &Settings,
    ) -> GradeDocument {
        grade
    }
}

/// The parameters for grading one subject.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GradeTask<S, P> {
    pub(crate) suite: S,
    pub(crate) target: GradeTarget,
    pub(crate) subject: P,
    /// The directory of the results.
    pub(crate) dir: PathBuf,
    /// The IDs of those of the suite's items that must run.
    pub(crate) ids: Vec<String>,
    /// All items of the grade. The others keep these results.
    pub(crate) all_items: Vec<ItemResult>,
    /// A submission sees neither the reference nodes nor the files of the suite.
    pub(crate) trust: Trust,
    /// Whether the parent shows the progress within runs.
    pub(crate) is_watched: bool,
    /// The steps that earlier attempts have settled, by directory.
    pub(crate) steps: BTreeMap<PathBuf, StepOutcome>,
    /// The number of runs at a time.
    pub(crate) jobs: usize,
    /// The real time of the workers that have died in this attempt.
    pub(crate) spent: Duration,
    #[serde(skip)]
    pub(crate) access: WorkerAccess,
}

impl<S: SuiteSource, P: Subject> Task for GradeTask<S, P> {
    const KIND: &'static str = P::KIND;
    type Notice = GradeNotice;
    type Output = GradeDocument;

    fn confinement(&self) -> Option<(Trust, &WorkerAccess)> {
        Some((self.trust, &self.access))
    }

    fn hidden_paths(&self, settings: &Settings) -> Vec<PathBuf> {
        if self.trust == Trust::Submission {
            settings.sources.read_files()
        } else {
            Vec::new()
        }
    }

    fn execute(self, _: &Path, executor: &mut Executor) -> Result<GradeDocument, FatalError> {
        if self.trust == Trust::Submission {
            os::set_inherited_mark();
        }
        let mut grade = self.grade(executor)?;
        // The signal may have reached a build or a program first.
        grade.interrupted |= P::IS_RESUMABLE && executor.signal_exit().is_some();
        Ok(grade)
    }
}

impl<S: SuiteSource, P: Subject> GradeTask<S, P> {
    fn grade(&self, executor: &mut Executor) -> Result<GradeDocument, FatalError> {
        // Runs and builds announce their own limits. This one covers the work around them.
        let limits = executor.limits();
        let wall_limit = limits.wall_limit(0.0);
        deadline::start_step(wall_limit);
        let suite = self.suite.load(&executor.settings)?;
        let budget = TimeBudget::start(limits, &self.target.build, self.spent);
        let mut prepared = executor
            .block_on(async |stop, settings| self.prepare(&suite, &budget, stop, settings).await)?;

        let document = match &mut prepared {
            Ok(prepared) => self.grade_prepared(&suite, prepared, budget, executor),
            Err(error) => self.unprepared_grade(&suite, error),
        };

        deadline::start_step(wall_limit.saturating_mul(suite.items.len() as u32));
        let document = self.finish(&suite, document, prepared.ok(), &executor.settings);
        if PrepareError::check_lookups().is_ok() {
            return Ok(document);
        }
        // The path is left out, because a program may have named a file after a hidden test.
        let message = "a file could not be accessed, for lack of memory, disk space or descriptors";
        let error = PrepareError::new(PrepareErrorKind::MachineFailed, message);
        Ok(self
            .unprepared_grade(&suite, &error)
            .with_other_items(&self.all_items))
    }

    /// Finds and builds the programs. The outer error is a signal.
    async fn prepare(
        &self,
        suite: &Suite,
        budget: &TimeBudget,
        stop: &mut Cancellation,
        settings: &Settings,
    ) -> Result<Result<Prepared, PrepareError>, FatalError> {
        let limits = stop.limits;
        let preparation = async {
            // A later attempt has its builds, and must not lose the items that are settled.
            let deadline = self.target.deadline.filter(|_| self.steps.is_empty());
            let prepared = within(
                deadline,
                Box::pin(P::prepare(self, suite, limits, settings)),
            );
            let prepared = tokio::time::timeout(budget.limit, prepared).await;
            let prepared = prepared.unwrap_or_else(|_| Err(budget.to_error()))??;
            if self.trust == Trust::Submission {
                isolation::wait_for_network(&prepared.request).await?;
            }
            Ok(prepared)
        };
        tokio::select! {
            prepared = preparation => Ok(PrepareError::check_lookups().and(prepared)),
            cause = stop.cancelled() => Err(FatalError::new(Exit::Terminated, cause.to_string())),
        }
    }

    fn grade_prepared(
        &self,
        suite: &Suite,
        Prepared { request, doubt, .. }: &mut Prepared,
        mut budget: TimeBudget,
        executor: &mut Executor,
    ) -> GradeDocument {
        request.dir.clone_from(&self.dir);
        request.jobs = self.jobs;
        executor.max_workers = self.jobs;
        budget.add_runs(request);
        if request.has_unbuilt_candidate {
            send_notice::<Self>(GradeNotice::CandidateNotBuilt);
        }
        let mut observer = NoticeSender::new(self, budget);
        let mut document = executor
            .block_on(async |stop, settings| grade(request, &mut observer, stop, settings).await);

        // A wrong guess must not become the student's score.
        if let Some(reason) = doubt
            && document.score().is_some_and(|points| points == 0)
            && self.kept_items().all(|item| item.points == 0)
            && !document.interrupted
        {
            let error = PrepareError::new(PrepareErrorKind::AmbiguousProgram, reason);
            return self.unprepared_grade(suite, &error);
        }
        if self.target.shrinks {
            shrinking::shrink_failures(&mut document, &mut observer, request, executor);
        }
        document
    }

    /// Returns the result of the items that must run, if `error` keeps them from it.
    fn unprepared_grade(&self, suite: &Suite, error: &PrepareError) -> GradeDocument {
        let mut suite = suite.clone();
        suite.items.retain(|item| self.ids.contains(&item.id));
        unprepared_grade(&suite, error)
    }

    fn kept_items(&self) -> impl Iterator<Item = &ItemResult> {
        self.all_items
            .iter()
            .filter(|item| !self.ids.contains(&item.id))
    }

    /// Returns whether an item that keeps its result has run a program of the subject.
    pub(super) fn has_started_program(&self) -> bool {
        self.kept_items().any(has_reached_program)
    }

    /// Adds what a student's page needs even if nothing ran, and lets the subject finish.
    fn finish(
        &self,
        suite: &Suite,
        grade: GradeDocument,
        prepared: Option<Prepared>,
        settings: &Settings,
    ) -> GradeDocument {
        let mut grade = grade.with_other_items(&self.all_items);
        grade.rules = suite.notes.clone().unwrap_or_default();
        grade.student_args = P::student_args(self);
        self.subject.finish(&self.dir, grade, prepared, settings)
    }

    /// Builds the request for grading `target`, whose programs have been found.
    pub(super) fn request(
        &self,
        suite: &Suite,
        target: &GradeTarget,
        settings: &Settings,
    ) -> Result<GradeRequest, PrepareError> {
        let mut request = self
            .suite
            .request(suite, target, settings)
            .map_err(|error| PrepareError::new(PrepareErrorKind::NoProgram, error.message))?;
        request.retain_items(&self.ids);
        request.replay = self.suite.command(
            &GradeTarget {
                dir: request.programs_dir.clone(),
                ..target.clone()
            },
            settings,
        );
        Ok(request)
    }
}
