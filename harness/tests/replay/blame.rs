//! Tests `splitbrain blame` on a node whose failure has a known cause.

use std::fs;

use support::{binary, require};

use super::{read_json, record_run, splitbrain};

/// The payload of the fourth request with seed 7.
const TRIGGER_PAYLOAD: &str = "Please echo 93";
/// The ID of the message that carries [`TRIGGER_PAYLOAD`].
const TRIGGER_MESSAGE: u64 = 8;

#[test]
fn blames_the_request_that_causes_a_later_crash() {
    let dir = require!(record_run("broadcast", &[]));
    let dir = dir.path();
    let output = splitbrain(dir, &["blame", "run"]);
    assert_eq!(output.exit_code, Some(65), "a passing run: {output}");

    // The node exits three requests after the trigger.
    let script = format!(
        r#"#!/bin/sh
left=-1
while read -r line && [ $((left -= 1)) != 0 ]; do
    case $line in *'"{TRIGGER_PAYLOAD}"'*) left=3;; esac
    echo "$line"
done | {} node echo
"#,
        binary()
    );
    fs::write(dir.join("node.sh"), script).expect("write failed");
    let test = "test -v -w echo --bin ./node.sh --out run --node-count 1 --concurrency 1 --rate 5 \
                --time-limit 3 --seed 7";
    let args: Vec<&str> = test.split_whitespace().collect();
    let output = splitbrain(dir, &args);
    // The hint appears only if the run was fast enough, which depends on the machine.
    let wall_s = read_json(&dir.join("run/verdict.json"))["stats"]["wall_s"].as_f64();
    let has_hint = output.stdout.contains("splitbrain blame run");
    assert_eq!(has_hint, wall_s.expect("a duration") <= 1.0, "{output}");

    let output = splitbrain(
        dir,
        &["blame", "run", "--max-runs", "6", "--format", "json"],
    );
    assert_eq!(output.exit_code, Some(3), "{output}");
    assert_eq!(output.json()["finding"], "inconclusive");

    let output = splitbrain(dir, &["blame", "run"]);
    assert_eq!(output.exit_code, Some(0), "{output}");
    let is_marked = |line: &str| line.starts_with('>') && line.contains(TRIGGER_PAYLOAD);
    assert!(output.stdout.lines().any(is_marked), "{output}");

    let blame = read_json(&dir.join("run/blame.json"));
    assert_eq!(blame["rise"]["before"]["message"], TRIGGER_MESSAGE - 1);
    assert_eq!(blame["rise"]["after"]["message"], TRIGGER_MESSAGE);
    assert_eq!(blame["discarded"], 0);
    let page = fs::read_to_string(dir.join("run/report.html")).expect("a report");
    assert!(page.contains("id=\"blame\""));

    super::write_node(dir, "echo");
    let output = splitbrain(dir, &["blame", "run"]);
    assert_eq!(output.exit_code, Some(65), "a changed program: {output}");
}

/// With random thread scheduling, even the timer of a fault that never starts affects the run.
#[test]
fn continuations_repeat_the_past_with_waiting_faults_and_random_scheduling() {
    let dir = require!(record_run("echo", &[]));
    let test = "test -q -w raft --out raft --node-count 3 --rate 30 --time-limit 2 --explore 4 \
                --nemesis kill,delay --nemesis-target sender --nemesis-interval 0.1 \
                --stop-on-violation --seed 4 --bin";
    let node = [binary(), "--", "node", "raft", "--bug", "apply-entry-twice"];
    let args: Vec<&str> = test.split_whitespace().chain(node).collect();
    let output = splitbrain(dir.path(), &args);
    assert_eq!(output.exit_code, Some(1), "{output}");

    let blame = ["blame", "raft", "--max-runs", "4", "--format", "json"];
    let output = splitbrain(dir.path(), &blame);

    assert_eq!(output.json()["discarded"], 0, "{output}");
}
