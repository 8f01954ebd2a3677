//! Tests of the `quorum-kv` suite with the reference replica and with some of its injected bugs.

use support::binary;

use crate::scenarios::fixture::{ClusterFixture, suite_scenarios};

/// Returns the ID and the scenario of each item, with the reference programs and an optional bug.
fn items(bug: Option<&str>) -> Vec<(String, String)> {
    suite_scenarios("quorum-kv", |name| {
        if name == "modules" {
            return None;
        }

        let mut command = vec![binary(), "node"];
        if name.contains("client") {
            command.push("quorum-client");
        } else {
            command.push("quorum-kv");
            if let Some(bug) = bug {
                command.extend(["--bug", bug]);
            }
        }
        Some(command.into_iter().map(str::to_owned).collect())
    })
}

fn run_item(id: &str, scenario: &str) -> String {
    let verdict = ClusterFixture::from_scenario(id, scenario).run();
    verdict["verdict"].as_str().expect("a string").to_owned()
}

#[test]
fn reference_passes_every_item() {
    for (id, scenario) in items(None) {
        assert_eq!(run_item(&id, &scenario), "valid", "{id}");
    }
}

#[test]
fn detects_buggy_replicas() {
    for (bug, item_id) in [
        ("read-one", "peer2-left-out"),
        ("read-one", "peer0-left-out"),
        ("read-one", "peer1-left-out"),
        ("write-one", "coordinator-dies"),
        ("ack-before-replication", "coordinator-dies"),
    ] {
        let items = items(Some(bug));
        let (_, scenario) = items.iter().find(|(id, _)| id == item_id).expect("an item");

        let verdict = run_item(item_id, scenario);

        assert_eq!(verdict, "invalid", "{bug} was not caught by {item_id}");
    }
}
