//! The requirements of the built-in cluster suites.

use workloads::suite::BUILT_IN;

use super::markdown::{code, table};

/// Returns a heading and a table for each suite that has requirements.
pub(crate) fn requirements() -> String {
    let suites = BUILT_IN.iter().map(|one| one.suite().expect("a suite"));
    let suites = suites.filter(|suite| !suite.requirements.is_empty());
    let sections = suites.map(|suite| {
        let rows = suite.requirements.iter().map(|one| {
            let bug = one.bug.as_ref().map(|bug| code(bug.name));
            vec![
                one.text.to_owned(),
                code(one.check),
                bug.unwrap_or_default(),
            ]
        });
        let rows = table(&["Requirement", "Item", "Bug that violates it"], rows);
        format!("### {}\n\n{rows}", suite.name)
    });
    sections.collect::<Vec<_>>().join("\n")
}
