//! Checks that power loss exposes missing syncs, and that it spares programs that sync correctly.

use results::RunDir;
use serde_json::Value;
use support::require;
use support::test_env::{NODES_DIR, TestEnv};

/// Tests `durable_ids.py` with `flags`. `omitted` names the syncs that it leaves out.
fn test_ids(env: &TestEnv, flags: &str, omitted: &str) -> Value {
    env.run_json(&format!(
        "test -w unique-ids --node-count 1 --time-limit 2 --rate 30 --seed 1 {flags} \
         --bin {NODES_DIR}/durable_ids.py -- {omitted}"
    ))
}

fn last_check(run: &Value) -> &Value {
    let checks = run["checks"].as_array().expect("checks");
    checks.last().expect("a check")
}

#[test]
fn power_exposes_missing_syncs_that_kill_cannot() {
    let env = require!(TestEnv::new());

    for (flags, omitted, expected) in [
        ("--nemesis power,kill,pause --verify", "", "valid"),
        ("--nemesis kill", "file directory", "valid"),
        ("--nemesis power", "file directory", "invalid"),
        ("--nemesis power", "file", "valid"),
        (
            "--nemesis power --option file_system=strict",
            "file",
            "invalid",
        ),
        ("--nemesis power --option file_system=strict", "", "valid"),
        ("--nemesis power", "directory", "invalid"),
    ] {
        let run = test_ids(&env, &format!("{flags} --nemesis-interval 0.3"), omitted);

        assert_eq!(run["verdict"], expected, "{flags} {omitted}: {run:#}");
    }
}

#[test]
fn sweep_passes_only_if_there_are_syncs() {
    let env = require!(TestEnv::new());

    for (omitted, verdict, points) in [("", "valid", 5), ("file directory", "unknown", 0)] {
        let run = test_ids(&env, "--crash-points=5", omitted);

        assert_eq!(run["verdict"], verdict, "{run:#}");
        assert_eq!(last_check(&run)["stats"]["crash_points"], points);
    }
}

#[test]
fn failing_crash_point_replays_and_names_the_lost_change() {
    let env = require!(TestEnv::new());

    let run = test_ids(&env, "--crash-points --out failed", "directory");

    assert_eq!(run["verdict"], "invalid", "{run:#}");
    assert!(run["options"]["power_at_sync"].as_u64() > Some(1));

    env.assert_succeeds("splitbrain replay failed --out again");
    let replay_dir = RunDir::open(&env.file_path("again")).expect("a replay");
    let replay = replay_dir.read_verdict().expect("a verdict");
    assert_eq!(run["journal_hash"], replay.journal_hash);

    let run_dir = RunDir::open(&env.file_path("failed")).expect("a run");
    let mut journal = run_dir.read_journal().expect("a journal");
    let mut text = String::new();
    while let Some(line) = journal.next_line().expect("a line") {
        text += &String::from_utf8_lossy(line);
    }
    let rename = r#"{"rename":{"from":"count.tmp","to":"count"}}"#;
    assert!(text.contains(rename), "{text}");
}

#[test]
fn sync_bugs_of_the_zoo_need_power_loss() {
    let env = require!(TestEnv::new());

    for (flags, bug, expected) in [
        ("--nemesis kill", "--bug acks-before-fsync", "valid"),
        ("--nemesis kill", "--bug skips-fsync", "valid"),
        ("--nemesis power", "--bug acks-before-fsync", "invalid"),
        ("--nemesis power", "--bug skips-fsync", "invalid"),
        ("--nemesis power", "", "valid"),
    ] {
        let run = env.run_json(&format!(
            "test -w lin-kv --node-count 1 --concurrency 2 --time-limit 4 --rate 60 --seed 1 \
             --nemesis-interval 0.2 {flags} --bin splitbrain -- node lin-kv {bug}"
        ));

        assert_eq!(
            run["verdict"], expected,
            "{flags} {bug}: {}",
            run["summary"]
        );
    }
}
