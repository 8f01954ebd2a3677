//! Generates the requirement tables of the built-in cluster suites.

use workloads::Requirement;
use workloads::suite::Suite;

use super::markdown::{inline_code, table};

/// Returns a heading and a table for each suite that has requirements.
pub(crate) fn render_requirements(suites: &[Suite]) -> String {
    let mut sections = Vec::new();
    for suite in suites {
        if suite.requirements.is_empty() {
            continue;
        }

        let rows = suite.requirements.iter().map(requirement_row);
        let requirements = table(&["Requirement", "Item"], rows);
        sections.push(format!("### {}\n\n{requirements}", suite.name));
    }
    sections.join("\n")
}

fn requirement_row(requirement: &Requirement) -> Vec<String> {
    vec![requirement.text.clone(), inline_code(&requirement.check)]
}
