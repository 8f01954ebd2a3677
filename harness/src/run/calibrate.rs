//! Runs a program to measure its timing, or to find the events at which faults can be aimed.

use std::collections::BTreeMap;
use std::path::Path;

use results::VerdictDocument;
use results::run_dir::NODES_DIR;
use results::run_dir::walk_tree;
use workloads::campaign::{Calibrator, Profile, Timing};
use workloads::event::{Event, NodeEventKind};
use workloads::random::Seed;
use workloads::{RunOptions, resolve_scenario};

use super::{PlannedRun, RunError, RunLocation, RunRequest, run, run_with_probes};
use crate::driver::virtual_time::Probes;
use crate::program::sandbox_policy::ScratchDir;
use crate::program::{Program, Settings};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::Cancellation;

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
    settings: &Settings,
) -> Result<Option<Timing>, CalibrationError> {
    if clock == ClockMode::Real {
        return Ok(None);
    }

    let scratch = ScratchDir::create(settings).map_err(RunError::Nodes)?;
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
            scenario_file: None,
            harmless_refusals: Vec::new(),
        };

        let mut calibrator = Calibrator::default();
        let verdict = match run(
            &request,
            &mut |event| calibrator.on_event(event),
            stop,
            settings,
        )
        .await
        {
            Err(RunError::Clock(_)) if clock == ClockMode::Auto => break,
            // The workload does not support these options.
            Err(RunError::Plan(_)) => break,
            result => result?,
        };

        let is_complete = verdict.is_complete();
        check_harness(&verdict)?;

        let timing = calibrator.finish();
        if timing.is_some() || !is_complete {
            return Ok(timing);
        }
    }
    Ok(None)
}

/// Executes a run in virtual time, and also returns the profile of its programs. To watch
/// events, a run simulates disks, so that its syncs take time.
pub(crate) async fn profile(
    request: &RunRequest,
    watches_events: bool,
    stop: &mut Cancellation,
    settings: &Settings,
) -> Result<(VerdictDocument, Profile), CalibrationError> {
    let mut plan = request.to_plan()?;
    if watches_events {
        plan.watch_events();
    }

    let mut probes = Probes::default();
    let mut has_named_leader = false;
    let mut first_success_ns = None;
    let mut on_event = |event: &Event| match event {
        Event::Node(node) => has_named_leader |= matches!(node.kind, NodeEventKind::Leader),
        Event::Complete(op) if op.is_ok() => {
            first_success_ns.get_or_insert(event.time_ns());
        }
        _ => {}
    };
    let planned = PlannedRun {
        plan: &plan,
        program: &request.program,
        location: &request.location,
        clock: request.clock,
    };
    let (verdict, milestones) =
        run_with_probes(planned, &mut on_event, stop, &mut probes, settings).await?;
    let duration_s = verdict.stats.virtual_s.unwrap_or_default().max(1.0);
    check_harness(&verdict)?;

    let start_ns = milestones.main_phase_ns.unwrap_or_default();
    let work_ns = milestones
        .work_end_ns
        .unwrap_or_default()
        .saturating_sub(start_ns);
    let node_dir = Path::new(&verdict.run_dir)
        .join(NODES_DIR)
        .join(&plan.layout.ids[0]);
    let mut profile = Profile {
        // Servers without clients work for as long as the run lasts.
        work_s: if work_ns == 0 {
            plan.options.time_limit
        } else {
            work_ns as f64 / 1e9
        },
        fast_work_s: None,
        warm_up_s: first_success_ns
            .map_or(0.0, |time_ns| time_ns.saturating_sub(start_ns) as f64 / 1e9),
        packets: milestones.packets.try_into().unwrap_or(u32::MAX),
        writes_files: has_data(&node_dir),
        event_counts: BTreeMap::new(),
        timeouts_s: probes.timeouts_s,
        time_slices_per_s: probes.time_slices as f64 / duration_s,
        has_named_leader,
        clock_loop: probes.clock_loop,
        refusals: probes.refusals,
    };
    profile.set_events(&milestones.event_counts);
    Ok((verdict, profile))
}

fn has_data(dir: &Path) -> bool {
    walk_tree(dir)
        .into_iter()
        .filter_map(|entry| entry.ok()?.metadata().ok())
        .any(|file| file.is_file() && file.len() > 0)
}

fn check_harness(verdict: &VerdictDocument) -> Result<(), CalibrationError> {
    match &verdict.circumstances.error {
        Some(error) => Err(CalibrationError::Incomplete(error.clone())),
        None if verdict.has_machine_failed() => {
            Err(CalibrationError::Incomplete(verdict.summary.clone()))
        }
        None => Ok(()),
    }
}
