//! Tests the cluster suites. Every item must enforce a documented requirement, and a program that
//! violates the requirement must fail the item.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use support::test_env::{NODES_DIR, TestEnv};
use support::{require, sample};
use workloads::suite::{ItemKind, Suite, built_in};

use crate::scenarios::fixture::suite_scenarios;

const SUITES: [&str; 4] = ["quorum-kv", "quorum-kv-http", "gossip-max", "static-files"];

/// Stands in for the shell command of `quorum-kv-overlap`, which the tests replace.
const OVERLAPPING_CLIENTS: &str =
    "import os\nif all(os.fork() for _ in range(3)): [os.wait() for _ in range(3)]\n";

fn load_suite(name: &str) -> Suite {
    built_in(name).expect("built in").parse().expect("a suite")
}

/// Returns a map from each bug's name to the `(old, new)` text replacements that inject it into a
/// correct program.
fn load_bugs() -> BTreeMap<String, Vec<(String, String)>> {
    toml::from_str(include_str!("../fixtures/nodes/cluster_bugs.toml")).expect("valid TOML")
}

/// Applies `replacements` to the suite's correct Python programs, runs the item `id`, and returns
/// its verdict.
fn run_item(env: &TestEnv, suite: &Suite, id: &str, replacements: &[(String, String)]) -> Value {
    let python = |_: &str| Some(vec!["python3".to_owned(), "main.py".to_owned()]);
    let (_, text) = suite_scenarios(&suite.name, python)
        .into_iter()
        .find(|(item_id, _)| item_id == id)
        .expect("an item");
    env.write("scenario.toml", &text);

    let scenario = workloads::load_scenario("scenario.toml", &text).expect("valid");
    let layout = scenario.layout(&scenario.options).expect("a layout");
    for process in &layout.processes {
        let Some(path) = &process.dir else { continue };
        // A process with `copy` runs in `COPY/DIR`, which the harness creates.
        let dir = path.rsplit('/').next().expect("a name");
        let source = if !suite.name.starts_with("quorum") {
            format!("$ROOT/nodes/programs/{}/{dir}/main.py", suite.name)
        } else if dir == "client" {
            format!("{NODES_DIR}/quorum_store/client.py")
        } else {
            format!("{NODES_DIR}/quorum_store/replica.py")
        };

        let mut program = env.stdout(&format!("cat {source}"));
        if id == "races" && dir == "client" {
            program.insert_str(0, OVERLAPPING_CLIENTS);
        }
        for (old, new) in replacements {
            program = program.replace(old, new);
        }
        env.write(&format!("work/{dir}/main.py"), &program);
    }

    let flags = item_flags(suite, id);
    env.run_json(&format!("test ./scenario.toml --dir work --seed 1 {flags}"))["verdict"].clone()
}

/// Returns the flags for the options that an item adds to its scenario.
fn item_flags(suite: &Suite, id: &str) -> String {
    let item = suite
        .items
        .iter()
        .find(|item| item.id == id)
        .expect("an item");
    let ItemKind::Run(run) = &item.kind else {
        panic!("{id} is not a run")
    };
    let scenario = item.network_scenario().expect("a scenario");
    run.options.to_arguments(&scenario.options).join(" ")
}

#[test]
fn every_item_has_a_requirement_and_every_requirement_a_bug() {
    let bugs = load_bugs();

    for suite in SUITES.map(load_suite) {
        let items: BTreeSet<_> = suite.items.iter().map(|item| &*item.id).collect();
        let mapped: BTreeSet<_> = suite
            .requirements
            .iter()
            .map(|requirement| requirement.check.as_str())
            .collect();
        assert_eq!(items, mapped, "{}", suite.name);

        for requirement in &suite.requirements {
            let name = &requirement.bug.as_ref().expect("a bug").name;
            let is_in_zoo = workloads::built_in_bug_names("quorum-kv").any(|bug| bug == name);
            assert!(bugs.contains_key(name) || is_in_zoo, "{name}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn each_item_passes_the_correct_program_and_catches_its_bugs() {
    let env = require!(TestEnv::new());
    let bugs = load_bugs();

    let mut escaped = Vec::new();
    for suite in sample::at_most(1, SUITES.map(load_suite)) {
        for item in &suite.items {
            let actual = run_item(&env, &suite, &item.id, &[]);
            assert_eq!(actual, "valid", "{}/{}", suite.name, item.id);
        }

        for requirement in &suite.requirements {
            let Some(bug) = &requirement.bug else {
                continue;
            };
            // Bugs that are built into the reference replica are covered in `quorum_kv_http`.
            let Some(replacements) = bugs.get(&bug.name) else {
                continue;
            };

            let verdict = run_item(&env, &suite, &requirement.check, replacements);
            if verdict != "invalid" {
                escaped.push(format!("{}/{}", suite.name, requirement.name));
            }
        }
    }

    assert_eq!(escaped, [""; 0]);
}

/// Asserts that a grade has no points, because of one of `anomalies`.
fn assert_no_points(env: &TestEnv, args: &str, anomalies: &[&str]) {
    let grade = env.run_json(&format!("grade {args}"));

    assert_eq!(grade["points"], 0, "{grade:#}");
    let run = &grade["items"][0]["runs"][0];
    let checks = run["checks"].as_array().expect("checks");
    let is_found = checks
        .iter()
        .filter_map(|check| check["anomalies"][0]["type"].as_str())
        .any(|kind| anomalies.contains(&kind));
    assert!(is_found, "{grade:#}");
}

#[test]
fn client_that_fakes_its_output_earns_no_points() {
    let env = require!(TestEnv::with_tools(&["go"]));
    let args = format!("quorum-kv --item peer2-left-out --dir {NODES_DIR}/quorum_fake");

    assert_no_points(&env, &args, &["no-traffic"]);
}

#[test]
fn replicas_that_bypass_links_earn_no_points() {
    let env = require!(TestEnv::with_any_clock());
    let args = format!("quorum-kv-http --item calm --bin {NODES_DIR}/http_one_store.py -- tcp");

    // In real time, the replicas reach each other, and the first shared value stops the run.
    assert_no_points(&env, &args, &["no-traffic", "side-channel"]);
}
