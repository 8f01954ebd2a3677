//! Checks the `[raft]` table on the Raft model, with messages translated to the style of etcd's
//! library: numeric types, nested fields, no IDs, and no zero values.

use checker::Verdict;
use checker::report::CheckResult;
use serde_json::{Value, json};
use support::sample;
use workloads::{Event, load_workload};

use super::raft_model::{RaftBug, generate_events};
use super::raft_rules::check_workload;

const FILE: &str = r#"
[workload]
extends = "raft"

[raft]
request_vote = { type = 5, t = "{term}", log = { i = "{last_log_index}", t = "{last_log_term}" } }
request_vote_res = { type = 6, t = "{term}", no = "{rejected}" }
append_entries_res = { type = 4, t = "{term}", no = "{rejected}", end = "{index}" }
entry = { term = "{term}", op = "{op}" }

[raft.append_entries]
type = 3
t = "{term}"
log = { i = "{prev_log_index}", t = "{prev_log_term}" }
new = "{entries}"
commit = "{leader_commit}"
"#;

fn without_zeros(mut object: Value) -> Value {
    let zeros = [json!(0), json!(false), json!([]), json!({}), Value::Null];
    let fields = object.as_object_mut().expect("an object");
    fields.retain(|_, value| !zeros.contains(value));
    object
}

fn translate(body: &Value) -> Value {
    let log = |prefix: &str| {
        let index = &body[format!("{prefix}_log_index")];
        let term = &body[format!("{prefix}_log_term")];
        without_zeros(json!({"i": index, "t": term}))
    };

    let mut translated = match body["type"].as_str().expect("a type") {
        "request_vote" => json!({"type": 5, "log": log("last")}),
        "request_vote_res" => json!({"type": 6, "no": body["vote_granted"] == false}),
        "append_entries" => json!({
            "type": 3,
            "log": log("prev"),
            "new": body["entries"],
            "commit": body["leader_commit"],
        }),
        _ => json!({"type": 4, "no": body["success"] == false, "end": body["end"]}),
    };
    translated["t"] = body["term"].clone();
    without_zeros(translated)
}

/// Checks run number `run` of the model against the workload `file`.
fn check(file: &str, run: u64, node_count: usize, bug: Option<RaftBug>) -> CheckResult {
    // These seeds put the sentinel entry at index 0.
    let mut events = generate_events(run * 12 + 4, node_count, bug);
    for event in &mut events {
        if let Event::Message(message) = event {
            let body = translate(&serde_json::from_str(message.body.get()).expect("JSON"));
            message.body = serde_json::value::to_raw_value(&body).expect("JSON").into();
        }
    }

    let workload = load_workload("mine.toml", file).expect("a valid file");
    check_workload(&workload, node_count, &events)
}

#[test]
fn correct_raft_passes_without_ids() {
    let runs = sample::count(12, 120);
    let without_index = FILE.replace(r#", end = "{index}""#, "");

    let mut valid = 0;
    for run in 0..runs {
        let file = if run % 3 == 2 { &without_index } else { FILE };
        let node_count = 2 + run as usize % 4;

        let result = check(file, run, node_count, None);

        assert_ne!(result.verdict(), Verdict::Invalid, "{run}: {result:?}");
        if result.verdict() == Verdict::Valid {
            valid += 1;
        }
    }

    assert!(valid > runs / 2, "only {valid} runs passed");
}

#[test]
fn bugs_are_detected_without_ids() {
    for (bug, node_count, kind) in [
        (RaftBug::CountsVotesTwice, 5, "unelected-leader"),
        (RaftBug::ChangesOps, 3, "log-mismatch"),
        (RaftBug::IgnoresLogs, 3, "outdated-candidate"),
    ] {
        let is_detected = (0..200)
            .flat_map(|run| check(FILE, run, node_count, Some(bug)).anomalies)
            .any(|anomaly| anomaly.kind.as_str() == kind);

        assert!(is_detected, "{bug:?}");
    }
}

#[test]
fn wrong_names_give_unknown_verdict() {
    assert_eq!(check(FILE, 0, 3, None).verdict(), Verdict::Valid);

    for (file, expected) in [
        ("[workload]\nextends = \"raft\"".to_owned(), "3, 4, 5, 6"),
        (FILE.replace("type = 4", "type = 9"), "append_entries_res"),
        (FILE.replace("i = \"{prev", "j = \"{prev"), "`log.j`"),
    ] {
        let result = check(&file, 0, 3, None);

        assert_eq!(result.verdict(), Verdict::Unknown, "{expected}");
        assert!(result.summary.contains(expected), "{}", result.summary);
    }
}

#[test]
fn initial_voters_decide_the_majority() {
    let with_voters =
        |list: &str| FILE.replace("[raft]\n", &format!("[raft]\ninitial_voters = {list}\n"));
    let is_invalid = |file: &str, run| check(file, run, 5, None).verdict() == Verdict::Invalid;

    let all_voters = with_voters("['n0', 'n1', 'n2', 'n3', 'n4']");
    assert!(!(0..5).any(|run| is_invalid(&all_voters, run)));

    // The model counts all five nodes, so some leader lacks one of these two votes.
    let two_voters = with_voters("['n0', 'n1']");
    assert!((0..5).any(|run| is_invalid(&two_voters, run)));

    let result = check(&with_voters("['n0', 'n7']"), 0, 5, None);
    assert_eq!(result.verdict(), Verdict::Unknown);
    assert!(result.summary.contains("n7"), "{}", result.summary);
}

#[test]
fn table_replaces_the_leader_rule() {
    let workload = load_workload("mine.toml", FILE).expect("a valid file");

    for check in &workload.checks {
        assert_ne!(check.name, "leader");
    }
    for requirement in &workload.requirements {
        assert_ne!(requirement.check, "leader");
    }
}

#[test]
fn invalid_tables_are_reported_at_their_line() {
    for (old, new, line) in [
        ("extends = \"raft\"", "extends = \"lin-kv\"", 5),
        ("{last_log_term}", "{last_term}", 6),
        ("type = 6, ", "", 7),
        ("no = \"{rejected}\", end", "end", 8),
    ] {
        let errors = load_workload("mine.toml", &FILE.replace(old, new)).expect_err(old);

        let lines: Vec<_> = errors.errors.iter().map(|error| error.line).collect();
        assert_eq!(lines, [line], "{errors}");
    }
}
