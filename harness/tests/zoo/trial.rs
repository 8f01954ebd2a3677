//! Runs a buggy or correct reference node in process, with a simulated clock.

use checker::{Level, Verdict};
use workloads::checks::RunReport;
use workloads::fault::Fault;
use workloads::options::{Concurrency, LatencyDist};
use workloads::random::Seed;
use workloads::{Bug, RunOptions, workload_by_name};

use crate::simulator::simulate;

/// Returns the bugs that the workload file for `node` lists, except the rare ones.
pub(crate) fn workload_bugs(node: &str) -> Vec<&'static Bug> {
    let bugs = &workload_by_name(node).expect("built in").bugs;
    bugs.iter().filter(|bug| !bug.rare).collect()
}

/// Returns the options for a ten-second run with two clients per node and 5 ms of mean network
/// latency.
pub(crate) fn trial_options(workload: &str, node_count: usize, nemesis: &[Fault]) -> RunOptions {
    let level = match workload {
        "txn-rw-register" => Some(Level::ReadCommitted.into()),
        _ => None,
    };

    RunOptions {
        workload: workload.to_owned(),
        node_count,
        concurrency: Concurrency::PerNode(2),
        rate: 60.0,
        time_limit: 10.0,
        latency: Some(5.0),
        latency_dist: LatencyDist::Uniform,
        nemesis: nemesis.to_vec(),
        nemesis_interval: 3.0,
        timeout: 1000,
        services: workload_by_name(workload).is_ok_and(|definition| definition.options.services),
        level,
        ..RunOptions::default()
    }
}

/// Returns the options under which `bug` shows.
pub(crate) fn bug_options(bug: &Bug) -> RunOptions {
    trial_options(&bug.node, bug.node_count, &bug.nemesis)
}

/// Simulates one run of the reference node, optionally with a bug, and returns the report.
pub(crate) fn run_trial(
    node: &str,
    bug: Option<&str>,
    seed: u64,
    options: RunOptions,
) -> RunReport {
    simulate(node, bug, Seed(seed), options, &mut |_| {}).expect("failed to simulate the run")
}

/// Merges the verdicts of all checks in a report.
pub(crate) fn overall_verdict(report: &RunReport) -> Verdict {
    Verdict::merge(report.checks.iter().map(|check| check.verdict()))
}

/// Returns whether a run with `seed` detects `bug` through one of the anomalies in `bug.anomalies`.
///
/// # Panics
///
/// Panics if the run finds only other anomalies, which means that the list in the workload file is
/// wrong.
pub(crate) fn detects_bug(bug: &Bug, seed: u64, options: RunOptions) -> bool {
    let report = run_trial(&bug.node, Some(&bug.name), seed, options);

    let kinds: Vec<&str> = report
        .checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .map(|anomaly| anomaly.kind.as_str())
        .collect();
    let has_expected_anomaly = bug
        .anomalies
        .iter()
        .any(|kind| kinds.contains(&kind.as_str()));
    assert!(
        has_expected_anomaly || kinds.is_empty(),
        "{} {}, seed {seed}: found {kinds:?} and none of {:?}",
        bug.node,
        bug.name,
        bug.anomalies
    );
    has_expected_anomaly && overall_verdict(&report) == Verdict::Invalid
}
