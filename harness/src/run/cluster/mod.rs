//! Runs a scenario: starts programs that communicate over TCP, injects faults and checks the
//! outcome.
//!
//! - `request`: the parameters of a run, and setup errors.
//! - `staging`: copies the programs into the run directory.
//! - `build`, `hints`: build steps, and hints for build and startup failures.
//! - `ports`: port reservation.
//! - `members`: the supervised process of each program.
//! - `schedule`: decides when faults start and end, without performing I/O.
//! - `runner`: the event loop and the phases of a run.
//! - `messages`: descriptions of failures and faults.
//! - `listeners`: finds the ports on which a program actually listens.
//! - `clients`: the harness's clients, for scenarios that have a workload.
//! - `checks`, `probe`: the final checks, and the HTTP requests that they send.
//! - `traffic`: the traffic that checks and faults wait for.
//! - `journal`, `document`: the journal and the verdict document.
//!
//! The links between programs are in [`crate::driver::real_time::tcp_links`].

mod build;
mod checks;
mod clients;
mod document;
mod hints;
mod journal;
mod listeners;
mod members;
mod messages;
mod ports;
mod probe;
mod request;
mod runner;
mod schedule;
mod staging;
mod traffic;

use results::run_dir::{PROGRAMS_DIR, SCENARIO_FILE};
use results::{RunDir, VerdictDocument};
use tokio::time::Instant;

use crate::driver::cancellation::Cancellation;
use crate::run::RunLocation;
use crate::supervisor::program_argv;
pub use document::cluster_score;
pub use request::{ClusterError, ClusterRequest};
use runner::Cluster;

/// Nominal length of a cluster run including its builds, in seconds. The CPU and wall-clock limits
/// are derived from it.
const NOMINAL_DURATION_S: f64 = 600.0;

/// Runs a cluster and checks the outcome.
///
/// If the run stops early, the data recorded so far is kept and checked. All processes and sockets
/// are cleaned up before returning.
///
/// # Errors
///
/// Fails only if the run cannot be set up. Later errors are reported in the document.
#[expect(
    clippy::disallowed_methods,
    reason = "the directory name and the elapsed time use the wall clock"
)]
pub async fn run_cluster(
    request: &ClusterRequest<'_>,
    cancellation: &mut Cancellation,
) -> Result<VerdictDocument, ClusterError> {
    let scenario = request.scenario;
    let directory = match &request.location {
        RunLocation::Exact(path) => RunDir::create_at(path)?,
        RunLocation::UnderRoot(root) => {
            let now = jiff::Zoned::now();
            RunDir::create(
                root,
                &scenario.name,
                &now,
                &results::seed::display(&request.seed),
            )?
        }
    };
    directory.write_plan(&serde_json::json!({
        "scenario": request.scenario_file,
        "dir": request.dir,
        "bin": request.program.as_ref().map(program_argv),
        "seed": request.seed,
    }))?;
    directory.write_file(SCENARIO_FILE, &scenario.text)?;
    let programs = std::path::absolute(directory.path().join(PROGRAMS_DIR));
    let programs = programs.map_err(ClusterError::Links)?;
    let replaced = request.program.is_some();
    let copied = staging::stage_programs(request.dir.as_deref(), &programs, scenario, replaced);
    copied.map_err(|source| ClusterError::Copy {
        dir: request.dir.clone().unwrap_or_else(|| programs.clone()),
        source,
    })?;
    let started_at = Instant::now();
    cancellation.start_run(NOMINAL_DURATION_S);
    let cpu_limit = cancellation.limits.cpu_limit(NOMINAL_DURATION_S);
    let mut cluster = Cluster::new(request, &directory, &programs, started_at, cpu_limit).await?;
    cluster.run(cancellation).await;
    Ok(document::write_verdict(
        request,
        &directory,
        cluster.shutdown().await,
    ))
}
