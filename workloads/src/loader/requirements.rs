//! The requirements of a workload file. Each names the check that enforces it and, optionally, a
//! bug that violates it.

use super::raw::WorkloadFile;
use crate::syntax::toml_file::{TomlFile, single_line};
use crate::workload::{COMMON_CHECKS, Requirement, Workload};

/// Adds the `[requirement.NAME]` tables to a workload whose checks and bugs are complete. A
/// requirement replaces an inherited one of the same name.
pub(super) fn add_requirements(
    file: &mut TomlFile<'_>,
    raw: &WorkloadFile,
    workload: &mut Workload,
) {
    let checks: Vec<_> = workload
        .checks
        .iter()
        .map(|check| check.name.as_str())
        .chain(COMMON_CHECKS)
        .map(|name| (name, name))
        .collect();
    let bugs: Vec<_> = workload
        .bugs
        .iter()
        .map(|bug| (bug.name.as_str(), bug))
        .collect();

    for (name, requirement) in file.tables_in_order("requirement", &raw.requirement) {
        let cursor = &mut file.cursor(&format!("requirement.{name}"));
        let check = cursor.lookup("check", &requirement.check, &checks);
        let bug = match &requirement.bug {
            Some(bug_name) => cursor.lookup("bug", bug_name, &bugs),
            None => None,
        };

        workload.requirements.retain(|other| other.name != name);
        if let Some(check) = check {
            workload.requirements.push(Requirement {
                name: single_line(name),
                text: single_line(&requirement.text),
                check: check.to_owned(),
                bug: bug.cloned(),
            });
        }
    }
}
