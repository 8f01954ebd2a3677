//! Executes a single run: generates the plan, drives the nodes, records events, checks the history
//! and writes the verdict.
//!
//! - `clock`: selects virtual or real time.
//! - `recorder`, `document`, [`environment`], [`report`]: write the files of a run.
//! - `command`: the shell commands that reproduce a run.
//! - `recorded_run`, `event_reader`, `recheck`: open and recheck a stored run.
//! - `auth_tag`: a keyed hash that shows that the current user has run a program
//!   before.
//! - `verify`: checks determinism with a second run.
//! - `journal_diff`, `diff_summary`, `describe`: compare journals and format their lines.
//! - [`cluster`], [`transcript`]: scenarios and transcripts, which have their own event loops.

mod auth_tag;
mod clock;
pub mod cluster;
mod command;
pub(crate) mod custom_model;
pub(crate) mod describe;
pub(crate) mod diff_summary;
mod document;
pub mod environment;
mod event_reader;
mod journal_diff;
mod recheck;
pub mod recorded_run;
mod recorder;
pub mod report;
pub mod transcript;
mod verify;

use std::path::PathBuf;
use std::time::Instant;

use checker::Verdict;
use results::run_dir::{NODES_DIR, RunDirError, WORKLOAD_FILE};
use results::{RunDir, VerdictDocument};
use workloads::checks::RunReport;
use workloads::random::Seed;
use workloads::{Event, RunOptions, Workload, resolve_workload};

use crate::driver::cancellation::Cancellation;
use crate::driver::{StopHandle, WorkDirs, in_process, real_time, virtual_time};
use crate::engine::{EngineOutcome, HostLimits};
use crate::plan::{Plan, PlanError};
use crate::supervisor::{Program, StopReason, program_argv};

pub use clock::ClockMode;
use clock::{Reproducibility, SelectedClock, select_clock};
pub use command::{grade_command, replay_command, rerun_command, test_command};
pub use describe::DescribedLine;
pub(crate) use document::{base_verdict, build_stats, save_verdict};
pub use journal_diff::{Comparison, Divergence, compare_journals};
pub use recheck::recheck;
use recorder::RunRecorder;
pub(crate) use recorder::{RecordingSummary, write_operation};
pub use verify::REPLAY_CHECK_NAME;

/// The parameters of a run.
#[derive(Debug, Clone)]
pub struct RunRequest {
    /// The program that every node runs.
    pub program: Program,
    /// The seed from which the plan is generated.
    pub seed: Seed,
    /// The workload, fault and network options.
    pub options: RunOptions,
    /// The requested clock.
    pub clock: ClockMode,
    /// The location of the run directory.
    pub location: RunLocation,
    /// Whether to execute the run twice to verify that it is deterministic (virtual time only).
    pub verify: bool,
}

/// The location at which a run directory is created.
#[derive(Debug, Clone)]
pub enum RunLocation {
    /// A new directory `<root>/<workload>/<time>-<seed>` under this root.
    UnderRoot(PathBuf),
    /// Exactly this path.
    Exact(PathBuf),
}

/// A callback that receives every event during a run.
pub type EventCallback<'a> = &'a mut dyn FnMut(&Event);

/// An error that prevents a run from producing a verdict.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The workload is unknown or misconfigured.
    #[error("{0}")]
    Workload(String),
    /// No valid plan can be generated from the options.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// The run directory cannot be created or written.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// Virtual time was requested but is not available on this machine.
    #[error("{0}")]
    Clock(vtime::Error),
    /// The node directories cannot be created.
    #[error("cannot create the node directories: {0}")]
    Nodes(#[from] std::io::Error),
}

/// Runs the program as real processes and checks the history. If the run stops early, the partial
/// history is still saved and checked.
///
/// # Errors
///
/// Fails only if the run cannot start. Later failures are reported in the verdict document.
pub async fn run(
    request: &RunRequest,
    watcher: EventCallback<'_>,
    stop: &mut Cancellation,
) -> Result<VerdictDocument, RunError> {
    resolve_workload(&request.options)
        .and_then(|workload| workload.validate_check_names(&request.options.without))
        .map_err(RunError::Workload)?;
    let bin = program_argv(request.program.as_given());
    let plan = Plan::generate(bin, request.seed, request.options.clone())?;
    let RunRequest {
        program,
        location,
        clock,
        ..
    } = request;
    let verdict = run_plan(&plan, program, location, *clock, watcher, stop).await?;
    if request.verify {
        return verify::verify_determinism(&plan, program, verdict, stop).await;
    }
    Ok(verdict)
}

/// Executes an existing plan with `program`, which may differ from the program named in the plan.
///
/// # Errors
///
/// See [`run`].
#[expect(
    clippy::disallowed_methods,
    reason = "the directory name contains the date, and the verdict contains the wall time"
)]
pub async fn run_plan(
    plan: &Plan,
    program: &Program,
    location: &RunLocation,
    clock: ClockMode,
    watcher: EventCallback<'_>,
    stop: &mut Cancellation,
) -> Result<VerdictDocument, RunError> {
    let workload = resolve_workload(&plan.options).map_err(RunError::Workload)?;
    let selected_clock = select_clock(clock, plan)?;
    let directory = match location {
        RunLocation::Exact(path) => RunDir::create_at(path)?,
        RunLocation::UnderRoot(root) => {
            let seed = results::seed::display(&plan.seed);
            RunDir::create(root, workload.name, &jiff::Zoned::now(), &seed)?
        }
    };
    directory.write_plan(plan)?;
    if let Some(text) = &plan.options.workload_text {
        directory.write_file(WORKLOAD_FILE, text)?;
    }
    let nodes_dir = directory.path().join(NODES_DIR);
    directory.write_environment(&match &selected_clock {
        SelectedClock::Virtual(_) => environment::capture_virtual_time(program),
        SelectedClock::Real(_) => environment::capture_real_time(program, &nodes_dir),
    })?;
    let mut recorder = RunRecorder::create(&directory)?;
    let started = Instant::now();
    stop.start_run(plan.options.time_limit);
    let mut cause = None;
    let output = {
        let mut sink = |event: &Event| {
            recorder.on_event(event);
            watcher(event);
        };
        let stop = StopHandle {
            cancellation: stop,
            reason: &mut cause,
        };
        let params = DriveParams {
            plan,
            workload,
            program,
            nodes_dir: &nodes_dir,
            selected_clock,
        };
        drive(params, &mut sink, stop).await?
    };
    let DriveOutput {
        nodes,
        outcome,
        reproducibility,
        work_dirs,
    } = output;
    let mut verdicts = outcome.report.checks.iter().map(|check| check.verdict);
    if cause.is_none() && verdicts.any(|verdict| verdict == Verdict::Invalid) {
        let work_dir = work_dirs.as_ref().map(|dirs| dirs.directory(0));
        cause = StopReason::detect_full_disk(work_dir.unwrap_or(&nodes_dir));
    }
    let finished = recorder.finish();
    let wall_s = started.elapsed().as_secs_f64();
    let result = document::FinishedRun {
        nodes,
        outcome,
        recording: finished,
        wall_s,
        stop_reason: cause,
        reproducibility,
    };
    let mut verdict = document::write_verdict(plan, &directory, program, result);
    // The verdict is already written, so failing to move the nodes' files is only a warning.
    if let Some(Err(error)) = work_dirs.map(WorkDirs::persist) {
        let warning = format!("some node files could not be moved to the run directory: {error}");
        verdict.remarks.push(warning);
        document::save_verdict(&mut verdict, &directory);
    }
    Ok(verdict)
}

/// The inputs to `drive`.
struct DriveParams<'a> {
    plan: &'a Plan,
    workload: &'static Workload,
    program: &'a Program,
    nodes_dir: &'a std::path::Path,
    selected_clock: SelectedClock,
}

/// The results of `drive`, available after all nodes have exited.
struct DriveOutput {
    nodes: Vec<real_time::NodeReport>,
    outcome: EngineOutcome,
    reproducibility: Reproducibility,
    /// The nodes' working directories, if their files still have to be moved to the run directory.
    work_dirs: Option<WorkDirs>,
}

async fn drive(
    params: DriveParams<'_>,
    sink: &mut dyn FnMut(&Event),
    mut stop: StopHandle<'_>,
) -> Result<DriveOutput, RunError> {
    let DriveParams {
        plan,
        workload,
        program,
        nodes_dir,
        selected_clock,
    } = params;
    match selected_clock {
        SelectedClock::Virtual(world) => {
            let run =
                virtual_time::run(*world, plan, workload, program, nodes_dir, sink, &mut stop);
            let (ended, checked) = run.await?;
            Ok(DriveOutput {
                outcome: checked,
                reproducibility: Reproducibility::for_virtual_time(&ended.world, plan),
                nodes: ended.nodes,
                work_dirs: Some(ended.work_dirs),
            })
        }
        SelectedClock::Real(reason) => {
            let limits = HostLimits {
                max_concurrent_starts: std::thread::available_parallelism()
                    .map_or(2, |n| n.get().max(2)),
                language: program.language(),
                max_lines_per_second: None,
            };
            let run = real_time::run(plan, workload, program, nodes_dir, limits, sink, &mut stop);
            let (nodes, checked) = run.await?;
            Ok(DriveOutput {
                nodes,
                outcome: checked,
                reproducibility: Reproducibility::for_real_time(reason),
                work_dirs: None,
            })
        }
    }
}

/// Runs a reference node in this process under a simulated clock, and checks the history. If `bug`
/// is given, that bug is injected into the node. No files are written.
///
/// # Errors
///
/// Fails if the workload, node or bug is unknown, or the options are invalid.
pub fn simulate(
    node: &str,
    bug: Option<&str>,
    seed: Seed,
    options: RunOptions,
    watcher: EventCallback<'_>,
) -> Result<RunReport, String> {
    let bin = vec![node.to_owned()];
    let plan = Plan::generate(bin, seed, options).map_err(|e| e.to_string())?;
    simulate_plan(&plan, node, bug, watcher)
}

/// Runs a reference node like `simulate`, but follows an existing plan.
///
/// # Errors
///
/// Fails if the workload, node or bug is unknown.
pub fn simulate_plan(
    plan: &Plan,
    node: &str,
    bug: Option<&str>,
    watcher: EventCallback<'_>,
) -> Result<RunReport, String> {
    let workload = resolve_workload(&plan.options)?;
    let run = in_process::run(plan, workload, node, bug, watcher);
    run.map(|checked| checked.report).map_err(|e| e.to_string())
}
