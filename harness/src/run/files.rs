//! Writes the files that a replay needs: the plan and the environment.

use engine::plan::Plan;
use results::RunDir;
use results::document::EnvironmentDocument;
use results::run_dir::{RunDirError, SCENARIO_FILE, WORKLOAD_FILE};
use vtime::World;
use workloads::Scenario;

use super::auth_tag::TaggedJson;
use super::clock::SelectedClock;
use super::store::keep_from_pruning;
use super::{RunLocation, environment, plan_file};
use crate::driver::RunSpec;
use crate::program::sandbox_policy::file_modes;
use crate::program::{Program, Settings};

/// The environment of a run in progress, with the tag of its stored plan.
pub(super) struct RunEnvironment {
    document: EnvironmentDocument,
    plan_tag: Option<String>,
}

impl RunEnvironment {
    /// Updates the tag of the document, and writes it.
    fn save(&mut self, directory: &RunDir, settings: &Settings) -> Result<(), RunDirError> {
        tag_environment(&mut self.document, self.plan_tag.as_deref(), settings);
        directory.write_environment(&self.document)
    }
}

/// Updates the tag of the environment of a plan.
pub(super) fn tag_environment(
    environment: &mut EnvironmentDocument,
    plan_tag: Option<&str>,
    settings: &Settings,
) {
    let json = TaggedJson::from_document(environment);
    environment.auth_tag = plan_tag.and_then(|plan_tag| json.environment_tag(plan_tag, settings));
}

/// Creates the run directory with everything that is known before the run, which may be killed.
#[expect(clippy::disallowed_methods, reason = "the name contains the date")]
pub(super) fn create_run_dir(
    plan: &Plan,
    scenario: &Scenario,
    location: &RunLocation,
    program: &Program,
    clock: &SelectedClock,
    settings: &Settings,
) -> Result<(RunDir, RunEnvironment), RunDirError> {
    let directory = match location {
        RunLocation::Exact(path) | RunLocation::Unabridged(path) => RunDir::create_at(path)?,
        RunLocation::UnderRoot(root) => {
            let seed = results::seed::display(&plan.seed);
            let directory =
                RunDir::create(root, &scenario.name, &jiff::ZonedDateTime::now(), &seed)?;
            keep_from_pruning(directory.path());
            directory
        }
    };

    file_modes::close_run(directory.path(), settings).map_err(|source| RunDirError::Create {
        path: directory.path().to_owned(),
        source,
    })?;

    let plan = plan_file::to_portable(plan, settings);
    directory.write_plan(&plan)?;
    // The workload also has its own file, which people read and rerun commands name.
    if let Some(text) = &plan.options.workload_text {
        let name = if scenario.text.is_some() {
            SCENARIO_FILE
        } else {
            WORKLOAD_FILE
        };
        directory.write_file(name, text)?;
    }

    let mut document = match clock {
        SelectedClock::Virtual(_) => {
            environment::capture_virtual_time(program, plan.visible_cpus(), settings)
        }
        SelectedClock::Real(_) => environment::capture_real_time(program, settings),
    };
    document.parent_dir = directory.parent_dir();

    let mut environment = RunEnvironment {
        document,
        plan_tag: plan.auth_tag,
    };
    environment.save(&directory, settings)?;
    Ok((directory, environment))
}

/// Adds the files that the programs have read to the environment.
pub(super) fn complete_environment(
    directory: &RunDir,
    mut environment: RunEnvironment,
    world: &World,
    spec: &RunSpec<'_>,
    program: &Program,
) -> Result<(), RunDirError> {
    environment.document.aliases = world.aliases().real_paths();
    environment.document.project_path = spec
        .layers
        .first()
        .map(|layer| layer.path.display().to_string());
    let cluster_dir = program.cluster_dir.as_deref();
    environment::add_opened_files(&mut environment.document, world, spec, cluster_dir);
    environment.save(directory, spec.settings)
}
