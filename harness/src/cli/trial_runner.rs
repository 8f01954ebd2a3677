//! Re-runs recorded plans, for `replay` and `shrink`.

use std::path::Path;

use results::{Exit, VerdictDocument};
use tokio::runtime::Runtime;
use workloads::Event;

use super::CliError;
use super::interrupt::InterruptListener;
use super::output::Output;
use super::output::progress::Progress;
use crate::driver::cancellation::RunLimits;
use crate::plan::Plan;
use crate::run::{self, ClockMode, RunLocation};
use crate::supervisor::{Program, program_argv};

/// A runner that executes plans against one program and stops a run when a signal arrives.
pub(crate) struct TrialRunner<'a> {
    program: Program,
    clock: ClockMode,
    output: &'a Output,
    runtime: Runtime,
    interrupts: InterruptListener,
}

impl<'a> TrialRunner<'a> {
    /// Creates a runner with its own Tokio runtime and installs the signal handlers.
    pub(crate) fn new(
        program: Program,
        clock: ClockMode,
        limits: RunLimits,
        output: &'a Output,
    ) -> Result<Self, CliError> {
        let runtime = crate::cli::build_runtime()?;
        let interrupts = runtime.block_on(async { InterruptListener::install(limits) })?;
        Ok(Self {
            program,
            clock,
            output,
            runtime,
            interrupts,
        })
    }

    /// Runs `plan`, writes the results to `dir` and passes each event to `on_event`. The progress
    /// line starts with `label`.
    pub(crate) fn run(
        &mut self,
        plan: &Plan,
        dir: &Path,
        label: &str,
        on_event: &mut dyn FnMut(&Event),
    ) -> Result<VerdictDocument, CliError> {
        let mut progress = Progress::new(self.output, label);
        let mut dispatch = |event: &Event| {
            on_event(event);
            progress.on_event(event);
        };
        // Record the program that actually runs. If it is unchanged, keep the original command
        // line.
        let mut plan = plan.clone();
        let cwd = std::env::current_dir()?;
        let recorded = plan
            .bin
            .split_first()
            .map(|(bin, args)| Program::new(bin, args));
        let recorded = recorded
            .unwrap_or_default()
            .with_cluster_dir(plan.dir.clone());
        if recorded.to_absolute(&cwd) != self.program.as_given().to_absolute(&cwd) {
            plan.dir.clone_from(&self.program.cluster_dir);
            plan.bin = program_argv(self.program.as_given());
        }
        let location = RunLocation::Exact(dir.to_owned());
        let cancellation = &mut self.interrupts.cancellation;
        let running = run::run_plan(
            &plan,
            &self.program,
            &location,
            self.clock,
            &mut dispatch,
            cancellation,
        );
        Ok(self.runtime.block_on(running)?)
    }

    /// Returns the exit code for the last signal received, if any.
    pub(crate) fn signal_exit_code(&self) -> Option<Exit> {
        self.interrupts.exit_code()
    }
}
