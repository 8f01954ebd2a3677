//! A pool of worker processes. Each worker reads a JSON job from stdin and writes a JSON result to
//! stdout.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getppid};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;
use tokio::task::JoinSet;
use tracing::level_filters::LevelFilter;

use crate::supervisor::task_output;

/// A pool that runs each job in its own worker process, with a limit on concurrency.
///
/// The caller identifies each job by a tag of type `T`. `R` is the type of a job's result.
pub struct WorkerPool<T, R> {
    dir: PathBuf,
    max_jobs: usize,
    workers: JoinSet<(Pid, T, Result<R, String>)>,
    running: BTreeSet<Pid>,
}

impl<T: Send + 'static, R: DeserializeOwned + Send + 'static> WorkerPool<T, R> {
    /// Creates a pool whose workers write under `dir`. It runs at most `jobs` workers at a time, by
    /// default one per CPU (up to 64).
    ///
    /// Blocks until any workers left behind by an earlier, killed `splitbrain` process have
    /// released their lock on `dir`.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created or opened.
    pub fn new(dir: &Path, jobs: Option<u16>) -> io::Result<Self> {
        fs::create_dir_all(dir)?;
        // Ignore errors, because some file systems do not support locks.
        let _ = File::open(dir)?.lock();
        let cpus = std::thread::available_parallelism().map_or(1, |count| count.get().min(64));
        Ok(Self {
            dir: dir.to_owned(),
            max_jobs: jobs.map_or(cpus, usize::from),
            workers: JoinSet::new(),
            running: BTreeSet::new(),
        })
    }

    /// Returns whether another job can be started without exceeding the concurrency limit.
    #[must_use]
    pub fn has_capacity(&self) -> bool {
        self.running.len() < self.max_jobs
    }

    /// Returns whether no job is running.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Spawns a worker process and sends it `job`.
    ///
    /// # Errors
    ///
    /// Fails if the job cannot be serialized or the process cannot be spawned.
    pub fn spawn(&mut self, tag: T, job: &impl Serialize) -> io::Result<()> {
        let job = serde_json::to_vec(job)?;
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(["worker", &std::process::id().to_string(), "--"])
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
        let mut child = command.spawn()?;
        let pid = child.id().ok_or(io::ErrorKind::NotFound)?;
        let pid = Pid::from_raw(pid.cast_signed());
        self.running.insert(pid);
        self.workers.spawn(async move {
            if let Some(mut stdin) = child.stdin.take() {
                // If the write fails, the worker has exited, and its exit status is reported below.
                let _ = stdin.write_all(&job).await;
            }
            let output = child
                .wait_with_output()
                .await
                .map_err(|error| error.to_string());
            let result = output.and_then(|output| {
                let stderr = String::from_utf8_lossy(&output.stderr);
                let message = format!(
                    "the worker process failed ({}): {}",
                    output.status,
                    stderr.trim()
                );
                serde_json::from_slice(&output.stdout).map_err(|_| message)
            });
            (pid, tag, result)
        });
        Ok(())
    }

    /// Waits for the next job to finish and returns its tag and result. Returns `None` if no job is
    /// running.
    pub async fn join_next(&mut self) -> Option<(T, Result<R, String>)> {
        let (pid, tag, result) = task_output(self.workers.join_next().await?)?;
        self.running.remove(&pid);
        Some((tag, result))
    }

    /// Sends SIGTERM to all workers and sets the pool's capacity to zero.
    pub fn shutdown(&mut self) {
        self.max_jobs = 0;
        for pid in &self.running {
            // Ignore errors, because the worker may have just exited.
            let _ = kill(*pid, Signal::SIGTERM);
        }
    }
}

/// Initializes this process as a worker that receives SIGTERM when its parent exits.
///
/// Returns a handle that holds a shared lock on `dir` until it is dropped.
///
/// # Errors
///
/// Fails if `dir` cannot be opened or the parent has already exited.
pub fn init_worker(parent_pid: i32, dir: &Path) -> io::Result<File> {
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
