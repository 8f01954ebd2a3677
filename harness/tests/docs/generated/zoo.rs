//! Generates the bug zoo page.

use nodes::NODES;
use nodes::quorum::QUORUM_KV;
use workloads::{Bug, built_in_workloads};

use super::markdown::{GENERATED_NOTICE, code_block, inline_code, paragraph, table};
use crate::zoo::trial::{bug_options, detects_bug, workload_bugs};

/// The number of runs with which the page measures how often a bug is detected.
const SEEDS_PER_BUG: u64 = 5;

/// Renders `reference/zoo.md`.
pub(crate) fn render_page() -> String {
    let intro = paragraph(
        "The zoo is a collection of deliberately buggy nodes for testing Splitbrain's checks. \
         Every bug must be detected, and every correct node must pass. Each bug is a one-line \
         change to a reference node. The \"Nodes\" and \"Faults\" columns show the minimum setup \
         needed to trigger each bug. \"Anomalies\" lists the anomalies that the bug may cause. \
         \"Detected\" shows how many simulated 10-second runs found the bug. Each run uses a \
         different seed.",
    );
    let example = code_block("sh", "splitbrain node g-counter --bug local-only");

    let mut sections = vec![format!(
        "# Bug zoo\n\n{GENERATED_NOTICE}\n{intro}\n{example}"
    )];
    for node in NODES {
        let rows = workload_bugs(node.name).into_iter().map(bug_row);
        let header = [
            "Bug",
            "Description",
            "Nodes",
            "Faults",
            "Anomalies",
            "Detected",
        ];
        sections.push(format!("## {}\n\n{}", node.name, table(&header, rows)));
    }
    sections.extend([rare_section(), quorum_section(), exercises_section()]);
    sections.join("\n")
}

/// Renders the section on bugs that a short run is unlikely to find.
fn rare_section() -> String {
    let intro =
        paragraph("It takes a [campaign](../benchmarks.md#finding-raft-bugs) to find these bugs.");

    let mut rows = Vec::new();
    for bug in built_in_workloads().flat_map(|workload| &workload.bugs) {
        if bug.rare && bug.node != QUORUM_KV {
            rows.push(vec![
                inline_code(&bug.node),
                inline_code(&bug.name),
                bug.doc.clone(),
            ]);
        }
    }

    let bugs = table(&["Node", "Bug", "Description"], rows);
    format!("## Rare bugs\n\n{intro}\n{bugs}")
}

/// Renders the section on bugs in the HTTP quorum store.
fn quorum_section() -> String {
    let intro = paragraph(
        "These bugs are in an HTTP key-value store with three replicas, a write quorum of 2 and a \
         read quorum of 2. The `quorum-kv-http` suite detects each of them.",
    );

    let workload = workloads::workload_by_name(QUORUM_KV).expect("built in");
    let rows = workload.bugs.iter().map(|bug| {
        vec![
            inline_code(&bug.name),
            bug.doc.clone(),
            format_list(&bug.anomalies),
        ]
    });
    let bugs = table(&["Bug", "Description", "Anomalies"], rows);
    format!("## {QUORUM_KV}\n\n{intro}\n{bugs}")
}

fn format_list(names: &[impl ToString]) -> String {
    let names: Vec<String> = names
        .iter()
        .map(|name| inline_code(&name.to_string()))
        .collect();
    names.join(", ")
}

/// Returns the number of seeds that detect `bug`. They run in parallel.
fn count_detections(bug: &Bug) -> usize {
    std::thread::scope(|scope| {
        let runs: Vec<_> = (0..SEEDS_PER_BUG)
            .map(|seed| scope.spawn(move || detects_bug(bug, seed, bug_options(bug))))
            .collect();
        runs.into_iter()
            .map(|run| run.join().expect("the run panicked"))
            .filter(|is_detected| *is_detected)
            .count()
    })
}

fn bug_row(bug: &Bug) -> Vec<String> {
    let caught = count_detections(bug);
    let faults = if bug.nemesis.is_empty() {
        "none".to_owned()
    } else {
        format_list(&bug.nemesis)
    };

    vec![
        inline_code(&bug.name),
        bug.doc.clone(),
        bug.node_count.to_string(),
        faults,
        format_list(&bug.anomalies),
        format!("{caught} of {SEEDS_PER_BUG}"),
    ]
}

/// Renders the section on bugs in the exercises' Python nodes.
fn exercises_section() -> String {
    let intro = paragraph(
        "Each of these bugs is detected by running its exercise with the default options.",
    );

    let mut rows = Vec::new();
    for bug in built_in_workloads().flat_map(|workload| &workload.bugs) {
        if bug.node != QUORUM_KV
            && let Some(check) = &bug.fails
        {
            rows.push(vec![
                inline_code(&bug.node),
                inline_code(&bug.name),
                bug.doc.clone(),
                inline_code(check),
            ]);
        }
    }

    let bugs = table(&["Exercise", "Bug", "Description", "Check"], rows);
    format!("## Exercises\n\n{intro}\n{bugs}")
}
