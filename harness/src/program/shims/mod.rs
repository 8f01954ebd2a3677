//! Bypasses the shims of version managers, such as pyenv, asdf and mise.
//!
//! A shim selects a runtime by the user's directory, home and variables. In a sandbox it would fail
//! or select another one, and it takes several times as long as starting that runtime.
//!
//! The simple files of pyenv and its relatives are read here. `query` asks any other shim.

mod query;

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::{env, fs};

use super::is_executable_file;
use super::sandbox_policy::is_system_path;
use crate::os::dir_entries;
use query::{locate_runtime, runtimes};

/// The name of each version manager, and the file in which a project selects its version.
const MANAGERS: [(&str, &str); 3] = [
    ("pyenv", ".python-version"),
    ("rbenv", ".ruby-version"),
    ("nodenv", ".node-version"),
];

/// Returns `path` with the runtimes that a shell in `cwd` would select inserted before their shims.
pub(super) fn resolve_shims(path: &OsStr, cwd: &Path) -> OsString {
    let given_dirs: Vec<PathBuf> = env::split_paths(path).collect();
    let mut dirs = Vec::new();
    for dir in &given_dirs {
        if dir.is_absolute() && dir.ends_with("shims") {
            dirs.extend(selected_runtime(dir, cwd));
            let mut queried = query_shims(dir, &dirs, cwd);
            // A project can select any directory, which must not become readable that way.
            let root = dir.parent().unwrap_or(dir);
            queried.retain(|found| {
                found.starts_with(root) || given_dirs.contains(found) || is_system_path(found)
            });
            // A directory such as `/usr/bin` also has other runtimes than the one that led to it.
            queried.sort_by_key(|found| !found.starts_with(root));
            dirs.extend(queried);
        }
        dirs.push(dir.clone());
    }
    env::join_paths(dirs).unwrap_or_else(|_| path.to_owned())
}

/// Returns the directories of the runtimes in `shims` that none of the `earlier` directories has.
fn query_shims(shims: &Path, earlier: &[PathBuf], cwd: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for (name, script) in runtimes() {
        let has_runtime = |dir: &PathBuf| is_executable_file(&dir.join(name));
        if has_runtime(&shims.to_owned()) && !earlier.iter().any(has_runtime) {
            found.extend(locate_runtime(&shims.join(name), script, cwd));
        }
    }
    found.dedup();
    found
}

/// Returns whether a command that was found in the resolved `PATH` is the shim of a runtime. That
/// shim has then failed in the user's directory.
pub(super) fn is_broken_shim(file: &Path) -> bool {
    runtimes().any(|(name, _)| file.ends_with(Path::new("shims").join(name)))
}

/// Returns the `bin` directory that a directory of `shims` stands for.
fn selected_runtime(shims: &Path, cwd: &Path) -> Option<PathBuf> {
    let root = shims.parent()?;
    let selection = read_selection(root, cwd)?;
    let version = selection.trim().split([':', ' ', '\r', '\n']).next()?;

    // "3.12" selects the latest 3.12.x.
    let mut candidates = Vec::new();
    for entry in dir_entries(&root.join("versions")) {
        if let Some(level) = patch_level(&entry.file_name(), version) {
            candidates.push((level, entry.path()));
        }
    }
    let (_, latest) = candidates.iter().max()?;
    Some(latest.join("bin"))
}

/// Returns the list of versions that the version manager in `root` would use in `cwd`.
fn read_selection(root: &Path, cwd: &Path) -> Option<String> {
    let name = root.file_name()?.to_str()?.trim_start_matches('.');
    let (_, version_file) = MANAGERS.iter().find(|(manager, _)| *manager == name)?;
    if let Ok(selection) = env::var(format!("{}_VERSION", name.to_uppercase())) {
        return Some(selection);
    }

    cwd.ancestors()
        .map(|dir| dir.join(version_file))
        .chain([root.join("version")])
        .find_map(|file| fs::read_to_string(file).ok())
}

/// Returns the number that follows `version` in `dir_name`. An exact match outranks all others.
fn patch_level(dir_name: &OsStr, version: &str) -> Option<u32> {
    match dir_name.to_str()?.strip_prefix(version)? {
        "" => Some(u32::MAX),
        rest => rest.strip_prefix('.')?.parse().ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_the_version_that_the_shim_would() {
        let home = tempfile::tempdir().unwrap();
        let root = home.path().join(".nodenv");
        for version in ["20.1.9", "20.1.10", "20.11.0"] {
            fs::create_dir_all(root.join("versions").join(version)).unwrap();
        }

        for (file, selection, first) in [
            (".nodenv/version", "20.1\n", "versions/20.1.10/bin"),
            (".node-version", "20.1.9", "versions/20.1.9/bin"),
            (".node-version", "system", "shims"),
            (".node-version", "../..", "shims"),
        ] {
            fs::write(home.path().join(file), selection).unwrap();
            let path = resolve_shims(root.join("shims").as_ref(), &home.path().join("project"));
            assert_eq!(env::split_paths(&path).next(), Some(root.join(first)));
        }
    }
}
