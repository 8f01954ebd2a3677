//! Executes plans in worker processes, whose run directories are temporary.
//!
//! The parent executes no plan itself, because virtual time would tie it and all later workers to
//! one CPU.

use std::collections::BTreeMap;

use results::Exit;
use results::run_dir::remove_tree;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;
use workloads::Event;

use crate::batch::WorkerPool;
use crate::cli::CliError;
use crate::cli::commands::worker::{Job, Task};
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::interrupt::InterruptListener;
use crate::driver::cancellation::Cancellation;
use crate::explore::blame::Trial;
use crate::plan::Plan;
use crate::run::{self, ClockMode, RunLocation};
use crate::supervisor::Program;
use crate::supervisor::sandbox_policy::{restore_environment, restored_environment};

/// A worker's task to execute one plan.
#[derive(Serialize, Deserialize)]
pub(crate) struct TrialTask {
    program: Program,
    plan: Plan,
    /// The environment variables of the recorded run, if the parent has restored them.
    variables: Option<BTreeMap<String, String>>,
}

impl TrialTask {
    /// Executes the plan in this process.
    pub(crate) async fn run(&self, job: &Job, stop: &mut Cancellation) -> Result<Trial, CliError> {
        self.variables.iter().for_each(restore_environment);
        let plan = self.plan.clone();
        let (mut send_times_ns, mut end_ns) = (Vec::new(), 0);
        let mut on_event = |event: &Event| {
            end_ns = event.time_ns();
            // The first event of a message is its sending.
            if let Event::Message(message) = event
                && message.id >= send_times_ns.len() as u64
            {
                send_times_ns.resize(message.id as usize + 1, end_ns);
            }
        };
        let (program, location) = (&self.program, RunLocation::Exact(job.dir.clone()));
        let (verdict, milestones) =
            run::run_with_milestones(&plan, program, &location, job.clock, &mut on_event, stop)
                .await?;
        Ok(Trial {
            is_complete: verdict.is_complete() && verdict.error.is_none(),
            checks: verdict.checks,
            journal_hash: verdict.journal_hash,
            milestones,
            send_times_ns,
            end_ns,
        })
    }
}

/// A pool of workers that execute plans with one program.
pub(super) struct TrialPool {
    program: Program,
    limits: LimitFlags,
    pub(super) interrupts: InterruptListener,
    workers: WorkerPool<usize, Trial>,
    scratch: TempDir,
}

impl TrialPool {
    /// Creates a pool and installs the signal handlers. Must be called within a Tokio runtime.
    pub(super) fn new(
        program: Program,
        limits: &LimitFlags,
        jobs: Option<u16>,
    ) -> Result<Self, CliError> {
        let scratch = tempfile::tempdir()?;
        Ok(Self {
            program,
            limits: limits.clone(),
            interrupts: InterruptListener::install(limits.to_run_limits())?,
            workers: WorkerPool::new(scratch.path(), jobs)?,
            scratch,
        })
    }

    /// Executes `plans` and returns their results in the same order. Returns `None` after a signal.
    pub(super) async fn run_all(&mut self, plans: &[Plan]) -> Result<Option<Vec<Trial>>, CliError> {
        let (mut waiting, mut results) = (plans.iter().enumerate(), BTreeMap::new());
        loop {
            while self.workers.has_capacity()
                && let Some((index, plan)) = waiting.next()
            {
                self.workers.spawn(index, &self.job(index, plan))?;
            }
            let Some((index, result)) = self.interrupts.wait_for_job(&mut self.workers).await
            else {
                break;
            };
            remove_tree(&self.scratch.path().join(index.to_string()))?;
            results.insert(index, result);
        }
        if self.interrupts.exit_code().is_some() {
            return Ok(None);
        }
        let trials: Result<_, String> = results.into_values().collect();
        trials
            .map(Some)
            .map_err(|error| CliError::new(Exit::Internal, error))
    }

    fn job(&self, index: usize, plan: &Plan) -> Job {
        let task = TrialTask {
            program: self.program.clone(),
            plan: plan.clone(),
            variables: restored_environment().cloned(),
        };
        Job {
            dir: self.scratch.path().join(index.to_string()),
            seed: plan.seed,
            given_seed: None,
            clock: ClockMode::Virtual,
            limits: self.limits.clone(),
            task: Task::Trial(Box::new(task)),
        }
    }
}
