//! Hand-written scenarios that expose each injected bug. A correct replica passes all of them.

use nodes::quorum::{QUORUM_BUGS, Replica, Reply};

use crate::history::{NOT_LINEARIZABLE, OpKind, find_violations};
use crate::network::{Network, TIMEOUT_MS};

fn put(value: &str) -> OpKind {
    OpKind::Put(value.to_owned())
}

/// Cuts the given (caller, callee) links.
fn cut_links(network: &mut Network, links: &[(usize, usize)]) {
    network.links.extend(links.iter().map(|link| (*link, None)));
}

/// Makes requests from `from` reach `peer` in 1 ms and the other peer in 100 ms, so that `peer`
/// completes the quorum.
fn prefer_peer(network: &mut Network, from: usize, peer: usize) {
    for other in (0..3).filter(|other| *other != from) {
        let ms = if other == peer { 1 } else { 100 };
        network.links.insert((from, other), Some(ms));
    }
}

/// Runs a PUT at an isolated replica, then a GET at another replica.
fn cut_off_writer(network: &mut Network) {
    cut_links(network, &[(0, 1), (0, 2)]);
    network.execute(0, put("a"));
    prefer_peer(network, 2, 1);
    network.execute(2, OpKind::Get);
}

/// Runs a GET at an isolated replica that missed a PUT.
fn cut_off_reader(network: &mut Network) {
    cut_links(network, &[(0, 2), (1, 2), (2, 0), (2, 1)]);
    network.execute(0, put("a"));
    network.execute(2, OpKind::Get);
}

/// Runs a GET at a replica that missed a PUT but can still query its peers.
fn left_out_reader(network: &mut Network) {
    cut_links(network, &[(0, 2), (1, 2)]);
    network.execute(0, put("a"));
    network.execute(2, OpKind::Get);
}

/// Runs concurrent PUTs at two replicas, then GETs at both with different quorums.
fn concurrent_writers(network: &mut Network) {
    prefer_peer(network, 0, 2);
    prefer_peer(network, 1, 2);
    network.invoke(0, 0, "k", put("a"));
    network.invoke(1, 1, "k", put("b"));
    network.advance(TIMEOUT_MS);
    for at in [0, 1, 0, 1] {
        prefer_peer(network, at, 1 - at);
        network.execute(at, OpKind::Get);
        prefer_peer(network, at, 2);
        network.execute(at, OpKind::Get);
    }
}

/// While a PUT is still replicating, runs one GET whose quorum has the value and then one whose
/// quorum does not.
fn slow_writer(network: &mut Network) {
    network
        .links
        .extend([((0, 1), Some(100)), ((0, 2), Some(100))]);
    network.invoke(1, 0, "k", put("a"));
    network.advance(250);
    prefer_peer(network, 1, 0);
    network.execute(1, OpKind::Get);
    prefer_peer(network, 2, 1);
    prefer_peer(network, 1, 2);
    network.execute(2, OpKind::Get);
}

/// Runs a GET at another replica immediately after a PUT.
fn immediate_read(network: &mut Network) {
    prefer_peer(network, 2, 1);
    network.execute(0, put("a"));
    network.execute(2, OpKind::Get);
}

/// Crashes a replica immediately after its PUT, then runs a GET at another replica.
fn killed_writer(network: &mut Network) {
    network.execute(0, put("a"));
    network.crash(0);
    network.execute(2, OpKind::Get);
}

type Scenario = fn(&mut Network);

const SCENARIOS: &[(&str, Scenario)] = &[
    ("cut-off-writer", cut_off_writer),
    ("cut-off-reader", cut_off_reader),
    ("left-out-reader", left_out_reader),
    ("concurrent-writers", concurrent_writers),
    ("slow-writer", slow_writer),
    ("read-at-once", immediate_read),
    ("killed-writer", killed_writer),
];

#[test]
fn each_bug_is_caught_by_its_scenarios() {
    for bug in QUORUM_BUGS {
        assert!(!bug.caught_by.is_empty() && !bug.anomalies.is_empty());
        for name in bug.caught_by {
            let known = SCENARIOS.iter().find(|(known, _)| known == name);
            let (_, scenario) = known.unwrap_or_else(|| panic!("unknown scenario {name}"));
            let mut network = Network::new(3, Some(bug.name), 1);
            scenario(&mut network);
            let seen = find_violations(&network.history);
            assert!(seen.contains(NOT_LINEARIZABLE), "{} in {name}", bug.name);
        }
    }
}

#[test]
fn correct_replicas_pass_all_scenarios() {
    for (name, scenario) in SCENARIOS {
        let mut network = Network::new(3, None, 1);
        scenario(&mut network);
        let seen = find_violations(&network.history);
        assert!(seen.is_empty(), "{name}: {seen:?}");
    }
}

#[test]
fn stale_replica_reads_latest_value_and_repairs_itself() {
    let mut network = Network::new(3, None, 1);
    cut_links(&mut network, &[(0, 2), (1, 2)]);
    network.execute(0, put("a"));
    let Reply::Found(entry) = network.execute(2, OpKind::Get) else {
        panic!("peer2 should find the value");
    };
    assert_eq!(
        (&*entry.value, entry.version.to_string()),
        ("a", "1-peer0".to_owned())
    );
    // Read repair has stored the value on replica 2 as well.
    network.crash(0);
    network.links.clear();
    assert_eq!(network.execute(1, OpKind::Get), Reply::Found(entry));
}

#[test]
fn isolated_replica_reports_no_quorum() {
    let mut network = Network::new(3, None, 1);
    cut_links(&mut network, &[(0, 1), (0, 2)]);
    let no_quorum = Reply::NoQuorum {
        responses: 1,
        needed: 2,
    };
    assert_eq!(network.execute(0, put("a")), no_quorum);
    assert_eq!(network.execute(0, OpKind::Get), no_quorum);
    network.links.clear();
    assert_eq!(network.execute(0, OpKind::Get), Reply::NotFound);
}

#[test]
fn concurrent_puts_get_distinct_versions() {
    let mut network = Network::new(3, None, 1);
    for value in ["a", "b", "c"] {
        network.invoke(0, 0, "k", put(value));
    }
    network.advance(TIMEOUT_MS);
    let versions = network.history.iter().map(|o| match &o.returned {
        Some((_, Reply::Stored(version))) => version.to_string(),
        other => panic!("{other:?}"),
    });
    let mut versions: Vec<String> = versions.collect();
    versions.sort();
    assert_eq!(versions, ["1-peer0", "2-peer0", "3-peer0"]);
}

#[test]
fn unknown_bug_error_names_the_bug() {
    let error = Replica::new("peer0", [], Some("write-two")).expect_err("no such bug");
    insta::assert_snapshot!(error.to_string(), @r#"node quorum-kv has no bug named "write-two""#);
}
