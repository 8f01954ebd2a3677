//! Tests of the `quorum-kv` suite with the reference replica and with some of its injected bugs.

use workloads::scenario::built_in as scenario;
use workloads::suite::{ClusterItem, ItemKind, built_in};

use super::fixture::ClusterFixture;
use crate::support::BINARY;

/// Returns the id and definition of each item in the suite.
fn items() -> Vec<(String, ClusterItem)> {
    let suite = built_in("quorum-kv")
        .expect("a suite")
        .parse()
        .expect("a valid suite");
    let items = suite.items.into_iter().map(|item| match item.kind {
        ItemKind::Cluster(cluster) => (item.id, cluster),
        _ => panic!("{} is not a cluster item", item.id),
    });
    items.collect()
}

/// Runs an item on reference replicas, optionally with a bug, and returns the verdict.
fn run_item((id, cluster): &(String, ClusterItem), bug: Option<&str>) -> String {
    let base = scenario(&cluster.scenario).expect("a scenario");
    let text = format!(
        "{}\n{}",
        with_reference_programs(base.text, bug),
        cluster.more
    );
    let verdict = ClusterFixture::from_scenario(id, &text).run();
    verdict["verdict"].as_str().expect("a string").to_owned()
}

/// Rewrites a scenario to run the reference programs instead of the submitted ones.
fn with_reference_programs(text: &str, bug: Option<&str>) -> String {
    let bug = bug.map_or(String::new(), |bug| format!(", '--bug', '{bug}'"));
    let replica = format!("command = ['{BINARY}', 'node', 'quorum-kv'{bug}]");
    let client = format!("command = ['{BINARY}', 'node', 'quorum-client']");
    let mut is_client = false;
    let lines = text.lines().filter(|line| !line.starts_with("build = "));
    let lines = lines.map(|line| {
        if line.starts_with("name = ") {
            is_client = line.contains("client");
        }
        match line.starts_with("command = ") {
            true if is_client => client.clone(),
            true => replica.clone(),
            // The client has exited by the time of the check, so there is no need to wait for its
            // file.
            false if line.starts_with("within_s = ") => "within_s = 0".to_owned(),
            false => line.to_owned(),
        }
    });
    lines.collect::<Vec<String>>().join("\n")
}

#[test]
fn reference_passes_every_item() {
    for item in items() {
        assert_eq!(run_item(&item, None), "valid", "{}", item.0);
    }
}

#[test]
fn detects_buggy_replicas() {
    let items = items();
    for (bug, item_id) in [
        ("read-one", "peer2-left-out"),
        ("read-one", "peer0-left-out"),
        ("read-one", "peer1-left-out"),
        ("write-one", "coordinator-dies"),
        ("ack-before-replication", "coordinator-dies"),
    ] {
        let item = items.iter().find(|(id, _)| id == item_id).expect("an item");
        let is_caught = run_item(item, Some(bug)) == "invalid";
        assert!(is_caught, "{bug} was not caught by {item_id}");
    }
}
