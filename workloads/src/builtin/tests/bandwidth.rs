//! Tests the `bandwidth` monitor of the `anti-entropy` workload.

use checker::report::AnomalyKind::WastedBandwidth;

use super::script::Outcome::{self, Pass, Unknown};
use super::script::{assert_anomaly, assert_outcomes, play};

const BANDWIDTH: &str = "anti-entropy/bandwidth";
const WASTED: Outcome = Outcome::Fail(WastedBandwidth);

/// Returns `count` elements, each of which takes five bytes in a JSON list.
fn elements(count: u64) -> Vec<u64> {
    (1000..1000 + count).collect()
}

/// Returns a sync that gives `node` a set of `count` elements.
fn fill(node: &str, count: u64) -> String {
    let list = elements(count);
    format!("{node} digest_sync {{remote_messages={list:?}}} -> {{match=false}}")
}

/// Returns a request for a digest that takes `bytes` bytes, including its quotes.
fn digest(node: &str, count: u64, bytes: usize) -> String {
    let text = "d".repeat(bytes - 2);
    format!("{node} digest -> {{digest='{text}', count={count}}}")
}

/// Returns the steps after which both nodes are known to have the same 100 elements.
fn in_sync() -> String {
    let steps = [
        fill("n0", 100),
        fill("n1", 100),
        digest("n0", 100, 10),
        digest("n1", 100, 10),
    ];
    steps.join(";")
}

/// Returns a message from n0 to n1 that carries `count` elements.
fn gossip(count: u64) -> String {
    format!("n0>n1 {{set={:?}}}", elements(count))
}

#[test]
fn digest_stays_small_as_the_set_grows() {
    for (first_bytes, count, last_bytes, expected) in [
        (10, 100, 256, Pass),
        (10, 100, 257, WASTED),
        // A digest may take half the size of the list.
        (10, 200, 500, Pass),
        (10, 200, 501, WASTED),
        // A small set cannot be told from a digest.
        (10, 99, 500, Unknown),
        // A Bloom filter is large, but does not grow.
        (600, 100, 600, Pass),
    ] {
        let steps = [
            digest("n0", 0, first_bytes),
            fill("n0", count),
            digest("n0", count, last_bytes),
        ];
        assert_outcomes(BANDWIDTH, "", &[(&steps.join(";"), expected)]);
    }
}

#[test]
fn large_digest_is_cited_even_if_a_small_one_follows() {
    let steps = [
        digest("n0", 0, 10),
        fill("n0", 100),
        digest("*n0", 100, 500),
        digest("n1", 0, 10),
    ];
    assert_anomaly(BANDWIDTH, &steps.join(";"), WastedBandwidth, &["n0"]);
}

#[test]
fn nodes_in_sync_do_not_exchange_their_sets() {
    for (steps, count, expected) in [
        ("wait 6000", 50, WASTED),
        ("wait 6000", 49, Pass),
        ("wait 5990", 100, Pass),
        // A new element or a fault is a reason to sync again, but a repeated element is not.
        ("n0 broadcast 7 -> {}; wait 6000", 100, Pass),
        ("partition; heal; wait 6000", 100, Pass),
        ("n0 broadcast 1000 -> {}; wait 6000", 100, WASTED),
    ] {
        let script = format!("{steps}; {}", gossip(count));
        assert_outcomes(BANDWIDTH, &in_sync(), &[(&script, expected)]);
    }
}

#[test]
fn nodes_count_as_in_sync_only_without_faults() {
    let script = format!("{}; wait 6000; {}", in_sync(), gossip(100));
    assert_outcomes(BANDWIDTH, "partition", &[(&script, Pass)]);
    assert_outcomes(BANDWIDTH, "partition; heal", &[(&script, WASTED)]);
}

#[test]
fn node_that_lacks_an_element_may_receive_the_whole_set() {
    let steps = [
        fill("n0", 100),
        fill("n1", 99),
        digest("n1", 99, 10),
        digest("n0", 100, 10),
    ];
    let transfer = format!("wait 6000; {}", gossip(100));
    assert_outcomes(BANDWIDTH, &steps.join(";"), &[(&transfer, Pass)]);
}

#[test]
fn unnecessary_transfer_names_the_sender() {
    let script = format!("{}; wait 6000; {}", in_sync(), gossip(100));
    assert_eq!(play(BANDWIDTH, &script).result.anomalies[0].nodes, ["n0"]);
}

#[test]
fn savings_are_measured() {
    let script = format!("{}; wait 6000; n0>n1 {{digest='d'}}", in_sync());
    let stats = play(BANDWIDTH, &script).result.stats;
    let list = serde_json::to_string(&elements(100)).unwrap();

    assert_eq!(stats["digest_bytes"], 10);
    assert_eq!(stats["set_bytes"], list.len());
    assert_eq!(stats["idle_messages"], 1);
    assert_eq!(stats["idle_bytes"], r#"{"digest":"d"}"#.len());
}

#[test]
fn run_without_digests_is_unknown() {
    let cases = [("", Unknown), ("n0 digest -> timeout", Unknown)];
    assert_outcomes(BANDWIDTH, "", &cases);
}
