//! A pool of worker processes. Each worker reads a JSON job from stdin and writes a JSON result to
//! stdout.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getppid};
use serde::de::DeserializeOwned;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};
use tokio::task::JoinSet;
use tracing::level_filters::LevelFilter;

use crate::supervisor::task_output;

/// The reason why a job has no result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WorkerError {
    /// The worker process could not be started or waited for.
    #[error("cannot run a worker process: {0}")]
    Io(#[from] io::Error),
    /// The worker exited without printing a result.
    #[error("the worker process failed ({status}): {stderr}")]
    Failed { status: ExitStatus, stderr: String },
}

/// The running workers of a batch. Each has a tag of type `T`, and returns a result of type `R`.
pub(super) struct WorkerPool<T, R> {
    dir: PathBuf,
    workers: JoinSet<(Option<Pid>, T, Result<R, WorkerError>)>,
    pids: BTreeSet<Pid>,
}

impl<T: Send + 'static, R: DeserializeOwned + Send + 'static> WorkerPool<T, R> {
    /// Creates a pool whose workers write under `dir`.
    ///
    /// Blocks until any workers left behind by an earlier, killed `splitbrain` process have
    /// released their lock on `dir`.
    pub(super) fn new(dir: &Path) -> io::Result<Self> {
        fs::create_dir_all(dir)?;
        // Ignore errors, because some file systems do not support locks.
        let _ = File::open(dir)?.lock();
        Ok(Self {
            dir: dir.to_owned(),
            workers: JoinSet::new(),
            pids: BTreeSet::new(),
        })
    }

    /// Returns the number of jobs that [`Self::join_next`] has not returned yet.
    pub(super) fn len(&self) -> usize {
        self.workers.len()
    }

    /// Starts a worker process for a task of the given kind, and sends it `job`. A failure to
    /// start becomes the job's result.
    pub(super) fn spawn(&mut self, tag: T, kind: &str, job: Vec<u8>) {
        let child = self.start_process(kind);
        let pid = child.as_ref().ok().and_then(Child::id);
        let pid = pid.map(|pid| Pid::from_raw(pid.cast_signed()));
        self.pids.extend(pid);
        self.workers
            .spawn(async move { (pid, tag, communicate(child, &job).await) });
    }

    fn start_process(&self, kind: &str) -> io::Result<Child> {
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(["worker", &std::process::id().to_string(), kind, "--"])
            .arg(&self.dir);
        // If logging is on, the worker's log goes straight to the user.
        let stderr = match LevelFilter::current() {
            LevelFilter::OFF => Stdio::piped(),
            _ => Stdio::inherit(),
        };
        // Use a separate process group, so that Ctrl-C reaches only the parent, which then stops
        // the workers.
        command
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(stderr);
        command.spawn()
    }

    /// Waits for the next job to finish and returns its tag and result. Returns `None` if no job is
    /// running.
    pub(super) async fn join_next(&mut self) -> Option<(T, Result<R, WorkerError>)> {
        let (pid, tag, result) = task_output(self.workers.join_next().await?)?;
        self.pids.retain(|other| Some(*other) != pid);
        Some((tag, result))
    }

    /// Sends SIGTERM to all workers.
    pub(super) fn terminate(&self) {
        for pid in &self.pids {
            // Ignore errors, because the worker may have just exited.
            let _ = kill(*pid, Signal::SIGTERM);
        }
    }
}

/// Sends `job` to a worker, and parses its output.
async fn communicate<R: DeserializeOwned>(
    child: io::Result<Child>,
    job: &[u8],
) -> Result<R, WorkerError> {
    let mut child = child?;
    if let Some(mut stdin) = child.stdin.take() {
        // If the write fails, the worker has exited, and its exit status is reported below.
        let _ = stdin.write_all(job).await;
    }
    let output = child.wait_with_output().await?;
    serde_json::from_slice(&output.stdout).map_err(|_| WorkerError::Failed {
        status: output.status,
        stderr: String::from_utf8_lossy(&output.stderr).trim().to_owned(),
    })
}

/// Initializes this process as a worker that receives SIGTERM when its parent exits.
///
/// Returns a handle that holds a shared lock on `dir` until it is dropped.
///
/// # Errors
///
/// Fails if `dir` cannot be opened or the parent has already exited.
pub(super) fn init_worker(parent_pid: i32, dir: &Path) -> io::Result<File> {
    let lock = File::open(dir)?;
    let _ = lock.lock_shared();
    crate::supervisor::os::terminate_on_parent_death()?;
    match getppid().as_raw() == parent_pid {
        true => Ok(lock),
        false => Err(io::Error::other(
            "the parent process of this worker has exited",
        )),
    }
}
