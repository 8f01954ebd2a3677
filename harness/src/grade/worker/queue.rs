//! Runs grading workers until every subject has a grade.
//!
//! A worker that dies costs only the step that it was running, because a new worker continues
//! after that step. Steps that the machine may have spoiled are tried once more at the end, alone,
//! because another submission may have used up the disk, the memory or the CPU. So are failed
//! builds, which share the quotas of their user with other workers, and all failures on a disk that
//! was nearly full.

use std::collections::VecDeque;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

use checker::Verdict;
use nix::libc::SIGKILL;
use results::document::{GradeDocument, ItemCause, ItemResult};
use results::quote::escape_and_truncate_end;
use results::run_dir::remove_result;
use workloads::suite::Suite;

use super::isolation::isolate_submissions;
use super::{GradeNotice, GradeTask, Subject};
use crate::error::FatalError;
use crate::grade::{StepOutcome, SuiteSource};
use crate::prepare::build::GoCaches;
use crate::program::Settings;
use crate::program::sandbox_policy::Trust;
use crate::supervisor::ClockMode;
use crate::workers::{Batch, Executor, MAX_SUMMARY_CHARS, TaskResult, WorkerError, WorkerLimit};

/// Receives the progress and the grades of the tasks, which it knows by their indices.
pub(crate) trait GradeListener {
    /// Receives a notice. If an item is tried again, its notices repeat.
    fn on_notice(&mut self, _notice: GradeNotice) {}

    /// Receives the paths of installed files that the programs have opened.
    fn on_installed_files(&mut self, _index: usize, _paths: Vec<String>) {}

    /// Receives the final grade, or a partial one after a signal.
    fn on_grade(&mut self, index: usize, grade: GradeDocument) -> Result<(), FatalError>;
}

/// Grades `tasks` against `suite`. Their results are in or below `dir`.
pub(crate) fn grade_all<S: SuiteSource, P: Subject>(
    mut tasks: Vec<GradeTask<S, P>>,
    suite: &Suite,
    dir: &Path,
    listener: &mut dyn GradeListener,
    executor: &mut Executor,
) -> Result<(), FatalError> {
    // A worker that lacks a resource must fail, instead of falling back to real time.
    for task in &mut tasks {
        if task.target.clock.is_virtual() {
            task.target.clock = ClockMode::Virtual;
        }
    }
    isolate_submissions(&tasks, executor)?;

    let mut queue = GradeQueue {
        pending: (0..tasks.len()).collect(),
        retries: VecDeque::new(),
        is_retrying: false,
        has_machine_failed: false,
        is_parallel: tasks.len() > 1 && executor.max_workers > 1,
        current_steps: vec![None; tasks.len()],
        start_times: vec![None; tasks.len()],
        has_lacked_space: vec![false; tasks.len()],
        has_unbuilt_candidate: vec![false; tasks.len()],
        tasks,
        suite,
        settings: executor.settings.clone(),
        listener,
    };
    executor.run_batch(dir, &mut queue)
}

struct GradeQueue<'a, S, P> {
    tasks: Vec<GradeTask<S, P>>,
    /// The step that the worker of each task is running.
    current_steps: Vec<Option<PathBuf>>,
    /// The start of the current attempt at each task.
    start_times: Vec<Option<Instant>>,
    /// Whether a disk was nearly full during each task.
    has_lacked_space: Vec<bool>,
    /// Whether a failed build may have decided the choice of each task's programs.
    has_unbuilt_candidate: Vec<bool>,
    pending: VecDeque<usize>,
    retries: VecDeque<usize>,
    is_retrying: bool,
    /// Whether any task has been undecided because of the machine.
    has_machine_failed: bool,
    /// Whether first attempts run at the same time.
    is_parallel: bool,
    suite: &'a Suite,
    settings: Settings,
    listener: &'a mut dyn GradeListener,
}

impl<S: SuiteSource, P: Subject> Batch for GradeQueue<'_, S, P> {
    type Task = GradeTask<S, P>;
    /// The index of the task.
    type Tag = usize;

    fn next_task(&mut self, is_idle: bool) -> Result<Option<(usize, Self::Task)>, FatalError> {
        loop {
            if self.pending.is_empty() && is_idle {
                self.is_retrying = true;
                if let Some(index) = self.retries.pop_front() {
                    let is_submission = self.tasks[index].trust == Trust::Submission;
                    if is_submission && self.has_lacked_space[index] && self.has_machine_failed {
                        GoCaches::clear(&self.settings);
                    }
                    self.pending.push_back(index);
                }
            }
            let Some(index) = self.pending.pop_front() else {
                return Ok(None);
            };

            #[expect(clippy::disallowed_methods, reason = "the total time is limited")]
            let start_time = self.start_times[index].get_or_insert_with(Instant::now);
            let task = &mut self.tasks[index];
            task.spent = start_time.elapsed();
            let mut unsettled_ids = task.ids.clone();
            unsettled_ids.retain(|id| !task.has_settled_step(id));
            match task.subject.clear(&task.dir, &unsettled_ids) {
                Ok(()) => return Ok(Some((index, task.clone()))),
                Err(error) => self.on_finish(index, Err(error.into()))?,
            }
        }
    }

    fn on_notice(&mut self, &index: &usize, notice: GradeNotice) {
        match notice {
            GradeNotice::StepStart(dir) => self.current_steps[index] = Some(dir),
            GradeNotice::StepFinish(result) => {
                let current_step = self.current_steps[index].take();
                if let Some(step) = current_step
                    && let Some(result) = result
                {
                    self.tasks[index]
                        .steps
                        .insert(step, StepOutcome::Finished(result));
                }
            }
            GradeNotice::CandidateNotBuilt => self.has_unbuilt_candidate[index] = true,
            other => self.listener.on_notice(other),
        }
    }

    fn on_installed_files(&mut self, &index: &usize, paths: Vec<String>) {
        self.listener.on_installed_files(index, paths);
    }

    fn on_low_disk(&mut self, &index: &usize) {
        self.has_lacked_space[index] = true;
    }

    fn on_interrupt(&mut self, index: usize, mut grade: GradeDocument) -> Result<(), FatalError> {
        grade.interrupted |= P::IS_RESUMABLE;
        self.listener.on_grade(index, grade)
    }

    fn on_finish(
        &mut self,
        index: usize,
        result: TaskResult<Self::Task>,
    ) -> Result<(), FatalError> {
        let current_step = self.current_steps[index].take();
        let grade = match (result, current_step) {
            // Only the worker has got a signal, which may have spoiled any of its steps.
            (Ok(grade), _) if grade.interrupted && !self.is_retrying => {
                self.tasks[index].steps.clear();
                self.retry_later(index);
                return Ok(());
            }
            (Ok(grade), _) => grade,
            // Several runs together may have reached a limit that none reaches alone.
            (Err(_), _) if self.tasks[index].jobs > 1 => {
                self.tasks[index].jobs = 1;
                self.start_times[index] = None;
                self.pending.push_front(index);
                return Ok(());
            }
            (Err(error), Some(step)) => {
                // The files are incomplete, and may be what has reached the limit.
                let _ = remove_result(&step);
                self.tasks[index].steps.insert(step, aborted_by(&error));
                self.pending.push_front(index);
                return Ok(());
            }
            // Even if every item has a result, only a worker can complete the grade.
            (Err(error), None)
                if !self.is_retrying && self.is_worth_retrying(index, &aborted_by(&error)) =>
            {
                self.has_machine_failed = true;
                self.retry_later(index);
                return Ok(());
            }
            (Err(error), None) => {
                let task = &self.tasks[index];
                task.grade_without_worker(self.suite, &aborted_by(&error), &self.settings)
            }
        };

        // The grade may also have items of an earlier one, which no attempt changes.
        let ids = &self.tasks[index].ids;
        let mut items = grade.items.iter().filter(|item| ids.contains(&item.id));
        self.has_machine_failed |= items.clone().any(ItemResult::is_worth_retrying);
        let is_doubtful = items.any(|item| self.is_doubtful(index, item));
        if is_doubtful && !grade.interrupted && !self.is_retrying {
            self.retry_later(index);
            return Ok(());
        }
        self.tasks[index].steps.clear();
        self.listener.on_grade(index, grade)
    }
}

impl<S, P> GradeQueue<'_, S, P> {
    /// Queues a task again, and forgets the steps that the machine may have spoiled.
    fn retry_later(&mut self, index: usize) {
        let mut steps = std::mem::take(&mut self.tasks[index].steps);
        steps.retain(|_, outcome| !self.is_worth_retrying(index, outcome));
        self.tasks[index].steps = steps;
        self.tasks[index].jobs = 1;
        self.start_times[index] = None;
        self.retries.push_back(index);
    }

    fn is_worth_retrying(&self, index: usize, outcome: &StepOutcome) -> bool {
        match outcome {
            StepOutcome::Finished(result) => self.is_doubtful(index, result),
            StepOutcome::Aborted { cause, .. } => cause.is_worth_retrying(),
        }
    }

    /// Returns whether the machine or another submission may have spoiled `item`.
    fn is_doubtful(&self, index: usize, item: &ItemResult) -> bool {
        let is_disturbed = self.has_lacked_space[index] || self.has_unbuilt_candidate[index];
        let may_be_victim = (is_disturbed && item.verdict != Verdict::Valid)
            || item.leaves().into_iter().any(has_failed_build);
        item.is_worth_retrying() || (self.is_parallel && may_be_victim)
    }
}

impl<S: SuiteSource, P: Subject> GradeTask<S, P> {
    /// Returns whether an earlier attempt has settled the item with this ID, or a part of it.
    fn has_settled_step(&self, id: &str) -> bool {
        let dir = self.dir.join(id);
        self.steps.keys().any(|step| step.starts_with(&dir))
    }

    /// Returns the grade for a worker that has died outside of any step.
    fn grade_without_worker(
        &self,
        suite: &Suite,
        failure: &StepOutcome,
        settings: &Settings,
    ) -> GradeDocument {
        let items = suite
            .items
            .iter()
            .filter(|item| self.ids.contains(&item.id));
        let items = items.map(|item| {
            let outcome = self.steps.get(&self.dir.join(&item.id)).unwrap_or(failure);
            outcome.clone().into_result(item)
        });
        let grade = GradeDocument::new(&suite.name, &suite.title, &[], items.collect());
        // The files may have killed the worker, so this process must not read them for a report.
        let _ = self.subject.clear(&self.dir, &self.ids);
        self.finish(suite, grade, None, settings)
    }
}

/// Decides who is to blame for the death of a worker.
fn aborted_by(error: &WorkerError) -> StepOutcome {
    let cause = match error {
        WorkerError::Io(_) => ItemCause::MachineFailed,
        WorkerError::Failed { status, .. } if status.signal() == Some(SIGKILL) => {
            ItemCause::MachineFailed
        }
        // A program may have found a way to crash or to hang the harness.
        WorkerError::Failed { .. } | WorkerError::Limit(WorkerLimit::Deadline) => {
            ItemCause::MachineOrProgram
        }
        // Any process on the machine may be responsible.
        WorkerError::Limit(WorkerLimit::Headroom) => ItemCause::MachineOrProgram,
        WorkerError::Limit(WorkerLimit::Memory(_) | WorkerLimit::Disk(_)) => {
            ItemCause::ResourceLimit
        }
    };
    StepOutcome::Aborted {
        cause,
        note: escape_and_truncate_end(&error.to_string(), MAX_SUMMARY_CHARS),
    }
}

fn has_failed_build(leaf: &ItemResult) -> bool {
    const BUILD_FAILED: &str = "build-failed";

    let checks = leaf.failed_run().into_iter().flat_map(|run| &run.checks);
    let mut anomalies = checks.flat_map(|check| &check.anomalies);
    // A build script may hide its failure, and leave no program.
    leaf.cause == ItemCause::NoProgram
        || leaf.cause.as_ref() == BUILD_FAILED
        || anomalies.any(|anomaly| anomaly.kind.as_str() == BUILD_FAILED)
}
