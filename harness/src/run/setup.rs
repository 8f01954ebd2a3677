//! Describes the software of a failed run, for a reader who wants to reproduce it by hand.

use std::collections::BTreeMap;

use checker::Verdict;
use checker::report::Step;
use engine::plan::Plan;
use results::VerdictDocument;
use results::document::Setup;
use results::quote::shell_quote;
use workloads::Scenario;
use workloads::scenario::Variables;

use crate::prepare::scenario::package_versions;
use crate::program::Settings;

/// Limit on the processes whose commands are listed.
const MAX_COMMANDS: usize = 12;

/// Adds the setup to a failed run. That of a graded run may be the teacher's secret.
pub(super) fn describe(
    document: &mut VerdictDocument,
    plan: &Plan,
    scenario: &Scenario,
    settings: &Settings,
) {
    if document.verdict != Verdict::Invalid || settings.trust().is_graded() {
        return;
    }

    let versions = package_versions(scenario, settings);
    if plan.simulates_disks() && !versions.is_empty() {
        let text = format!("Versions: {}.", versions.join(", "));
        for anomaly in document
            .checks
            .iter_mut()
            .filter_map(|check| check.anomalies.first_mut())
        {
            anomaly.steps.push(Step {
                text: text.clone(),
                edge: None,
            });
        }
    }

    let mut files = BTreeMap::from_iter(scenario.files_on(&plan.layout, 0, "."));
    if !plan.layout.has_adapters() {
        files.extend(scenario.embedded_files.clone());
    }
    let processes = 0..plan.layout.ids.len();
    document.evidence.setup = Some(Setup {
        versions,
        commands: processes
            .filter_map(|process| command_line(plan, scenario, process))
            .take(MAX_COMMANDS)
            .collect(),
        files,
        assumptions: plan
            .simulates_disks()
            .then(|| plan.options.file_system.assumptions().to_owned()),
    });
}

/// Returns the name and the command of a process, unless it is an adapter.
fn command_line(plan: &Plan, scenario: &Scenario, process: usize) -> Option<String> {
    let layout = &plan.layout;
    let (table, _) = layout.processes[process].table.as_ref()?;
    let table = &scenario.processes[*table];
    let words = if table.is_background && !plan.bin.is_empty() {
        plan.bin.clone()
    } else {
        let variables =
            Variables::new(scenario, layout, layout.node_of(process), ".").with_dir(".");
        table
            .command
            .iter()
            .map(|word| variables.expand(word))
            .collect()
    };

    let quoted = Vec::from_iter(words.iter().map(|word| shell_quote(word)));
    Some(format!("{}: {}", layout.ids[process], quoted.join(" ")))
}
