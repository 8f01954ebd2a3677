//! Finds scenarios by name or path. A loaded scenario is a workload whose nodes communicate over
//! TCP.

use std::path::{Path, PathBuf};

use results::Exit;
use workloads::loader::{find_scenario_workload, is_scenario_file, is_workload_file};
use workloads::scenario::deployment::Deployment;
use workloads::scenario::{BUILT_IN, Scenario, built_in};
use workloads::{Workload, load_workload};

use super::{CliError, names, workload};
use crate::run::{RunError, check_packages};
use crate::supervisor::Program;

/// Loads a built-in scenario by name, or a scenario file relative to `base`. `extra_toml` is
/// appended to the text before parsing.
///
/// If the file is a workload file, returns a scenario that runs that workload against three
/// replicas.
pub(crate) fn load(
    base: &Path,
    name: &str,
    extra_toml: &str,
) -> Result<&'static Workload, CliError> {
    let path = base.join(name);
    let is_path = name.ends_with(".toml") || name.contains('/');
    let text = match built_in(name).filter(|_| !is_path) {
        Some(scenario) => scenario.self_contained_text(),
        None if !is_path && !path.is_file() => {
            let known = BUILT_IN.iter().map(|scenario| scenario.name);
            return Err(names::not_found_error(name, "scenario", known));
        }
        None => std::fs::read_to_string(&path)
            .map_err(|e| CliError::new(Exit::NoInput, format!("{name}: {e}")))?,
    };
    let mut text = match (built_in("quorum-kv-http"), path.file_name()) {
        (Some(replicas), Some(file)) if is_workload_file(&text) && !is_scenario_file(&text) => {
            workload::find(base, name)?;
            let file = serde_json::to_string(&file.to_string_lossy())?;
            replicas.text.replace("\"quorum-kv\"", &file)
        }
        _ => text,
    };
    if !extra_toml.is_empty() {
        text = format!("{text}\n{extra_toml}");
    }
    let invalid_file = |errors| CliError::invalid_file("scenario", name, &errors);
    let find =
        |name: &str| workload::find(&path.with_file_name(""), name).map_err(|error| error.message);
    match find_scenario_workload(&text) {
        (_, Some(_)) => {}
        (file, None) => {
            Scenario::parse_with(&text, &find).map_err(invalid_file)?;
            // The run directory stores one file, which must be enough for a replay.
            if let Some(Ok(workload)) = file.as_deref().map(find) {
                text += &format!(
                    "\n[embedded]\nworkload = {}\n",
                    serde_json::Value::from(workload.text)
                );
            }
        }
    }
    load_workload(name, &text).map_err(invalid_file)
}

/// Loads a workload or a scenario. An HTTP workload becomes a scenario with three replicas.
pub(crate) fn load_runnable(base: &Path, name: &str) -> Result<&'static Workload, CliError> {
    let text = name
        .ends_with(".toml")
        .then(|| std::fs::read_to_string(base.join(name)));
    if built_in(name).is_some() || matches!(text, Some(Ok(text)) if is_scenario_file(&text)) {
        return load(base, name, "");
    }
    let workload = workload::find(base, name)?;
    if workload.is_http() {
        load(base, name, "")
    } else {
        Ok(workload)
    }
}

/// Returns the programs of a scenario, given `--bin` and `--dir`. The directory defaults to the
/// current one, unless `program` replaces all processes.
pub(crate) fn select_programs(
    scenario: &Scenario,
    program: Option<Program>,
    dir: Option<PathBuf>,
) -> Result<Program, CliError> {
    let needs_dir = program.is_none() || scenario.has_foreground();
    let dir = dir.or_else(|| needs_dir.then(|| PathBuf::from(".")));
    dir.as_deref().map(validate_dir).transpose()?;
    Ok(program.unwrap_or_default().with_cluster_dir(dir))
}

/// Returns the programs of the server scenario `file`, and checks that its packages are installed.
/// The directory defaults to that of the file.
pub(crate) fn select_servers(
    deployment: &Deployment,
    file: &Path,
    program: Option<&Program>,
    dir: Option<PathBuf>,
) -> Result<Program, CliError> {
    if program.is_some() {
        let error = "a server scenario names its own programs, so --bin does not apply";
        return Err(CliError::usage(error).with_hint("Edit `command` in [[process]] or [adapter]."));
    }
    check_packages(deployment).map_err(RunError::from)?;
    let own = file
        .parent()
        .filter(|_| deployment.embedded_files.is_empty());
    let dir = dir.or_else(|| own.map(|dir| Path::new(".").join(dir).components().collect()));
    dir.as_deref().map(validate_dir).transpose()?;
    Ok(Program::default().with_cluster_dir(dir))
}

/// Returns an error if the `--dir` argument is not a directory.
pub(crate) fn validate_dir(dir: &Path) -> Result<(), CliError> {
    if dir.is_dir() {
        return Ok(());
    }
    let message = format!("--dir {}: no such directory", dir.display());
    Err(CliError::new(Exit::NoInput, message))
}
