//! Validation of the process names and paths in a scenario.

use super::Scenario;
use crate::options::unknown_name_message;
use crate::syntax::toml_file::TableCursor;

/// Reports an error at `key` unless the scenario has a process with this name.
pub(super) fn validate_process_name(
    at: &mut TableCursor<'_, '_>,
    key: &str,
    name: &str,
    scenario: &Scenario,
) {
    if scenario.process(name).is_none() {
        let known = scenario.processes.iter().map(|p| p.name.as_str());
        at.error(key, unknown_name_message("process", name, known));
    }
}

/// Reports an error at `key` if `path` is absolute or contains `..`, and so could leave the program
/// directory.
pub(super) fn validate_relative_path(at: &mut TableCursor<'_, '_>, key: &str, path: &str) {
    if path.starts_with('/') || path.split('/').any(|part| part == "..") {
        let message = format!("path `{path}` is outside the program directory (--dir)");
        at.error(key, message);
    }
}
