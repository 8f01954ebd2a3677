//! Workers that execute tasks before their results are needed.

use std::path::Path;

use nix::sys::signal::Signal;

use super::pool::WorkerPool;
use super::running_tasks::RunningTasks;
use super::worker::Job;
use super::{Task, TaskList};
use crate::program::Settings;
use crate::supervisor::cancellation::{Cancellation, RunLimits};

/// A list of tasks that start in order, whenever the caller waits for one.
///
/// A run takes all other children of its process for orphans, so call [`Self::pause`] before one.
pub(crate) struct Background<T: Task> {
    list: TaskList<T>,
    pool: WorkerPool,
    running: RunningTasks<TaskList<T>>,
    max_workers: usize,
    limits: RunLimits,
    settings: Settings,
}

impl<T: Task> Background<T> {
    /// Creates the list for workers that write under `dir`. Needs the context of a Tokio runtime.
    pub(crate) fn new(
        tasks: Vec<T>,
        dir: &Path,
        max_workers: usize,
        limits: RunLimits,
        settings: &Settings,
    ) -> Self {
        Self {
            list: TaskList::new(tasks),
            pool: WorkerPool::new(dir),
            running: RunningTasks::new(),
            max_workers,
            limits,
            settings: settings.clone(),
        }
    }

    /// Waits for the task with this index. Returns `None` if its worker has failed, or after a
    /// signal.
    pub(crate) async fn take(
        &mut self,
        index: usize,
        stop: &mut Cancellation,
    ) -> Option<T::Output> {
        while self.list.results[index].is_none() {
            while self.pool.len() < self.max_workers
                && let Some((next, task)) = self.list.waiting.pop_front()
            {
                let worker = self.pool.spawn(Job::new(task, self.limits, &self.settings));
                self.running.push(worker, next);
            }
            self.finish_one(stop).await?;
        }
        self.list.results[index].take()?.ok()
    }

    /// Waits for the tasks that are running.
    pub(crate) async fn pause(&mut self, stop: &mut Cancellation) {
        while self.finish_one(stop).await.is_some() {}
    }

    /// Stops the tasks that are running, and starts no others.
    pub(crate) async fn cancel(&mut self, stop: &mut Cancellation) {
        self.terminate();
        self.pause(stop).await;
    }

    fn terminate(&mut self) {
        self.list.waiting.clear();
        self.pool.terminate(Signal::SIGTERM);
    }

    /// Records the result of the next worker that exits. Returns `None` if none is running.
    async fn finish_one(&mut self, stop: &mut Cancellation) -> Option<()> {
        self.pool.announce_steps();
        let mut is_stopping = false;
        loop {
            let mut on_line =
                |worker, line: &str| self.running.on_line(worker, line, &mut self.list);
            tokio::select! {
                biased;
                () = stop.interrupted(), if !is_stopping => is_stopping = true,
                exit = self.pool.join_next(&mut on_line) => {
                    let (index, result) = self.running.finish(exit?);
                    self.list.results[index] = Some(result);
                    return Some(());
                }
            }
            self.terminate();
        }
    }
}
