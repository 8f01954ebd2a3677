//! Tests the cluster suites. Every item must enforce a documented requirement, and a program that
//! violates the requirement must fail the item.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use support::test_env::{NODES_DIR, TestEnv};
use support::{require, sample};
use workloads::suite::{ItemKind, Suite, built_in};

use crate::scenarios::fixture::suite_scenarios;

const SUITES: [&str; 4] = ["quorum-kv", "quorum-kv-http", "gossip-max", "static-files"];

/// The item that examines Go's executables, and its bug. Python programs cannot take their place.
const GO_ITEM: &str = "standard-library";
const GO_BUG: &str = "third-party-module";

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
    let (_, text) = suite_scenarios(&suite.name, |_| None)
        .into_iter()
        .find(|(item_id, _)| item_id == id)
        .expect("an item");
    let mut file: toml::Table = text.parse().expect("TOML");
    for process in file["process"].as_array_mut().expect("processes") {
        process.as_table_mut().expect("a table").remove("build");
    }
    let text = file.to_string();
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
        for (old, new) in replacements {
            program = program.replace(old, new);
        }
        env.write(&format!("work/{dir}/main.py"), &program);

        // This takes the place of the executable that Go would build.
        let executable = format!("work/{dir}/program.out");
        env.write(&executable, &format!("#!/usr/bin/env python3\n{program}"));
        env.assert_succeeds(&format!("chmod +x {executable}"));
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
        let mut items: BTreeSet<_> = suite.items.iter().map(|item| &*item.id).collect();
        // It tests the same requirements as the others.
        items.remove("search");
        let mapped: BTreeSet<_> = suite
            .requirements
            .iter()
            .map(|requirement| requirement.check.as_str())
            .collect();
        assert_eq!(items, mapped, "{}", suite.name);

        for requirement in &suite.requirements {
            let name = &requirement.bug.as_ref().expect("a bug").name;
            let is_in_zoo = workloads::built_in_bug_names("quorum-kv").any(|bug| bug == name);
            assert!(
                bugs.contains_key(name) || is_in_zoo || name == GO_BUG,
                "{name}"
            );
        }
    }
}

#[test]
fn quorum_store_must_not_succeed_without_a_quorum() {
    let env = require!(TestEnv::new());
    let suite = load_suite("quorum-kv");
    let bugs = load_bugs();

    for (item, bug) in [
        ("no-write-quorum", "ack-without-quorum"),
        ("no-read-quorum", "read-alone"),
    ] {
        assert_eq!(run_item(&env, &suite, item, &[]), "valid", "{item}");
        assert_eq!(run_item(&env, &suite, item, &bugs[bug]), "invalid", "{bug}");
    }
}

#[test]
#[ignore = "slow"]
fn each_item_passes_the_correct_program_and_catches_its_bugs() {
    let env = require!(TestEnv::new());
    let bugs = load_bugs();

    let mut escaped = Vec::new();
    for suite in sample::at_most(1, SUITES.map(load_suite)) {
        for item in suite.items.iter().filter(|item| item.id != GO_ITEM) {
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

#[test]
fn replica_must_not_hold_its_lock_while_it_calls_a_peer() {
    let env = require!(TestEnv::with_exact_replay());
    let suite = load_suite("quorum-kv");
    let run = |replacements| run_item(&env, &suite, "two-coordinators", replacements);

    let bugs = load_bugs();
    assert_eq!(run(&[]), "valid");
    assert_eq!(run(&bugs["lock-during-call"]), "invalid");
}

#[test]
fn only_a_third_party_module_breaks_the_standard_library_rule() {
    let env = require!(TestEnv::with_tools(&["go"]));
    env.assert_succeeds("cp -RL $ROOT/nodes/programs/quorum-go work");
    let manifest = "module example.com/client
go 1.18
require (
example.com/own v1.0.0
example.com/theirs v1.2.3
)
replace example.com/own => ../own";
    let vendored = "# example.com/own v1.0.0 => ../own
## explicit
example.com/own
# example.com/theirs v1.2.3
## explicit
example.com/theirs
# example.com/own => ../own
";
    let imports = r#"package main
import (_ "example.com/client/inner"; _ "example.com/own"; _ "example.com/theirs")"#;
    for (name, text) in [
        ("go.mod", manifest),
        ("imports.go", imports),
        ("inner/inner.go", "package inner"),
        ("vendor/modules.txt", vendored),
        ("vendor/example.com/own/own.go", "package own"),
        ("vendor/example.com/theirs/theirs.go", "package theirs"),
    ] {
        env.write(&format!("work/client/{name}"), text);
    }

    let grade = env.run_json(&format!("grade quorum-kv --item {GO_ITEM} --dir work"));

    assert_eq!(grade["points"], 0, "{grade:#}");
    let note = grade["items"][0]["note"].as_str().expect("a note");
    assert!(note.contains("example.com/theirs v1.2.3"), "{note}");
    assert!(!note.contains("example.com/own"), "{note}");
    assert!(!note.contains("example.com/client"), "{note}");
}

#[test]
fn quorum_starter_builds_and_fails_for_lack_of_replication() {
    let env = require!(TestEnv::with_tools(&["go"]));
    env.assert_succeeds("splitbrain new go quorum-kv mine");

    let args = "quorum-kv --item peer2-left-out --dir mine";
    assert_no_points(&env, args, &["no-traffic"]);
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
