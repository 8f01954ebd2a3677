//! Runs a scenario: a cluster of programs that talk over TCP, disturbed and judged.
//!
//! - `request`: what shall be run, and why it cannot be.
//! - `copies`: the programs, in the directory of the run.
//! - `build`, `hints`: what is done before they start, and why they do not.
//! - `ports`: reserved ports.
//! - `members`: the programs as processes.
//! - `schedule`: when faults begin and end; decides and does nothing.
//! - `running`: everything together while it runs.
//! - `sentences`: what happened, in words; `listening`: on which ports programs listen instead.
//! - `clients`: clients of the harness, where a scenario has a workload.
//! - `checks`: what must hold in the end; `probe`: what a program answers.
//! - `traffic`: the traffic that checks and faults wait for.
//! - `journal`, `document`: what is kept.
//!
//! The links between programs are in [`crate::links`].

mod build;
mod checks;
mod clients;
mod copies;
mod document;
mod hints;
mod journal;
mod listening;
mod members;
mod ports;
mod probe;
mod request;
mod running;
mod schedule;
mod sentences;
mod traffic;

use results::run_dir::{PROGRAMS, SCENARIO};
use results::{RunDir, VerdictDocument};
use tokio::time::Instant;

use crate::run::{Place, program_words};
use crate::stop::Stops;
pub use document::points_of;
pub use request::{ClusterError, ClusterRequest};
use running::Cluster;

/// For how long compilers and programs of a cluster may be at it, for its limits of time.
const LENGTH_S: f64 = 600.0;

/// Runs a cluster and judges it. What was recorded when something ends it early is kept and judged.
/// No process and no socket is left.
///
/// # Errors
/// Only what keeps the run from beginning; whatever happens later stands in the document.
#[expect(
    clippy::disallowed_methods,
    reason = "the date in the directory's name, and how long it took"
)]
pub async fn run_cluster(
    request: &ClusterRequest<'_>,
    stop: &mut Stops,
) -> Result<VerdictDocument, ClusterError> {
    let scenario = request.scenario;
    let directory = match &request.place {
        Place::At(path) => RunDir::create_at(path)?,
        Place::Below(root) => {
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
        "bin": request.program.as_ref().map(program_words),
        "seed": request.seed,
    }))?;
    directory.write_file(SCENARIO, &scenario.text)?;
    let programs = std::path::absolute(directory.path().join(PROGRAMS));
    let programs = programs.map_err(ClusterError::Links)?;
    let replaced = request.program.is_some();
    let copied = copies::make(request.dir.as_deref(), &programs, scenario, replaced);
    copied.map_err(|source| ClusterError::Copy {
        dir: request.dir.clone().unwrap_or_else(|| programs.clone()),
        source,
    })?;
    let begun = Instant::now();
    stop.begin(LENGTH_S);
    let cpu_limit = stop.budget.cpu_limit(LENGTH_S);
    let mut cluster = Cluster::set_up(request, &directory, &programs, begun, cpu_limit).await?;
    cluster.run(stop).await;
    Ok(document::write(
        request,
        &directory,
        cluster.tear_down().await,
    ))
}
