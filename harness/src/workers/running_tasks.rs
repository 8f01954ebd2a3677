//! The tags and results of the tasks that workers are executing.
//!
//! Their types depend on the batch. Keeping them out of the pool lets it be compiled only once.

use std::time::Duration;

use super::pool::{WorkerError, WorkerExit, WorkerId};
use super::worker::WorkerMessage;
use super::{Batch, Task, TaskResult};

/// The tasks of a batch whose workers have not exited yet.
pub(super) struct RunningTasks<B: Batch> {
    tasks: Vec<RunningTask<B>>,
}

/// The task of one worker.
struct RunningTask<B: Batch> {
    worker: WorkerId,
    tag: B::Tag,
    /// The result, once the worker has sent it.
    output: Option<<B::Task as Task>::Output>,
}

impl<B: Batch> RunningTasks<B> {
    /// Creates an empty list.
    pub(super) fn new() -> Self {
        Self { tasks: Vec::new() }
    }

    /// Adds the task of a new worker.
    pub(super) fn push(&mut self, worker: WorkerId, tag: B::Tag) {
        self.tasks.push(RunningTask {
            worker,
            tag,
            output: None,
        });
    }

    /// Handles a line from a worker. If it announces a step, returns the step's time limit.
    pub(super) fn on_line(
        &mut self,
        worker: WorkerId,
        line: &str,
        batch: &mut B,
    ) -> Option<Duration> {
        let index = self.index_of(worker);
        let task = &mut self.tasks[index];
        match serde_json::from_slice::<WorkerMessage<B::Task>>(line.as_bytes()) {
            Ok(WorkerMessage::Step(limit)) => return Some(limit),
            Ok(WorkerMessage::InstalledFiles(paths)) => batch.on_installed_files(&task.tag, paths),
            Ok(WorkerMessage::Notice(notice)) => batch.on_notice(&task.tag, notice),
            Ok(WorkerMessage::Output(output)) => task.output = Some(output),
            // The worker was killed in the middle of the line, which its exit will show.
            Err(error) => tracing::debug!(%error, "malformed message from a worker"),
        }
        None
    }

    /// Removes the task of a worker that has exited, and returns its tag and result.
    pub(super) fn finish(&mut self, exit: WorkerExit) -> (B::Tag, TaskResult<B::Task>) {
        let task = self.tasks.swap_remove(self.index_of(exit.worker));
        let result = match exit.exceeded_limit {
            Some(limit) => Err(WorkerError::Limit(limit)),
            None => task.output.ok_or(exit.error),
        };
        (task.tag, result)
    }

    /// Returns the position of a worker's task.
    fn index_of(&self, worker: WorkerId) -> usize {
        self.tasks
            .iter()
            .position(|task| task.worker == worker)
            .expect("every worker in the pool has a task")
    }
}
