//! Finds scenarios by name or path, and selects their programs.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use results::Exit;
use sandbox::lookup;
use workloads::loader::is_toml_name;
use workloads::loader::{FileLoader, is_scenario_file};
use workloads::scenario::{BUILT_IN, COMMAND_NAME, built_in};
use workloads::{Scenario, scenario_by_name, scenario_of, workload_names};

use super::submission::Given;
use super::{FatalError, names, shipped_files, workload};
use crate::prepare::scenario::check_packages;
use crate::program::sandbox_policy::is_shared;
use crate::program::settings::Fact;
use crate::program::{Program, Settings};
use crate::run::RunError;

/// Loads a built-in scenario or workload by name, or a scenario or workload file relative to
/// `base`.
pub(crate) fn load(
    loader: &FileLoader,
    base: &Path,
    name: &str,
    settings: &Settings,
) -> Result<Arc<Scenario>, FatalError> {
    load_with_files(loader, base, name, false, settings)
}

/// Like [`load`], for an item of a suite. Its checking scripts are kept apart from the project.
pub(crate) fn load_for_suite(
    loader: &FileLoader,
    base: &Path,
    name: &str,
    settings: &Settings,
) -> Result<Arc<Scenario>, FatalError> {
    load_with_files(loader, base, name, true, settings)
}

fn load_with_files(
    loader: &FileLoader,
    base: &Path,
    name: &str,
    is_in_suite: bool,
    settings: &Settings,
) -> Result<Arc<Scenario>, FatalError> {
    let path = base.join(name);
    let is_path = is_toml_name(name) || name.contains('/');
    if !is_path && let Ok(scenario) = scenario_by_name(name) {
        return Ok(Arc::clone(scenario));
    }

    if !is_path && !settings.sources.is_file(&path) {
        let known = BUILT_IN
            .iter()
            .map(|scenario| scenario.name)
            .chain(workload_names());
        return Err(names::not_found_error(name, "scenario", known));
    }

    let text = settings
        .sources
        .read_text(&path)
        .map_err(|error| FatalError::unreadable(name, &error))?;
    if !is_scenario_file(&text) && workloads::loader::is_workload_file(&text) {
        return Ok(scenario_of(&workload::find(loader, base, name, settings)?));
    }

    let text = super::check_programs::resolve(text, &path, settings)?;
    let dir = path.with_file_name("");
    let find = |name: &str| workload::find(loader, &dir, name, settings).map_err(Box::from);
    let invalid = |errors| FatalError::invalid_file("scenario", name, &errors);
    let complete_text = settings
        .sources
        .remember(&path, Fact::SelfContainedText, || {
            let scenario = loader
                .load_scenario_with(name, &text, &find)
                .map_err(invalid)?;
            shipped_files::embed(&scenario, &dir, is_in_suite, settings)
        })?;
    loader.load_scenario(name, &complete_text).map_err(invalid)
}

/// Returns the scenario that runs `command` as a test, and the top of its project. The project is
/// `dir`, or else the one that contains the current directory.
pub(crate) fn for_command(
    command: &[String],
    dir: Option<&Path>,
) -> Result<(Arc<Scenario>, PathBuf), FatalError> {
    let cwd = std::env::current_dir()?;
    let below_top = match dir {
        Some(_) => Path::new(""),
        None => cwd
            .strip_prefix(find_project_top(&cwd))
            .expect("the top is an ancestor"),
    };
    let (top, working_dir) = if below_top == Path::new("") {
        (dir.unwrap_or(".".as_ref()).to_owned(), ".".into())
    } else {
        (
            below_top.iter().map(|_| "..").collect(),
            below_top.to_string_lossy(),
        )
    };

    let text = Scenario::text_for_command(command, &working_dir, None);
    let scenario = workloads::load_scenario(COMMAND_NAME, &text)
        .map_err(|errors| FatalError::invalid_file("scenario", COMMAND_NAME, &errors))?;
    Ok((scenario, top))
}

/// Returns the repository that contains `dir`, or else its outermost parent with a manifest.
fn find_project_top(dir: &Path) -> &Path {
    const MANIFESTS: [&str; 8] = [
        "Cargo.toml",
        "Gemfile",
        "go.mod",
        "go.work",
        "package.json",
        "pom.xml",
        "pyproject.toml",
        "setup.py",
    ];

    let mut top = dir;
    for ancestor in dir.ancestors().take_while(|ancestor| !is_shared(ancestor)) {
        if lookup::exists(ancestor.join(".git")) {
            return ancestor;
        }
        if MANIFESTS
            .iter()
            .any(|name| lookup::is_file(ancestor.join(name)))
        {
            top = ancestor;
        }
    }
    top
}

/// Like [`load`], for the argument of `-w`, which prefers a workload to a scenario of that name.
pub(crate) fn load_workload(
    base: &Path,
    name: &str,
    settings: &Settings,
) -> Result<Arc<Scenario>, FatalError> {
    match workloads::workload_by_name(name) {
        Ok(workload) => Ok(scenario_of(workload)),
        Err(_) if built_in(name).is_some() || is_toml_name(name) => {
            load(&FileLoader::default(), base, name, settings)
        }
        Err(error) => Err(names::wrong_kind_error(name, "workload").unwrap_or(error.into())),
    }
}

/// Returns the programs of a scenario, given `--bin` and `--dir`, and checks that its packages are
/// installed. The project directory defaults to that of the scenario's file, or else to `base`.
pub(crate) fn select_programs(
    scenario: &Scenario,
    base: &Path,
    program: Option<Program>,
    dir: Option<PathBuf>,
    settings: &Settings,
) -> Result<Program, FatalError> {
    let name = &scenario.options.workload;
    let Given { program, mut dir } = Given { program, dir }.arrange(scenario, settings)?;
    if program.is_some() {
        validate_bin(scenario)?;
    } else if scenario.needs_bin() {
        let mut error = super::program::missing_bin_error();
        if scenario.text.is_none() {
            error = error.with_hint(&format!(
                "Run `splitbrain explain {name}` to see the requests that it must handle."
            ));
        }
        return Err(error);
    }

    if dir.is_some() && scenario.commands(false).next().is_none() {
        let error = format!("--dir does not apply, because {name} has no commands of its own");
        return Err(
            FatalError::usage(error).with_hint("Use --bin PATH to specify the node program.")
        );
    }
    check_packages(scenario, settings).map_err(|error| RunError::Install(error.into()))?;

    if dir.is_none() && scenario.needs_project(program.is_some()) {
        let scenario_file = Path::new(".").join(base).join(name);
        dir = Some(scenario_file.with_file_name("").components().collect());
    }
    if let Some(dir) = &dir {
        validate_dir(dir)?;
    }
    Ok(program.unwrap_or_default().with_cluster_dir(dir))
}

/// Returns an error unless `--bin` can replace the background processes of a scenario.
pub(crate) fn validate_bin(scenario: &Scenario) -> Result<(), FatalError> {
    if scenario.accepts_bin() {
        return Ok(());
    }
    let name = &scenario.name;
    let error =
        format!("--bin does not apply, because {name} does not run one program on all nodes");
    Err(FatalError::usage(error).with_hint("Use --dir, or edit `command` in [[process]]."))
}

/// Returns an error if the `--dir` argument is not a directory.
pub(crate) fn validate_dir(dir: &Path) -> Result<(), FatalError> {
    if lookup::is_dir(dir) {
        return Ok(());
    }
    let message = format!("--dir {}: no such directory", dir.display());
    Err(FatalError::new(Exit::NoInput, message))
}
