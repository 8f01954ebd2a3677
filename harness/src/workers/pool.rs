//! A pool of worker processes. Each worker reads a JSON job from stdin, and writes one
//! `WorkerMessage` per line to stdout.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Interval, MissedTickBehavior};
use tracing::level_filters::LevelFilter;

use super::Task;
use super::confinement::{Confinement, POLL_INTERVAL, WorkerLimit};
use super::worker::Job;
use crate::os::{Deadline, deadline};
use crate::supervisor::ProcessTable;

/// The reason why a job has no result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WorkerError {
    /// The worker process could not be started or waited for.
    #[error("cannot run a worker process: {0}")]
    Io(#[from] io::Error),
    /// The worker exited without printing a result.
    #[error("the worker process failed ({status}): {stderr}")]
    Failed { status: ExitStatus, stderr: String },
    /// The worker was killed at a limit.
    #[error(transparent)]
    Limit(WorkerLimit),
}

/// The number of a worker within its pool.
pub(super) type WorkerId = u64;

/// A callback for each line that a worker prints. If the line announces a step, it returns the
/// step's time limit.
pub(super) type LineHandler<'a> = &'a mut dyn FnMut(WorkerId, &str) -> Option<Duration>;

/// The end of a worker process.
pub(super) struct WorkerExit {
    pub(super) worker: WorkerId,
    /// The limit at which the worker was killed. It voids any result that the worker has sent.
    pub(super) exceeded_limit: Option<WorkerLimit>,
    /// Whether a disk was nearly full at some time while the worker ran.
    pub(super) has_lacked_space: bool,
    /// The error that applies if the worker has not sent a result.
    pub(super) error: WorkerError,
}

/// An event of one worker.
enum PoolEvent {
    Line(WorkerId, String),
    /// The worker has exited. The error applies if it has not sent a result.
    Exit(WorkerId, WorkerError),
}

#[derive(Default)]
struct Worker {
    /// The leader of its process group, unless it could not be started.
    pid: Option<Pid>,
    confinement: Option<Confinement>,
    /// The end of the current step, unless it is confined.
    step_end: Option<Deadline>,
}

/// The running workers of a batch.
pub(super) struct WorkerPool {
    dir: PathBuf,
    workers: BTreeMap<WorkerId, Worker>,
    started_count: u64,
    sender: UnboundedSender<PoolEvent>,
    events: UnboundedReceiver<PoolEvent>,
    polls: Interval,
}

impl WorkerPool {
    /// Creates a pool whose workers write under `dir`. Needs the context of a Tokio runtime.
    pub(super) fn new(dir: &Path) -> Self {
        let (sender, events) = unbounded_channel();
        let mut polls = tokio::time::interval(POLL_INTERVAL);
        polls.set_missed_tick_behavior(MissedTickBehavior::Delay);
        polls.reset();
        Self {
            dir: dir.to_owned(),
            workers: BTreeMap::new(),
            started_count: 0,
            sender,
            events,
            polls,
        }
    }

    /// Returns the number of jobs that [`Self::join_next`] has not returned yet.
    pub(super) fn len(&self) -> usize {
        self.workers.len()
    }

    /// Starts a worker process, and sends it `job`. A failure to start becomes the job's result.
    pub(super) fn spawn<T: Task>(&mut self, job: Job<T>) -> WorkerId {
        let mut worker = Worker::default();
        let started = self.start_process(&mut worker, job);
        self.add(worker, started)
    }

    /// Adds a worker to the pool, and communicates with its process in the background.
    fn add(&mut self, worker: Worker, started: io::Result<(Child, Vec<u8>)>) -> WorkerId {
        self.started_count += 1;
        let id = self.started_count;
        self.workers.insert(id, worker);

        let sender = self.sender.clone();
        tokio::spawn(async move {
            let error = match started {
                Ok((child, job)) => communicate(child, &job, id, &sender).await,
                Err(error) => error.into(),
            };
            // The pool is gone if its batch has failed.
            let _ = sender.send(PoolEvent::Exit(id, error));
        });
        id
    }

    /// Returns the command that starts a worker for a task of this kind.
    fn worker_command(&self, task_kind: &str) -> io::Result<Command> {
        // If logging is on, the worker's log goes straight to the user.
        let stderr = match LevelFilter::current() {
            LevelFilter::OFF => Stdio::piped(),
            _ => Stdio::inherit(),
        };
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(["worker", &std::process::id().to_string(), task_kind, "--"])
            .arg(&self.dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(stderr);
        Ok(command)
    }

    /// Returns the process and its input.
    fn start_process<T: Task>(
        &self,
        worker: &mut Worker,
        mut job: Job<T>,
    ) -> io::Result<(Child, Vec<u8>)> {
        let mut command = self.worker_command(T::KIND)?;

        // Either way the worker leads a process group, so that Ctrl-C reaches only the parent.
        if let Some((trust, access)) = job.task.confinement() {
            worker.confinement = Some(Confinement::new(
                command.as_std_mut(),
                trust,
                access,
                &mut job.settings,
            )?);
        } else {
            command.process_group(0);
        }

        let input = results::json::to_line(&job)?.into_bytes();
        let child = command.spawn()?;
        worker.pid = child.id().map(|pid| Pid::from_raw(pid.cast_signed()));
        Ok((child, input))
    }

    /// Waits for the next worker to exit. Meanwhile enforces the limits, and passes the output of
    /// all workers to `on_line`. Returns `None` if no job is running.
    pub(super) async fn join_next(&mut self, on_line: LineHandler<'_>) -> Option<WorkerExit> {
        while !self.workers.is_empty() {
            let has_limits = self
                .workers
                .values()
                .any(|worker| worker.confinement.is_some());
            tokio::select! {
                event = self.events.recv() => match event? {
                    PoolEvent::Line(id, line) => {
                        let worker = self.workers.get_mut(&id)?;
                        if let Some(limit) = on_line(id, &line) {
                            worker.start_step(limit);
                            self.announce_steps();
                        }
                    }
                    PoolEvent::Exit(id, error) => {
                        let worker = self.workers.remove(&id)?;
                        return Some(worker.finish(id, error));
                    }
                },
                _ = self.polls.tick(), if has_limits => self.enforce_limits(),
            }
        }
        None
    }

    /// Tells the parent of this process, if it has one, how long its own workers may still take.
    pub(super) fn announce_steps(&self) {
        let ends = self.workers.values().filter_map(|worker| worker.step_end);
        if let Some(limit) = ends.map(Deadline::remaining).max() {
            deadline::start_step(limit);
        }
    }

    fn enforce_limits(&mut self) {
        // Most polls need no list of the processes.
        let processes: LazyCell<_> = LazyCell::new(ProcessTable::read);
        let worker_count = self.workers.len() as u64;
        for worker in self.workers.values_mut() {
            if let Some(confinement) = &mut worker.confinement
                && let Some(pid) = worker.pid
            {
                confinement.poll(pid, &processes, worker_count);
            }
        }
    }

    /// Passes a termination signal on to all workers. A confined one is killed if it does not obey.
    pub(super) fn terminate(&mut self, signal: Signal) {
        for worker in self.workers.values_mut() {
            if let Some(confinement) = &mut worker.confinement {
                confinement.start_shutdown();
            }
            if let Some(pid) = worker.pid {
                // Ignore errors, because the worker may have just exited.
                let _ = killpg(pid, signal);
            }
        }
    }
}

impl Worker {
    /// Sets the deadline for a step that starts now.
    fn start_step(&mut self, limit: Duration) {
        match &mut self.confinement {
            Some(confinement) => confinement.start_step(limit),
            None => self.step_end = Some(Deadline::after(limit)),
        }
    }

    /// Releases the resources of a worker that has exited.
    fn finish(self, id: WorkerId, error: WorkerError) -> WorkerExit {
        let confinement = self.confinement.as_ref();
        WorkerExit {
            worker: id,
            exceeded_limit: confinement.and_then(Confinement::exceeded_limit),
            has_lacked_space: confinement.is_some_and(|limits| limits.has_lacked_space),
            error,
        }
    }
}

/// Sends `job` to a worker, and forwards its lines. Returns a description of its exit.
async fn communicate(
    mut child: Child,
    job: &[u8],
    id: WorkerId,
    sender: &UnboundedSender<PoolEvent>,
) -> WorkerError {
    if let Some(mut stdin) = child.stdin.take() {
        // If the write fails, the worker has exited, and its exit status is reported below.
        let _ = stdin.write_all(job).await;
    }

    let mut lines = BufReader::new(child.stdout.take().expect("stdout is piped")).lines();
    let forward = async {
        while let Ok(Some(line)) = lines.next_line().await {
            let _ = sender.send(PoolEvent::Line(id, line));
        }
    };
    let ((), exit) = tokio::join!(forward, child.wait_with_output());

    match exit {
        Ok(output) => WorkerError::Failed {
            status: output.status,
            stderr: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        },
        Err(error) => error.into(),
    }
}
