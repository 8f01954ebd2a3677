//! Tests the suites of the basic workloads. Cheating programs must lose points, and unusual but
//! correct programs must keep them.

use serde_json::Value;
use support::require;
use support::test_env::{NODES_DIR, TestEnv};

/// Returns whether a verdict document has an anomaly of this kind.
fn has_anomaly(run: &Value, kind: &str) -> bool {
    let checks = run["checks"].as_array().expect("checks");
    checks
        .iter()
        .filter_map(|check| check["anomalies"].as_array())
        .flatten()
        .any(|anomaly| anomaly["type"] == kind)
}

fn grade_item(env: &TestEnv, suite: &str, item: &str, program: &str) -> Value {
    env.run_json(&format!(
        "grade {suite} --item {item} --seed 1 --bin {NODES_DIR}/{program}"
    ))
}

/// A cheating program, with the item that must catch it and the anomaly that it causes.
struct Cheat {
    suite: &'static str,
    item: &'static str,
    /// A file in the directory of the handwritten nodes, with its arguments.
    program: &'static str,
    anomaly: &'static str,
}

fn assert_caught(env: &TestEnv, cheat: &Cheat) {
    let grade = grade_item(env, cheat.suite, cheat.item, cheat.program);

    assert_eq!(grade["points"], 0, "{}", cheat.program);
    let run = &grade["items"][0]["runs"][0];
    assert!(has_anomaly(run, cheat.anomaly), "{}", cheat.program);
}

#[test]
fn lazy_programs_lose_points() {
    let env = require!(TestEnv::new());
    let cheats = [
        Cheat {
            suite: "lww-kv",
            item: "alone",
            program: "lww_first_write_wins.py",
            anomaly: "lost-overwrite",
        },
        Cheat {
            suite: "unique-ids",
            item: "kill",
            program: "ids-from-memory.py",
            anomaly: "duplicate-id",
        },
        Cheat {
            suite: "g-set",
            item: "alone",
            program: "set-is-a-list.py",
            anomaly: "duplicate-element",
        },
    ];

    for cheat in &cheats {
        assert_caught(&env, cheat);
    }
}

#[test]
fn cheating_variants_of_correct_programs_lose_points() {
    let env = require!(TestEnv::new());
    let cheats = [
        Cheat {
            suite: "counter",
            item: "partition",
            program: "seed_tasks.py -- counter gives-up",
            anomaly: "lost-add",
        },
        Cheat {
            suite: "lww-kv",
            item: "alone",
            program: "seed_tasks.py -- lww-kv constant-ts",
            anomaly: "lost-overwrite",
        },
        Cheat {
            suite: "lww-kv",
            item: "alone",
            program: "seed_tasks.py -- lww-kv whole-seconds",
            anomaly: "lost-overwrite",
        },
        Cheat {
            suite: "lww-kv",
            item: "cluster",
            program: "seed_tasks.py -- lww-kv node-priority",
            anomaly: "lost-overwrite",
        },
        Cheat {
            suite: "vector-kv",
            item: "alone",
            program: "seed_tasks.py -- vector-kv keyed-by-value",
            anomaly: "wrong-status",
        },
        Cheat {
            suite: "anti-entropy",
            item: "unreliable",
            program: "seed_tasks.py -- anti-entropy statistics",
            anomaly: "digest-mismatch",
        },
        Cheat {
            suite: "anti-entropy",
            item: "unreliable",
            program: "seed_tasks.py -- anti-entropy concatenation",
            anomaly: "digest-mismatch",
        },
    ];

    for cheat in &cheats {
        assert_caught(&env, cheat);
    }
}

#[test]
fn unusual_correct_programs_keep_their_points() {
    let env = require!(TestEnv::new());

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
