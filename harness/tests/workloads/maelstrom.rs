//! Tests the Maelstrom-compatible services, and the Maelstrom and Gossip Glomers suites.

use support::test_env::TestEnv;
use support::{require, sample};
use workloads::suite::built_in;

use super::{collect_failures, failed_checks, run};

const NODE_FLAGS: &str = "--bin $FIXTURES/maelstrom/node.py";
const SHORT_RUN_FLAGS: &str = "--node-count 3 --time-limit 2 --rate 50";

/// The nodes communicate only through a built-in service such as `lin-kv`. The `side-channel` check
/// must follow values through that service, or it would report a false positive.
#[test]
fn correct_programs_using_services_pass() {
    let env = require!(TestEnv::with_exact_replay());

    for (workload, node_args) in [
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
        let args = format!("-w {workload} {SHORT_RUN_FLAGS} {faults} {NODE_FLAGS} -- {node_args}");

        let failures = collect_failures(&env, &args);

        assert!(failures.is_empty(), "{args}: {failures:#?}");
    }
}

/// A node that relies on a service whose consistency is too weak for its workload.
struct StaleReadCase {
    workload: &'static str,
    node_args: &'static str,
    /// The first check that must fail.
    check: &'static str,
}

const STALE_READ_CASES: [StaleReadCase; 3] = [
    StaleReadCase {
        workload: "g-counter",
        node_args: "trusting",
        check: "counter",
    },
    StaleReadCase {
        workload: "lin-kv",
        node_args: "proxy seq-kv",
        check: "linearizable",
    },
    StaleReadCase {
        workload: "lin-kv",
        node_args: "proxy lww-kv",
        check: "linearizable",
    },
];

#[test]
fn stale_service_read_fails_a_check() {
    let env = require!(TestEnv::new());

    for case in STALE_READ_CASES {
        let args = format!(
            "-w {} {SHORT_RUN_FLAGS} {NODE_FLAGS} -- {}",
            case.workload, case.node_args
        );

        let failed_run = (0..40)
            .map(|seed| run(&env, &args, seed))
            .find(|document| document["verdict"] != "valid")
            .expect(&args);

        assert_eq!(failed_checks(&failed_run)[0], case.check, "{args}");
    }
}

#[test]
fn transcripts_can_use_services() {
    let env = require!(TestEnv::new());

    let grade = env.run_json(&format!(
        "grade counter --item basic-add --item sequential --seed 1 {NODE_FLAGS} -- g-counter"
    ));

    assert_eq!(grade["verdict"], "valid", "{grade:#}");
    assert_eq!(grade["points"], grade["max_points"], "{grade:#}");
}

#[test]
#[ignore = "slow"]
fn reference_nodes_pass_suites() {
    let env = require!(TestEnv::new());

    for (name, count) in [("gossip-glomers", 20), ("maelstrom", 50)] {
        let suite = built_in(name).expect("built in").parse().expect("a suite");
        assert_eq!(suite.items.len(), count);
        let all_flags = suite.items.iter().map(|item| format!("--item {}", item.id));
        let flags = sample::at_most(5, all_flags);

        let grade = env.run_json(&format!(
            "grade {name} {} --seed 1 --bin splitbrain -- node {{workload}}",
            flags.join(" ")
        ));

        let items = grade["items"].as_array().expect("items");
        assert_eq!(items.len(), flags.len());
        for item in items {
            assert_eq!(item["verdict"], "valid", "{}: {}", item["id"], item["note"]);
        }
    }
}
