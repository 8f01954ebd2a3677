//! Tests three replica processes over HTTP, with kills and restarts.
//!
//! Each process is this test binary, running only the `a_replica` or `a_client` entry point.

use std::net::TcpStream;
use std::process::Command;

use nodes::quorum::{QUORUM_BUGS, STORAGE_FILE, run_client, run_replica};
use serde_json::Value;

use crate::cluster::{BUG_ENV, Cluster, ROLE_ENV, RUST_CLIENT, RUST_REPLICA};

#[test]
fn a_replica() {
    if std::env::var(ROLE_ENV).is_ok_and(|role| role == "a_replica") {
        run_replica(std::env::var(BUG_ENV).ok().as_deref())
            .expect("the replica runs without errors");
    }
}

#[test]
fn a_client() {
    if std::env::var(ROLE_ENV).is_ok_and(|role| role == "a_client") {
        run_client().expect("the client runs without errors");
    }
}

#[test]
fn cluster_is_consistent_and_durable() {
    let mut cluster = Cluster::new("quorum-store");
    (0..3).for_each(|at| cluster.start(at));
    assert_eq!(cluster.get(1, "x"), (404, Value::Null));
    for at in 0..3 {
        let version = format!("{}-peer{at}", at + 1);
        assert_eq!(
            cluster.put(at, "x", &format!("v{at}")),
            (200, version.into())
        );
        for reader in 0..3 {
            assert_eq!(cluster.get(reader, "x"), (200, format!("v{at}").into()));
        }
    }
    // Two replicas form a quorum.
    cluster.kill(2);
    assert_eq!(cluster.put(0, "a/b%20c", "without it").0, 404);
    assert_eq!(cluster.put(0, "a%2Fb%20c", "with \"two\"\n").0, 200);
    assert_eq!(cluster.get(1, "a%2Fb%20c"), (200, "with \"two\"\n".into()));
    // A single replica is not a quorum.
    cluster.kill(1);
    let (status, body) = cluster.request(0, "GET", "/kv/x", "");
    assert_eq!(status, 503);
    let error = body["error"].as_str().expect("a message");
    insta::assert_snapshot!(error, @"no quorum: 1 of 2 replicas answered");
    assert_eq!(cluster.put(0, "x", "alone").0, 503);
    // Acknowledged writes survive a restart, and replica 2 catches up on the write that it missed.
    cluster.kill(0);
    cluster.start(1);
    cluster.start(2);
    assert_eq!(cluster.get(2, "a%2Fb%20c"), (200, "with \"two\"\n".into()));
    assert_eq!(cluster.get(1, "x"), (200, "v2".into()));
    // The PUT that failed to reach a quorum had no effect.
    cluster.start(0);
    assert_eq!(cluster.put(0, "x", "later"), (200, "4-peer0".into()));
    assert_eq!(cluster.get(1, "x"), (200, "later".into()));
}

#[test]
fn client_writes_result_file() {
    let mut cluster = Cluster::new("quorum-client");
    (0..3).for_each(|at| cluster.start(at));
    assert_eq!(cluster.run_client(&RUST_CLIENT), "k1=alpha\nk2=beta\n");
}

#[test]
fn drops_torn_line_and_rejects_malformed_entry() {
    let mut cluster = Cluster::new("quorum-torn");
    let storage = |at: usize| cluster.dir.join(format!("peer{at}")).join(STORAGE_FILE);
    std::fs::create_dir_all(cluster.dir.join("peer0")).expect("create the directory");
    let kept = r#"{"key":"k","value":"kept","version":"7-peer1"}"#;
    std::fs::write(storage(0), format!("{kept}\n{{\"key\":\"k\",\"val")).expect("write the file");
    (0..2).for_each(|at| cluster.start(at));
    assert_eq!(cluster.get(1, "k"), (200, "kept".into()));
    assert_eq!(cluster.put(0, "k", "next"), (200, "8-peer0".into()));
    let (status, body) = cluster.request(0, "PUT", "/internal/k", "no entry");
    assert_eq!(status, 400, "{body}");
}

#[test]
fn replica_exits_on_sigterm() {
    let mut cluster = Cluster::new("quorum-end");
    cluster.start(0);
    // An idle connection must not block the shutdown.
    let idle =
        TcpStream::connect(("127.0.0.1", cluster.ports[0])).expect("the replica is listening");
    let mut child = cluster.replicas[0].take().expect("the replica is running");
    let id = child.id().to_string();
    let kill_status = Command::new("kill").args(["-TERM", &id]).status();
    assert!(kill_status.expect("kill").success());
    let status = child.wait().expect("the replica exits");
    assert!(status.success(), "{status}");
    drop(idle);
}

#[test]
fn two_replicas_cannot_share_a_directory() {
    let mut cluster = Cluster::new("quorum-shared");
    cluster.start(0);
    let mut command = cluster.command(&RUST_REPLICA, "peer0", 0);
    let output = command.env("PORT", cluster.ports[2].to_string()).output();
    let output = output.expect("run the second replica");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && stderr.contains("InUse"),
        "{stderr}"
    );
}

/// A bug name, a scenario, and the scenario's expected result without and with the bug.
type BugCase = (
    &'static str,
    fn(&mut Cluster) -> Value,
    &'static str,
    &'static str,
);

const BUG_CASES: [BugCase; 6] = [
    (
        "write-one",
        put_without_quorum,
        "no quorum: 1 of 2 replicas answered",
        "1-peer0",
    ),
    (
        "alone-when-cut",
        put_without_quorum,
        "no quorum: 1 of 2 replicas answered",
        "1-peer0",
    ),
    (
        "read-one",
        get_from_stale_replica,
        "v",
        "nobody wrote this key",
    ),
    ("version-tie", put_with_all_replicas, "1-peer0", "1"),
    (
        "ack-before-replication",
        get_after_killing_writer,
        "v",
        "nobody wrote this key",
    ),
    (
        "no-read-repair",
        get_before_and_after_kill,
        "v",
        "nobody wrote this key",
    ),
];

/// Returns the first of `error`, `value` and `version` that a response contains.
fn main_field((_, mut body): (u16, Value)) -> Value {
    ["error", "value", "version"]
        .iter()
        .find_map(|name| Some(body.get_mut(*name)?.take()))
        .expect("the response has an error, a value or a version")
}

fn put_without_quorum(cluster: &mut Cluster) -> Value {
    cluster.start(0);
    main_field(cluster.request(0, "PUT", "/kv/k", "v"))
}

fn put_with_all_replicas(cluster: &mut Cluster) -> Value {
    (0..3).for_each(|at| cluster.start(at));
    main_field(cluster.request(0, "PUT", "/kv/k", "v"))
}

fn get_from_stale_replica(cluster: &mut Cluster) -> Value {
    (0..2).for_each(|at| cluster.start(at));
    cluster.request(0, "PUT", "/kv/k", "v");
    cluster.start(2);
    main_field(cluster.request(2, "GET", "/kv/k", ""))
}

fn get_after_killing_writer(cluster: &mut Cluster) -> Value {
    put_with_all_replicas(cluster);
    cluster.kill(0);
    main_field(cluster.request(1, "GET", "/kv/k", ""))
}

/// Simulates a PUT that reached only one replica. Reads it there, kills that replica, and reads
/// from another.
fn get_before_and_after_kill(cluster: &mut Cluster) -> Value {
    let dir = cluster.dir.join("peer0");
    std::fs::create_dir_all(&dir).expect("create the directory");
    let line = r#"{"key":"k","value":"v","version":"1-peer0"}"#;
    std::fs::write(dir.join(STORAGE_FILE), format!("{line}\n")).expect("write the file");
    (0..3).for_each(|at| cluster.start(at));
    assert_eq!(cluster.get(0, "k"), (200, "v".into()));
    cluster.kill(0);
    main_field(cluster.request(1, "GET", "/kv/k", ""))
}

#[test]
fn each_bug_is_observable_over_http() {
    assert_eq!(BUG_CASES.len(), QUORUM_BUGS.len());
    for (bug, scenario, correct, buggy) in BUG_CASES {
        for (bug, expected) in [(None, correct), (Some(bug), buggy)] {
            let mut cluster = Cluster::new("quorum-zoo");
            cluster.bug = bug;
            assert_eq!(scenario(&mut cluster), expected, "{bug:?}");
        }
    }
}
