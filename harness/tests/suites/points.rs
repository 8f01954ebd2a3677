//! Tests that one mistake costs its own points, that the seed does not change them, and that the
//! advice fits the evidence.

use std::collections::BTreeSet;

use serde_json::Value;
use support::test_env::{NODES_DIR, TestEnv};
use support::{require, sample};
use workloads::suite::{ItemKind, Seeds, built_in};
use workloads::workload_by_name;

use crate::zoo::trial::{overall_verdict, run_trial};

fn failed_items(grade: &Value) -> String {
    let items = grade["items"].as_array().expect("items");
    let failed_ids: Vec<&str> = items
        .iter()
        .filter(|item| item["verdict"] != "valid")
        .filter_map(|item| item["id"].as_str())
        .collect();
    failed_ids.join(" ")
}

#[test]
fn each_mistake_fails_its_own_items() {
    let env = require!(TestEnv::new());

    let cases = [
        (
            "counter",
            "counter_no_retry",
            "partition long-outage search",
        ),
        (
            "counter",
            "counter_one_gossip",
            "cluster unreliable reordered partition long-outage isolated search",
        ),
        (
            "vector-kv",
            "vector_no_prune",
            "dominates-some alone unreliable search races",
        ),
        ("vector-kv", "vector_resolve_replaces", ""),
        ("anti-entropy", "entropy_counts_received", ""),
        ("anti-entropy", "entropy_always_full", "bandwidth search"),
    ];

    for (suite, program, expected) in sample::select(cases, 3) {
        for seed in 2..2 + sample::count(1, 1) {
            let args =
                format!("grade {suite} --seed {seed} --bin {NODES_DIR}/grading/{program}.py");
            assert_eq!(failed_items(&env.run_json(&args)), expected, "{args}");
        }
    }
}

/// Maelstrom's rules excuse whatever the other nodes have missed.
#[test]
fn challenge_3c_isolates_the_last_reader() {
    let env = require!(TestEnv::new());
    let program = format!("{NODES_DIR}/grading/broadcast_gives_up.py");

    let grade = env.run_json(&format!(
        "grade gossip-glomers --item 3c --seed 1 --bin {program}"
    ));

    assert_eq!(failed_items(&grade), "3c");
    let note = grade["items"][0]["note"].as_str().expect("a note");
    assert!(note.contains("final reads on n0 and n4"), "{note}");
}

#[test]
fn advice_fits_the_evidence() {
    let env = require!(TestEnv::new());

    for (command, program, expected) in [
        (
            "grade lww-kv --item alone",
            "lww_merge_stops_early",
            "Wrong merge count",
        ),
        (
            "grade gossip-glomers --item 3a",
            "broadcast_wrong_field",
            "field `messages`",
        ),
        (
            "grade vector-kv --item dominates-some",
            "vector_no_prune",
            "kv_put {",
        ),
    ] {
        let line = format!("splitbrain {command} --seed 1 --bin {NODES_DIR}/grading/{program}.py");
        let report = env.assert_exits(&line, 1).stdout.replace('\n', " ");

        assert!(report.contains(expected), "{report}");
        assert!(!report.contains("survive"), "{report}");
    }

    let page = env.stdout("cat runs/grade-vector-kv/*/report.html");
    assert!(page.contains("kv_put {"));
}

#[test]
fn graded_submission_keeps_at_most_5_mb() {
    let env = require!(TestEnv::new());
    let program = include_str!("../fixtures/nodes/grading/counter_no_retry.py");
    env.write(
        "class/ada/main.py",
        &format!("import os; os.write(2, (b'x' * 999 + b'\\n') * 2000)\n{program}"),
    );

    let class = env.run_json("grade counter --item partition --item cluster --all class");

    assert_eq!(failed_items(&class["submissions"][0]["grade"]), "partition");
    let disk_usage = env.stdout("du -sk runs | cut -f1");
    let kilobytes: u32 = disk_usage.trim().parse().unwrap();
    assert!(kilobytes < 5000, "{kilobytes}");
    let removed_files = env.stdout("find runs -name removed.txt | xargs cat");
    assert!(removed_files.contains("cluster/nodes"), "{removed_files}");
}

#[test]
fn quorum_read_must_compare_versions() {
    let env = require!(TestEnv::with_tools(&["go"]));
    for dir in ["peer0", "peer1", "peer2", "client"] {
        let source = match dir {
            "client" => include_str!("../fixtures/nodes/grading/quorum_client.go"),
            _ => include_str!("../fixtures/nodes/grading/quorum_peer.go"),
        };
        env.write(&format!("work/{dir}/main.go"), source);
        env.write(&format!("work/{dir}/go.mod"), "module m\ngo 1.18\n");
    }

    let grade = |items: &str| env.run_json(&format!("grade quorum-kv --dir work {items}"));
    assert_eq!(
        failed_items(&grade("--item highest-version --item stale-peer")),
        "highest-version"
    );
    assert_eq!(
        env.stdout("find runs -size +1M").trim(),
        "",
        "no executable is kept"
    );

    env.assert_succeeds("sed -i s/PEER2/PEER0/ work/client/main.go");
    let note = grade("--item peer0-left-out")["items"][0]["note"].to_string();
    assert!(note.contains("client never sent data to peer2"), "{note}");

    // The values are encoded, so nothing can replace them.
    env.assert_succeeds(r#"sed -i 's/"alpha"/"ahpla"/; s/"k1="/"k1=alpha"/' work/client/main.go"#);
    assert_eq!(grade("--item highest-version")["verdict"], "unknown");
}

/// Transcripts and items that list their seeds cannot vary, so they are left out.
#[test]
#[ignore = "slow"]
fn no_bug_of_the_task_suites_depends_on_the_seed() {
    let seeds = sample::count(3, 3);

    let mut unstable = Vec::new();
    for node in ["g-counter", "lww-kv", "vector-kv", "anti-entropy"] {
        let bugs = &workload_by_name(node).expect("built in").bugs;
        let suite = built_in(node).expect("built in").parse().expect("a suite");
        for item in suite.items {
            let ItemKind::Run(run) = item.kind else {
                continue;
            };
            if !matches!(run.seeds, Seeds::Count(_)) {
                continue;
            }

            for bug in sample::at_most(1, bugs) {
                let mut verdicts = BTreeSet::new();
                for seed in 1..=seeds {
                    let report = run_trial(node, Some(&bug.name), seed, run.options.clone());
                    verdicts.insert(overall_verdict(&report));
                }
                if verdicts.len() > 1 {
                    unstable.push(format!("{node} {}: {}", bug.name, item.id));
                }
            }
        }
    }

    assert_eq!(unstable, [""; 0]);
}
