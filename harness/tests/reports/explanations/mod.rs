//! Checks that failure explanations are accurate and that reports are short.

mod shrink_budget;
mod small_runs;

use serde_json::Value;
use support::test_env::{NODES_DIR, TestEnv};
use support::{require, sample};
use workloads::Bug;

const ECHO_ARGS: &str = "test -w echo --node-count 1 --time-limit 2 --seed 1";

/// Upper limit for the median length of a failure report, in lines.
const MAX_MEDIAN_LINES: usize = 25;

/// Runs `splitbrain test`, asserts that `splitbrain check` reproduces its checks, and returns the
/// verdict document.
fn run(env: &TestEnv, args: &str) -> Value {
    let run = env.run_json(&format!("test {args}"));
    assert_eq!(env.run_json("check runs/latest")["checks"], run["checks"]);
    run
}

#[test]
fn failed_write_is_not_blamed_for_earlier_read() {
    let env = require!(TestEnv::with_any_clock());
    let check = format!("check {NODES_DIR}/blames-a-later-write.edn --model register");

    let violation = &env.run_json(&check)["violations"][0];
    assert_eq!(violation["type"], "thin-air-read");
    assert_eq!(violation["ops"].as_array().map(Vec::len), Some(1));

    env.assert_prints(&format!("splitbrain {check}"), 1, "`--initial 0`.");
    env.assert_prints(
        &format!("splitbrain {check} --initial 0"),
        3,
        "UNKNOWN: Nothing was checked: no update succeeded in changing the state.",
    );
}

#[test]
fn reports_missing_newline() {
    let env = require!(TestEnv::new());
    let expected = "n0 wrote a message without a newline:";

    for flags in ["", "--time real --init-timeout 1500"] {
        let command = format!("splitbrain {ECHO_ARGS} {flags} --bin {NODES_DIR}/no-newline.py");
        env.assert_prints(&command, 1, &format!("FAIL: {expected}"));
    }
}

#[test]
fn color_codes_are_stripped_from_stderr() {
    let env = require!(TestEnv::with_any_clock());
    let command = format!("splitbrain {ECHO_ARGS} --bin {NODES_DIR}/coloured_error.py");

    let report = env.assert_exits(&command, 1).stdout;

    assert!(report.contains("error: helper.ts"), "{report}");
    assert!(!report.contains("[0m"), "{report}");
}

#[test]
fn stderr_is_shown_from_time_of_failure() {
    const NODE: &str = r#"#!/usr/bin/env python3
import json, sys
for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = message["body"]
    print("Received", line.strip(), f"\nrequest {number}", file=sys.stderr, flush=True)
    body.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    if number == 3:
        body["echo"] = "wrong"
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;
    let env = require!(TestEnv::new());
    env.write("node.py", NODE);

    let run = env.run_json(&format!("{ECHO_ARGS} --bin ./node.py"));

    assert_eq!(
        run["evidence"]["stderr"]["lines"],
        serde_json::json!(["request 3"])
    );
}

/// Runs a reference node with `bug`, and returns the printed report.
fn report_for_bug(env: &TestEnv, bug: &Bug) -> String {
    let faults: Vec<_> = bug.nemesis.iter().map(|fault| fault.as_str()).collect();
    let fault_flags = match faults[..] {
        [] => String::new(),
        ["isolate"] => "--nemesis isolate".to_owned(),
        _ => format!("--nemesis-interval 1 --nemesis {}", faults.join(",")),
    };

    let command = format!(
        "splitbrain test -w {node} --node-count {count} --time-limit 4 --rate 30 --seed 1 \
         {fault_flags} --bin splitbrain -- node {node} --bug {name}",
        node = bug.node,
        count = bug.node_count,
        name = bug.name,
    );
    env.run_shell(&command).stdout
}

#[test]
fn median_failure_report_is_short() {
    let env = require!(TestEnv::with_exact_replay());
    let bugs = nodes::NODES
        .iter()
        .filter_map(|node| workloads::workload_by_name(node.name).ok())
        .flat_map(|workload| &workload.bugs)
        .filter(|bug| !bug.rare);

    let mut lengths = Vec::new();
    for bug in sample::select(bugs, 8) {
        let report = report_for_bug(&env, bug);
        if report.starts_with("FAIL") {
            lengths.push(report.lines().count());
        }
    }

    lengths.sort_unstable();
    println!("lines of the failure reports: {lengths:?}");
    assert!(lengths.len() >= 8, "{lengths:?}");
    let median = lengths[lengths.len() / 2];
    assert!(median <= MAX_MEDIAN_LINES, "{lengths:?}");
}

#[test]
fn exception_is_quoted_verbatim_even_if_it_resembles_a_fault() {
    let env = require!(TestEnv::new());
    let code = "raise ValueError(\"quorum: one: n1\")";
    let flags = ECHO_ARGS.trim_start_matches("test ");

    let run = run(
        &env,
        &format!("{flags} --bin {NODES_DIR}/echo_after.py -- '{code}'"),
    );

    let summary = run["summary"].as_str().expect("a summary");
    assert!(
        summary.contains("ValueError: quorum: one: n1 in"),
        "{summary}"
    );
}
