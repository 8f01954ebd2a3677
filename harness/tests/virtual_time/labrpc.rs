//! Tests the labrpc adapter for Go Raft implementations. A correct Raft passes deterministically,
//! and each injected bug is detected.

use std::fs;
use std::path::Path;
use std::process::Command;

use support::{host, is_nightly, require, sample, splitbrain};

use super::programs::{Executable, assert_success};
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
    "--time-limit=5",
    "--nemesis=partition,kill,loss",
    "--nemesis-interval=1",
    "--stop-on-violation",
];

/// The maximum number of seeds to try for each bug.
const MAX_SEEDS: u64 = 40;

/// A bug that is injected by replacing text in the source code.
struct Bug {
    original: &'static str,
    replacement: &'static str,
    /// The anomaly that must be reported.
    anomaly: &'static str,
}

const BUGS: [Bug; 3] = [
    Bug {
        original: "args.LastLogIndex >= rf.last()",
        replacement: "true",
        anomaly: "outdated-candidate",
    },
    Bug {
        original: "copies > len(rf.peers)/2",
        replacement: "copies >= len(rf.peers)/2",
        anomaly: "minority-commit",
    },
    Bug {
        original: "rf.commit = rf.Base",
        replacement: "rf.commit, rf.Term = rf.Base, 0",
        anomaly: "forgotten-term",
    },
];

/// Builds the test Raft with `original` replaced by `replacement`, using `splitbrain new labrpc`
/// and the generated `build.sh`.
fn build(dir: &Path, original: &str, replacement: &str) -> Executable {
    if dir.exists() {
        fs::remove_dir_all(dir).expect("failed to remove the previous build");
    }

    let lab = dir.join("raft1");
    fs::create_dir_all(&lab).expect("failed to create the lab directory");
    assert!(
        RAFT_SOURCES.iter().any(|(_, text)| text.contains(original)),
        "{original}"
    );
    for (name, text) in RAFT_SOURCES {
        fs::write(lab.join(name), text.replace(original, replacement))
            .expect("failed to write the source");
    }

    let adapter = dir.join("adapter");
    assert_success(splitbrain().args(["new", "labrpc", "raft"]).arg(&adapter));
    assert_success(Command::new(adapter.join("build.sh")).arg(&lab));
    Executable::new(adapter.join("node"))
}

#[test]
fn correct_raft_passes_and_replays() {
    require!(host::exact_replay());
    require!(host::program("go"));
    let dir = scratch_dir("labrpc-right");
    let mut executable = build(&dir, "", "");
    let snapshot_flags: &[&str] = if is_nightly() {
        &["-snapshot=0", "-snapshot=5"]
    } else {
        &["-snapshot=5"]
    };

    for &snapshot in snapshot_flags {
        executable.args = vec![snapshot.to_owned()];
        let outcome = run(&executable, FLAGS, 1, &dir.join("run"));
        assert_eq!(outcome.failure_message(), None);
    }

    // `replay` fails unless it reproduces the journal exactly.
    assert_success(splitbrain().args(["replay", "run"]).current_dir(&dir));
}

#[test]
fn injected_raft_bugs_are_detected() {
    require!(host::exact_replay());
    require!(host::program("go"));
    let dir = scratch_dir("labrpc-wrong");

    for bug in sample::select(BUGS, 3) {
        let executable = build(&dir, bug.original, bug.replacement);

        let is_caught = (1..=MAX_SEEDS).any(|seed| {
            let document = run(&executable, FLAGS, seed, &dir.join("run")).document;
            document["verdict"] == "invalid" && document.to_string().contains(bug.anomaly)
        });

        assert!(is_caught, "no {} with `{}`", bug.anomaly, bug.replacement);
    }
}
