//! Writes the files that a replay needs: the plan and the environment.

use results::document::EnvironmentDocument;
use results::run_dir::{NODES_DIR, RunDirError, SCENARIO_FILE, WORKLOAD_FILE};
use results::{RunDir, VerdictDocument};
use workloads::Scenario;

use super::clock::SelectedClock;
use super::host::Host;
use super::{RunLocation, auth_tag, document, environment, plan_file};
use crate::driver::RunSpec;
use crate::plan::Plan;
use crate::supervisor::Program;

/// Creates the run directory with everything that is known before the run, which may be killed.
#[expect(clippy::disallowed_methods, reason = "the name contains the date")]
pub(super) fn create_run_dir(
    plan: &Plan,
    scenario: &Scenario,
    location: &RunLocation,
    program: &Program,
    clock: &SelectedClock,
) -> Result<(RunDir, Option<EnvironmentDocument>), RunDirError> {
    let directory = match location {
        RunLocation::Exact(path) | RunLocation::Unabridged(path) => RunDir::create_at(path)?,
        RunLocation::UnderRoot(root) => {
            let seed = results::seed::display(&plan.seed);
            RunDir::create(root, &scenario.name, &jiff::Zoned::now(), &seed)?
        }
    };
    let plan = plan_file::to_portable(plan);
    directory.write_plan(&plan)?;
    // The workload also has its own file, which people read and rerun commands name.
    if let Some(text) = &plan.options.workload_text {
        directory.write_file(
            scenario
                .text
                .as_ref()
                .map_or(WORKLOAD_FILE, |_| SCENARIO_FILE),
            text,
        )?;
    }
    let mut environment = match clock {
        // A continuation is never replayed, and hashing the programs can take longer than it.
        _ if plan.fork.is_some() => return Ok((directory, None)),
        SelectedClock::Virtual(_) => environment::capture_virtual_time(program),
        SelectedClock::Real(_) => {
            environment::capture_real_time(program, &directory.path().join(NODES_DIR))
        }
    };
    environment.auth_tag = auth_tag::environment_tag(&plan, &environment);
    directory.write_environment(&environment)?;
    Ok((directory, Some(environment)))
}

/// Adds the files that the programs have read to the environment, and moves the nodes' files to the
/// run directory. The verdict is already written, so a failure is only a warning.
pub(super) fn complete_run_dir(
    directory: &RunDir,
    verdict: &mut VerdictDocument,
    document: Option<EnvironmentDocument>,
    host: Host,
    spec: &RunSpec<'_>,
    program: &Program,
) {
    let mut warnings = Vec::new();
    if let (Host::Virtual(world, _), Some(mut document)) = (&host, document) {
        environment::add_opened_files(&mut document, world, spec, program.cluster_dir.as_deref());
        warnings.extend(
            directory
                .write_environment(&document)
                .err()
                .map(|it| it.to_string()),
        );
    }
    if let Err(error) = host.close() {
        warnings.push(format!(
            "some node files could not be moved to the run directory: {error}"
        ));
    }
    if !warnings.is_empty() {
        verdict.warnings.append(&mut warnings);
        document::save_verdict(verdict, directory);
    }
}
