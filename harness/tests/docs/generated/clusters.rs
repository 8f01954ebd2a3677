//! Generates the requirement tables of the built-in cluster suites.

use workloads::suite::BUILT_IN;

use super::markdown::{inline_code, table};

/// Returns a heading and a table for each suite that has requirements.
pub(crate) fn render_requirements() -> String {
    let suites = BUILT_IN
        .iter()
        .map(|built_in| built_in.parse().expect("a suite"));
    let suites = suites.filter(|suite| !suite.requirements.is_empty());
    let sections = suites.map(|suite| {
        let rows = suite.requirements.iter().map(|requirement| {
            let bug = requirement.bug.as_ref().map(|bug| inline_code(&bug.name));
            vec![
                requirement.text.to_owned(),
                inline_code(&requirement.check),
                bug.unwrap_or_default(),
            ]
        });
        let rows = table(&["Requirement", "Item", "Bug that violates it"], rows);
        format!("### {}\n\n{rows}", suite.name)
    });
    sections.collect::<Vec<_>>().join("\n")
}
