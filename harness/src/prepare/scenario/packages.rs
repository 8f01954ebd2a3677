//! Finds the installed programs that a scenario needs.

use std::cell::LazyCell;
use std::path::{Path, PathBuf};

use sandbox::lookup;
use workloads::Scenario;

use crate::os::dir_entries;
use crate::program::{Grant, Program, Settings, find_in_path};

/// The error for packages that a scenario needs, but that are not installed.
#[derive(Debug, thiserror::Error)]
#[error(
    "this scenario needs {}, which could not be found. {}",
    checker::formatting::format_list(files),
    install_hint(packages)
)]
pub struct MissingPackages {
    packages: Vec<String>,
    /// The commands and files that the packages provide.
    files: Vec<String>,
}

/// Returns the commands that install `packages`. Those from conda have the form `CHANNEL::NAME`.
fn install_hint(packages: &[String]) -> String {
    let (conda, debian): (Vec<_>, Vec<_>) = packages
        .iter()
        .cloned()
        .partition(|package| package.contains("::"));

    let mut hints = Vec::new();
    if !debian.is_empty() {
        hints.push(format!(
            "On Debian or Ubuntu, run: sudo apt-get install {}",
            debian.join(" ")
        ));
    }

    if !conda.is_empty() {
        hints.push(format!(
            "In a conda environment, run: conda install {}",
            conda.join(" ")
        ));
    }
    hints.join("\n")
}

/// Checks that everything in the scenario's `[packages]` table is installed.
///
/// # Errors
///
/// Returns the packages whose command or file does not exist.
pub fn check_packages(scenario: &Scenario, settings: &Settings) -> Result<(), MissingPackages> {
    let mut packages = Vec::new();
    let mut files = Vec::new();
    for (package, file) in &scenario.packages {
        let path = Path::new(file);
        let is_existing_file = path.is_absolute() && lookup::exists(path);
        if !is_existing_file && find_command(path, scenario, settings).is_none() {
            packages.push(package.clone());
            files.push(file.clone());
        }
    }

    if packages.is_empty() {
        Ok(())
    } else {
        Err(MissingPackages { packages, files })
    }
}

/// Returns the name and the installed version of each package of a scenario that has a known one.
pub(crate) fn package_versions(scenario: &Scenario, settings: &Settings) -> Vec<String> {
    let dpkg_status =
        LazyCell::new(|| std::fs::read_to_string("/var/lib/dpkg/status").unwrap_or_default());
    let mut versions = Vec::new();
    for (package, file) in &scenario.packages {
        let name = package.rsplit("::").next().unwrap_or(package);
        let path = find_command(file.as_ref(), scenario, settings).unwrap_or_else(|| file.into());
        let path = path.canonicalize().unwrap_or(path);

        let is_from_system = path.starts_with("/usr") && !path.starts_with("/usr/local");
        let version = if is_from_system {
            debian_version(&dpkg_status, name)
        } else {
            conda_version(&path, name)
        };
        versions.extend(version.map(|version| format!("{name} {version}")));
    }
    versions
}

fn debian_version(status: &str, name: &str) -> Option<String> {
    let header = format!("Package: {name}\n");
    let entry = status
        .split("\n\n")
        .find(|entry| entry.starts_with(&header))?;
    entry
        .lines()
        .find_map(|line| line.strip_prefix("Version: "))
        .map(str::to_owned)
}

/// Looks for `conda-meta/NAME-VERSION-BUILD.json` in the environment that contains `file`.
fn conda_version(file: &Path, name: &str) -> Option<String> {
    let records = file
        .ancestors()
        .find_map(|dir| dir.join("conda-meta").read_dir().ok())?;
    for record in records.flatten() {
        let file_name = record.file_name().to_string_lossy().into_owned();
        if let [_build, version, package] = Vec::from_iter(file_name.rsplitn(3, '-'))[..]
            && package == name
        {
            return Some(version.to_owned());
        }
    }
    None
}

/// Returns the commands and packages of a scenario as programs, for the paths that they name.
pub(crate) fn named_programs(scenario: &Scenario, settings: &Settings) -> Vec<Program> {
    let builds = scenario
        .processes
        .iter()
        .map(|process| process.build.as_slice());
    let packages = scenario.packages.values().map(std::slice::from_ref);
    let mut programs = Vec::new();
    for command in scenario.commands(false).chain(builds).chain(packages) {
        let Some(name) = command.first() else {
            continue;
        };
        let bin = find_command(name.as_ref(), scenario, settings).unwrap_or_default();
        let mut program = Program::new(bin, &[]);

        for grant in command.iter().flat_map(|word| Grant::from_user_word(word)) {
            // In a path such as `/inputs/{node}.txt`, only the directory is known.
            let known_part = grant
                .path()
                .ancestors()
                .find(|path| !path.to_string_lossy().contains('{'));
            if let Some(path) = known_part {
                program.grants.push(Grant::Named(path.to_owned()));
            }
        }
        programs.push(program);
    }
    programs
}

/// Looks up a command without a directory in `PATH`, and then in the scenario's `path`.
pub(super) fn find_command(
    name: &Path,
    scenario: &Scenario,
    settings: &Settings,
) -> Option<PathBuf> {
    if name.to_string_lossy().contains('/') {
        return None;
    }
    if let Some(file) = find_in_path(name, Path::new("/"), settings) {
        return Some(file);
    }

    // Debian installs many servers here, and leaves it out of the `PATH` of ordinary users.
    let servers_dir = PathBuf::from("/usr/sbin");
    search_dirs(scenario)
        .chain([servers_dir])
        .map(|dir| dir.join(name))
        .find(|file| lookup::is_file(file))
}

/// Iterates over the directories of the scenario's `path`.
pub(super) fn search_dirs(scenario: &Scenario) -> impl Iterator<Item = PathBuf> {
    scenario
        .search_path
        .iter()
        .flat_map(|pattern| expand_star(pattern))
}

/// Returns the directories that match a path with one `*` component. Those are usually versions, so
/// the highest number comes first.
fn expand_star(pattern: &str) -> Vec<PathBuf> {
    let Some((parent, rest)) = pattern.split_once("/*") else {
        return vec![pattern.into()];
    };
    let parent = Path::new(parent);
    let rest = rest.trim_start_matches('/');

    let mut names: Vec<_> = dir_entries(parent).map(|entry| entry.file_name()).collect();
    names.sort_by_key(|name| std::cmp::Reverse((name.len(), name.clone())));
    names
        .iter()
        .map(|name| parent.join(name).join(rest))
        .collect()
}
