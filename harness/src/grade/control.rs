//! Checks the runtimes of an item that has failed, before that counts against the program.

use checker::Verdict;
use results::document::{ItemCause, ItemResult};
use workloads::suite::Item;

use super::{Grader, points};
use crate::prepare::{PrepareError, Runtime};

impl Grader<'_> {
    /// Returns `result`, unless the item could not have passed on this machine.
    pub(super) async fn confirm(&mut self, item: &Item, result: ItemResult) -> ItemResult {
        // A scenario has further programs, such as a judge.
        let has_responded =
            item.network_scenario().is_none() && result.runs.iter().any(|run| run.stats.ops.ok > 0);
        let is_settled =
            result.verdict == Verdict::Valid || result.cause == ItemCause::MachineFailed;
        if is_settled || has_responded || self.has_started || self.interrupted {
            return result;
        }

        for runtime in self.runtimes_of(item) {
            if let Err(error) = self.check_once(runtime).await {
                return points::unprepared_result(item, &error);
            }
        }
        result
    }

    async fn check_once(&mut self, runtime: Runtime) -> Result<(), PrepareError> {
        if let Some((_, result)) = self.controls.iter().find(|(known, _)| *known == runtime) {
            return result.clone();
        }
        let result = Box::pin(runtime.check(self.request.clock, self.settings)).await;
        self.controls.push((runtime, result.clone()));
        result
    }

    fn runtimes_of(&self, item: &Item) -> Vec<Runtime> {
        let Some(program) = self.request.program_for(item) else {
            return Vec::new();
        };
        let mut runtimes = Runtime::of_program(&program, self.settings);
        if let Some(scenario) = item.network_scenario() {
            let commands = scenario.commands(program.has_bin());
            runtimes.extend(commands.filter_map(|words| Runtime::from_command(&words[0])));
        }
        if let Some(dir) = &program.cluster_dir {
            runtimes.extend(Runtime::of_project(dir));
        }
        runtimes
    }
}
