//! The search for a smaller run takes work in proportion to the run.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

const WORKLOAD: &str = "[workload]\nmodel = 'g-set'\nlevel = 'eventual'\n[options]\nnode_count = 3";

/// A node that forwards an add to every node, itself included, if the add `IS_FORWARDED`.
const NODE: &str = r#"#!/usr/bin/env python3
import json, sys
def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "init":
        me, everyone = body["node_id"], body["node_ids"]
    elif body["type"] == "add":
        for name in everyone if IS_FORWARDED else []:
            send(name, body)
    elif body["type"] != "read":
        continue
    send(message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "value": []})
"#;

/// Tests the node, and returns its run and the work of each candidate.
fn shrink(env: &TestEnv, condition: &str) -> (Value, Vec<f64>) {
    env.write("set.toml", WORKLOAD);
    env.write("node.py", &NODE.replace("IS_FORWARDED", condition));
    let output = env.assert_exits(
        "SPLITBRAIN_LOG=harness::rerun=debug splitbrain test -w ./set.toml --bin node.py --seed 1 \
         --format json",
        1,
    );

    let lines = output.stderr.lines();
    let amounts = lines.filter_map(|line| line.split_once("ran a candidate work="));
    let work = amounts.map(|(_, amount)| amount.parse().expect("a number"));
    let run = serde_json::from_str(&output.stdout).expect("a document");
    (run, work.collect())
}

#[test]
fn storm_shrinks_to_one_operation_for_less_than_twice_its_work() {
    let env = require!(TestEnv::with_exact_replay()).with_shrinking();

    let (run, work) = shrink(&env, "True");

    assert_eq!(run["reduction"]["ops"], 1, "{run:#}");
    let messages = run["stats"]["messages"]["all"].as_f64().expect("a count");
    assert!(
        work.iter().sum::<f64>() < 2.0 * messages / 500.0,
        "{work:?}"
    );
}

#[test]
fn candidate_with_endless_traffic_is_abandoned_and_the_search_goes_on() {
    let env = require!(TestEnv::with_exact_replay()).with_shrinking();

    // Three nodes lose their adds quietly, and a single one forwards them to itself forever.
    let (run, work) = shrink(&env, "len(everyone) == 1");

    assert!(work.iter().any(|&amount| amount > 30.0), "{work:?}");
    assert!(work.iter().sum::<f64>() < 90.0, "{work:?}");
    assert_eq!(run["reduction"]["ops"], 1, "{run:#}");
}
