//! Runs a program once to measure its heartbeat interval and election timeout.

use workloads::RunOptions;
use workloads::campaign::{Calibrator, Timing};
use workloads::random::Seed;

use super::{ClockMode, RunLocation, RunRequest, run};
use crate::driver::cancellation::Cancellation;
use crate::supervisor::Program;

/// Returns the timing of `program` under the workload of `options`. The result does not depend on
/// the user's seed.
///
/// Returns `None` if the nodes show no leader, or the run fails to start. That includes real time,
/// in which the run would take a minute.
pub async fn calibrate(
    program: &Program,
    options: &RunOptions,
    clock: ClockMode,
    stop: &mut Cancellation,
) -> Option<Timing> {
    let scratch = tempfile::tempdir()
        .ok()
        .filter(|_| clock != ClockMode::Real)?;
    let request = RunRequest {
        program: program.clone(),
        seed: Seed(0),
        options: Calibrator::run_options(options),
        clock: ClockMode::Virtual,
        location: RunLocation::Exact(scratch.path().join("run")),
        verify: false,
    };
    let mut calibrator = Calibrator::default();
    run(&request, &mut |event| calibrator.on_event(event), stop)
        .await
        .ok()?;
    calibrator.finish()
}
