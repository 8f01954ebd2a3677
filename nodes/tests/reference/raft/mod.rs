//! Tests the Raft variants and their rare bugs in a simulated cluster with random faults.

mod cluster;
mod invariants;

use cluster::{Run, simulate};
use invariants::Violation;
use support::sample;

#[test]
fn correct_variants_are_safe_and_live() {
    let seed_count = sample::count(10, 100);
    let variants = ["raft-full", "raft-full-slow", "raft-full"];
    let node_counts = [3, 4, 5, 1, 3, 4, 5];

    let mut log = String::new();
    // Seed 2471 ends in a livelock if candidates do not send `request_vote` to learners.
    for seed in (0..seed_count).chain([2471]) {
        let node = variants[seed as usize % variants.len()];
        let node_count = node_counts[seed as usize % node_counts.len()];
        let Run { result, stderr, .. } = simulate(node, None, node_count, seed);
        assert_eq!(result, Ok(()), "{node}, {node_count} nodes, seed {seed}");
        log += &stderr;
    }
    assert_eq!(log, "");
}

#[test]
fn only_full_variants_use_the_extensions() {
    for (node, is_full) in [
        ("raft", false),
        ("raft-slow", false),
        ("raft-full", true),
        ("raft-full-slow", true),
    ] {
        let runs: Vec<Run> = (0..4).map(|seed| simulate(node, None, 3, seed)).collect();
        for kind in ["install_snapshot_res", "timeout_now", "voters"] {
            let is_used = runs.iter().any(|run| run.seen.contains(kind));
            assert_eq!(is_used, is_full, "{node}: {kind}");
        }
    }
}

/// The search for each bug starts at a seed that is known to expose it, to keep the test fast. It
/// continues from there if a change to the node or the simulation moves the failure.
#[test]
fn rare_bugs_have_consequences() {
    use Violation::{LostCommit, StaleRead, TwoLeaders, Unavailable};
    for (bug, node_count, first_seed, violation) in [
        ("stuck-transfer", 3, 37, Unavailable),
        ("compact-past-snapshot", 3, 4, LostCommit),
        ("nonvoter-can-lead", 4, 35, TwoLeaders),
        ("two-changes-in-flight", 5, 18, LostCommit),
        ("change-before-noop", 4, 235, LostCommit),
        ("vote-before-sync", 3, 14, TwoLeaders),
        ("ack-before-write", 3, 10, LostCommit),
        ("read-before-own-commit", 3, 0, StaleRead),
    ] {
        let seeds = first_seed..first_seed + 2000;
        let failure = seeds
            .map(|seed| simulate("raft", Some(bug), node_count, seed))
            .find(|run| run.result == Err(violation))
            .expect(bug);
        assert!(failure.stderr.contains(&format!("bug: {bug}\n")), "{bug}");
    }
}
