//! The executor, through which every command runs programs.
//!
//! A [`Batch`] decides which [`Task`] comes next and records the results. The [`Executor`] owns the
//! rest: worker processes, parallelism, limits and signals.
//!
//! Each task runs in a separate `splitbrain worker` process, for two reasons. A tracer has a single
//! virtual clock and ties its process to one CPU, and a program that crashes its harness then
//! affects only one task. A worker has an executor of its own, which runs the task in process.

mod background;
mod cgroup;
mod confinement;
mod headroom;
mod interrupt;
mod limit_flags;
mod pool;
mod reporter;
mod run_status;
mod running_tasks;
mod worker;

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};

use nix::sys::signal::Signal;
use results::Exit;
use sandbox::lookup;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::runtime::Runtime;

use crate::error::FatalError;
use crate::program::Settings;
use crate::program::sandbox_policy::{Trust, WorkerAccess};
use crate::supervisor::cancellation::{Cancellation, RunLimits, deliver_signals};
pub(crate) use background::Background;
pub(crate) use confinement::WorkerLimit;
use interrupt::InterruptListener;
pub(crate) use limit_flags::LimitFlags;
pub(crate) use pool::WorkerError;
use pool::{LineHandler, WorkerExit, WorkerPool};
pub(crate) use reporter::{ProgressLine, Reporter};
pub(crate) use run_status::RunStatus;
use running_tasks::RunningTasks;
use worker::Job;
pub(crate) use worker::{send_notice, serve_task};

/// Maximum length of a summary or an error from a worker, in the results of a batch.
pub(crate) const MAX_SUMMARY_CHARS: usize = 400;

/// A function that records a machine-readable event, given its kind and a JSON object.
pub(crate) type EventLog<'a> = &'a dyn Fn(&str, serde_json::Value) -> Result<(), FatalError>;

/// The largest default number of parallel workers.
const MAX_DEFAULT_WORKERS: usize = 64;

/// A unit of work that can be sent to a worker process.
pub(crate) trait Task: Serialize + DeserializeOwned {
    /// The name by which a worker recognizes the type of its task.
    const KIND: &'static str;
    /// The messages that the worker sends while it runs.
    type Notice: Serialize + DeserializeOwned;
    /// The result that the worker sends back.
    type Output: Serialize + DeserializeOwned + Send + 'static;

    /// Returns the trust in the programs, and the paths to which their worker is confined. By
    /// default it is not confined, and has the settings of its parent.
    fn confinement(&self) -> Option<(Trust, &WorkerAccess)> {
        None
    }

    /// Returns the paths that the programs must not see, besides the directory of the batch.
    fn hidden_paths(&self, _settings: &Settings) -> Vec<PathBuf> {
        Vec::new()
    }

    /// Does the work in this process. `dir` is the directory of the batch.
    fn execute(self, dir: &Path, executor: &mut Executor) -> Result<Self::Output, FatalError>;
}

/// The result of a task, or the reason why its worker returned none.
pub(crate) type TaskResult<T> = Result<<T as Task>::Output, WorkerError>;

/// A task of the batch `B`, with its tag.
type TaggedTask<B> = (<B as Batch>::Tag, <B as Batch>::Task);

/// A source of tasks, which may depend on the results so far.
pub(crate) trait Batch {
    /// The type of all tasks.
    type Task: Task;
    /// The value by which the batch recognizes a finished task.
    type Tag: Send + 'static;

    /// Takes the next task to start, if there is one now. `is_idle` is whether no task is running,
    /// in which case `None` ends the batch.
    fn next_task(&mut self, is_idle: bool) -> Result<Option<TaggedTask<Self>>, FatalError>;

    /// Receives a message of a running task.
    fn on_notice(&mut self, _tag: &Self::Tag, _notice: <Self::Task as Task>::Notice) {}

    /// Receives the paths of the installed files that the programs of a running task have opened.
    fn on_installed_files(&mut self, _tag: &Self::Tag, paths: Vec<String>) {
        crate::program::fingerprint::installed::forward(paths);
    }

    /// Is called before [`Self::on_finish`] if a disk was nearly full while a confined task ran.
    fn on_low_disk(&mut self, _tag: &Self::Tag) {}

    /// Receives a result that arrives after a signal. It must not be kept, because the signal may
    /// have reached the programs of the task too.
    fn on_interrupt(
        &mut self,
        _tag: Self::Tag,
        _output: <Self::Task as Task>::Output,
    ) -> Result<(), FatalError> {
        Ok(())
    }

    /// Records a result. Is not called after a signal.
    fn on_finish(
        &mut self,
        tag: Self::Tag,
        result: TaskResult<Self::Task>,
    ) -> Result<(), FatalError>;
}

/// Runs work in this process or in workers, and stops it when a signal arrives.
pub(crate) struct Executor {
    runtime: Runtime,
    interrupts: InterruptListener,
    limits: RunLimits,
    /// The settings of all programs, in this process and in the workers.
    pub(crate) settings: Settings,
    /// The number of tasks that may run at once.
    pub(crate) max_workers: usize,
    /// The destination of progress and hints.
    pub(crate) reporter: Box<dyn Reporter>,
}

/// Builds the single-threaded Tokio runtime for work that spawns processes.
pub(crate) fn build_runtime() -> io::Result<Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

impl Executor {
    /// Creates an executor with at most `jobs` workers, by default one per CPU. From now on, a
    /// termination signal stops the work instead of killing this process.
    pub(crate) fn new(
        limits: RunLimits,
        jobs: Option<u16>,
        reporter: impl Reporter + 'static,
        settings: &Settings,
    ) -> io::Result<Self> {
        let runtime = build_runtime()?;
        let interrupts = runtime.block_on(async { InterruptListener::install(limits) })?;
        let cpus = std::thread::available_parallelism().map_or(1, usize::from);
        Ok(Self {
            runtime,
            interrupts,
            limits,
            settings: settings.clone(),
            max_workers: jobs.map_or(cpus.min(MAX_DEFAULT_WORKERS), usize::from),
            reporter: Box::new(reporter),
        })
    }

    /// Returns the limits of each run.
    pub(crate) fn limits(&self) -> RunLimits {
        self.limits
    }

    /// Returns the exit code for the last signal received, if any.
    pub(crate) fn signal_exit(&self) -> Option<Exit> {
        self.runtime.block_on(deliver_signals());
        self.interrupts.exit_code()
    }

    /// Fails with the signal's exit code if one has arrived.
    pub(crate) fn check_signal(&self) -> Result<(), FatalError> {
        match self.signal_exit() {
            Some(exit) => Err(FatalError::new(exit, "stopped by a signal")),
            None => Ok(()),
        }
    }

    /// Runs `work` in this process.
    pub(crate) fn block_on<T>(
        &mut self,
        work: impl AsyncFnOnce(&mut Cancellation, &Settings) -> T,
    ) -> T {
        self.runtime
            .block_on(work(&mut self.interrupts.cancellation, &self.settings))
    }

    /// Sets the real time at which the runs in this process stop as at their wall-clock limit.
    pub(crate) fn stop_runs_at(&mut self, time: Option<std::time::Instant>) {
        self.interrupts.cancellation.cutoff = time.map(Into::into);
    }

    /// Runs the tasks of `batch` in workers that write under `dir`, until there are no more or a
    /// signal has stopped all workers.
    pub(crate) fn run_batch<B: Batch>(
        &mut self,
        dir: &Path,
        batch: &mut B,
    ) -> Result<(), FatalError> {
        let mut pool = self.create_pool(dir);
        std::fs::create_dir_all(dir)?;

        let mut running = RunningTasks::<B>::new();
        let mut has_waited = false;
        loop {
            while pool.len() < self.max_workers && self.signal_exit().is_none() {
                lookup::check()?;
                let is_idle = pool.len() == 0;
                let Some((tag, task)) = batch.next_task(is_idle)? else {
                    break;
                };
                let is_confined = task.confinement().is_some() || self.settings.worker.is_some();
                if !is_confined && !has_waited {
                    worker::wait_for_earlier_workers(dir)?;
                    has_waited = true;
                }
                let _context = self.runtime.enter();
                let worker = pool.spawn(Job::new(task, self.limits, &self.settings));
                running.push(worker, tag);
            }

            let mut on_line = |worker, line: &str| running.on_line(worker, line, batch);
            let Some(exit) = self.wait_for_worker(&mut pool, &mut on_line) else {
                return Ok(());
            };
            let has_lacked_space = exit.has_lacked_space;
            let (tag, result) = running.finish(exit);
            if has_lacked_space {
                batch.on_low_disk(&tag);
            }
            if self.signal_exit().is_none() {
                batch.on_finish(tag, result)?;
            } else if let Ok(output) = result {
                batch.on_interrupt(tag, output)?;
            }
        }
    }

    /// Creates a pool that uses the timers of this executor's runtime.
    fn create_pool(&self, dir: &Path) -> WorkerPool {
        let _context = self.runtime.enter();
        WorkerPool::new(dir)
    }

    /// Waits for the next job in `pool` to finish, and terminates all workers if a signal arrives
    /// in the meantime. Returns `None` if no job is running.
    fn wait_for_worker(
        &mut self,
        pool: &mut WorkerPool,
        on_line: LineHandler<'_>,
    ) -> Option<WorkerExit> {
        self.runtime.block_on(async {
            loop {
                tokio::select! {
                    biased;
                    // The deadline of an earlier run in this process does not apply to the workers.
                    reason = self.interrupts.cancellation.cancelled() => {
                        if reason.is_interrupt() {
                            let signal = match self.interrupts.exit_code() {
                                Some(Exit::Interrupted) => Signal::SIGINT,
                                _ => Signal::SIGTERM,
                            };
                            pool.terminate(signal);
                        }
                    }
                    exit = pool.join_next(on_line) => return exit,
                }
            }
        })
    }

    /// Runs independent tasks like [`Self::run_batch`], and returns their results in the same
    /// order. Returns `None` after a signal.
    pub(crate) fn run_all<T: Task>(
        &mut self,
        dir: &Path,
        tasks: Vec<T>,
    ) -> Result<Option<Vec<TaskResult<T>>>, FatalError> {
        let mut batch = TaskList::new(tasks);
        self.run_batch(dir, &mut batch)?;

        if self.signal_exit().is_some() {
            return Ok(None);
        }
        Ok(Some(batch.results.into_iter().flatten().collect()))
    }
}

/// A batch whose tasks are known in advance.
struct TaskList<T: Task> {
    waiting: VecDeque<(usize, T)>,
    /// The result of each task, once it has finished.
    results: Vec<Option<TaskResult<T>>>,
}

impl<T: Task> TaskList<T> {
    fn new(tasks: Vec<T>) -> Self {
        Self {
            results: tasks.iter().map(|_| None).collect(),
            waiting: tasks.into_iter().enumerate().collect(),
        }
    }
}

impl<T: Task> Batch for TaskList<T> {
    type Task = T;
    type Tag = usize;

    fn next_task(&mut self, _: bool) -> Result<Option<(usize, T)>, FatalError> {
        Ok(self.waiting.pop_front())
    }

    fn on_finish(&mut self, index: usize, result: TaskResult<T>) -> Result<(), FatalError> {
        self.results[index] = Some(result);
        Ok(())
    }
}
