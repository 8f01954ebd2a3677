//! `splitbrain worker`: an internal command that executes one task of a batch.

use std::path::PathBuf;

use clap::Args;
use results::Exit;

use crate::campaign::{CalibrationTask, RunTask};
use crate::cli::FatalError;
use crate::cli::output::Output;
use crate::cli::suite::SuiteSelection;
use crate::grade::ItemRuns;
use crate::grade::class::ClassSubmission;
use crate::grade::worker::{GivenProgram, GradeTask, ShrinkTask, Subject};
use crate::rerun::Rerun;
use crate::rerun::replay::regression::RegressionTask;
use crate::run::RunRequest;
use crate::workers::{Task, serve_task};

/// Arguments for the hidden `splitbrain worker` command.
#[derive(Debug, Args)]
pub(crate) struct WorkerArgs {
    /// The ID of the process that runs the batch.
    parent_pid: i32,
    /// The type of the task on stdin.
    kind: String,
    /// The directory of the batch.
    dir: PathBuf,
}

/// Reads a task from stdin, executes it, and prints the result as JSON.
pub(crate) fn run(args: &WorkerArgs, output: &Output) -> Result<Exit, FatalError> {
    let serve = match args.kind.as_str() {
        CalibrationTask::KIND => serve_task::<CalibrationTask>,
        RunTask::KIND => serve_task::<RunTask>,
        GivenProgram::KIND => serve_task::<GradeTask<SuiteSelection, GivenProgram>>,
        ClassSubmission::KIND => serve_task::<GradeTask<SuiteSelection, ClassSubmission>>,
        ItemRuns::KIND => serve_task::<ItemRuns>,
        ShrinkTask::KIND => serve_task::<ShrinkTask>,
        RegressionTask::KIND => serve_task::<RegressionTask>,
        Rerun::KIND => serve_task::<Rerun>,
        RunRequest::KIND => serve_task::<RunRequest>,
        kind => return Err(FatalError::usage(format!("unknown kind of task `{kind}`"))),
    };
    serve(args.parent_pid, &args.dir, *output)?;
    Ok(Exit::Valid)
}
