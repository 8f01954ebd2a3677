//! Tests the availability check, the wait for convergence, and the strictness flags.

use serde_json::Value;
use support::require;
use support::test_env::{NODES_DIR, TestEnv};
use workloads::suite::{BUILT_IN, ItemKind, Suite};

/// Runs `splitbrain` and returns its JSON output. Defaults to seed 1, and expands `./` to the
/// directory of the test programs.
fn run_seeded(env: &TestEnv, args: &str) -> Value {
    let args = args.replace("./", &format!("{NODES_DIR}/"));
    if args.contains("--seed") || args.starts_with("check") {
        return env.run_json(&args);
    }

    let (subcommand, flags) = args.split_once(' ').expect("a subcommand with flags");
    env.run_json(&format!("{subcommand} --seed 1 {flags}"))
}

fn failed_checks(run: &Value) -> Vec<&Value> {
    let checks = run["checks"].as_array().expect("checks");
    checks
        .iter()
        .filter(|check| check["verdict"] == "invalid")
        .collect()
}

/// Asserts that every item of a grade fails, and only because of `availability`.
fn assert_unavailable(grade: &Value) {
    assert_eq!(grade["points"], 0, "{grade:#}");
    for item in grade["items"].as_array().expect("items") {
        let failed = failed_checks(&item["runs"][0]);
        let names: Vec<&Value> = failed.iter().map(|check| &check["name"]).collect();
        assert_eq!(names, ["availability"], "{}", item["id"]);
    }
}

#[test]
fn programs_that_refuse_most_updates_lose_points() {
    let env = require!(TestEnv::new());

    for args in [
        "grade pn-counter --item cluster --bin ./counter_one_add.py",
        "grade vector-kv --item alone --bin ./vector_lazy.py -- refuse",
        "grade gossip-glomers --item 4 --bin ./counter_one_add.py",
    ] {
        assert_unavailable(&run_seeded(&env, args));
    }
}

#[test]
fn counter_that_hangs_during_partitions_fails_unless_lenient() {
    let env = require!(TestEnv::new());
    let grade = |args: &str| run_seeded(&env, &format!("grade {args} --bin ./counter_primary.py"));

    assert_unavailable(&grade("counter --item partition --item isolated"));
    assert_eq!(grade("counter --item cluster")["verdict"], "valid");
    assert_eq!(
        grade("counter --item isolated --lenient")["verdict"],
        "valid"
    );
}

#[test]
fn failure_shows_most_common_error_and_first_failed_requests() {
    let env = require!(TestEnv::new());

    for (args, error) in [
        (
            "-w lin-kv --rate 50 --bin ./two-faults.py -- shrugs",
            "AttributeError in my client",
        ),
        (
            "-w unique-ids --availability total --bin ./refuses_sometimes.py",
            "my queue is full",
        ),
    ] {
        let run = run_seeded(&env, &format!("test --node-count 1 --time-limit 10 {args}"));

        let failed = failed_checks(&run);
        let check = failed.last().expect("a failed check");
        assert_eq!(check["name"], "availability");
        let anomaly = &check["anomalies"][0];
        assert!(anomaly["summary"].to_string().contains(error), "{anomaly}");
        assert_eq!(anomaly["messages"].as_array().map(Vec::len), Some(6));
    }
}

#[test]
fn one_dropped_request_is_not_a_violation() {
    let env = require!(TestEnv::new());

    for flags in ["", "--lenient", "--without progress"] {
        let run = run_seeded(
            &env,
            &format!(
                "test -w ./extends.toml --node-count 1 --rate 30 --time-limit 2 --timeout 200 \
                 --seed 2 {flags} --bin ./two-faults.py -- mixed"
            ),
        );

        let ops = &run["stats"]["ops"];
        assert_ne!(ops["ok"], ops["invoked"]);
        assert_eq!(run["verdict"], "valid", "{flags}: {}", run["summary"]);
    }
}

#[test]
fn history_without_successful_ops_is_unknown() {
    let env = require!(TestEnv::with_any_clock());

    for level in ["", "--level sequential", "--stop-on-violation"] {
        let args = format!("check ./nothing-answered.edn --model register {level}");
        assert_eq!(run_seeded(&env, &args)["verdict"], "unknown", "{level}");
    }
}

#[test]
fn slowly_gossiping_counter_earns_full_points() {
    let env = require!(TestEnv::new());

    let grade = run_seeded(&env, "grade counter --bin ./counter_gossip_5s.py");
    assert_eq!(grade["points"], 100, "{grade:#}");

    let args = "grade counter --item cluster --recovery 1 --bin ./counter_gossip_5s.py";
    let short_recovery = run_seeded(&env, args);
    assert_eq!(short_recovery["points"], 0);
    let note = short_recovery["items"][0]["note"].to_string();
    assert!(note.contains("1 s to recover"), "{note}");
}

#[test]
fn gossip_glomers_is_graded_by_its_published_rules_unless_strict() {
    let env = require!(TestEnv::new());
    let grade = |flag: &str| {
        let args = format!("grade gossip-glomers --item 4 {flag} --bin ./late_counter.py");
        run_seeded(&env, &args)
    };

    let lenient = grade("");
    assert_eq!(lenient["points"], 10);
    assert!(lenient["items"][0]["note"].to_string().contains("Warning"));

    let strict = grade("--strict");
    assert_eq!(strict["points"], 0);
    assert!(strict["replay"].to_string().contains(" --strict "));
}

#[test]
fn campaign_accepts_strictness_flags() {
    let env = require!(TestEnv::new());
    env.write(
        "c.toml",
        "[campaign]
        name = 'c'
        seeds = 1
        shrink = false

        [[program]]
        name = 'p'
        bin = 'splitbrain'
        args = ['node', 'g-counter', '--bug', 'counts-refused']

        [[run]]
        workload = 'g-counter'
        node_count = 1
        rate = 50
        time_limit = 2",
    );

    for (flags, exit) in [("", 1), ("--lenient", 0), ("--without conter", 2)] {
        let output = env.run_shell(&format!("splitbrain campaign c.toml {flags}"));
        assert_eq!(output.exit_code, Some(exit), "{flags}");
    }
}

#[test]
fn every_built_in_suite_waits_ten_seconds_for_convergence() {
    let suites = BUILT_IN.iter().map(|suite| suite.parse().expect("a suite"));
    let workload_suites = workloads::built_in_workloads().map(Suite::from_workload);

    for item in suites.chain(workload_suites).flat_map(|suite| suite.items) {
        if let ItemKind::Run(run) = item.kind {
            // A limit on the latency is a stricter deadline.
            let needed_s = run.options.max_latency_max.map_or(10.0, |ms| ms / 1e3);
            assert!(run.options.recovery >= needed_s, "{}", item.id);
        }
    }
}
