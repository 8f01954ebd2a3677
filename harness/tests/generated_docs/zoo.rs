//! The page about the zoo.

use nodes::NODES;
use nodes::quorum::{QUORUM_BUGS, QUORUM_KV, QuorumBug};
use workloads::{Bug, built_in_workloads};

use super::markdown::{NOTICE, block, code, paragraph, table};
use super::trial::{SEEDS, bugs_of, catches};

pub(crate) fn page() -> String {
    let intro = paragraph(
        "The zoo is a collection of deliberately buggy nodes for testing Splitbrain's checks. \
         Every bug must be detected, and every correct node must pass. Each bug is a one-line \
         change to a reference node. The \"Nodes\" and \"Faults\" columns show the minimum setup \
         needed to trigger each bug. \"Anomalies\" lists the anomalies that the bug may cause. \
         \"Detected\" shows how many simulated 10-second runs found the bug. Each run uses a \
         different seed.",
    );
    let example = block("sh", "splitbrain node g-counter --bug local-only");
    let mut sections = vec![format!("# Bug zoo\n\n{NOTICE}\n{intro}\n{example}")];
    for node in NODES {
        let rows = bugs_of(node.name).iter().map(row);
        let head = [
            "Bug",
            "Description",
            "Nodes",
            "Faults",
            "Anomalies",
            "Detected",
        ];
        sections.push(format!("## {}\n\n{}", node.name, table(&head, rows)));
    }
    sections.extend([replicas(), exercises()]);
    sections.join("\n")
}

/// The replicas that speak HTTP.
fn replicas() -> String {
    let intro = paragraph(
        "These bugs are in an HTTP key-value store with three replicas, a write quorum of 2 and a \
         read quorum of 2. \"Situations\" lists the randomized network simulations that detect \
         each bug. \"Items\" lists the items in the `quorum-kv-http` suite that detect the bug \
         when the replicas run as real processes.",
    );
    let row = |bug: &QuorumBug| {
        vec![
            code(bug.name),
            bug.what.to_owned(),
            list(bug.caught_by),
            list(bug.items),
            list(bug.anomalies),
        ]
    };
    let head = ["Bug", "Description", "Situations", "Items", "Anomalies"];
    let rows = QUORUM_BUGS.iter().map(row);
    format!("## {QUORUM_KV}\n\n{intro}\n{}", table(&head, rows))
}

fn list(names: &[impl ToString]) -> String {
    let names: Vec<String> = names.iter().map(|name| code(&name.to_string())).collect();
    names.join(", ")
}

fn row(bug: &Bug) -> Vec<String> {
    let caught = (0..SEEDS).filter(|seed| catches(bug, *seed)).count();
    vec![
        code(bug.name),
        bug.doc.clone(),
        bug.node_count.to_string(),
        if bug.nemesis.is_empty() {
            "none".to_owned()
        } else {
            list(&bug.nemesis)
        },
        list(&bug.anomalies),
        format!("{caught} of {SEEDS}"),
    ]
}

/// The programs in Python.
fn exercises() -> String {
    let intro = paragraph(
        "Each of these bugs is detected by running its exercise with the default \
                           options.",
    );
    let bugs = built_in_workloads().flat_map(|workload| &workload.bugs);
    let row = |bug: &Bug| {
        Some(vec![
            code(bug.node),
            code(bug.name),
            bug.doc.clone(),
            code(bug.fails.as_ref()?),
        ])
    };
    let rows = table(
        &["Exercise", "Bug", "Description", "Check"],
        bugs.filter_map(row),
    );
    format!("## Exercises\n\n{intro}\n{rows}")
}
