//! `splitbrain worker`: an internal command that executes one run or grades one submission.

use std::path::{Path, PathBuf};

use checker::Verdict;
use results::campaign::RunRecord;
use results::outcome::CommandOutcome;
use results::quote::escape_and_truncate_end;
use results::run_dir::{
    SCENARIO_FILE, VERDICT_FILE, WORKLOAD_FILE, read_json, remove_tree, write_json,
};
use results::{Exit, VerdictDocument};
use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::random::Seed;

use super::blame::trials::TrialTask;
use super::grade::submission::GradeTask;
use crate::batch::init_worker;
use crate::cli::CliError;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::driver::cancellation::Cancellation;
use crate::run::report::save_html;
use crate::run::{self, CalibrationError, ClockMode, RunLocation, RunRequest, test_command};
use crate::supervisor::Program;
use crate::supervisor::sandbox_policy::start_grading_submissions;

/// The input of a worker process.
#[derive(Serialize, Deserialize)]
pub(crate) struct Job {
    /// The output directory.
    pub(crate) dir: PathBuf,
    pub(crate) seed: Seed,
    /// The original text of `--seed`, so that reports print the seed in the notation that the user
    /// typed.
    pub(crate) given_seed: Option<String>,
    pub(crate) clock: ClockMode,
    pub(crate) limits: LimitFlags,
    pub(crate) task: Task,
}

/// The work that a job performs.
#[derive(Serialize, Deserialize)]
pub(crate) enum Task {
    /// A campaign run. The result is a [`RunRecord`] that holds only the outcome. The parent
    /// process fills in the fields that identify the run.
    Run(Box<RunTask>),
    /// The calibration of a program. The result is an `Option<Timing>`.
    Calibrate(Box<RunTask>),
    /// The grading of a submission. The result is a `GradeDocument`.
    Grade(Box<GradeTask>),
    /// A plan that `blame` tries. The result is a `Trial`.
    Trial(Box<TrialTask>),
}

/// The parameters of one campaign run.
#[derive(Serialize, Deserialize)]
pub(crate) struct RunTask {
    pub(crate) program: Program,
    pub(crate) options: RunOptions,
    /// Whether the run is expected to fail. Expected failures are not rerun or shrunk.
    pub(crate) must_fail: bool,
    /// Whether to shrink the run if it fails.
    pub(crate) shrinks: bool,
}

/// Reads a job from stdin, executes it, and prints the result as JSON. `dir` is the results
/// directory of the parent command.
pub(crate) fn run(parent_pid: i32, dir: &Path, output: &Output) -> Result<Exit, CliError> {
    let _lock = init_worker(parent_pid, dir)?;
    let job: Job = serde_json::from_reader(std::io::stdin().lock())?;
    if let Some(text) = &job.given_seed {
        results::seed::set_cli_arg(text);
    }
    let (runtime, mut to_shrink) = (crate::cli::build_runtime()?, None);
    let mut hidden = vec![dir.to_owned()];
    if let Task::Grade(task) = &job.task {
        hidden.extend(task.hidden.iter().map(PathBuf::from));
        start_grading_submissions();
    }
    job.limits.init_sandbox(&hidden)?;
    let mut interrupts =
        runtime.block_on(async { InterruptListener::install(job.limits.to_run_limits()) })?;
    let result = match &job.task {
        Task::Grade(task) => {
            serde_json::to_string(&runtime.block_on(task.run(&job, &mut interrupts.cancellation))?)?
        }
        Task::Calibrate(task) => {
            let (options, stop) = (task.options.clone(), &mut interrupts.cancellation);
            let timing = runtime.block_on(run::calibrate(&task.program, &options, job.clock, stop));
            let to_cli_error =
                |error: CalibrationError| CliError::new(Exit::Internal, error.to_string());
            serde_json::to_string(&timing.map_err(to_cli_error)?)?
        }
        Task::Trial(task) => {
            serde_json::to_string(&runtime.block_on(task.run(&job, &mut interrupts.cancellation))?)?
        }
        Task::Run(task) => {
            let record = runtime.block_on(job.run(task, &mut interrupts.cancellation))?;
            let should_shrink = task.shrinks
                && !task.must_fail
                && record.verdict == Verdict::Invalid
                && !record.flaky;
            to_shrink = should_shrink.then_some(&task.program);
            serde_json::to_string(&record)?
        }
    };
    // A run that cannot be shrunk, such as one in real time, is kept unchanged.
    let try_shrink =
        |program| super::shrink::run_quietly(&job.dir, program, &job.limits, output).ok();
    match interrupts
        .exit_code()
        .or_else(|| to_shrink.and_then(try_shrink))
    {
        Some(stopped @ (Exit::Interrupted | Exit::Terminated)) => Ok(stopped),
        _ => output.print(&result).map(|()| Exit::Valid),
    }
}

impl Job {
    /// Executes a campaign run. An unexpected failure is rerun once to detect flakiness. A passing
    /// run keeps only its verdict and workload file.
    async fn run(
        &self,
        task: &RunTask,
        cancellation: &mut Cancellation,
    ) -> Result<RunRecord, CliError> {
        let mut run = self.run_or_reuse(&self.dir, task, cancellation).await?;
        let mut flaky = false;
        if run.verdict == Verdict::Invalid && !task.must_fail && !run.interrupted {
            let rerun_dir = self.dir.with_extension("again");
            flaky = self
                .run_or_reuse(&rerun_dir, task, cancellation)
                .await?
                .verdict
                != Verdict::Invalid;
            remove_tree(&rerun_dir)?;
        }
        let is_valid = run.verdict == Verdict::Valid;
        if is_valid {
            run.replay = test_command(&task.program, self.seed, &task.options, &self.dir);
            write_json(&self.dir.join(VERDICT_FILE), &run)?;
            let files = self.dir.read_dir()?.flatten().map(|entry| entry.path());
            files
                .filter(|file| {
                    ![VERDICT_FILE, WORKLOAD_FILE, SCENARIO_FILE]
                        .iter()
                        .any(|name| file.ends_with(name))
                })
                .try_for_each(|file| remove_tree(&file))?;
        } else if !task.must_fail {
            // Best effort: `splitbrain report` can regenerate the HTML report.
            let _ = save_html(&CommandOutcome::from_run(&run));
        }
        Ok(RunRecord {
            verdict: run.verdict,
            flaky,
            cause: run.cause().to_owned(),
            summary: if is_valid {
                String::new()
            } else {
                escape_and_truncate_end(&run.summary, 400)
            },
            anomalies: (run.anomalies_by_kind().into_iter())
                .map(|(kind, summary)| (kind.to_owned(), escape_and_truncate_end(summary, 400)))
                .collect(),
            wall_ms: (run.stats.wall_s * 1e3) as u64,
            journal_hash: if run.replayable {
                run.journal_hash
            } else {
                String::new()
            },
            ..RunRecord::default()
        })
    }

    /// Executes the run in `dir`, or reuses the verdict of a run that finished there before the
    /// campaign was killed.
    async fn run_or_reuse(
        &self,
        dir: &Path,
        task: &RunTask,
        cancellation: &mut Cancellation,
    ) -> Result<VerdictDocument, CliError> {
        if let Ok(
            finished @ VerdictDocument {
                interrupted: false,
                error: None,
                ..
            },
        ) = read_json(&dir.join(VERDICT_FILE))
        {
            return Ok(finished);
        }
        remove_tree(dir)?;
        let request = RunRequest {
            program: task.program.clone(),
            seed: self.seed,
            options: task.options.clone(),
            clock: self.clock,
            location: RunLocation::Exact(dir.to_owned()),
            verify: false,
        };
        Ok(run::run(&request, &mut |_| {}, cancellation).await?)
    }
}
