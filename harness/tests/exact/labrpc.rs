//! The adapter for Rafts in Go: a right one is valid and repeats, and each wrong one is caught.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::programs::{Ready, succeed, tool};
use super::run::{BINARY, run, virtual_time};
use super::{scratch, skip};

const RAFT: [(&str, &str); 2] = [
    ("raft.go", include_str!("labrpc/raft.go")),
    ("calls.go", include_str!("labrpc/calls.go")),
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

/// The most seeds that a bug may need.
const SEEDS: u64 = 40;

/// Text of the right Raft, what replaces it, and the anomaly that follows.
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

/// The first two of the three commands, on the right Raft with one replacement.
fn build(dir: &Path, right: &str, wrong: &str) -> Ready {
    if dir.exists() {
        fs::remove_dir_all(dir).expect("the former build is gone");
    }
    let (lab, adapter) = (dir.join("raft1"), dir.join("adapter"));
    fs::create_dir_all(&lab).expect("a directory");
    assert!(RAFT.iter().any(|(_, text)| text.contains(right)), "{right}");
    for (name, text) in RAFT {
        fs::write(lab.join(name), text.replace(right, wrong)).expect("written");
    }
    let new = ["new", "labrpc", "raft"];
    succeed(Command::new(BINARY).args(new).arg(&adapter));
    succeed(Command::new(adapter.join("build.sh")).arg(&lab));
    Ready {
        bin: adapter.join("node"),
        args: Vec::new(),
    }
}

fn can_run() -> bool {
    let found = virtual_time().and_then(|()| tool("go", &["version"]).map(drop));
    found.map_err(|reason| skip::note(&reason)).is_ok()
}

#[test]
fn a_right_raft_is_valid_and_replays() {
    if !can_run() {
        return;
    }
    let dir = scratch("labrpc-right");
    let mut ready = build(&dir, "", "");
    for snapshot in ["-snapshot=0", "-snapshot=5"] {
        ready.args = vec![snapshot.to_owned()];
        let outcome = run(&ready, FLAGS, 1, &dir.join("run"));
        assert_eq!(outcome.complaint(), None);
    }
    // It fails unless the journal is the same.
    succeed(
        Command::new(BINARY)
            .args(["replay", "run"])
            .current_dir(&dir),
    );
}

#[test]
fn each_wrong_raft_is_caught() {
    if !can_run() {
        return;
    }
    let dir = scratch("labrpc-wrong");
    for (right, wrong, anomaly) in BUGS {
        let ready = build(&dir, right, wrong);
        let is_caught = (1..=SEEDS).any(|seed| {
            let document = run(&ready, FLAGS, seed, &dir.join("run")).document;
            document["verdict"] == "invalid" && document.to_string().contains(anomaly)
        });
        assert!(is_caught, "no {anomaly} with `{wrong}`");
    }
}
