//! Runs the zoo's nodes as real processes in virtual time, through the `splitbrain` binary.

use std::collections::BTreeSet;
use std::path::Path;

use nodes::NODES;
use serde_json::Value;
use support::{CommandExt, binary, host, is_nightly, require, sample, splitbrain};
use workloads::fault::Fault;
use workloads::options::Topology;
use workloads::{Bug, RunOptions};

use crate::zoo::trial::{trial_options, workload_bugs};

/// The maximum number of seeds to try for each bug. The seed that detects a bug depends on the
/// machine, and the rarest Raft bugs appear in only one run in five.
const MAX_SEEDS: u64 = 60;

/// Runs a node and returns the verdict document. Asserts that `splitbrain check` reproduces its
/// checks.
fn run(bug: Option<&str>, seed: u64, options: &RunOptions, flags: &[&str]) -> Value {
    let node = options.workload.as_str();
    let name = format!("{node}-{}-{seed}", bug.unwrap_or("correct"));
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join("zoo")
        .join(name);
    if dir.exists() {
        std::fs::remove_dir_all(&dir).expect("failed to remove the previous run");
    }

    let scenario = workloads::resolve_scenario(options).expect("built in");
    let option_flags = scenario
        .without_ignored_options(options)
        .to_arguments(&scenario.options);
    let mut command = splitbrain();
    command.args(["test", "--quiet", "--format", "json", "--bin", binary()]);
    command.args(["-w", node]).args(option_flags);
    command.args(flags).arg("--out").arg(&dir);
    command.arg(format!("--seed={seed}"));
    command.args(["--", "node", node]);
    if let Some(bug) = bug {
        command.args(["--bug", bug]);
    }
    let document = command.capture().json();

    let recheck = splitbrain()
        .args(["check", "--format", "json"])
        .arg(&dir)
        .capture()
        .json();
    assert_eq!(document["checks"], recheck["checks"], "{dir:?}");
    document
}

#[test]
fn correct_nodes_pass_and_are_deterministic() {
    require!(host::exact_replay());
    let seeds = sample::count(1, 1);
    let node_count = if is_nightly() { 5 } else { 3 };
    let rate = if is_nightly() { 60.0 } else { 15.0 };
    let mut faults = Fault::ALL.to_vec();
    faults.retain(|&fault| !fault.damages_disk() && fault != Fault::Command);
    // To the reference nodes, these are only more kills and more skew.
    faults.retain(|&fault| !fault.is_graceful() && fault != Fault::ClockJump);

    let mut untested_runs = BTreeSet::new();
    // The fast tests run all of these nodes in process.
    for node in sample::select(NODES, 3) {
        let options = RunOptions {
            rate,
            ..trial_options(node.name, node_count, &faults)
        };
        for seed in 0..seeds {
            let name = format!("{}, seed {seed}", node.name);
            let document = run(None, seed, &options, &["--verify"]);

            assert_eq!(document["determinism"], "exact", "{name}: {document:#}");
            for check in document["checks"].as_array().expect("checks") {
                if seed > 0 && check["untested"] == true {
                    untested_runs.insert(name.clone());
                } else {
                    assert_eq!(check["verdict"], "valid", "{name}: {document:#}");
                }
            }
        }
    }
    // The faults of about one run per seed leave too little time for operations.
    assert!(untested_runs.len() as u64 <= seeds, "{untested_runs:?}");
}

#[test]
#[ignore = "slow"]
fn broken_nodes_are_caught_as_processes() {
    require!(host::exact_replay());
    let bugs = NODES.iter().flat_map(|node| workload_bugs(node.name));

    let mut undetected = Vec::new();
    for bug in sample::at_most(20, bugs) {
        let Some(document) = find_failing_run(bug) else {
            undetected.push(format!("{} {}", bug.node, bug.name));
            continue;
        };

        assert_eq!(
            document["determinism"], "exact",
            "{} {}: {document:#}",
            bug.node, bug.name
        );
        let kinds = anomaly_kinds(&document);
        assert!(
            kinds.iter().any(|kind| bug.anomalies.contains(kind)),
            "{} {}: found {kinds:?} and none of {:?}",
            bug.node,
            bug.name,
            bug.anomalies
        );
    }

    assert!(
        undetected.is_empty(),
        "not caught by {MAX_SEEDS} seeds: {undetected:?}"
    );
}

/// Returns the verdict document of the first seed with which `bug` fails.
fn find_failing_run(bug: &Bug) -> Option<Value> {
    let options = trial_options(&bug.node, bug.node_count, &bug.nemesis);
    for seed in 0..MAX_SEEDS {
        let document = run(Some(&bug.name), seed, &options, &[]);
        if document["verdict"] == "invalid" {
            return Some(document);
        }
    }
    None
}

/// Returns the kinds of all anomalies in a verdict document.
fn anomaly_kinds(document: &Value) -> Vec<String> {
    let checks = document["checks"].as_array().expect("checks");
    checks
        .iter()
        .filter_map(|check| check["anomalies"].as_array())
        .flatten()
        .filter_map(|anomaly| anomaly["type"].as_str().map(str::to_owned))
        .collect()
}

#[test]
fn twenty_five_nodes_pass_with_total_topology() {
    let options = RunOptions {
        topology: Topology::Total,
        time_limit: 1.0,
        ..trial_options("broadcast", 25, &[Fault::Partition])
    };

    let document = run(None, 25, &options, &[]);

    assert_eq!(document["verdict"], "valid", "{}", document["summary"]);
}
