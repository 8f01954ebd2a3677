//! Runs a kept plan as a regression test.

use std::path::{Path, PathBuf};

use engine::plan::Plan;
use results::VerdictDocument;
use serde::{Deserialize, Serialize};

use super::NearbySchedules;
use super::runner::Replayer;
use crate::error::FatalError;
use crate::program::Program;
use crate::supervisor::ClockMode;
use crate::workers::{Executor, Task};

/// A plan, and the fields of its [`Replayer`].
#[derive(Serialize, Deserialize)]
pub(crate) struct RegressionTask {
    pub(crate) plan: Plan,
    pub(crate) program: Program,
    pub(crate) clock: ClockMode,
    pub(crate) out: Option<PathBuf>,
    pub(crate) max_runs: u32,
}

impl Task for RegressionTask {
    const KIND: &'static str = "regression";
    type Notice = ();
    type Output = (VerdictDocument, NearbySchedules);

    fn execute(self, _: &Path, executor: &mut Executor) -> Result<Self::Output, FatalError> {
        let replayer = Replayer {
            program: &self.program,
            clock: self.clock,
            out: self.out,
            max_runs: self.max_runs,
            capture: None,
            executor,
        };
        replayer.replay_plan(&self.plan)
    }
}
