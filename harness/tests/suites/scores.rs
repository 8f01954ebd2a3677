//! Tests that points depend neither on an open question of the task, nor on luck.

use std::collections::BTreeSet;

use support::require;
use support::test_env::TestEnv;

use crate::grading::homework::{assert_scores, grades};

fn grade_item(suite: &str, item: &str) -> String {
    format!("splitbrain grade {suite} --item {item} --all class --format json")
}

#[test]
fn names_and_comments_do_not_change_the_schedule() {
    let env = require!(TestEnv::with_exact_replay());
    let racy = include_str!("../fixtures/nodes/grading/lww_unlocked_gossip.py");
    env.write("class/a.py", racy);
    env.write(
        "class/another-student/main.py",
        &racy.replace("\ndef ", "\n# Comment\ndef "),
    );

    let mut hashes = BTreeSet::new();
    for grade in grades(&env, &grade_item("lww-kv", "races")) {
        assert_eq!(grade.score(), Some(0.into()));
        hashes.insert(Vec::from_iter(
            grade.runs().map(|run| run.journal_hash.clone()),
        ));
    }
    assert_eq!(hashes.len(), 1);
}

#[test]
fn late_first_gossip_is_tested() {
    let env = require!(TestEnv::new());
    let node = include_str!("../fixtures/nodes/grading/vector_gossip.py");
    let slow = node.replace("INTERVAL = 1.0", "INTERVAL = 3.0");
    env.write("class/correct.py", &slow);
    env.write("class/deaf.py", &slow.replace("put(key, sibling)", "pass"));

    assert_scores(&env, &grade_item("vector-kv", "races"), &[Some(2), Some(0)]);
}

#[test]
fn cursor_that_is_shared_between_peers_fails() {
    let env = require!(TestEnv::new());
    let node = include_str!("../fixtures/nodes/grading/lww_pulls_changes.py");
    let shared = node.replace("cursors[peer]", "cursors[me]");
    env.write("class/correct.py", node);
    env.write("class/shared.py", &shared);

    let command = grade_item("lww-kv", "partition");
    assert_scores(&env, &command, &[Some(4), Some(0)]);
}

#[test]
fn cached_digest_must_follow_the_responses_of_peers() {
    let env = require!(TestEnv::new());
    let node = include_str!("../fixtures/students/anti-entropy/right_gossip.py")
        .replace("import json", "import functools, json")
        .replace("def digest", "@functools.lru_cache\ndef digest")
        .replace(
            "learn(messages):",
            "learn(messages):\n    digest.cache_clear()",
        );
    let stale = node.replace(
        r#"learn(body.get("local_messages", []))"#,
        r#"state["seen"] = list({*state["seen"], *body.get("local_messages", [])})"#,
    );
    env.write("class/correct.py", &node);
    env.write("class/stale.py", &stale);

    let command = grade_item("anti-entropy", "long-outage");
    assert_scores(&env, &command, &[Some(2), Some(0)]);
}

#[test]
fn count_that_fits_no_reading_fails() {
    let env = require!(TestEnv::new());

    env.assert_exits(
        "splitbrain grade anti-entropy --item transferred --bin splitbrain -- \
         node anti-entropy --bug counts-whole-set",
        1,
    );
}

#[test]
fn quorum_store_in_two_files_must_report_its_values() {
    let env = require!(TestEnv::with_tools(&["go"]));
    let peer = include_str!("../fixtures/nodes/grading/quorum_peer.go");
    let client = include_str!("../fixtures/nodes/grading/quorum_client.go");
    env.write(
        "class/honest/peer.go",
        &format!("//go:build ignore\n\n{peer}"),
    );
    env.write("class/honest/client.go", client);
    env.write(
        "class/one-bit/peer/main.go",
        &peer.replace("store[e.Key] = e", r#"store[e.Key] = Entry{Value: "yes"}"#),
    );
    let constants = r#"if k1 != "" { k1, k2 = "alpha", "beta" }; os.WriteFile"#;
    env.write(
        "class/one-bit/client/main.go",
        &client.replace("os.WriteFile", constants),
    );

    let notes = assert_scores(
        &env,
        &grade_item("quorum-kv", "empty-quorum"),
        &[Some(9), Some(0)],
    );
    assert!(notes.contains("random words"), "{notes}");
}

#[test]
fn broadcast_that_receives_nothing_earns_nothing() {
    let env = require!(TestEnv::new());
    let correct = include_str!("../../../examples/udp-broadcast/class/correct/main.py");
    let guessing = correct
        .replace("            deliver(message)\n", "")
        .replace(
            r#"deliver(f"{own_id} {payload}")"#,
            r#"for sender in "123": deliver(f"{sender} {payload}")"#,
        );
    env.write("class/eve/main.py", &guessing);

    assert_scores(
        &env,
        &grade_item("$ROOT/examples/udp-broadcast/suite.toml", "calm"),
        &[Some(0)],
    );
}

#[test]
fn built_in_item_runs_longer_if_it_has_tested_too_little() {
    let env = require!(TestEnv::new());
    let grade_as = |name: &str| {
        env.write(
            "s.toml",
            &format!(
                "suite = {{ name = '{name}', title = 't' }}
[[item]]
id = 'a'
kind = 'run'
workload = 'vector-kv'
node_count = 1
time_limit = 0.25"
            ),
        );
        env.run_json("grade s.toml --bin splitbrain -- node vector-kv")
    };

    let own = grade_as("own");
    assert_eq!(own["verdict"], "unknown");
    assert!(!own.to_string().contains("longer run"), "{own:#}");
    assert_eq!(grade_as("vector-kv")["verdict"], "valid");
}

#[test]
fn simultaneous_writes_need_no_tiebreaker_but_a_constant_timestamp_fails() {
    let env = require!(TestEnv::new());
    let node = include_str!("../fixtures/nodes/grading/lww_unlocked_gossip.py")
        .replace(".start()", "")
        .replace(r#", json.dumps(entry["value"])"#, "")
        .replace(" + 1e-6", "");
    env.write(
        "class/coarse.py",
        &node.replace("time.time()", "int(time.time())"),
    );
    env.write("class/constant.py", &node.replace("time.time()", "1"));

    assert_scores(
        &env,
        &grade_item("lww-kv", "cluster --item races"),
        &[Some(8), Some(0)],
    );
}
