//! Names and paths that must be known to a scenario.

use super::Scenario;
use crate::options::unknown;
use crate::toml_file::At;

/// There must be a process of this name.
pub(super) fn is_process(at: &mut At<'_, '_>, key: &str, name: &str, scenario: &Scenario) {
    if scenario.process(name).is_none() {
        let known = scenario.processes.iter().map(|p| p.name.as_str());
        at.error(key, unknown("process", name, known));
    }
}

/// A path must not lead out of the directory of all programs.
pub(super) fn inside(at: &mut At<'_, '_>, key: &str, path: &str) {
    if path.starts_with('/') || path.split('/').any(|part| part == "..") {
        let message = format!("path `{path}` is outside the program directory (--dir)");
        at.error(key, message);
    }
}
