//! End-to-end tests of workload files and suites.
//!
//! For each built-in exercise, the correct node must pass, and each bug must fail the check that
//! the workload file names. The commands in the documentation are also run and compared with their
//! documented output. Submodules cover grading, campaigns and HTML reports.

mod campaigns;
mod catalogue;
mod class;
mod class_cases;
mod command_line;
mod html_reports;
mod maelstrom;
mod programs;
mod repositories;
mod untrusted;

use crate::support::is_nightly;
use crate::support::test_env::TestEnv;
use serde_json::Value;
use workloads::{Workload, built_in_workloads};

/// The maximum number of seeds to try for each bug.
const MAX_SEEDS: u64 = 3;

fn exercises() -> impl Iterator<Item = &'static Workload> {
    built_in_workloads().filter(|workload| nodes::exercise_program(workload.name).is_some())
}

fn failed_checks(document: &Value) -> Vec<&str> {
    let checks = document["checks"].as_array().into_iter().flatten();
    let invalid = checks.filter(|check| check["verdict"] == "invalid");
    invalid.filter_map(|check| check["name"].as_str()).collect()
}

/// Runs `splitbrain test` and returns its JSON result. Asserts that running `splitbrain check` on
/// the recorded run gives the same check results.
fn run(env: &TestEnv, args: &str, seed: u64) -> Value {
    let document = env.run_json(&format!("test --seed {seed} {args}"));
    assert_eq!(
        env.run_json("check runs/latest")["checks"],
        document["checks"],
        "{args}"
    );
    document
}

/// Runs a correct program with `$SEEDS` seeds (default 1). Returns a message for each run that is
/// not valid or not deterministic.
fn collect_failures(env: &TestEnv, args: &str) -> Vec<String> {
    let seeds = std::env::var("SEEDS").map_or(1, |seeds| seeds.parse().expect("invalid SEEDS"));
    let runs = (0..seeds).map(|seed| run(env, args, seed));
    let failed_runs = runs.filter(|run| run["verdict"] != "valid" || run["level"] == "virtual");
    failed_runs
        .map(|run| {
            format!(
                "{} {} {}: {}",
                run["workload"], run["seed"], run["level"], run["summary"]
            )
        })
        .collect()
}

/// Returns whether a buggy program fails `check`. Most bugs show within two seconds, so the gate
/// tries such a run before the full ones.
fn is_caught(env: &TestEnv, args: &str, check: &str) -> bool {
    let short = (!is_nightly()).then(|| run(env, &format!("--option time_limit=2 {args}"), 0));
    let mut runs = short
        .into_iter()
        .chain((0..MAX_SEEDS).map(|seed| run(env, args, seed)));
    runs.any(|document| failed_checks(&document).contains(&check))
}

#[test]
fn exercises_pass_correct_nodes_and_catch_bugs() {
    let Some(env) = TestEnv::with_exact_replay() else {
        return;
    };
    let mut failures = Vec::new();
    for Workload { name, bugs, .. } in exercises() {
        let args = format!("-w {name} --bin splitbrain -- node {name}");
        failures.extend(collect_failures(&env, &args));
        assert!(bugs.len() >= 3, "{name}");
        for bug in bugs {
            let check = bug.fails.as_ref().expect("every bug names a check");
            if !is_caught(&env, &format!("{args} --bug {}", bug.name), check) {
                failures.push(format!("{name}: {} is not caught by {check}", bug.name));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn teacher_docs_hold_true() {
    let Some(env) = TestEnv::new() else { return };
    for page in [
        "concepts/availability.md",
        "tutorials/exercise.md",
        "reference/suites.md",
        "reference/workload-files.md",
    ] {
        env.check_doc_page(page);
    }
}

#[test]
fn readme_and_guides_hold_true() {
    let Some(env) = TestEnv::with_tools(&["redis-server"]) else {
        return;
    };
    env.assert_prints("cp -r $ROOT/examples .", "");
    for page in [
        "../README.md",
        "how-to/check-a-history.md",
        "how-to/debug-a-failure.md",
    ] {
        env.check_doc_page(page);
    }
}

#[test]
fn counter_tutorial_holds_true() {
    let Some(env) = TestEnv::new() else { return };
    env.check_doc_page("tutorials/counter.md");
}

/// The tutorial ends with a complete Raft implementation, which must pass with `$SEEDS` seeds.
#[test]
fn raft_tutorial_holds_true() {
    let Some(env) = TestEnv::with_exact_replay() else {
        return;
    };
    env.check_doc_page("tutorials/raft.md");
    let args = "-w raft --time-limit 8 --nemesis-interval 1 --timeout 1000 \
                --nemesis partition,kill,duplicate,reorder --bin python3 -- raft.py";
    assert_eq!(collect_failures(&env, args), [""; 0]);
}

#[test]
fn item_rules_apply_only_to_its_own_runs() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    let item =
        |id| format!("[[item]]\nid = '{id}'\nkind = 'run'\nworkload = 'echo'\ntime_limit = 2\n");
    let rule = "[item.rule.few]\nwhen = { type = 'echo_ok' }\nat_most = 2\n";
    env.write(
        "s.toml",
        &format!(
            "[suite]\nname = 's'\ntitle = 't'\n{}{rule}{}",
            item("a"),
            item("b")
        ),
    );
    let grade = env.run_json("grade s.toml --seed 1 --bin splitbrain -- node echo");
    assert_eq!(grade["items"][1]["verdict"], "valid");
    assert_eq!(failed_checks(&env.run_json("check runs/latest")), ["few"]);
}

#[test]
fn rejects_recursive_suite() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    env.write(
        "s.toml",
        "[suite]\nname = 's'\ntitle = 't'\n[[item]]\nid = 'a'\nkind = 'suite'\nsuite = 's.toml'",
    );
    env.assert_prints("splitbrain grade s.toml", "s contains itself");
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
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    env.write(
        "queue.toml",
        "[workload]\nmodel = 'queue'\nlevel = 'linearizable'\n",
    );
    env.write("node.py", NEVER_EMPTY_QUEUE_NODE);
    let report = run(&env, "-w queue.toml --time-limit 1 --bin ./node.py", 1);
    assert_eq!(failed_checks(&report), ["queue"]);
    assert_ne!(
        report["interrupted"], true,
        "the run must finish without interruption"
    );
}
