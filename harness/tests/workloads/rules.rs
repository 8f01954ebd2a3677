//! Tests the `raft`, `leader-election` and `rate-limiter` exercises with the handwritten programs
//! in `fixtures/nodes`.

use support::require;
use support::test_env::{NODES_DIR, TestEnv};

/// Runs `program` and returns `check: anomaly-type` for each check that did not pass.
fn failures(env: &TestEnv, options: &str, program: &str) -> Vec<String> {
    let run = env.run_json(&format!(
        "test --seed 1 {options} --bin {NODES_DIR}/{program}"
    ));

    let mut names = Vec::new();
    for check in run["checks"].as_array().expect("checks") {
        if check["verdict"] != "valid" {
            let anomalies = check["anomalies"].as_array().expect("anomalies");
            let kind = anomalies.first().and_then(|first| first["type"].as_str());
            let name = check["name"].as_str().expect("a name");
            names.push(format!("{name}: {}", kind.unwrap_or("unknown")));
        }
    }
    names
}

#[test]
fn fake_raft_fails_for_service_use_and_uncommitted_writes() {
    let env = require!(TestEnv::new());
    let options = "-w raft --node-count 3 --time-limit 2";

    assert_eq!(
        failures(&env, options, "raft_theatre.py"),
        ["protocol: forbidden-service", "raft: ack-before-commit"]
    );
}

#[test]
fn lin_kv_forbids_services_only_when_grading() {
    let env = require!(TestEnv::new());
    let program = "raft_theatre.py";
    let options = "-w lin-kv --node-count 1 --rate 30 --time-limit 2";

    let failed = failures(&env, options, program);
    assert!(failed.is_empty(), "{failed:?}");

    let args = format!("grade lin-kv --item alone --seed 1 --bin {NODES_DIR}/{program}");
    assert_eq!(env.run_json(&args)["verdict"], "invalid");
}

#[test]
fn fake_election_fails() {
    let env = require!(TestEnv::new());
    let options = "-w leader-election --node-count 3 --recovery 1";

    let failed = failures(&env, options, "election_once.py");

    for check in ["heartbeat", "timeout", "settled", "leader", "elected"] {
        assert!(
            failed.contains(&format!("{check}: broken-rule")),
            "{failed:?}"
        );
    }
}

#[test]
fn rate_limiter_must_match_token_bucket() {
    let env = require!(TestEnv::new());
    let limit: &[&str] = &["limit: broken-rule"];
    let fair: &[&str] = &["fair: broken-rule"];

    for (program, expected) in [
        ("limiter_window.py -- 30", limit),
        ("limiter_window.py -- 9", fair),
        ("limiter_steps.py -- 10 20 1", &[]),
        ("limiter_steps.py -- 10 20 10", &[]),
        ("limiter_steps.py -- 11 20 11", limit),
        ("limiter_steps.py -- 9 20 9", fair),
        ("limiter_steps.py -- 10 25 10", limit),
        ("limiter_steps.py -- 10 15 10", fair),
    ] {
        let failed = failures(&env, "-w rate-limiter --rate 80 --time-limit 8", program);
        assert_eq!(failed, expected, "{program}");
    }
}
