//! The worker's side of the executor.

use std::fs::File;
use std::io;
use std::path::Path;
use std::time::Duration;

use nix::unistd::getppid;
use serde::{Deserialize, Serialize};

use super::confinement::Inheritance;
use super::{Executor, LimitFlags, Reporter, Task};
use crate::error::FatalError;
use crate::os;
use crate::os::deadline;
use crate::os::terminal::Stream;
use crate::program::environment::{self, RecordedVariables};
use crate::program::sandbox_policy::Trust;

/// The input of a worker process: a task, and the settings of the parent.
#[derive(Serialize, Deserialize)]
pub(super) struct Job<T> {
    pub(super) task: T,
    limits: LimitFlags,
    /// The original text of `--seed`, so that reports print seeds in the same notation.
    given_seed: Option<String>,
    /// The environment variables of a recorded run, if the parent has restored them.
    variables: Option<RecordedVariables>,
    /// Whether the parent repeats a run of `grade`.
    is_graded: bool,
    /// Present if the worker is confined.
    pub(super) inheritance: Option<Inheritance>,
}

impl<T> Job<T> {
    pub(super) fn new(task: T, limits: &LimitFlags) -> Self {
        Self {
            task,
            limits: limits.clone(),
            given_seed: results::seed::cli_arg(),
            variables: environment::restored_environment().cloned(),
            is_graded: Trust::current().is_graded(),
            inheritance: None,
        }
    }
}

/// A line of a worker's output.
#[derive(Serialize, Deserialize)]
#[serde(bound = "")]
pub(super) enum WorkerMessage<T: Task> {
    /// A step with this time limit starts.
    Step(Duration),
    Notice(T::Notice),
    Output(T::Output),
}

impl<T: Task> WorkerMessage<T> {
    fn send(&self) -> io::Result<()> {
        let line = serde_json::to_string(self)? + "\n";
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
    let is_confined = job.inheritance.is_some();
    let _lock = match job.inheritance {
        // The kernel kills a confined worker together with its parent.
        Some(inheritance) => {
            inheritance.install();
            deadline::set_listener(|limit| {
                let _ = WorkerMessage::<T>::Step(limit).send();
            });
            None
        }
        None => Some(follow_parent(parent_pid, dir)?),
    };

    if let Some(text) = &job.given_seed {
        results::seed::set_cli_arg(text);
    }
    if let Some(variables) = &job.variables {
        environment::restore_environment(variables);
    }
    Trust::of_run(job.is_graded).install();
    let mut hidden = vec![dir.to_owned()];
    hidden.extend(job.task.hidden_paths());
    job.limits.init_sandbox(&hidden)?;

    let mut executor = Executor::new(&job.limits, None, reporter)?;
    let output = job.task.execute(dir, &mut executor);
    if !is_confined {
        executor.check_signal()?;
    }
    WorkerMessage::<T>::Output(output?).send()?;
    Ok(())
}

/// Requests SIGTERM for when the parent exits. Returns a handle that holds a shared lock on `dir`.
fn follow_parent(parent_pid: i32, dir: &Path) -> io::Result<File> {
    let lock = File::open(dir)?;
    let _ = lock.lock_shared();
    os::terminate_on_parent_death()?;
    if getppid().as_raw() != parent_pid {
        return Err(io::Error::other(
            "the parent process of this worker has exited",
        ));
    }
    Ok(lock)
}

/// Blocks until any workers that an earlier, killed `splitbrain` process left
/// behind have released their lock on `dir`.
pub(super) fn wait_for_earlier_workers(dir: &Path) -> io::Result<()> {
    // Ignore errors, because some file systems do not support locks.
    let _ = File::open(dir)?.lock();
    Ok(())
}
