//! Tests the bug zoo: over many seeds, every deliberately buggy node must be detected and every
//! correct node must pass.
//!
//! The nodes run in process with a simulated clock. `tests/zoo/processes.rs` runs the same nodes as
//! real processes in virtual time.

mod accounts;
mod bugs;
mod clients;
mod kafka_checks;
mod maelstrom;
mod raft_membership;
mod raft_model;
mod raft_rules;
mod raft_table;
mod rounds;
mod scale;
mod shrinking;
mod swarm;
mod transactions;

use checker::Verdict;
use nodes::NODES;
use support::{is_nightly, sample};
use workloads::checks::RunReport;
use workloads::fault::Fault;
use workloads::random::Seed;

use crate::simulator::simulate;
use crate::zoo::trial::{run_trial, trial_options};

fn unexpected_verdicts(report: &RunReport) -> Vec<String> {
    report
        .checks
        .iter()
        .filter(|check| check.verdict() != Verdict::Valid)
        .map(|check| format!("{} is {}: {}", check.name, check.verdict(), check.summary))
        .collect()
}

/// Returns the runs to test as `(node count, faults)`. The fault sets are each fault alone, no
/// faults, and all applicable faults together.
///
/// At night, every set is combined with every node count. Otherwise, the sets take turns on the
/// clusters with several nodes, and a single node gets all faults together.
fn configurations(node_counts: &[usize]) -> Vec<(usize, Vec<Fault>)> {
    let mut cluster_sizes = node_counts.to_vec();
    cluster_sizes.retain(|count| *count > 1);

    let mut runs = Vec::new();
    for &node_count in node_counts {
        let mut all_faults = Fault::ALL.to_vec();
        all_faults.retain(|&fault| !fault.is_disk_fault() && fault != Fault::Command);
        // State machines get no signals, and may rely on their disks and on bounded skew.
        all_faults.retain(|&fault| !fault.is_maintenance() && fault != Fault::ClockJump);
        if node_count == 1 {
            all_faults.retain(|fault| fault.targets_nodes());
        }

        let mut fault_sets: Vec<_> = all_faults.iter().map(|fault| vec![*fault]).collect();
        fault_sets.push(Vec::new());
        fault_sets.push(all_faults);
        for (index, faults) in fault_sets.into_iter().enumerate() {
            let has_turn = match node_count {
                1 => faults.len() > 1,
                _ => cluster_sizes[index % cluster_sizes.len()] == node_count,
            };
            if has_turn || is_nightly() {
                runs.push((node_count, faults));
            }
        }
    }
    runs
}

fn assert_reference_passes(node: &str) {
    // The Raft checks need messages between nodes, so a single Raft node is tested as `lin-kv`.
    // Two-node clusters are skipped, because they cannot keep a majority under faults.
    let node_counts: &[usize] = match node {
        "raft" => &[3, 5],
        "lin-kv" => &[1, 4],
        _ => &[1, 2, 3, 5],
    };
    let seeds = sample::count(1, 1);

    let mut untested_runs = 0;
    for (node_count, faults) in configurations(node_counts) {
        for seed in sample::seeds(1, 1) {
            let mut options = trial_options(node, node_count, &faults);
            if faults.len() <= 1 && !is_nightly() {
                options.time_limit = 2.0;
            }
            // `kv_resolve` is sent only after many conflicting writes.
            if node != "vector-kv" && !is_nightly() {
                options.rate = 30.0;
            }

            let mut report = run_trial(node, None, seed, options);
            // On some seeds, all faults together leave too little time for operations.
            let is_untested = report.checks.iter().any(|check| check.is_untested);
            if is_untested && seed > 0 && faults.len() > 1 {
                untested_runs += 1;
                report.checks.retain(|check| !check.is_untested);
            }

            let failures = unexpected_verdicts(&report);
            assert!(
                failures.is_empty(),
                "{node}, {node_count} nodes, {faults:?}, seed {seed}: {failures:#?}"
            );
        }
    }

    assert!(
        untested_runs <= max_untested_runs(node) * seeds.div_ceil(8),
        "{node}: {untested_runs} runs tested too little"
    );
}

/// Returns how many of the nightly runs with all faults may be UNKNOWN, per eight seeds. The nodes
/// that need a majority are unavailable most often, above all in clusters of one and four nodes.
fn max_untested_runs(node: &str) -> u64 {
    match node {
        "lin-kv" => 8,
        "raft" => 4,
        _ => 2,
    }
}

#[test]
fn workload_files_list_exactly_the_injectable_bugs() {
    let mut unlisted = nodes::bug_names().to_vec();
    for node in NODES {
        let workload = workloads::workload_by_name(node.name).expect("built in");
        for bug in &workload.bugs {
            let built = nodes::build(node.name, Some(&bug.name), Default::default());
            assert_eq!(built.err(), None, "{}", node.name);
            unlisted.retain(|name| *name != bug.name);
        }
    }

    assert_eq!(unlisted, [""; 0]);
}

macro_rules! zoo {
    ($($test:ident = $node:literal,)+) => {
        $(mod $test {
            #[test]
            fn the_reference_passes_under_every_fault() {
                super::assert_reference_passes($node);
            }

            #[test]
            fn every_bug_is_caught() {
                super::bugs::assert_bugs_caught($node);
            }
        })+

        #[test]
        fn every_node_is_in_this_zoo() {
            let tested_nodes = [$($node,)+];
            for node in NODES {
                assert!(tested_nodes.contains(&node.name), "{}", node.name);
            }
        }
    };
}

zoo! {
    echo = "echo",
    unique_ids = "unique-ids",
    broadcast = "broadcast",
    g_set = "g-set",
    g_counter = "g-counter",
    pn_counter = "pn-counter",
    lin_kv = "lin-kv",
    raft = "raft",
    kafka = "kafka",
    txn_list_append = "txn-list-append",
    txn_rw_register = "txn-rw-register",
    bank = "bank",
    lww_kv = "lww-kv",
    vector_kv = "vector-kv",
    anti_entropy = "anti-entropy",
    seq_kv = "seq-kv",
    lww_kv_service = "lww-kv-service",
    lin_tso = "lin-tso",
}

/// Runs the reference node and returns a function that looks up the statistics of `check` by name.
fn check_stats(node: &str, check: &str) -> impl Fn(&str) -> f64 {
    let report = run_trial(node, None, 1, trial_options(node, 3, &[]));
    let check_result = report
        .checks
        .into_iter()
        .find(|result| result.name == check)
        .expect(check);
    move |name| check_result.stats[name].as_f64().expect("a number")
}

#[test]
fn generated_vector_clocks_cover_every_ordering() {
    let stat = check_stats("vector-kv", "siblings");
    let puts = ["puts_dominating", "puts_dominated", "puts_concurrent"].map(&stat);

    let total: f64 = puts.iter().sum();
    for count in puts {
        let share = count / total;
        assert!((0.15..0.55).contains(&share), "{puts:?}");
    }
    assert!(stat("siblings_max") >= 3.0);
}

#[test]
fn matching_digests_save_bytes() {
    let sync_stat = check_stats("anti-entropy", "sync");
    assert!(sync_stat("syncs_with_match") > 0.0);

    let bandwidth_stat = check_stats("anti-entropy", "bandwidth");
    assert_eq!(bandwidth_stat("digest_bytes"), 18.0);
    assert!(bandwidth_stat("set_bytes") > 500.0);
}

/// Returns the events of an echo run with faults, in debug format.
fn trace(seed: u64) -> Vec<String> {
    let options = trial_options("echo", 3, &[Fault::Partition, Fault::Kill, Fault::Loss]);

    let mut lines = Vec::new();
    let mut watcher = |event: &workloads::Event| lines.push(format!("{event:?}"));
    simulate("echo", None, Seed(seed), options, &mut watcher).expect("failed to simulate the run");
    lines
}

#[test]
fn seed_determines_the_run() {
    let first = trace(1);

    assert!(first.len() > 1000, "only {} events", first.len());
    assert_eq!(first, trace(1));
    assert_ne!(first, trace(2));
}
