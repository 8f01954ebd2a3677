//! A pool of worker processes. Each worker reads a JSON job from stdin, and writes one
//! [`WorkerMessage`] per line to stdout.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Interval, MissedTickBehavior};
use tracing::level_filters::LevelFilter;

use super::confinement::{Confinement, POLL_INTERVAL, WorkerLimit};
use super::worker::{Job, WorkerMessage};
use super::{Batch, Task, TaskResult};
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

/// An event of the worker with the given number.
enum PoolEvent {
    Line(u64, String),
    /// The worker has exited. The error applies if it has not sent a result.
    Exit(u64, WorkerError),
}

struct Worker<B: Batch> {
    tag: B::Tag,
    /// The leader of its process group, unless it could not be started.
    pid: Option<Pid>,
    confinement: Option<Confinement>,
    output: Option<<B::Task as Task>::Output>,
}

/// The running workers of a batch.
pub(super) struct WorkerPool<B: Batch> {
    dir: PathBuf,
    workers: BTreeMap<u64, Worker<B>>,
    started_count: u64,
    sender: UnboundedSender<PoolEvent>,
    events: UnboundedReceiver<PoolEvent>,
    polls: Interval,
}

impl<B: Batch> WorkerPool<B> {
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
    pub(super) fn spawn(&mut self, tag: B::Tag, job: Job<B::Task>) {
        let mut worker = Worker {
            tag,
            pid: None,
            confinement: None,
            output: None,
        };
        let started = self.start_process(&mut worker, job);
        self.started_count += 1;
        let number = self.started_count;
        self.workers.insert(number, worker);

        let sender = self.sender.clone();
        tokio::spawn(async move {
            let error = match started {
                Ok((child, job)) => communicate(child, &job, number, &sender).await,
                Err(error) => error.into(),
            };
            // The pool is gone if its batch has failed.
            let _ = sender.send(PoolEvent::Exit(number, error));
        });
    }

    /// Returns the process and its input.
    fn start_process(
        &self,
        worker: &mut Worker<B>,
        mut job: Job<B::Task>,
    ) -> io::Result<(Child, Vec<u8>)> {
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args([
                "worker",
                &std::process::id().to_string(),
                B::Task::KIND,
                "--",
            ])
            .arg(&self.dir);
        // If logging is on, the worker's log goes straight to the user.
        let stderr = match LevelFilter::current() {
            LevelFilter::OFF => Stdio::piped(),
            _ => Stdio::inherit(),
        };
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(stderr);

        // Either way the worker leads a process group, so that Ctrl-C reaches only the parent.
        if let Some(access) = job.task.access() {
            let (confinement, inheritance) = Confinement::new(command.as_std_mut(), access)?;
            worker.confinement = Some(confinement);
            job.inheritance = Some(inheritance);
        } else {
            command.process_group(0);
        }
        let input = serde_json::to_vec(&job)?;
        let child = command.spawn()?;
        worker.pid = child.id().map(|pid| Pid::from_raw(pid.cast_signed()));
        Ok((child, input))
    }

    /// Waits for the next job to finish and returns its tag and result. Meanwhile enforces the
    /// limits, and passes notices to `batch`. Returns `None` if no job is running.
    pub(super) async fn join_next(
        &mut self,
        batch: &mut B,
    ) -> Option<(B::Tag, TaskResult<B::Task>)> {
        while !self.workers.is_empty() {
            let has_limits = self
                .workers
                .values()
                .any(|worker| worker.confinement.is_some());
            tokio::select! {
                event = self.events.recv() => match event? {
                    PoolEvent::Line(number, line) => {
                        self.workers.get_mut(&number)?.on_line(&line, batch);
                    }
                    PoolEvent::Exit(number, error) => {
                        return Some(self.workers.remove(&number)?.finish(error));
                    }
                },
                _ = self.polls.tick(), if has_limits => self.enforce_limits(),
            }
        }
        None
    }

    fn enforce_limits(&mut self) {
        let processes = ProcessTable::read();
        let worker_count = self.workers.len() as u64;
        for worker in self.workers.values_mut() {
            if let Some((confinement, pid)) = worker.confinement.as_mut().zip(worker.pid) {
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

impl<B: Batch> Worker<B> {
    fn on_line(&mut self, line: &str, batch: &mut B) {
        match serde_json::from_str::<WorkerMessage<B::Task>>(line) {
            Ok(WorkerMessage::Step(limit)) => {
                if let Some(confinement) = &mut self.confinement {
                    confinement.start_step(limit);
                }
            }
            Ok(WorkerMessage::Notice(notice)) => batch.on_notice(&self.tag, notice),
            Ok(WorkerMessage::Output(output)) => self.output = Some(output),
            // The worker was killed in the middle of the line, which its exit will show.
            Err(error) => tracing::debug!(%error, "malformed message from a worker"),
        }
    }

    fn finish(self, error: WorkerError) -> (B::Tag, TaskResult<B::Task>) {
        let result = match self.confinement.and_then(|limits| limits.exceeded_limit()) {
            Some(limit) => Err(WorkerError::Limit(limit)),
            None => self.output.ok_or(error),
        };
        (self.tag, result)
    }
}

/// Sends `job` to a worker, and forwards its lines. Returns a description of its exit.
async fn communicate(
    mut child: Child,
    job: &[u8],
    number: u64,
    sender: &UnboundedSender<PoolEvent>,
) -> WorkerError {
    if let Some(mut stdin) = child.stdin.take() {
        // If the write fails, the worker has exited, and its exit status is reported below.
        let _ = stdin.write_all(job).await;
    }
    let mut lines = BufReader::new(child.stdout.take().expect("stdout is piped")).lines();
    let forward = async {
        while let Ok(Some(line)) = lines.next_line().await {
            let _ = sender.send(PoolEvent::Line(number, line));
        }
    };
    match tokio::join!(forward, child.wait_with_output()).1 {
        Ok(output) => WorkerError::Failed {
            status: output.status,
            stderr: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
        },
        Err(error) => error.into(),
    }
}
