//! Finds the parts of a Python installation that lie outside its directory.

use std::fs;
use std::path::{Path, PathBuf};

use crate::os::dir_entries;

/// Returns the interpreters from which the virtual environment at `prefix` was made. A copied one
/// has no link to them, but needs their standard library.
pub(super) fn base_interpreters(prefix: &Path) -> Vec<PathBuf> {
    let config = fs::read_to_string(prefix.join("pyvenv.cfg")).unwrap_or_default();
    let mut interpreters = Vec::new();
    for (key, value) in config.lines().filter_map(|line| line.split_once('=')) {
        let path = Path::new(value.trim());
        match key.trim() {
            "home" => interpreters.push(path.join("python3")),
            "executable" | "base-executable" => interpreters.push(path.to_owned()),
            _ => {}
        }
    }
    interpreters
}

/// Returns the sources of the packages that `pip install -e` has added to `prefix`.
pub(super) fn editable_paths(prefix: &Path) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for version in dir_entries(&prefix.join("lib")) {
        if !version.file_name().to_string_lossy().starts_with("python") {
            continue;
        }
        for name in ["site-packages", "dist-packages"] {
            for file in dir_entries(&version.path().join(name)) {
                paths.extend(paths_in(&file.path()));
            }
        }
    }
    paths.retain(|path| path.is_absolute());
    paths
}

/// Returns the words of a `.pth` file, or of an import hook of setuptools, that may be paths.
fn paths_in(file: &Path) -> Vec<PathBuf> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let read = || fs::read_to_string(file).unwrap_or_default();
    if name.ends_with(".pth") {
        return read().lines().map(PathBuf::from).collect();
    }
    if !name.starts_with("__editable__") {
        return Vec::new();
    }

    // In `MAPPING = {'name': '/src/name'}`, a module has no extension.
    read()
        .lines()
        .filter(|line| line.starts_with("MAPPING"))
        .flat_map(|line| line.split(['\'', '"']))
        .flat_map(|path| [path.into(), format!("{path}.py").into()])
        .collect()
}
