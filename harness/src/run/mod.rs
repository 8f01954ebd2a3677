//! Executes a single run: generates the plan, drives the nodes, records events, checks the history
//! and writes the verdict.
//!
//! - `clock`: selects virtual or real time.
//! - `circumstances`: the facts about the machine from which a run is concluded.
//! - `denials`: the files that the sandbox has kept from a test command.
//! - `files`, `document`, [`environment`], [`report`]: write the files of a run.
//! - `command`: the shell commands that reproduce a run.
//! - `recorded_run`, `plan_file`, `recheck`: open and recheck a stored run.
//! - `reuse`: derives a run from another with the same events.
//! - `auth_tag`: a keyed hash that shows that the current user has run a program
//!   before.
//! - `verify`: checks determinism with a second run.
//! - `diff`, `describe`: compare runs and format their lines.
//! - `calibrate`: measures the timing of a program.
//! - `host`: runs the driver for the selected clock.
//! - `builds`: adds the race detector to the programs of an exploring run.
//! - `store`: the default directory of results.
//! - [`transcript`]: runs a transcript and compares its output.

pub(crate) mod auth_tag;
mod builds;
mod calibrate;
mod circumstances;
mod clock;
mod command;
mod denials;
pub(crate) mod describe;
pub(crate) mod diff;
mod document;
pub mod environment;
mod files;
mod host;
pub(crate) mod plan_file;
mod recheck;
pub mod recorded_run;
mod refusals;
pub mod report;
mod reuse;
mod setup;
mod source_lines;
pub(crate) mod store;
pub mod transcript;
mod verify;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::time::Instant;

use engine::plan::{Plan, PlanError};
use engine::{Milestones, Setup};
use results::VerdictDocument;
use results::run_dir::{EventWriter, NODES_DIR, RunDirError};
use serde::{Deserialize, Serialize};
use workloads::options::{StartDate, UnknownNameError};
use workloads::random::Seed;
use workloads::{Event, LoadError, RunOptions, Scenario, resolve_scenario, resolve_workload};

use crate::driver::virtual_time::Probes;
use crate::driver::{RunSpec, StopHandle};
use crate::prepare::scenario::{InstallError, NOMINAL_DURATION_S, Preparation, StagedFiles};
use crate::program::sandbox_policy::IsolationError;
use crate::program::settings::ProjectFact;
use crate::program::{Program, Settings, program_argv};
use crate::supervisor::cancellation::Cancellation;
use crate::supervisor::{ClockMode, NodeLimits};
use builds::Builds;
pub(crate) use calibrate::profile;
pub use calibrate::{CalibrationError, calibrate};
use circumstances::EndedRun;
use clock::select_clock;
pub use command::{ExecutionMode, grade_command, replay_command, test_command};
pub use describe::DescribedLine;
pub use diff::journal::{Comparison, Divergence, compare_runs};
pub use diff::logs::Discrepancy;
pub(crate) use diff::logs::log_paths;
use host::Host;
pub use recheck::recheck;
pub(crate) use reuse::reuse_run;
pub(crate) use verify::{CRASH_POINTS_CHECK_NAME, is_independent_of_events, with_check};

/// The parameters of a run.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunRequest {
    /// The program that every node runs, or the programs of a scenario.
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
    /// See [`Plan::scenario_file`].
    pub scenario_file: Option<PathBuf>,
    /// See [`Plan::harmless_refusals`].
    pub harmless_refusals: Vec<String>,
}

impl RunRequest {
    /// Returns whether both runs have the same events, if they are exact.
    pub(crate) fn has_same_events(&self, other: &Self) -> bool {
        self.seed == other.seed
            && self.program == other.program
            && self.options.has_same_events(&other.options)
    }

    /// Generates the plan of the run.
    pub(crate) fn to_plan(&self) -> Result<Plan, RunError> {
        resolve_workload(&self.options)?
            .validate_check_names(&self.options.without)
            .map_err(RunError::UnknownCheck)?;
        let bin = program_argv(self.program.as_given());
        let mut plan = Plan::generate(bin, self.seed, self.options.clone())?;
        if plan.options.date == Some(StartDate::Today) && self.clock.is_virtual() {
            plan.options.date = Some(clock::today());
        }
        plan.dir.clone_from(&self.program.cluster_dir);
        plan.scenario_file.clone_from(&self.scenario_file);
        plan.harmless_refusals.clone_from(&self.harmless_refusals);
        Ok(plan)
    }
}

/// The location at which a run directory is created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunLocation {
    /// A new directory `<root>/<workload>/<time>-<seed>` under this root.
    UnderRoot(PathBuf),
    /// Exactly this path.
    Exact(PathBuf),
    /// Exactly this path, with all files that the nodes have changed. Other runs keep only the
    /// small ones.
    Unabridged(PathBuf),
}

/// A callback that receives every event during a run.
pub type EventCallback<'a> = &'a mut dyn FnMut(&Event);

/// A future behind a pointer. The body of an `async fn` can be compiled again in each codegen unit
/// that awaits it, which is costly for the largest ones.
type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// An error that prevents a run from producing a verdict.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The workload is unknown or misconfigured.
    #[error(transparent)]
    Workload(#[from] LoadError),
    /// The options skip a check that the workload does not have.
    #[error(transparent)]
    UnknownCheck(UnknownNameError),
    /// No valid plan can be generated from the options.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// The run directory cannot be created or written.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// Virtual time was requested but is not available on this machine.
    #[error("{0}")]
    Clock(vtime::Error),
    /// The run would not isolate a submission.
    #[error(transparent)]
    Isolation(#[from] IsolationError),
    /// The programs of a scenario cannot be installed.
    #[error(transparent)]
    Install(#[from] InstallError),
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
    settings: &Settings,
) -> Result<VerdictDocument, RunError> {
    let plan = request.to_plan()?;
    let RunRequest {
        program,
        location,
        clock,
        ..
    } = request;
    let verdict = run_plan(&plan, program, location, *clock, watcher, stop, settings).await?;
    if request.verify {
        return verify::verify_determinism(&plan, program, verdict, stop, settings).await;
    }
    Ok(verdict)
}

/// Builds and examines the project of a test command, so that the cost of its seeds does not depend
/// on its size. They must be the only further runs under these `settings`.
pub(crate) async fn prepare_seeds(
    request: &RunRequest,
    stop: &mut Cancellation,
    settings: &Settings,
) -> Result<(), RunError> {
    let plan = request.to_plan()?;
    let scenario = resolve_scenario(&plan.options)?;
    let builds = Builds::run(
        &plan,
        scenario,
        &request.program,
        request.clock,
        stop,
        settings,
    )
    .await?;
    if let Some(preparation) = builds.scenario {
        preparation.share_facts();
    }

    let program = request
        .program
        .to_absolute(&std::env::current_dir()?, settings);
    let sources = environment::compiled_files(&program, settings);
    settings
        .sources
        .share(ProjectFact::CompiledSources, &sources);
    Ok(())
}

/// Executes an existing plan with `program`, which may differ from the program named in the plan.
///
/// # Errors
///
/// See [`run`].
pub async fn run_plan(
    plan: &Plan,
    program: &Program,
    location: &RunLocation,
    clock: ClockMode,
    watcher: EventCallback<'_>,
    stop: &mut Cancellation,
    settings: &Settings,
) -> Result<VerdictDocument, RunError> {
    let mut probes = Probes::default();
    let planned = PlannedRun {
        plan,
        program,
        location,
        clock,
    };
    let (verdict, _milestones) =
        run_with_probes(planned, watcher, stop, &mut probes, settings).await?;
    Ok(verdict)
}

/// A plan, with the program, the directory and the clock for one execution.
pub(crate) struct PlannedRun<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) program: &'a Program,
    pub(crate) location: &'a RunLocation,
    pub(crate) clock: ClockMode,
}

/// Executes a plan like [`run_plan`], and also returns the times of its key moments.
pub(crate) fn run_with_probes<'a>(
    planned: PlannedRun<'a>,
    watcher: EventCallback<'a>,
    stop: &'a mut Cancellation,
    probes: &'a mut Probes,
    settings: &'a Settings,
) -> BoxFuture<'a, Result<(VerdictDocument, Milestones), RunError>> {
    Box::pin(execute(planned, watcher, stop, probes, settings))
}

/// Returns the duration from which the limits of a run are computed.
fn nominal_duration_s(plan: &Plan) -> f64 {
    if plan.layout.has_network {
        plan.duration_s().max(NOMINAL_DURATION_S)
    } else {
        plan.duration_s()
    }
}

/// Implements [`run_with_probes`].
#[expect(
    clippy::disallowed_methods,
    reason = "the verdict contains the wall time"
)]
async fn execute(
    PlannedRun {
        plan,
        program,
        location,
        clock,
    }: PlannedRun<'_>,
    watcher: EventCallback<'_>,
    stop: &mut Cancellation,
    probes: &mut Probes,
    settings: &Settings,
) -> Result<(VerdictDocument, Milestones), RunError> {
    assert!(
        plan.trust <= settings.trust(),
        "a recorded program is never trusted more than it was"
    );
    let scenario = resolve_scenario(&plan.options)?;
    let start_time = Instant::now();

    // Builds come first, because selecting virtual time ties this process to one CPU.
    let builds = Builds::run(plan, scenario, program, clock, stop, settings).await?;

    let determinism_reasons = builds.determinism_reasons();
    let mut cause = builds.stop_reason;
    let selected_clock = select_clock(clock, plan, scenario)?;
    selected_clock.check_network(plan, settings)?;

    let (directory, environment) =
        files::create_run_dir(plan, scenario, location, program, &selected_clock, settings)?;
    let nodes_dir = directory.path().join(NODES_DIR);
    let mut recorder = EventWriter::create(&directory)?;
    let mut host = Host::open(selected_clock, plan, &nodes_dir, settings).await?;
    let mut spec = new_spec(plan, scenario, builds.program, &nodes_dir, stop, settings);
    let staged = match builds.scenario {
        Some(build) => install(build, &mut spec, &host)?,
        None => StagedFiles::default(),
    };

    let mut sink = |event: &Event| {
        recorder.on_event(event);
        watcher(event);
    };
    let stop = StopHandle {
        cancellation: stop,
        reason: &mut cause,
    };

    let (nodes, mut outcome) = host.drive(&spec, &mut sink, stop, probes).await?;
    outcome.report.checks.extend(builds.check);
    let ended = EndedRun {
        host: &host,
        spec: &spec,
        nodes: &nodes,
        outcome: &outcome,
        has_begun: outcome.report.stats.ops.invoked > 0,
    };

    let milestones = outcome.milestones.clone();
    let result = document::FinishedRun {
        circumstances: ended.circumstances(cause),
        hints: Vec::from_iter(probes.clock_loop.iter().cloned().chain(ended.hints())),
        nodes: spec.redact_reports(nodes),
        outcome,
        recording: recorder.finish(),
        wall_s: start_time.elapsed().as_secs_f64(),
        warnings: builds.warnings,
        stacks: probes.stacks.take(),
        switches: probes.switches.clone(),
        reproducibility: host.reproducibility(plan).with_reasons(determinism_reasons),
    };

    let mut verdict =
        document::write_verdict(plan, scenario, &directory, program, result, settings);

    // The verdict is already written, so these failures are only warnings.
    let warning_count = verdict.warnings.len();
    let save = |world| files::complete_environment(&directory, environment, world, &spec, program);
    if let Some(Err(error)) = host.world().map(save) {
        verdict.warnings.push(error.to_string());
    }
    let is_abridged = !matches!(location, RunLocation::Unabridged(_));
    if let Err(error) = host.close(&staged, is_abridged.then_some(directory.path())) {
        let warning = format!("some files of the nodes could not be saved: {error}");
        verdict.warnings.push(warning);
    }
    if verdict.warnings.len() > warning_count {
        document::save_verdict(&mut verdict, &directory);
    }
    Ok((verdict, milestones))
}

/// Returns the specification of a run in which every node executes `program`.
fn new_spec<'a>(
    plan: &'a Plan,
    scenario: &'a Scenario,
    program: Program,
    nodes_dir: &'a Path,
    stop: &Cancellation,
    settings: &'a Settings,
) -> RunSpec<'a> {
    RunSpec {
        settings,
        plan,
        scenario,
        programs: vec![program; plan.layout.ids.len()],
        nodes_dir,
        limits: NodeLimits {
            max_cpu_time: stop.limits.cpu_limit(nominal_duration_s(plan)),
            ..NodeLimits::default()
        },
        script: None,
        host_dirs: Vec::new(),
        upgrades: BTreeMap::new(),
        layers: Vec::new(),
        setup: Setup::Ready,
    }
}

/// Installs the programs of a scenario on `host`, and enters them in `spec`.
fn install(
    build: Preparation<'_>,
    spec: &mut RunSpec<'_>,
    host: &Host,
) -> Result<StagedFiles, InstallError> {
    let installation = build.install(host, spec.nodes_dir)?;
    if spec.plan.layout.has_network {
        spec.programs = installation.programs;
    }
    spec.host_dirs = installation.host_dirs;
    spec.upgrades = installation.upgrades;
    spec.layers = installation.layers;
    spec.setup = installation.setup;
    Ok(installation.staged)
}
