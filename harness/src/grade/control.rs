//! Checks the runtimes and the tests of an item that has failed, before that counts against the
//! program.

use checker::Verdict;
use results::document::{ItemCause, ItemResult};
use workloads::suite::{Item, ItemKind};

use super::{Grader, points};
use crate::prepare::{CourseTests, PrepareError, Runtime};

impl Grader<'_> {
    /// Returns `result`, unless the item could not have passed on this machine.
    pub(super) async fn confirm(&mut self, item: &Item, result: ItemResult) -> ItemResult {
        // A scenario has further programs, such as a judge.
        let has_responded =
            item.network_scenario().is_none() && result.runs.iter().any(|run| run.stats.ops.ok > 0);
        let is_settled =
            result.verdict == Verdict::Valid || result.cause == ItemCause::MachineFailed;
        if is_settled || has_responded || self.interrupted {
            return result;
        }

        match self.run_controls(item).await {
            Ok(()) => result,
            Err(error) => points::unprepared_result(item, &error),
        }
    }

    async fn run_controls(&mut self, item: &Item) -> Result<(), PrepareError> {
        self.pause_runs_ahead().await;
        if !self.has_started {
            for runtime in self.runtimes_of(item) {
                self.check_once(runtime).await?;
            }
        }

        if let Some(tests) = course_tests(item)
            && let Some(submission) = &self.request.programs_dir
        {
            Box::pin(self.test_control.check(&tests, submission, self.settings)).await?;
        }
        Ok(())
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

fn course_tests(item: &Item) -> Option<CourseTests<'_>> {
    let ItemKind::Run(run) = &item.kind else {
        return None;
    };
    let scenario = item.network_scenario()?;
    CourseTests::new(scenario, &scenario.layout(&run.options).ok()?)
}
