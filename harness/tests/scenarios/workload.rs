//! Tests of the harness's own clients against the reference replica, which `--bin` substitutes for
//! all programs. Histories are recorded, checked and linked to the journal.

use std::path::Path;
use std::process::Stdio;

use serde_json::Value;
use support::proc::wait_until;
use support::{CommandExt, Output, binary, splitbrain};

use super::fixture::{check_summaries, find_check, interrupt, read_journal};

/// The base scenario, with three replicas and a read-write workload.
const BASE_SCENARIO: &str = include_str!("../../../workloads/scenarios/quorum-kv-http.toml");

/// Runs the base scenario plus `more` on reference replicas, optionally with a bug, and returns the
/// verdict.
fn run(dir: &Path, more: &str, bug: Option<&str>) -> Value {
    let scenario = dir.join("scenario.toml");
    std::fs::write(&scenario, format!("{BASE_SCENARIO}\n{more}")).expect("written");

    let mut command = splitbrain();
    command
        .args(["test", "--quiet", "--format", "json", "--seed", "7"])
        .args(["--time-limit", "1", "--key-count", "1"])
        .args(["--bin", binary()])
        .arg("--out")
        .arg(dir.join("run"))
        .arg(scenario)
        .args(["--", "node", "quorum-kv"]);
    if let Some(bug) = bug {
        command.args(["--bug", bug]);
    }
    command.capture().json()
}

fn temp_dir() -> tempfile::TempDir {
    tempfile::tempdir().expect("a directory")
}

/// Runs `splitbrain check` on the history of a run, and returns its verdict for a consistency
/// `level`.
fn check_level(verdict: &Value, level: &str) -> Value {
    let run_dir = verdict["run_dir"].as_str().expect("a directory");
    let document = splitbrain()
        .args(["check", "--model", "kv", "--level", "regular"])
        .args(["--format", "json"])
        .arg(Path::new(run_dir).join("history.jsonl"))
        .capture()
        .json();

    let results = document["levels"].as_array().expect("levels");
    let result = results
        .iter()
        .find(|result| result["level"] == level)
        .expect(level);
    result["verdict"].clone()
}

/// Returns whether a line of the journal records that a client sent a request.
fn is_client_request(line: &Value) -> bool {
    let is_from_replica = line["src"]
        .as_str()
        .is_some_and(|src| src.starts_with("peer"));
    line["event"] == "send" && line["body"]["type"] == "request" && !is_from_replica
}

#[test]
fn reference_is_linearizable_and_check_agrees() {
    let dir = temp_dir();

    let verdict = run(dir.path(), "", None);

    assert_eq!(
        check_summaries(&verdict),
        [
            "start valid",
            "crash valid",
            "the replicas exchanged data valid 0/0",
            "protocol valid",
            "progress valid",
            "consistency valid",
            "versions valid",
            "side-channel valid",
            "coverage valid"
        ],
        "{verdict:#}"
    );
    assert_eq!(check_level(&verdict, "linearizable"), "valid");
    let ops = &verdict["stats"]["ops"];
    assert!(ops["ok"].as_u64() > Some(20), "{ops}");
    assert_eq!(ops["ok"], ops["invoked"]);

    // Each operation has one request.
    let journal = read_journal(&verdict);
    let request_count = journal
        .iter()
        .filter(|line| is_client_request(line))
        .count();
    assert_eq!(ops["invoked"], request_count);
}

/// Returns the tables for a writer on peer0 and a reader on peer2, which the other replicas cannot
/// reach. `peer0_cut_keys` is added to the fault that cuts the link from peer0.
fn cut_off_reader(peer0_cut_keys: &str) -> String {
    format!(
        "[[client]]
        name = 'w'
        to = ['peer0']
        reads = 0

        [[client]]
        name = 'r'
        to = ['peer2']
        reads = 1

        [[fault]]
        kind = 'cut'
        from = 'peer0'
        to = 'peer2'
        {peer0_cut_keys}

        [[fault]]
        kind = 'cut'
        from = 'peer1'
        to = 'peer2'
        at = 0.3"
    )
}

#[test]
fn stale_read_is_linked_to_journal_messages() {
    let dir = temp_dir();

    let verdict = run(dir.path(), &cut_off_reader(""), Some("read-one"));
    let consistency = &find_check(&verdict, "consistency")["verdict"];
    assert_eq!(
        consistency, "invalid",
        "peer2 never gets a value: {verdict:#}"
    );

    let verdict = run(dir.path(), &cut_off_reader("at = 0.3"), Some("read-one"));
    let consistency = find_check(&verdict, "consistency");
    assert_eq!(consistency["verdict"], "invalid", "{verdict:#}");
    assert_eq!(check_level(&verdict, "regular"), "invalid");

    let anomaly = &consistency["anomalies"][0];
    assert_eq!(anomaly["type"], "stale-read");
    let summary = anomaly["summary"].as_str().expect("a summary");
    assert!(summary.starts_with("Stale read on key "), "{summary}");
    assert!(summary.contains(" on peer2, although"), "{summary}");

    // The anomaly's messages are the request and the response of each of its operations.
    let ids = anomaly["messages"].as_array().expect("messages");
    let ops = anomaly["ops"].as_array().expect("operations");
    assert_eq!(ids.len(), 2 * ops.len());

    let journal = read_journal(&verdict);
    let mut endpoints: Vec<String> = Vec::new();
    for id in ids {
        let line = journal
            .iter()
            .find(|line| line["event"] == "send" && line["id"] == *id)
            .expect("in the journal");
        endpoints.push(format!(
            "{} {} {}",
            line["src"], line["dest"], line["body"]["type"]
        ));
    }
    assert!(
        endpoints.contains(&r#""r" "peer2" "request""#.to_owned()),
        "{endpoints:?}"
    );
    assert!(
        endpoints.contains(&r#""peer0" "w" "response""#.to_owned()),
        "{endpoints:?}"
    );
}

#[test]
fn wrong_request_path_is_reported_with_hint() {
    let dir = temp_dir();
    let workload = include_str!("../../../workloads/files/quorum-kv.toml");
    let with_wrong_path = workload.replacen("/kv/", "/store/", 1);
    let more = format!("[embedded]\nworkload = '''{with_wrong_path}'''");

    let verdict = run(dir.path(), &more, None);

    let progress = find_check(&verdict, "progress");
    assert_eq!(progress["verdict"], "invalid", "{verdict:#}");
    let summary = progress["summary"].as_str().expect("a summary");
    assert!(summary.contains("status 404"), "{summary}");
    assert!(summary.contains("another path or method"), "{summary}");
}

#[test]
fn cut_applies_to_client_links() {
    let dir = temp_dir();
    let more = "
        [[client]]
        name = 'a'
        to = ['peer0']

        [[client]]
        name = 'b'
        to = ['peer1']

        [[fault]]
        kind = 'cut'
        from = 'a'
        to = 'peer0'";

    let verdict = run(dir.path(), more, None);

    assert_eq!(
        find_check(&verdict, "consistency")["verdict"],
        "valid",
        "{verdict:#}"
    );
    let by_f = &verdict["stats"]["by_f"];
    // The partitioned client cannot connect, so its operations definitely fail.
    assert!(by_f["write"]["fail"].as_u64() > Some(5), "{by_f}");
    assert!(by_f["read"]["fail"].as_u64() > Some(5), "{by_f}");
    assert!(by_f["write"]["ok"].as_u64() > Some(5), "{by_f}");
}

#[test]
fn interrupted_workload_checks_partial_history() {
    let dir = temp_dir();
    let scenario = dir.path().join("scenario.toml");
    let text = BASE_SCENARIO.replace("[options]", "[options]\ntime_limit = 600");
    std::fs::write(&scenario, text).expect("written");

    let process = splitbrain()
        .args(["test", "--quiet", "--format", "json", "--bin", binary()])
        .arg("--out")
        .arg(dir.path().join("run"))
        .arg(scenario)
        .args(["--", "node", "quorum-kv"])
        .stdout(Stdio::piped())
        .spawn()
        .expect("a process");
    let history = dir.path().join("run/history.jsonl");
    wait_until("operations in the history", || {
        std::fs::metadata(&history).is_ok_and(|file| file.len() >= 10_000)
    });

    interrupt(&process);
    let verdict = Output::wait_for(process).json();

    assert_eq!(verdict["stop_reason"]["kind"], "interrupt");
    assert_eq!(verdict["verdict"], "unknown");
    assert_eq!(
        find_check(&verdict, "consistency")["verdict"],
        "valid",
        "{verdict:#}"
    );
}
