//! Checks that the in-process simulation detects every bug of a reference node.

use workloads::Bug;

use crate::zoo::trial::{detects_bug, workload_bugs};

/// A seed that detects each bug that seed 0 misses, as `(node, bug, seed)`.
const DETECTING_SEEDS: &[(&str, &str, u64)] = &[
    ("lin-kv", "executes-twice", 1),
    ("raft", "vote-ignores-log", 1),
    ("raft", "read-without-barrier", 1),
    ("raft", "accept-stale-leader", 2),
    ("raft", "skip-prev-log-term", 9),
    ("raft", "win-with-minority", 4),
    ("raft", "keep-leading", 1),
];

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

/// Tries the stored seed, and then searches for another. An obsolete seed only costs time, so it is
/// not an error. `make nightly JOB=zoo` shows the rows to update.
#[expect(clippy::print_stderr, reason = "prints a hint for developers")]
fn is_caught(bug: &Bug) -> bool {
    let stored_seed = DETECTING_SEEDS
        .iter()
        .find(|(node, name, _)| *node == bug.node && *name == bug.name)
        .map_or(0, |(.., seed)| *seed);
    if detects_bug(bug, stored_seed) {
        return true;
    }

    for seed in 0..MAX_SEEDS {
        if seed != stored_seed && detects_bug(bug, seed) {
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
