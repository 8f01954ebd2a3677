//! The page about the zoo.

use nodes::NODES;
use nodes::quorum::{QUORUM_BUGS, QUORUM_KV, QuorumBug};
use workloads::{Bug, built_in_workloads};

use super::markdown::{NOTICE, block, code, paragraph, table};
use super::trial::{SEEDS, bugs_of, catches};

pub(crate) fn page() -> String {
    let intro = paragraph(
        "Nodes that are broken on purpose, so that the checks themselves can be tested: every one \
         must be caught, and every correct node must pass. Each bug is one line of a reference \
         node. \"Nodes\" is how many a run needs at least to show the bug, \"faults\" what must \
         happen to them; \"anomaly\" is what it may be caught by; \"caught\" is how many of the \
         zoo's simulated runs of ten seconds, each with another seed, did catch it.",
    );
    let example = block("sh", "splitbrain node g-counter --bug local-only");
    let mut sections = vec![format!("# The zoo\n\n{NOTICE}\n{intro}\n{example}")];
    for node in NODES {
        let rows = bugs_of(node.name).iter().map(row);
        let head = [
            "bug",
            "what is wrong",
            "nodes",
            "faults",
            "anomaly",
            "caught",
        ];
        sections.push(format!("## {}\n\n{}", node.name, table(&head, rows)));
    }
    sections.extend([replicas(), exercises()]);
    sections.join("\n")
}

/// The replicas that speak HTTP.
fn replicas() -> String {
    let intro = paragraph(
        "Replicas of a key-value store that speak HTTP; three of them, with W=2 and R=2. Each bug \
         shows in the situations that are named, in random runs of a simulated network, and as \
         processes in these items of `splitbrain grade quorum-kv-http`.",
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
    let head = ["bug", "what is wrong", "situations", "items", "anomaly"];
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
    let intro = paragraph("These are caught by a run with the options of their exercise.");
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
        &["exercise", "bug", "what is wrong", "check"],
        bugs.filter_map(row),
    );
    format!("## Exercises\n\n{intro}\n{rows}")
}
