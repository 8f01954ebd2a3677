//! Programs that use services, the suites of Maelstrom and Gossip Glomers, and the page about both.

use serde_json::Value;

use super::desk::Desk;
use super::{complaints, failed, run};

const NODE: &str = "--bin $ROOT/harness/tests/exercises/maelstrom/node.py";
const SHORT: &str = "--node-count 3 --time-limit 2 --rate 50";

#[test]
fn the_page_for_users_of_maelstrom_is_true() {
    let Some(desk) = Desk::new() else { return };
    desk.follow("how-to/maelstrom.md");
}

/// Nothing but the service connects the nodes, so `side-channel` must follow values through it.
#[test]
fn right_programs_that_use_services_are_never_accused() {
    let Some(desk) = Desk::new() else { return };
    for (workload, args) in [
        ("lin-kv --service-failure 0.1 --timeout 100", "proxy lin-kv"),
        ("seq-kv --latency 20", "proxy seq-kv"),
        (
            "lin-tso --nodes a,b --no-ssh --logging-json --rate 9",
            "proxy lin-tso",
        ),
        ("g-counter", "g-counter"),
        ("kafka", "kafka"),
    ] {
        let faults = "--nemesis partition,kill,pause,loss";
        let args = format!("-w {workload} {SHORT} {faults} {NODE} -- {args}");
        assert_eq!(complaints(&desk, &args), [""; 0], "{args}");
    }
}

#[test]
fn a_stale_answer_that_was_trusted_is_named() {
    let Some(desk) = Desk::new() else { return };
    for (workload, args, check, service) in [
        ("g-counter", "trusting", "counter", "seq-kv"),
        ("lin-kv", "proxy seq-kv", "linearizable", "seq-kv"),
        ("lin-kv", "proxy lww-kv", "linearizable", "lww-kv"),
    ] {
        let args = format!("-w {workload} {SHORT} {NODE} -- {args}");
        let mut runs = (0..40).map(|seed| run(&desk, &args, seed));
        let caught = runs.find(|run| run["verdict"] != "valid").expect(&args);
        assert_eq!(failed(&caught)[0], check, "{args}");
        let summary = caught["summary"].as_str().expect("a summary");
        let named = format!("received stale data from {service}: its read of");
        assert!(summary.contains(&named), "{summary}");
    }
}

#[test]
fn transcripts_have_services_too() {
    let Some(desk) = Desk::new() else { return };
    let graded = desk.json(&format!("grade counter --seed 1 {NODE} -- g-counter"));
    assert_eq!(graded["points"], 100, "{:#?}", verdicts(&graded));
}

fn verdicts(graded: &Value) -> Vec<[&str; 3]> {
    let items = graded["items"].as_array().expect("items").iter();
    let text = |item| {
        ["id", "verdict", "note"].map(|key| {
            Value::get(item, key)
                .and_then(Value::as_str)
                .unwrap_or_default()
        })
    };
    items.map(text).collect()
}

#[test]
#[ignore = "takes half a minute; `make test` runs it"]
fn reference_nodes_pass_the_suites_but_for_what_is_not_judged_yet() {
    let Some(desk) = Desk::new() else { return };
    for (suite, count) in [
        ("gossip-glomers", 11),
        ("gossip-glomers-txn --item 6c", 1),
        ("maelstrom", 50),
    ] {
        let graded = desk.json(&format!(
            "grade {suite} --seed 1 --bin splitbrain -- node {{workload}}"
        ));
        assert_eq!(verdicts(&graded).len(), count);
        for [id, verdict, note] in verdicts(&graded) {
            let is_txn = id.starts_with("txn") || id.starts_with('6');
            assert_eq!(
                verdict,
                if is_txn { "unknown" } else { "valid" },
                "{id}: {note}"
            );
        }
    }
}
