//! Tests of the harness's own clients against the reference replica, which `--bin` substitutes for
//! all programs. Histories are recorded, checked and linked to the journal.

use std::path::{Path, PathBuf};

use serde_json::Value;
use support::proc::wait_until;
use support::{CommandExt, Output, binary, splitbrain};

use super::fixture::{check_summaries, read_journal};

/// The base scenario, with three replicas and a read-write workload.
const BASE_SCENARIO: &str = include_str!("../../../workloads/scenarios/quorum-kv-http.toml");

/// Runs the base scenario plus `more` on reference replicas, optionally with a bug, and returns the
/// verdict.
fn run(dir: &Path, more: &str, bug: Option<&str>) -> Value {
    let scenario = dir.join("scenario.toml");
    std::fs::write(&scenario, format!("{BASE_SCENARIO}\n{more}")).expect("written");
    let mut command = splitbrain();
    command.args(["test", "--quiet", "--format", "json", "--seed", "7"]);
    command.args(["--time-limit", "1", "--key-count", "1"]);
    command
        .arg("--bin")
        .arg(binary())
        .arg("--out")
        .arg(dir.join("run"));
    command.arg(scenario).args(["--", "node", "quorum-kv"]);
    if let Some(bug) = bug {
        command.args(["--bug", bug]);
    }
    command.capture().json()
}

fn temp_dir() -> tempfile::TempDir {
    tempfile::tempdir().expect("a directory")
}

/// Runs `splitbrain check` on the history of a run. Returns a JSON object that maps each
/// consistency level to whether it holds, or to null if that is unknown.
fn check_levels(verdict: &Value) -> Value {
    let history: PathBuf = [
        verdict["run_dir"].as_str().expect("a directory"),
        "history.jsonl",
    ]
    .iter()
    .collect();
    let mut command = splitbrain();
    command.args([
        "check", "--model", "kv", "--level", "regular", "--format", "json",
    ]);
    let document = command.arg(history).capture().json();
    let holds = |level: &Value| match level["verdict"].as_str() {
        Some("valid") => Value::Bool(true),
        Some("invalid") => Value::Bool(false),
        _ => Value::Null,
    };
    let levels = document["levels"].as_array().expect("levels").iter();
    levels
        .map(|level| {
            (
                level["level"].as_str().expect("a string").to_owned(),
                holds(level),
            )
        })
        .collect::<serde_json::Map<_, _>>()
        .into()
}

fn find_check<'a>(verdict: &'a Value, name: &str) -> &'a Value {
    let mut all = verdict["checks"].as_array().expect("checks").iter();
    all.find(|check| check["name"] == name).expect("the check")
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
    assert_eq!(check_levels(&verdict)["linearizable"], true);
    let ops = &verdict["stats"]["ops"];
    assert!(ops["ok"].as_u64() > Some(20), "{ops}");
    assert_eq!(ops["ok"], ops["invoked"]);
    // Each operation has one request.
    let is_from_client = |line: &&Value| {
        line["event"] == "send"
            && !line["src"]
                .as_str()
                .is_some_and(|src| src.starts_with("peer"))
    };
    let journal = read_journal(&verdict);
    let requests = journal
        .iter()
        .filter(is_from_client)
        .filter(|line| line["body"]["type"] == "request");
    assert_eq!(Some(requests.count() as u64), ops["invoked"].as_u64());
}

#[test]
fn stale_read_is_linked_to_journal_messages() {
    let dir = temp_dir();
    let more = "[[client]]\nname = 'w'\nto = ['peer0']\nreads = 0\n\
                [[client]]\nname = 'r'\nto = ['peer2']\nreads = 1\n\
                [[fault]]\nkind = 'cut'\nfrom = 'peer0'\nto = 'peer2'\n\
                [[fault]]\nkind = 'cut'\nfrom = 'peer1'\nto = 'peer2'\nat_s = 0.3\n";
    let verdict = run(dir.path(), more, Some("read-one"));
    let consistency = &find_check(&verdict, "consistency")["verdict"];
    assert_eq!(
        consistency, "invalid",
        "peer2 never gets a value: {verdict:#}"
    );
    let more = more.replace(
        "to = 'peer2'\n[[fault]]",
        "to = 'peer2'\nat_s = 0.3\n[[fault]]",
    );
    let verdict = run(dir.path(), &more, Some("read-one"));
    let consistency = find_check(&verdict, "consistency");
    assert_eq!(consistency["verdict"], "invalid", "{verdict:#}");
    assert_eq!(check_levels(&verdict)["regular"], false);
    let anomaly = &consistency["anomalies"][0];
    assert_eq!(anomaly["type"], "stale-read");
    let summary = anomaly["summary"].as_str().expect("a summary");
    assert!(summary.starts_with("Stale read on key "), "{summary}");
    assert!(summary.contains(" on peer2, although"), "{summary}");
    // The anomaly's messages are the request and the response of each of its operations.
    let ids = anomaly["messages"].as_array().expect("messages");
    let ops = anomaly["ops"].as_array().expect("operations");
    assert_eq!(ids.len(), 2 * ops.len());
    let sent = read_journal(&verdict);
    let mut endpoints: Vec<String> = Vec::new();
    for id in ids {
        let is_match = |line: &&Value| line["event"] == "send" && line["id"] == *id;
        let line = sent.iter().find(is_match).expect("in the journal");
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
    let own =
        include_str!("../../../workloads/files/quorum-kv.toml").replacen("/kv/", "/store/", 1);
    let verdict = run(
        dir.path(),
        &format!("[embedded]\nworkload = '''{own}'''"),
        None,
    );
    let progress = find_check(&verdict, "progress");
    assert_eq!(progress["verdict"], "invalid", "{verdict:#}");
    let summary = progress["summary"].as_str().expect("a summary");
    assert!(
        summary.contains("status 404") && summary.contains("another path or method"),
        "{summary}"
    );
}

#[test]
fn cut_applies_to_client_links() {
    let dir = temp_dir();
    let more = "[[client]]\nname = 'a'\nto = ['peer0']\n[[client]]\nname = 'b'\nto = ['peer1']\n\
                [[fault]]\nkind = 'cut'\nfrom = 'a'\nto = 'peer0'\n";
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
    std::fs::write(
        &scenario,
        BASE_SCENARIO.replace("[options]", "[options]\ntime_limit = 600"),
    )
    .expect("written");
    let mut command = splitbrain();
    command.args([
        "test",
        "--quiet",
        "--format",
        "json",
        "--bin",
        binary(),
        "--out",
    ]);
    command
        .arg(dir.path().join("run"))
        .arg(scenario)
        .args(["--", "node", "quorum-kv"]);
    let process = command
        .stdout(std::process::Stdio::piped())
        .spawn()
        .expect("a process");
    let history = dir.path().join("run/history.jsonl");
    wait_until("operations in the history", || {
        std::fs::metadata(&history).is_ok_and(|file| file.len() >= 10_000)
    });
    super::fixture::interrupt(&process);
    let verdict = Output::wait_for(process).json();
    assert_eq!(
        (&verdict["interrupted"], &verdict["verdict"]),
        (&Value::Bool(true), &"unknown".into())
    );
    assert_eq!(
        find_check(&verdict, "consistency")["verdict"],
        "valid",
        "{verdict:#}"
    );
}
