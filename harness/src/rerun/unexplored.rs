//! Finds the tests that fail under `--explore`, and also without it.

use std::collections::BTreeSet;
use std::path::Path;

use checker::report::{Anomaly, CheckResult, Control};
use results::{RunDir, VerdictDocument};

use super::Rerun;
use crate::error::FatalError;
use crate::program::sandbox_policy::ScratchDir;
use crate::run::RunRequest;
use crate::workers::{Executor, Task};

/// The results of the control runs of one command.
///
/// A seed also decides the program's random numbers. Each test is therefore repeated with the
/// first seed that has made it fail, and a run is repeated only if it has a new failure.
#[derive(Default)]
pub(super) struct Controls {
    /// The labels of the anomalies that have had a control run.
    examined: BTreeSet<String>,
    /// The labels of the anomalies of the control runs.
    failing: BTreeSet<String>,
}

impl Controls {
    /// Marks those failures of `run` that need no exploration. Takes up to one rerun.
    pub(super) fn mark(
        &mut self,
        request: &RunRequest,
        run: &mut VerdictDocument,
        executor: &mut Executor,
    ) -> Result<(), FatalError> {
        // A failed build starts nothing, so there is nothing to explore.
        let has_started = run.nodes.iter().any(|node| node.starts > 0);
        if request.options.explore.is_none() || !run.is_complete() || !has_started {
            return Ok(());
        }

        let failures = labels(&run.checks);
        if !failures.is_subset(&self.examined) {
            let plan = request.to_plan()?.with_fair_schedule();
            let rerun = Rerun::new(plan, &request.program);
            let trial = rerun.execute(ScratchDir::create(&executor.settings)?.path(), executor)?;
            if trial.is_complete {
                self.failing.extend(labels(&trial.checks));
            }
            self.examined.extend(failures.iter().cloned());
        }

        if !failures.is_disjoint(&self.failing) {
            for check in &mut run.checks {
                self.annotate(check);
            }
            run.conclude();
            RunDir::open(Path::new(&run.run_dir))?.write_verdict(run)?;
        }
        Ok(())
    }

    fn annotate(&self, check: &mut CheckResult) {
        for index in 0..check.anomalies.len() {
            let anomaly = &mut check.anomalies[index];
            // With this seed, a test that needs a stall has passed without one.
            if anomaly.control.is_none() && self.failing.contains(anomaly.label()) {
                anomaly.control = Some(Control::FailsUnexplored);
                check.add_note(index, "It also fails without --explore.");
            }
        }
    }
}

fn labels(checks: &[CheckResult]) -> BTreeSet<String> {
    let anomalies = checks.iter().flat_map(|check| &check.anomalies);
    anomalies.map(Anomaly::label).map(str::to_owned).collect()
}
