//! Checks that the in-process simulation detects every bug of a reference node.

use workloads::{Bug, RunOptions};

use crate::zoo::trial::{bug_options, detects_bug, workload_bugs};

/// A seed that detects each bug that a short run with seed 0 gets wrong, as `(node, bug, seed)`.
const DETECTING_SEEDS: &[(&str, &str, u64)] = &[
    ("lin-kv", "executes-twice", 1),
    ("raft", "vote-ignores-log", 1),
    ("raft", "read-without-barrier", 1),
    ("raft", "accept-stale-leader", 2),
    ("raft", "skip-prev-log-term", 9),
    ("raft", "win-with-minority", 4),
    ("raft", "keep-leading", 1),
    ("txn-list-append", "mixes-snapshots", 0),
    ("txn-list-append", "reorders-appends", 0),
];

/// Most bugs show in a run of this many seconds.
const SHORT_RUN_S: f64 = 1.5;

/// The number of seeds to search if a change to the plans has made a stored seed obsolete. The
/// rarest bugs appear in one run in five.
const MAX_SEEDS: u64 = 30;

/// Asserts that every bug of `node` is detected.
pub(super) fn assert_bugs_caught(node: &str) {
    let bugs = workload_bugs(node);
    assert!(bugs.len() >= 3, "{node} has only {} bugs", bugs.len());

    let undetected: Vec<&str> = bugs
        .iter()
        .filter(|bug| !is_caught(bug))
        .map(|bug| bug.name.as_str())
        .collect();

    assert!(
        undetected.is_empty(),
        "{node}: not caught by {MAX_SEEDS} seeds: {undetected:?}"
    );
}

/// Tries a short run and the stored seed, and then searches for another. An obsolete seed only
/// costs time, so it is not an error. Run the test with `--nocapture` to see the rows to update.
#[expect(clippy::print_stderr, reason = "prints a hint for developers")]
fn is_caught(bug: &Bug) -> bool {
    let short_run = RunOptions {
        time_limit: SHORT_RUN_S,
        ..bug_options(bug)
    };
    let stored_seed = DETECTING_SEEDS
        .iter()
        .find(|(node, name, _)| *node == bug.node && *name == bug.name)
        .map(|(.., seed)| *seed);
    if stored_seed.is_none() && detects_bug(bug, 0, short_run) {
        return true;
    }

    let stored_seed = stored_seed.unwrap_or(0);
    // Raft runs are expensive. Their first violation already has the expected kind.
    let long_run = RunOptions {
        stop_on_violation: bug.node == "raft",
        ..bug_options(bug)
    };
    if detects_bug(bug, stored_seed, long_run) {
        return true;
    }

    for seed in 0..MAX_SEEDS {
        if seed != stored_seed && detects_bug(bug, seed, bug_options(bug)) {
            let row = (&bug.node, &bug.name, seed);
            eprintln!(
                "To save a search, put {row:?} into DETECTING_SEEDS in {}.",
                file!()
            );
            return true;
        }
    }
    false
}
