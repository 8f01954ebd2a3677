//! The requirements of a workload file: each maps a promise to a check and to a bug.

use super::checks::COMMON;
use super::written::WorkloadFile;
use crate::toml_file::{TomlFile, prose};
use crate::workload::{Requirement, Workload};

/// Adds the `[requirement.NAME]` tables to a workload whose checks and bugs are complete. A
/// requirement replaces an inherited one of the same name.
pub(super) fn add(file: &mut TomlFile<'_>, written: &WorkloadFile, workload: &mut Workload) {
    let checks = workload.checks.iter().map(|check| check.name).chain(COMMON);
    let checks: Vec<_> = checks.map(|name| (name, name)).collect();
    let bugs: Vec<_> = workload.bugs.iter().map(|bug| (bug.name, bug)).collect();
    for (name, requirement) in file.in_order("requirement", &written.requirement) {
        let at = &mut file.at(&format!("requirement.{name}"));
        let check = at.choose("check", &requirement.check, &checks);
        let bug = requirement.bug.as_ref();
        let bug = bug.and_then(|bug| at.choose("bug", bug, &bugs));
        workload.requirements.retain(|other| other.name != name);
        workload.requirements.extend(check.map(|check| Requirement {
            name: prose(name),
            text: prose(&requirement.text),
            check,
            bug: bug.cloned(),
        }));
    }
}
