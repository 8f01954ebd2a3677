//! The subject of a single `grade`.

use serde::{Deserialize, Serialize};
use workloads::suite::Suite;

use super::{GradeTask, Prepared, Subject};
use crate::batch::grade::SuiteSource;
use crate::driver::cancellation::RunLimits;
use crate::prepare::{PrepareError, prepare_program};

/// The programs that `--bin` and `--dir` name. All of their results are kept.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GivenProgram;

impl Subject for GivenProgram {
    const KIND: &'static str = "program";

    async fn prepare<S: SuiteSource>(
        task: &GradeTask<S, Self>,
        suite: &Suite,
        limits: RunLimits,
    ) -> Result<Prepared, PrepareError> {
        let mut target = task.target.clone();
        let mut request = task.request(suite, &target)?;
        if request.needs_item_programs(&target.build) {
            request.prepare_given(&target.build, limits).await?;
        } else if let Some(given) = target.program.take() {
            target.program = Some(prepare_program(given, &suite.name, &target.build).await?);
            request = task.request(suite, &target)?;
        }
        Ok(Prepared {
            request,
            workspace: None,
        })
    }
}
