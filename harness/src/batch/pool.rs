//! Worker processes: a job in JSON on stdin, its result in JSON on stdout.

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

/// The workers of a command, each with a tag `T` and a result `R`.
pub struct Pool<T, R> {
    dir: PathBuf,
    jobs: usize,
    workers: JoinSet<(Pid, T, Result<R, String>)>,
    running: BTreeSet<Pid>,
}

impl<T: Send + 'static, R: DeserializeOwned + Send + 'static> Pool<T, R> {
    /// A pool whose workers write below a directory; by default one for each processor. Waits for
    /// those that a killed command has left there.
    ///
    /// # Errors
    /// When the directory cannot be made.
    pub fn new(dir: &Path, jobs: Option<u16>) -> io::Result<Self> {
        fs::create_dir_all(dir)?;
        // Some file systems have no locks.
        let _ = File::open(dir)?.lock();
        let processors =
            std::thread::available_parallelism().map_or(1, |count| count.get().min(64));
        Ok(Self {
            dir: dir.to_owned(),
            jobs: jobs.map_or(processors, usize::from),
            workers: JoinSet::new(),
            running: BTreeSet::new(),
        })
    }

    /// Whether another job can begin.
    #[must_use]
    pub fn has_room(&self) -> bool {
        self.running.len() < self.jobs
    }

    /// Begins a job.
    ///
    /// # Errors
    /// When no process can be started.
    pub fn start(&mut self, tag: T, job: &impl Serialize) -> io::Result<()> {
        let job = serde_json::to_vec(job)?;
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(["worker", &std::process::id().to_string(), "--"])
            .arg(&self.dir);
        // Ctrl-C reaches only the command, which decides what it means.
        command
            .process_group(0)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let pid = child.id().ok_or(io::ErrorKind::NotFound)?;
        let pid = Pid::from_raw(pid.cast_signed());
        self.running.insert(pid);
        self.workers.spawn(async move {
            if let Some(mut stdin) = child.stdin.take() {
                // A worker that does not read has ended, which its status tells.
                let _ = stdin.write_all(&job).await;
            }
            let output = child
                .wait_with_output()
                .await
                .map_err(|error| error.to_string());
            let result = output.and_then(|output| {
                let said = String::from_utf8_lossy(&output.stderr);
                let why = format!(
                    "the worker process failed ({}): {}",
                    output.status,
                    said.trim()
                );
                serde_json::from_slice(&output.stdout).map_err(|_| why)
            });
            (pid, tag, result)
        });
        Ok(())
    }

    /// The next job that ends; none if none is running.
    pub async fn next(&mut self) -> Option<(T, Result<R, String>)> {
        let (pid, tag, result) = self.workers.join_next().await?.ok()?;
        self.running.remove(&pid);
        Some((tag, result))
    }

    /// Asks all workers to clean up and end, and takes no further job.
    pub fn stop(&mut self) {
        self.jobs = 0;
        for pid in &self.running {
            // It may have ended just now.
            let _ = kill(*pid, Signal::SIGTERM);
        }
    }
}

/// Makes this process a worker: it ends with its command, and holds the directory until then.
///
/// # Errors
/// When the command has ended already.
pub fn join_pool(command: i32, dir: &Path) -> io::Result<File> {
    let hold = File::open(dir)?;
    let _ = hold.lock_shared();
    crate::system::terminate_with_parent()?;
    match getppid().as_raw() == command {
        true => Ok(hold),
        false => Err(io::Error::other(
            "the parent process of this worker has exited",
        )),
    }
}
