//! Reruns of a recorded plan: exact replay, debugging, shrinking to a minimal failing plan, and
//! crash-point sweeps. A `runner` executes the plans that the rest of its module chooses.
//!
//! `replay` and `shrink` need one run at a time and keep its directory, so they run in this
//! process. `crash_points` needs many independent runs, so it uses workers. So does `seeds`, which
//! repeats a test command, and asks `timing` and `unexplored` about each failure.
//! `diagnosis` examines the new failures of a campaign.

pub mod crash_points;
pub(crate) mod debug;
pub(crate) mod diagnosis;
pub mod replay;
pub(crate) mod seeds;
pub mod shrink;
mod timing;
mod unexplored;

use std::path::Path;
use std::time::Duration;

use checker::Verdict;
use checker::report::CheckResult;
use engine::plan::Plan;
use results::VerdictDocument;
use results::run_dir::remove_tree;
use serde::{Deserialize, Serialize};
use workloads::Event;

use crate::driver::virtual_time::Probes;
use crate::error::FatalError;
use crate::program::{Program, program_argv};
use crate::run::{self, EventCallback, RunLocation, plan_file};
use crate::supervisor::ClockMode;
use crate::workers::{Executor, Task};

/// The limits of a search that reruns plans.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SearchLimits {
    pub(crate) max_runs: u32,
    /// The real time after which no more runs start.
    pub(crate) timeout: Duration,
}

/// The result of executing a plan.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Trial {
    verdict: Verdict,
    /// The one-line summary of the verdict.
    summary: String,
    checks: Vec<CheckResult>,
    /// Whether the run was free of signals, resource limits and errors of the harness.
    is_complete: bool,
}

/// A plan, and the program to execute it with.
///
/// As a task, it runs in virtual time and keeps no files.
#[derive(Serialize, Deserialize)]
pub(crate) struct Rerun {
    plan: Plan,
    program: Program,
}

impl Rerun {
    fn new(plan: Plan, program: &Program) -> Self {
        let program = program.clone();
        Self { plan, program }
    }

    /// Executes the plan in this process, and keeps the run. The progress line starts
    /// with `label`.
    fn record(
        mut self,
        location: &RunLocation,
        clock: ClockMode,
        label: &str,
        on_event: EventCallback<'_>,
        executor: &mut Executor,
        probes: &mut Probes,
    ) -> Result<VerdictDocument, FatalError> {
        let Self { plan, program } = &mut self;
        // Record the program that actually runs. If it is unchanged, keep the original command
        // line.
        let cwd = std::env::current_dir()?;
        let recorded = plan_file::program(plan);
        if recorded.to_absolute(&cwd, &executor.settings)
            != program.as_given().to_absolute(&cwd, &executor.settings)
        {
            plan.dir.clone_from(&program.cluster_dir);
            plan.bin = program_argv(program.as_given());
        }

        let mut progress = executor.reporter.progress(label);
        let mut on_event = |event: &Event| {
            on_event(event);
            progress.on_event(event);
        };
        let (verdict, _) = executor.block_on(async |stop, settings| {
            let planned = run::PlannedRun {
                plan,
                program,
                location,
                clock,
            };
            run::run_with_probes(planned, &mut on_event, stop, probes, settings).await
        })?;
        Ok(verdict)
    }
}

impl Task for Rerun {
    const KIND: &'static str = "rerun";
    type Notice = ();
    type Output = Trial;

    fn execute(self, dir: &Path, executor: &mut Executor) -> Result<Trial, FatalError> {
        let dir = dir.join(std::process::id().to_string());
        let location = RunLocation::Exact(dir.clone());
        let clock = ClockMode::Virtual;
        let Self { plan, program } = &self;
        let result = executor.block_on(async |stop, settings| {
            let probes = &mut Probes::for_trial();
            let planned = run::PlannedRun {
                plan,
                program,
                location: &location,
                clock,
            };
            run::run_with_probes(planned, &mut |_| {}, stop, probes, settings).await
        });
        remove_tree(&dir)?;

        let (verdict, _) = result?;
        Ok(Trial {
            is_complete: verdict.is_complete() && verdict.circumstances.error.is_none(),
            verdict: verdict.verdict,
            summary: verdict.summary,
            checks: verdict.checks,
        })
    }
}
