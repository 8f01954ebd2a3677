//! Runs plans that were recorded, for `replay` and `shrink`.

use std::path::Path;

use results::{Exit, VerdictDocument};
use tokio::runtime::Runtime;
use workloads::Event;

use super::Failure;
use super::interrupt::Interrupts;
use super::output::Output;
use super::progress::Progress;
use crate::plan::Plan;
use crate::run::{self, Clock, Place};
use crate::stop::Budget;
use crate::supervisor::Program;

/// Runs plans with one program, until a signal comes.
pub(super) struct Again<'a> {
    program: Program,
    clock: Clock,
    output: &'a Output,
    runtime: Runtime,
    interrupts: Interrupts,
}

impl<'a> Again<'a> {
    pub(super) fn new(
        program: Program,
        clock: Clock,
        budget: Budget,
        output: &'a Output,
    ) -> Result<Self, Failure> {
        let runtime = crate::cli::runtime()?;
        let interrupts = runtime.block_on(async { Interrupts::listen(budget) })?;
        Ok(Self {
            program,
            clock,
            output,
            runtime,
            interrupts,
        })
    }

    /// Runs a plan in this directory. What is said of it while it lasts begins with the label.
    pub(super) fn run(
        &mut self,
        plan: &Plan,
        place: &Path,
        label: &str,
        watcher: &mut dyn FnMut(&Event),
    ) -> Result<VerdictDocument, Failure> {
        let mut progress = Progress::new(self.output, label);
        let mut both = |event: &Event| {
            watcher(event);
            progress.take(event);
        };
        // The new run names the program that runs, in the recorded spelling if that is the same.
        let mut plan = plan.clone();
        let here = std::env::current_dir()?;
        let named = plan
            .bin
            .split_first()
            .map(|(bin, args)| Program::new(bin, args));
        if named.map(|named| named.anchored(&here)) != Some(self.program.anchored(&here)) {
            plan.bin = run::program_words(&self.program);
        }
        let place = Place::At(place.to_owned());
        let stops = &mut self.interrupts.stops;
        let running = run::run_plan(&plan, &self.program, &place, self.clock, &mut both, stops);
        Ok(self.runtime.block_on(running)?)
    }

    /// The exit code that a signal demands, if there was one.
    pub(super) fn signalled(&self) -> Option<Exit> {
        self.interrupts.exit()
    }
}
