//! Runs a program to measure its heartbeat interval and election timeout.

use workloads::RunOptions;
use workloads::campaign::{Calibrator, Timing};
use workloads::random::Seed;
use workloads::resolve_scenario;

use super::{ClockMode, RunError, RunLocation, RunRequest, run};
use crate::driver::cancellation::Cancellation;
use crate::program::Program;

/// The cluster sizes that are tried, in order. A measurement needs a leader with two followers,
/// which a cluster of three lacks while it has removed a member.
const NODE_COUNTS: [usize; 2] = [MIN_NODE_COUNT, 5];
const MIN_NODE_COUNT: usize = 3;

/// A failure of the harness or the machine during a calibration run.
#[derive(Debug, thiserror::Error)]
pub enum CalibrationError {
    /// The run could not start.
    #[error("cannot start the calibration run: {0}")]
    Start(#[from] RunError),
    /// The run started, but the harness could not complete it.
    #[error("cannot complete the calibration run: {0}")]
    Incomplete(String),
}

/// Returns the timing of `program` under the workload of `options`. The result does not depend on
/// the user's seed.
///
/// Returns `None` if the nodes show no leader or the workload rejects the calibration's options.
/// Also returns `None` in real time, in which the run would take a minute.
///
/// # Errors
///
/// Fails if the harness cannot execute the run. A program that fails its checks is not an error.
pub async fn calibrate(
    program: &Program,
    options: &RunOptions,
    clock: ClockMode,
    stop: &mut Cancellation,
) -> Result<Option<Timing>, CalibrationError> {
    if clock == ClockMode::Real {
        return Ok(None);
    }

    let scratch = tempfile::tempdir().map_err(RunError::Nodes)?;
    let scenario = resolve_scenario(options).map_err(RunError::Workload)?;
    // A scenario may work only with its own number of nodes.
    let node_counts: &[usize] = if scenario.has_network() {
        &[options.node_count]
    } else {
        &NODE_COUNTS
    };

    for &node_count in node_counts {
        if node_count < MIN_NODE_COUNT {
            continue;
        }

        let request = RunRequest {
            program: program.clone(),
            seed: Seed(0),
            options: RunOptions {
                node_count,
                ..Calibrator::run_options(options)
            },
            clock: ClockMode::Virtual,
            location: RunLocation::Exact(scratch.path().join(node_count.to_string())),
            verify: false,
        };

        let mut calibrator = Calibrator::default();
        let verdict = match run(&request, &mut |event| calibrator.on_event(event), stop).await {
            Err(RunError::Clock(_)) if clock == ClockMode::Auto => break,
            // The workload does not support these options.
            Err(RunError::Plan(_)) => break,
            result => result?,
        };

        let is_complete = verdict.is_complete();
        if let Some(error) = verdict.error {
            return Err(CalibrationError::Incomplete(error));
        }
        if verdict.machine_failed {
            return Err(CalibrationError::Incomplete(verdict.summary));
        }

        let timing = calibrator.finish();
        if timing.is_some() || !is_complete {
            return Ok(timing);
        }
    }
    Ok(None)
}
