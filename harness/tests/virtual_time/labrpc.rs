//! Tests the labrpc adapter for Go Raft implementations. A correct Raft passes deterministically,
//! and each injected bug is detected.

use std::fs;
use std::path::Path;
use std::process::Command;

use support::host::require_exact_replay;
use support::{is_nightly, skip, splitbrain};

use super::programs::{Executable, assert_success, find_tool};
use super::run::run;
use super::scratch_dir;

const RAFT_SOURCES: [(&str, &str); 2] = [
    ("raft.go", include_str!("../fixtures/labrpc/raft.go")),
    ("calls.go", include_str!("../fixtures/labrpc/calls.go")),
];

const FLAGS: &[&str] = &[
    "--workload=raft",
    "--node-count=3",
    "--rate=10",
    "--time-limit=10",
    "--nemesis=partition,kill,loss",
    "--nemesis-interval=1",
    "--stop-on-violation",
];

/// The maximum number of seeds to try for each bug.
const MAX_SEEDS: u64 = 40;

/// Bugs to inject, as (original source text, replacement, expected anomaly).
const BUGS: [(&str, &str, &str); 3] = [
    (
        "args.LastLogIndex >= rf.last()",
        "true",
        "outdated-candidate",
    ),
    (
        "copies > len(rf.peers)/2",
        "copies >= len(rf.peers)/2",
        "minority-commit",
    ),
    (
        "rf.commit = rf.Base",
        "rf.commit, rf.Term = rf.Base, 0",
        "forgotten-term",
    ),
];

/// Builds the test Raft with `original` replaced by `replacement`, using `splitbrain new labrpc`
/// and the generated `build.sh`.
fn build(dir: &Path, original: &str, replacement: &str) -> Executable {
    if dir.exists() {
        fs::remove_dir_all(dir).expect("failed to remove the previous build");
    }
    let (lab, adapter) = (dir.join("raft1"), dir.join("adapter"));
    fs::create_dir_all(&lab).expect("failed to create the lab directory");
    assert!(
        RAFT_SOURCES.iter().any(|(_, text)| text.contains(original)),
        "{original}"
    );
    for (name, text) in RAFT_SOURCES {
        fs::write(lab.join(name), text.replace(original, replacement))
            .expect("failed to write the source");
    }
    let new = ["new", "labrpc", "raft"];
    assert_success(splitbrain().args(new).arg(&adapter));
    assert_success(Command::new(adapter.join("build.sh")).arg(&lab));
    Executable {
        bin: adapter.join("node"),
        args: Vec::new(),
    }
}

fn can_run() -> bool {
    let go = find_tool("go", &["version"]);
    require_exact_replay() && go.map_err(|reason| skip::report(&reason)).is_ok()
}

#[test]
fn correct_raft_passes_and_replays() {
    if !can_run() {
        return;
    }
    let dir = scratch_dir("labrpc-right");
    let mut executable = build(&dir, "", "");
    for snapshot in is_nightly()
        .then_some("-snapshot=0")
        .into_iter()
        .chain(["-snapshot=5"])
    {
        executable.args = vec![snapshot.to_owned()];
        let outcome = run(&executable, FLAGS, 1, &dir.join("run"));
        assert_eq!(outcome.failure_message(), None);
    }
    // `replay` fails unless it reproduces the journal exactly.
    assert_success(splitbrain().args(["replay", "run"]).current_dir(&dir));
}

#[test]
fn injected_raft_bugs_are_detected() {
    if !can_run() {
        return;
    }
    let dir = scratch_dir("labrpc-wrong");
    for (original, replacement, anomaly) in BUGS {
        let executable = build(&dir, original, replacement);
        let is_caught = (1..=MAX_SEEDS).any(|seed| {
            let document = run(&executable, FLAGS, seed, &dir.join("run")).document;
            document["verdict"] == "invalid" && document.to_string().contains(anomaly)
        });
        assert!(is_caught, "no {anomaly} with `{replacement}`");
    }
}
