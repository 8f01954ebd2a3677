//! The worker's side of the executor.

use std::fs::File;
use std::io;
use std::path::Path;
use std::time::Duration;

use nix::unistd::getppid;
use serde::{Deserialize, Serialize};

use super::{Executor, Reporter, Task};
use crate::error::FatalError;
use crate::os;
use crate::os::deadline;
use crate::os::terminal::Stream;
use crate::program::Settings;
use crate::program::environment::env_var;
use crate::program::fingerprint::installed;
use crate::program::sandbox_policy::prepare_process;
use crate::supervisor::cancellation::RunLimits;

/// The input of a worker process: a task, and the settings of the parent.
#[derive(Serialize, Deserialize)]
pub(super) struct Job<T> {
    pub(super) task: T,
    limits: RunLimits,
    pub(super) settings: Settings,
    /// The original text of `--seed`, so that reports print seeds in the same notation.
    given_seed: Option<String>,
}

impl<T> Job<T> {
    pub(super) fn new(task: T, limits: RunLimits, settings: &Settings) -> Self {
        let mut settings = settings.clone();
        settings.search_path = env_var("PATH", &settings);
        Self {
            task,
            limits,
            settings,
            given_seed: results::seed::cli_arg(),
        }
    }
}

/// A line of a worker's output.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub(super) enum WorkerMessage<T: Task> {
    /// A step with this time limit starts.
    Step(Duration),
    /// The programs of a run have opened these installed files.
    InstalledFiles(Vec<String>),
    Notice(T::Notice),
    Output(T::Output),
}

impl<T: Task> WorkerMessage<T> {
    fn send(&self) -> io::Result<()> {
        let line = results::json::to_line(self)? + "\n";
        Stream::Stdout.print_ci_commands(&line)
    }
}

/// Sends a notice to the batch of this worker.
pub(crate) fn send_notice<T: Task>(notice: T::Notice) {
    // This fails only if the parent has exited, which also ends this process.
    let _ = WorkerMessage::<T>::Notice(notice).send();
}

/// Acts as a worker of the process `parent_pid`: reads a job from stdin, executes its task, and
/// prints the result. After a signal, only a confined worker prints its partial result.
pub(crate) fn serve_task<T: Task>(
    parent_pid: i32,
    dir: &Path,
    reporter: impl Reporter + 'static,
) -> Result<(), FatalError> {
    let job: Job<T> = serde_json::from_slice(io::read_to_string(io::stdin())?.as_bytes())?;
    let mut settings = job.settings;
    // The workers of a confined worker share its confinement, and its limits.
    if settings.worker.is_some() {
        deadline::set_listener(|limit| {
            let _ = WorkerMessage::<T>::Step(limit).send();
        });
    }
    // The kernel kills a confined worker together with its parent.
    let is_confined = job.task.confinement().is_some();
    // The command of a confined worker holds the lock on its directory.
    let needs_lock = !is_confined && settings.worker.is_none();
    let _lock = needs_lock.then(|| share_lock(dir)).transpose()?;
    if !is_confined {
        follow_parent(parent_pid)?;
    }

    installed::set_listener(|paths| {
        let _ = WorkerMessage::<T>::InstalledFiles(paths).send();
    });
    if let Some(text) = &job.given_seed {
        results::seed::set_cli_arg(text);
    }
    if is_confined || settings.worker.is_none() {
        settings.hidden = job.task.hidden_paths(&settings);
    }
    settings.hidden.push(dir.to_owned());
    prepare_process(&settings)?;

    let mut executor = Executor::new(job.limits, None, reporter, &settings)?;
    let output = job.task.execute(dir, &mut executor);
    if !is_confined {
        executor.check_signal()?;
    }
    WorkerMessage::<T>::Output(output?).send()?;
    Ok(())
}

/// Returns a handle that holds a shared lock on `dir`.
fn share_lock(dir: &Path) -> io::Result<File> {
    let lock = File::open(dir)?;
    let _ = lock.lock_shared();
    Ok(lock)
}

/// Requests SIGTERM for when the parent exits.
fn follow_parent(parent_pid: i32) -> io::Result<()> {
    os::terminate_on_parent_death()?;
    if getppid().as_raw() != parent_pid {
        return Err(io::Error::other(
            "the parent process of this worker has exited",
        ));
    }
    Ok(())
}

/// Blocks until any workers that an earlier, killed `splitbrain` process left
/// behind have released their lock on `dir`.
pub(super) fn wait_for_earlier_workers(dir: &Path) -> io::Result<()> {
    // Ignore errors, because some file systems do not support locks.
    let _ = File::open(dir)?.lock();
    Ok(())
}
