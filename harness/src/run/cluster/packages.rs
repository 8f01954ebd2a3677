//! Finds the installed programs that a scenario needs.

use std::path::{Path, PathBuf};

use workloads::Scenario;

use crate::program::{Grant, Program, find_in_path};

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
    let (conda, debian): (Vec<_>, Vec<_>) =
        packages.iter().cloned().partition(|it| it.contains("::"));
    let hints = [
        ("On Debian or Ubuntu, run: sudo apt-get", debian),
        ("In a conda environment, run: conda", conda),
    ];
    let needed = hints.iter().filter(|(_, names)| !names.is_empty());
    Vec::from_iter(needed.map(|(start, names)| format!("{start} install {}", names.join(" "))))
        .join("\n")
}

/// Checks that everything in the scenario's `[packages]` table is installed.
///
/// # Errors
///
/// Returns the packages whose command or file does not exist.
pub fn check_packages(scenario: &Scenario) -> Result<(), MissingPackages> {
    let exists =
        |file: &Path| file.is_absolute() && file.exists() || find_command(file, scenario).is_some();
    let all = scenario.packages.clone().into_iter();
    let (packages, files): (Vec<_>, _) = all.filter(|(_, it)| !exists(Path::new(it))).unzip();
    match packages.is_empty() {
        true => Ok(()),
        false => Err(MissingPackages { packages, files }),
    }
}

/// Returns the commands and packages of a scenario as programs, for the paths that they name.
pub(crate) fn named_programs(scenario: &Scenario) -> Vec<Program> {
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
        let mut program = Program::new(
            find_command(name.as_ref(), scenario).unwrap_or_default(),
            &[],
        );
        for grant in command.iter().flat_map(|word| Grant::from_user_word(word)) {
            // In a path such as `/inputs/{node}.txt`, only the directory is known.
            let fixed = grant
                .path()
                .ancestors()
                .find(|path| !path.to_string_lossy().contains('{'));
            program
                .grants
                .extend(fixed.map(|path| Grant::Named(path.to_owned())));
        }
        programs.push(program);
    }
    programs
}

/// Looks up a command without a directory in `PATH`, and then in the scenario's `path`.
pub(super) fn find_command(name: &Path, scenario: &Scenario) -> Option<PathBuf> {
    if name.to_string_lossy().contains('/') {
        return None;
    }
    let dirs = scenario.search_path.iter().flat_map(|it| expand_star(it));
    // Debian installs many servers here, and leaves it out of the `PATH` of ordinary users.
    let mut files = dirs.chain(["/usr/sbin".into()]).map(|dir| dir.join(name));
    find_in_path(name, Path::new("/")).or_else(|| files.find(|file| file.is_file()))
}

/// Returns the directories that match a path with one `*` component. Those are usually versions, so
/// the highest number comes first.
fn expand_star(pattern: &str) -> Vec<PathBuf> {
    let Some((parent, rest)) = pattern.split_once("/*") else {
        return vec![pattern.into()];
    };
    let entries = Path::new(parent).read_dir().into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.map(|entry| entry.file_name()).collect();
    names.sort_by_key(|name| std::cmp::Reverse((name.len(), name.clone())));
    let path = |name| {
        Path::new(parent)
            .join(name)
            .join(rest.trim_start_matches('/'))
    };
    names.into_iter().map(path).collect()
}
