//! Tests of the `quorum-kv-http` suite through `grade --bin`. The reference node passes every item,
//! and each injected bug is caught by the items listed for it.

use serde_json::Value;
use support::{CommandExt, binary, host, is_nightly, require, sample, splitbrain};
use workloads::suite::built_in;

/// Grades the reference replica, optionally with a bug, on `items` or else on all items.
fn grade(items: &[&str], seed: u64, bug: Option<&str>) -> Vec<Value> {
    let dir = tempfile::tempdir().expect("a directory");
    let mut command = splitbrain();
    command.args(["grade", "--quiet", "--format", "json", "--bin", binary()]);
    command.args(["--seed", &seed.to_string()]);
    command.arg("--out").arg(dir.path());
    for item in items {
        command.args(["--item", item]);
    }
    command.args(["quorum-kv-http", "--", "node", "quorum-kv"]);
    if let Some(bug) = bug {
        command.args(["--bug", bug]);
    }

    let document = command.capture().json();
    document["items"].as_array().expect("items").clone()
}

/// Returns the kinds of the anomalies in an item result.
fn anomaly_kinds(row: &Value) -> Vec<String> {
    let checks = row["runs"][0]["checks"].as_array().expect("checks");
    checks
        .iter()
        .flat_map(|check| check["anomalies"].as_array().expect("anomalies"))
        .map(|anomaly| anomaly["type"].as_str().expect("a kind").to_owned())
        .collect()
}

#[test]
fn reference_gets_full_points() {
    let suite = built_in("quorum-kv-http")
        .expect("built in")
        .parse()
        .expect("a suite");
    let items = sample::select(suite.items.iter().map(|item| item.id.as_str()), 5);

    for seed in 1..=sample::count(1, 1) {
        for row in grade(&items, seed, None) {
            assert_eq!(row["verdict"], "valid", "{seed}: {row:#}");
            assert_eq!(row["points"], row["max_points"]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn go_reference_gets_full_points() {
    require!(host::program("go"));
    let programs = concat!(env!("CARGO_MANIFEST_DIR"), "/../nodes/programs/quorum-go");
    let dir = tempfile::tempdir().expect("a directory");

    let document = splitbrain()
        .args(["grade", "--quiet", "--format", "json", "--seed", "1"])
        .args(["--dir", programs])
        .arg("--out")
        .arg(dir.path())
        .arg("quorum-kv-http")
        .capture()
        .json();

    assert_eq!(document["points"], 100, "{document:#}");
}

/// Each bug of the reference replica, with the items that must all detect it. The gate runs the
/// last one.
const DETECTING_ITEMS: [(&str, &[&str]); 6] = [
    (
        "write-one",
        &[
            "peer0-left-out",
            "peer1-left-out",
            "peer2-left-out",
            "cut-off",
        ],
    ),
    (
        "read-one",
        &[
            "peer0-left-out",
            "peer1-left-out",
            "peer2-left-out",
            "cut-off",
        ],
    ),
    ("version-tie", &["two-coordinators"]),
    ("no-read-repair", &["slow-coordinator"]),
    (
        "ack-before-replication",
        &["calm", "atomic", "two-coordinators", "slow-coordinator"],
    ),
    ("alone-when-cut", &["cut-off"]),
];

#[test]
fn suite_totals_100_points_and_has_listed_items() {
    let suite = built_in("quorum-kv-http")
        .expect("a suite")
        .parse()
        .expect("a valid suite");

    assert_eq!(suite.max_points(), 100);
    for (bug, items) in DETECTING_ITEMS {
        for name in items {
            let Some(item) = suite.items.iter().find(|item| item.id == *name) else {
                panic!("{bug}: no item {name}");
            };
            assert!(item.network_scenario().is_some());
        }
    }
}

#[test]
fn each_bug_is_caught_by_its_items_in_the_first_run() {
    require!(host::virtual_time());

    let workload = workloads::workload_by_name("quorum-kv").expect("built in");
    for bug in &workload.bugs {
        assert_caught(bug);
    }
}

fn assert_caught(bug: &workloads::Bug) {
    let (_, all_items) = DETECTING_ITEMS
        .into_iter()
        .find(|(name, _)| *name == bug.name)
        .expect(&bug.name);
    let items = if is_nightly() {
        all_items
    } else {
        &all_items[all_items.len() - 1..]
    };

    for row in grade(items, 1, Some(&bug.name)) {
        let kinds = anomaly_kinds(&row);
        assert!(!kinds.is_empty(), "{} escapes {}", bug.name, row["id"]);
        for kind in &kinds {
            assert!(bug.anomalies.contains(kind), "{}: {kind}", bug.name);
        }
    }
}
