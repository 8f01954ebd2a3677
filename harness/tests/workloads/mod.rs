//! Tests that the checks of built-in and user-defined workloads give programs the right verdict.

mod availability;
mod files;
mod maelstrom;
mod rules;
mod students;

use serde_json::Value;
use support::test_env::TestEnv;
use support::{is_nightly, require, sample};

/// The maximum number of seeds to try for each bug.
const MAX_SEEDS: u64 = 3;

/// Returns the names of the checks that found a violation.
pub(crate) fn failed_checks(document: &Value) -> Vec<&str> {
    let Some(checks) = document["checks"].as_array() else {
        return Vec::new();
    };
    checks
        .iter()
        .filter(|check| check["verdict"] == "invalid")
        .filter_map(|check| check["name"].as_str())
        .collect()
}

/// Runs `splitbrain test` and returns its JSON result. Asserts that running `splitbrain check` on
/// the recorded run gives the same check results.
fn run(env: &TestEnv, args: &str, seed: u64) -> Value {
    let document = env.run_json(&format!("test --seed {seed} {args}"));

    let recheck = env.run_json("check runs/latest");
    assert_eq!(recheck["checks"], document["checks"], "{args}");
    document
}

/// Runs a correct program. Returns a message for each run that is not valid or not deterministic.
pub(crate) fn collect_failures(env: &TestEnv, args: &str) -> Vec<String> {
    let mut failures = Vec::new();
    for seed in sample::seeds(1, 1) {
        let document = run(env, args, seed);
        if document["verdict"] != "valid" || document["determinism"] == "virtual" {
            failures.push(format!(
                "{} {} {}: {}",
                document["workload"],
                document["seed"],
                document["determinism"],
                document["summary"]
            ));
        }
    }
    failures
}

/// Returns whether a buggy program fails `check`. Most bugs show within two seconds, so the gate
/// tries such a run before the full ones.
pub(crate) fn is_caught(env: &TestEnv, args: &str, check: &str) -> bool {
    if is_nightly() {
        return (0..MAX_SEEDS).any(|seed| full_run_fails_check(env, args, seed, check));
    }

    let short_run_args = format!("--option time_limit=2 {args}");
    if fails_check(env, &short_run_args, 0, check) {
        return true;
    }
    (0..MAX_SEEDS).any(|seed| fails_check(env, args, seed, check))
}

/// Returns whether a run fails `check`. To save time, it stops at the first violation, and only
/// runs to its end if that violation belongs to another check.
fn fails_check(env: &TestEnv, args: &str, seed: u64, check: &str) -> bool {
    let stopped_run = env.run_json(&format!("test --seed {seed} --stop-on-violation {args}"));
    let failed = failed_checks(&stopped_run);
    if failed.is_empty() {
        return false;
    }
    failed.contains(&check) || full_run_fails_check(env, args, seed, check)
}

/// Returns whether a run that continues after violations fails `check`.
fn full_run_fails_check(env: &TestEnv, args: &str, seed: u64, check: &str) -> bool {
    let document = run(env, args, seed);
    failed_checks(&document).contains(&check)
}

/// A node that responds to every `dequeue` with a value, so that the queue never appears empty.
const NEVER_EMPTY_QUEUE_NODE: &str = r#"#!/usr/bin/env python3
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "value": 7}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
fn draining_a_never_empty_queue_terminates() {
    let env = require!(TestEnv::with_any_clock());
    env.write(
        "queue.toml",
        "[workload]\nmodel = 'queue'\nlevel = 'linearizable'\n",
    );
    env.write("node.py", NEVER_EMPTY_QUEUE_NODE);

    let report = run(&env, "-w queue.toml --time-limit 1 --bin ./node.py", 1);

    assert_eq!(failed_checks(&report), ["queue"]);
    assert_ne!(
        report["stop_reason"]["kind"], "interrupt",
        "the run must finish without interruption"
    );
}
