//! One run from its options to its verdict: plan, directory, driver, record, judgement, document.

mod clock;
mod command;
mod document;
mod recheck;
mod record;
mod recorded;
mod verify;

use std::path::PathBuf;
use std::time::Instant;

use checker::Verdict;
use results::run_dir::{NODES, RunDirError, WORKLOAD};
use results::{RunDir, VerdictDocument};
use workloads::random::Seed;
use workloads::run_checks::Judgement;
use workloads::{Event, RunOptions, Workload, workload_of};

use crate::core::{HostLimits, Judged};
use crate::drive::{Stop, WorkPlace, real, simulated, virtual_time};
use crate::environment;
use crate::plan::{Plan, PlanError};
use crate::stop::{Cause, Stops};
use crate::supervisor::Program;

pub use clock::Clock;
use clock::{Chosen, Reproducibility, choose};
pub(crate) use command::quoted;
pub use command::{again_command, grade_command, program_words, replay_command, test_command};
pub(crate) use document::{judged, save, stats};
pub use recheck::recheck;
use record::Record;
pub(crate) use record::{Finished, write_operation};
pub use verify::VERIFY_CHECK;

/// What shall be run.
#[derive(Debug, Clone)]
pub struct RunRequest {
    /// The program that every node runs.
    pub program: Program,
    /// The seed.
    pub seed: Seed,
    /// Everything else.
    pub options: RunOptions,
    /// Which clock it shall have.
    pub clock: Clock,
    /// Where the run directory shall be.
    pub place: Place,
    /// Whether it is done twice, to see whether it is the same (virtual time only).
    pub verify: bool,
}

/// Where a run directory shall be.
#[derive(Debug, Clone)]
pub enum Place {
    /// `<root>/<workload>/<time>-<seed>`.
    Below(PathBuf),
    /// Exactly here.
    At(PathBuf),
}

/// Hears of every event while a run lasts.
pub type Watcher<'a> = &'a mut dyn FnMut(&Event);

/// Why there is no verdict at all.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// There is no such workload.
    #[error("{0}")]
    Workload(String),
    /// The options make no plan.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// The run directory cannot be made or written.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// There is no virtual time here.
    #[error("{0}")]
    Clock(vtime::Error),
    /// The nodes' directories cannot be made.
    #[error("cannot create the node directories: {0}")]
    Nodes(#[from] std::io::Error),
}

/// Runs real processes and judges them. What was recorded when something ends it early is kept and
/// judged.
///
/// # Errors
/// Only what keeps the run from beginning; whatever happens later stands in the document.
pub async fn run(
    request: &RunRequest,
    watcher: Watcher<'_>,
    stop: &mut Stops,
) -> Result<VerdictDocument, RunError> {
    workload_of(&request.options)
        .and_then(|workload| workload.has_checks(&request.options.without))
        .map_err(RunError::Workload)?;
    let bin = program_words(&request.program);
    let plan = Plan::draw(bin, request.seed, request.options.clone())?;
    let RunRequest {
        program,
        place,
        clock,
        ..
    } = request;
    let verdict = run_plan(&plan, program, place, *clock, watcher, stop).await?;
    if request.verify {
        return verify::verify(&plan, program, verdict, stop).await;
    }
    Ok(verdict)
}

/// Runs a plan that was drawn before, with the program given: that of the plan, or another one.
///
/// # Errors
/// See [`run`].
#[expect(
    clippy::disallowed_methods,
    reason = "the date in the directory's name, and how long it took"
)]
pub async fn run_plan(
    plan: &Plan,
    program: &Program,
    place: &Place,
    clock: Clock,
    watcher: Watcher<'_>,
    stop: &mut Stops,
) -> Result<VerdictDocument, RunError> {
    let workload = workload_of(&plan.options).map_err(RunError::Workload)?;
    let chosen = choose(clock, plan)?;
    let directory = match place {
        Place::At(path) => RunDir::create_at(path)?,
        Place::Below(root) => {
            let seed = results::seed::display(&plan.seed);
            RunDir::create(root, workload.name, &jiff::Zoned::now(), &seed)?
        }
    };
    directory.write_plan(plan)?;
    if let Some(text) = &plan.options.workload_text {
        directory.write_file(WORKLOAD, text)?;
    }
    let nodes_dir = directory.path().join(NODES);
    directory.write_environment(&match &chosen {
        Chosen::Virtual(_) => environment::of_virtual_run(program),
        Chosen::Real(_) => environment::of_real_run(program, &nodes_dir),
    })?;
    let mut record = Record::begin(&directory)?;
    let begun = Instant::now();
    stop.begin(plan.options.time_limit);
    let mut cause = None;
    let driven = {
        let mut sink = |event: &Event| {
            record.take(event);
            watcher(event);
        };
        let stop = Stop {
            stops: stop,
            cause: &mut cause,
        };
        let what = Drive {
            plan,
            workload,
            program,
            nodes_dir: &nodes_dir,
            chosen,
        };
        drive(what, &mut sink, stop).await?
    };
    let Driven {
        nodes,
        judged,
        trust,
        places,
    } = driven;
    let mut verdicts = judged.judgement.checks.iter().map(|check| check.verdict);
    if cause.is_none() && verdicts.any(|verdict| verdict == Verdict::Invalid) {
        let moved = places.as_ref().map(|places| places.directory(0));
        cause = Cause::of_full_disk(moved.unwrap_or(&nodes_dir));
    }
    let finished = record.finish();
    let wall_s = begun.elapsed().as_secs_f64();
    let end = document::End {
        nodes,
        judged,
        finished,
        wall_s,
        cause,
        trust,
    };
    let mut verdict = document::write(plan, &directory, program, end);
    // Whatever nodes have left behind: there is a verdict by now.
    if let Some(Err(error)) = places.map(WorkPlace::hand_over) {
        let what = format!("some node files could not be moved to the run directory: {error}");
        verdict.remarks.push(what);
        document::save(&mut verdict, &directory);
    }
    Ok(verdict)
}

/// What is driven, by which clock.
struct Drive<'a> {
    plan: &'a Plan,
    workload: &'static Workload,
    program: &'a Program,
    nodes_dir: &'a std::path::Path,
    chosen: Chosen,
}

/// What is known when all nodes have ended.
struct Driven {
    nodes: Vec<real::NodeReport>,
    judged: Judged,
    trust: Reproducibility,
    /// Where the nodes' files are, if not in the run directory yet.
    places: Option<WorkPlace>,
}

async fn drive(
    what: Drive<'_>,
    sink: &mut dyn FnMut(&Event),
    mut stop: Stop<'_>,
) -> Result<Driven, RunError> {
    let Drive {
        plan,
        workload,
        program,
        nodes_dir,
        chosen,
    } = what;
    match chosen {
        Chosen::Virtual(world) => {
            let run =
                virtual_time::run(*world, plan, workload, program, nodes_dir, sink, &mut stop);
            let (ended, judged) = run.await?;
            Ok(Driven {
                judged,
                trust: Reproducibility::in_virtual_time(&ended.world, plan),
                nodes: ended.nodes,
                places: Some(ended.places),
            })
        }
        Chosen::Real(why) => {
            let limits = HostLimits {
                starting_at_once: std::thread::available_parallelism()
                    .map_or(2, |n| n.get().max(2)),
                language: program.language(),
                lines_per_second: None,
            };
            let run = real::run(plan, workload, program, nodes_dir, limits, sink, &mut stop);
            let (nodes, judged) = run.await?;
            Ok(Driven {
                nodes,
                judged,
                trust: Reproducibility::in_real_time(why),
                places: None,
            })
        }
    }
}

/// Runs a reference node, broken on purpose when a bug is named, in this process under a simulated
/// clock, and judges it. Leaves no files.
///
/// # Errors
/// When there is no such workload, node or bug, or the options make no plan.
pub fn simulate(
    node: &str,
    bug: Option<&str>,
    seed: Seed,
    options: RunOptions,
    watcher: Watcher<'_>,
) -> Result<Judgement, String> {
    let bin = vec![node.to_owned()];
    let plan = Plan::draw(bin, seed, options).map_err(|e| e.to_string())?;
    simulate_plan(&plan, node, bug, watcher)
}

/// The same for a plan that was drawn before.
///
/// # Errors
/// When there is no such workload, node or bug.
pub fn simulate_plan(
    plan: &Plan,
    node: &str,
    bug: Option<&str>,
    watcher: Watcher<'_>,
) -> Result<Judgement, String> {
    let workload = workload_of(&plan.options)?;
    let run = simulated::run(plan, workload, node, bug, watcher);
    run.map(|judged| judged.judgement)
        .map_err(|e| e.to_string())
}
