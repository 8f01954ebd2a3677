//! Tests the suites of the basic workloads. Cheating programs must lose points, and unusual but
//! correct programs must keep them.

use serde_json::Value;
use support::test_env::{NODES_DIR, TestEnv};

/// Returns whether a verdict document has an anomaly of this kind.
fn has_anomaly(run: &Value, kind: &str) -> bool {
    let checks = run["checks"].as_array().into_iter().flatten();
    let mut anomalies = checks.filter_map(|c| c["anomalies"].as_array()).flatten();
    anomalies.any(|anomaly| anomaly["type"] == kind)
}

fn grade_item(env: &TestEnv, suite: &str, item: &str, program: &str) -> Value {
    env.run_json(&format!(
        "grade {suite} --item {item} --seed 1 --bin {NODES_DIR}/{program}"
    ))
}

fn assert_caught(env: &TestEnv, suite: &str, item: &str, program: &str, anomaly: &str) {
    let grade = grade_item(env, suite, item, program);
    assert_eq!(grade["points"], 0, "{program}");
    assert!(
        has_anomaly(&grade["items"][0]["runs"][0], anomaly),
        "{program}"
    );
}

#[test]
fn lazy_programs_lose_points() {
    let Some(env) = TestEnv::new() else { return };
    for (suite, item, program, anomaly) in [
        (
            "lww-kv",
            "alone",
            "lww_first_write_wins.py",
            "lost-overwrite",
        ),
        ("unique-ids", "kill", "ids-from-memory.py", "duplicate-id"),
        ("g-set", "alone", "set-is-a-list.py", "duplicate-element"),
    ] {
        assert_caught(&env, suite, item, program, anomaly);
    }
}

#[test]
fn cheating_variants_of_correct_programs_lose_points() {
    let Some(env) = TestEnv::new() else { return };
    for (suite, item, variant, anomaly) in [
        ("counter", "partition", "gives-up", "lost-add"),
        ("lww-kv", "alone", "constant-ts", "lost-overwrite"),
        ("lww-kv", "alone", "whole-seconds", "lost-overwrite"),
        ("lww-kv", "cluster", "node-priority", "lost-overwrite"),
        ("vector-kv", "alone", "keyed-by-value", "wrong-status"),
        (
            "anti-entropy",
            "unreliable",
            "statistics",
            "digest-mismatch",
        ),
        (
            "anti-entropy",
            "unreliable",
            "concatenation",
            "digest-mismatch",
        ),
    ] {
        let program = format!("seed_tasks.py -- {suite} {variant}");
        assert_caught(&env, suite, item, &program, anomaly);
    }
}

#[test]
fn unusual_correct_programs_keep_their_points() {
    let Some(env) = TestEnv::new() else { return };
    for (suite, variant) in [
        ("counter", ""),
        ("lww-kv", ""),
        ("vector-kv", ""),
        ("anti-entropy", ""),
        ("anti-entropy", "adler32"),
    ] {
        let program = format!("seed_tasks.py -- {suite} {variant}");
        let grade = grade_item(&env, suite, "unreliable", &program);
        assert_eq!(grade["verdict"], "valid", "{program}");
    }
}
