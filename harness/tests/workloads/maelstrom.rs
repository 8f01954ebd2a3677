//! Tests the Maelstrom-compatible services, and the Maelstrom and Gossip Glomers suites.

use serde_json::Value;
use support::test_env::TestEnv;

use super::{collect_failures, failed_checks, run};

const NODE_FLAGS: &str = "--bin $FIXTURES/maelstrom/node.py";
const SHORT_RUN_FLAGS: &str = "--node-count 3 --time-limit 2 --rate 50";

/// The nodes communicate only through a built-in service such as `lin-kv`. The `side-channel` check
/// must follow values through that service, or it would report a false positive.
#[test]
fn correct_programs_using_services_pass() {
    let Some(env) = TestEnv::with_exact_replay() else {
        return;
    };
    for (workload, args) in [
        (
            "lin-kv --option service_failure=0.1 --timeout 100",
            "proxy lin-kv",
        ),
        ("seq-kv --latency 20", "proxy seq-kv"),
        (
            "lin-tso --nodes a,b --no-ssh --logging-json --rate 9",
            "proxy lin-tso",
        ),
        ("g-counter", "g-counter"),
        ("kafka", "kafka"),
    ] {
        let faults = "--nemesis partition,kill,pause,loss";
        let args = format!("-w {workload} {SHORT_RUN_FLAGS} {faults} {NODE_FLAGS} -- {args}");
        assert_eq!(collect_failures(&env, &args), [""; 0], "{args}");
    }
}

#[test]
fn stale_service_read_is_reported() {
    let Some(env) = TestEnv::new() else { return };
    for (workload, args, check, service) in [
        ("g-counter", "trusting", "counter", "seq-kv"),
        ("lin-kv", "proxy seq-kv", "linearizable", "seq-kv"),
        ("lin-kv", "proxy lww-kv", "linearizable", "lww-kv"),
    ] {
        let args = format!("-w {workload} {SHORT_RUN_FLAGS} {NODE_FLAGS} -- {args}");
        let mut runs = (0..40).map(|seed| run(&env, &args, seed));
        let caught = runs.find(|run| run["verdict"] != "valid").expect(&args);
        assert_eq!(failed_checks(&caught)[0], check, "{args}");
        let summary = caught["summary"].as_str().expect("a summary");
        let expected = format!("received stale data from {service}: its read of");
        assert!(summary.contains(&expected), "{summary}");
    }
}

#[test]
fn transcripts_can_use_services() {
    let Some(env) = TestEnv::new() else { return };
    let grade = env.run_json(&format!("grade counter --seed 1 {NODE_FLAGS} -- g-counter"));
    assert_eq!(grade["points"], 100, "{:#?}", verdicts(&grade));
}

/// Returns the ID, verdict and note of each item in a grade document.
fn verdicts(grade: &Value) -> Vec<[&str; 3]> {
    let items = grade["items"].as_array().expect("items").iter();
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
#[ignore = "slow"]
fn reference_nodes_pass_suites() {
    let Some(env) = TestEnv::new() else { return };
    for (suite, count) in [("gossip-glomers", 15), ("maelstrom", 50)] {
        let grade = env.run_json(&format!(
            "grade {suite} --seed 1 --bin splitbrain -- node {{workload}}"
        ));
        assert_eq!(verdicts(&grade).len(), count);
        for [id, verdict, note] in verdicts(&grade) {
            assert_eq!(verdict, "valid", "{id}: {note}");
        }
    }
}
