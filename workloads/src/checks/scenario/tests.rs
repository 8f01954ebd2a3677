//! Tests that run the checks of a scenario on handwritten events.

use checker::Verdict;
use checker::testing::{TestEvent, TestHistory};
use protocol::Reply;
use serde_json::{Value, json};

use super::*;
use crate::checks::RunChecks;
use crate::client::generator::{ClientContext, OpOutcome, RunSetup};
use crate::client::http::decode_response;
use crate::event::{CheckFailure, MessageEvent, MessageEventKind, NodeEvent};
use crate::fault::{Fault, FaultSpec};
use crate::loader::scenarios::load_scenario;
use crate::options::RunOptions;
use crate::random::Seed;

const PROCESSES: &str = "[[process]]\nname='n0'\ncommand=['x']\nlisten=[80]\n\
                         [[process]]\nname='n1'\ncommand=['x']\nlisten=[80]\n";

const CHECKS: &str = "[[check]]\nname='a'\nfile='a'\nequals='x'\npoints=2\nrequired=true\n\
                      [[check]]\nname='b'\nfile='b'\nequals='x'\npoints=3\n";

const COUNTER: &str = r#"
[workload]
title = "A counter over HTTP"
model = "counter"
level = "linearizable"

[op.add]
invoke = { method = "POST", path = "/add", body = { delta = "{value}" } }
ok = { status = 200 }

[op.read]
invoke = { method = "GET", path = "/total" }
ok = { status = 200, body = { total = "{value}" } }
"#;

fn load(rest: &str) -> Arc<Scenario> {
    let text = format!("[scenario]\nname='s'\n{rest}{PROCESSES}");
    load_scenario("s.toml", &text).unwrap_or_else(|errors| panic!("{errors}"))
}

fn with_counter(workload: &str) -> String {
    format!("workload='counter.toml'\n[embedded]\nworkload='''{workload}'''\n")
}

fn check_with(scenario: &Scenario, options: &RunOptions, events: &[Event]) -> Vec<CheckResult> {
    let layout = scenario.layout(options).expect("a layout");
    let mut checks = RunChecks::new(scenario, options, &layout);
    checks.on_event(&node_event(NodeEventKind::Starting(1)));
    for event in events {
        checks.on_event(event);
    }
    checks.finish().checks
}

fn check(scenario: &Scenario, events: &[Event]) -> Vec<CheckResult> {
    check_with(scenario, &scenario.options, events)
}

fn checked(index: usize, has_passed: bool) -> Event {
    node_event(NodeEventKind::Checked(Box::new(CheckEvent {
        index,
        name: String::new(),
        outcome: if has_passed {
            CheckOutcome::Passed(1)
        } else {
            CheckOutcome::Failed(CheckFailure::NoFile)
        },
    })))
}

fn node_event(kind: NodeEventKind) -> Event {
    Event::Node(NodeEvent {
        time_ns: 0,
        node: "n0".into(),
        kind,
    })
}

fn to_events(history: TestHistory) -> impl Iterator<Item = Event> {
    history.into_events().into_iter().map(|event| match event {
        TestEvent::Invoke(invocation) => Event::Invoke(Box::new(invocation)),
        TestEvent::Complete(op) => Event::Complete(Box::new(op)),
    })
}

fn response(id: u64, kind: MessageEventKind, body: &Value) -> Event {
    Event::Message(MessageEvent {
        time_ns: 0,
        id,
        kind,
        src: "n0".into(),
        dest: "c1".into(),
        is_internal: false,
        body: serde_json::value::to_raw_value(body).unwrap().into(),
        note: None,
    })
}

fn names(checks: &[CheckResult]) -> Vec<&str> {
    checks.iter().map(|check| check.name.as_str()).collect()
}

#[test]
fn score_sums_passed_checks_unless_the_run_is_void() {
    let score = |events: &[Event]| Score::total(&check(&load(CHECKS), events));
    let a = |has_passed| checked(0, has_passed);
    let b = |has_passed| checked(1, has_passed);
    assert_eq!(score(&[a(true), b(true)]), (5, 5));
    assert_eq!(score(&[a(true), b(false)]), (2, 5));
    assert_eq!(score(&[a(true)]), (2, 5), "`b` never ran");
    assert_eq!(score(&[a(false), b(true)]), (0, 5), "`a` is required");

    let unstarted = node_event(NodeEventKind::FaultsNotStarted {
        count: 1,
        total: 1,
        first: Box::new(FaultSpec::new(Fault::Kill, Vec::new())),
    });
    assert_eq!(
        score(&[a(true), b(true), unstarted]),
        (0, 5),
        "a fault never started"
    );
}

#[test]
fn checks_follow_start_and_crash_even_if_one_is_skipped() {
    let scenario = load(CHECKS);
    let checks = check(&scenario, &[]);
    assert_eq!(names(&checks), ["start", "crash", "a", "b", "coverage"]);

    let options = RunOptions {
        without: vec!["crash".to_owned()],
        ..scenario.options.clone()
    };
    let checks = check_with(&scenario, &options, &[]);
    assert_eq!(names(&checks), ["start", "a", "b", "coverage"]);
}

#[test]
fn rule_applies_to_http_messages() {
    let scenario = load(&format!(
        "{CHECKS}[rule.ok]\ntitle='No errors'\nwhen={{status=500}}\nat_most=0\n"
    ));
    let verdict = |status: u16| {
        let body = decode_response(status, &[], b"").into();
        let checks = check(&scenario, &[response(0, MessageEventKind::Send, &body)]);
        assert_eq!(
            names(&checks),
            ["start", "crash", "a", "b", "ok", "coverage"]
        );
        checks[4].verdict()
    };

    assert_eq!(verdict(200), Verdict::Valid);
    assert_eq!(verdict(500), Verdict::Invalid);
}

#[test]
fn http_workload_file_generates_and_interprets_operations() {
    let workload = &load(&with_counter(COUNTER)).workload;
    let mut generator = workload.generator(&RunSetup {
        options: &workload.options,
        node_ids: &["n0", "n1"].map(String::from),
    });
    let mut random = Seed(1).stream("clients");
    let client = ClientContext {
        slot: 0,
        node: 0,
        nodes_communicate: true,
    };

    // Responds to every operation until one has this path, and returns its outcome.
    let mut respond = |path: &str, status, body: &str| loop {
        let op = generator
            .next(client, &mut random)
            .expect("the sequence is infinite");
        let reply = Reply::new(decode_response(status, &[], body.as_bytes()));
        let outcome = generator.interpret_response(client, &op, &reply);
        if op.request.body["path"] == path {
            break outcome;
        }
    };

    assert_eq!(
        respond("/total", 200, r#"{"total":7}"#),
        OpOutcome::Ok(json!(7))
    );
    assert!(matches!(respond("/total", 503, ""), OpOutcome::Fail(_)));
    assert!(matches!(respond("/add", 200, ""), OpOutcome::Ok(_)));
    assert!(matches!(respond("/add", 400, ""), OpOutcome::Fail(_)));
    assert!(matches!(respond("/add", 503, ""), OpOutcome::Info(_)));
}

#[test]
fn failed_check_of_the_workload_voids_the_points() {
    let score = |total: i64| {
        let mut history = TestHistory::new();
        history.ok("n0", "add", 2, 2);
        history.ok("n0", "read", Value::Null, total);

        let mut events: Vec<Event> = to_events(history).collect();
        events.push(response(0, MessageEventKind::Send, &json!({"status": 200})));
        events.extend([checked(0, true), checked(1, true)]);
        let scenario = load(&(with_counter(COUNTER) + CHECKS));
        Score::total(&check(&scenario, &events))
    };

    assert_eq!(score(2), (5, 5));
    assert_eq!(score(3), (0, 5));
}

/// Returns the outcome of a `quorum-kv` operation `f` that gets this response.
fn quorum_outcome(f: &str, status: u16, body: &str) -> OpOutcome {
    let workload = &load("workload='quorum-kv'\n").workload;
    let mut generator = workload.generator(&RunSetup {
        options: &workload.options,
        node_ids: &["n0".to_owned()],
    });
    let read_share = if f == "read" { 1.0 } else { 0.0 };
    generator.set_read_share(0, read_share);

    let client = ClientContext {
        slot: 0,
        node: 0,
        nodes_communicate: true,
    };
    let op = generator
        .next(client, &mut Seed(1).stream("ops"))
        .expect("an operation");
    assert_eq!(op.f, f);

    let reply = Reply::new(decode_response(status, &[], body.as_bytes()));
    generator.interpret_response(client, &op, &reply)
}

#[test]
fn quorum_responses_are_classified() {
    use checker::EventKind::{Fail, Info, Ok};
    for (status, kind) in [
        (200, Ok),
        (204, Ok),
        (404, Fail),
        (408, Info),
        (503, Info),
        (302, Info),
    ] {
        assert_eq!(quorum_outcome("write", status, "").kind(), kind, "{status}");
    }

    for (status, body, value) in [
        (200, r#"{"value":"a","version":{"n":1}}"#, json!("a")),
        (200, r#"{"value":null}"#, Value::Null),
        (200, r#"{"value":"","version":""}"#, Value::Null),
        (404, "", Value::Null),
    ] {
        assert_eq!(
            quorum_outcome("read", status, body),
            OpOutcome::Ok(value),
            "{body}"
        );
    }

    for (status, body) in [(200, "a"), (200, r#"{"v":"a"}"#), (503, "")] {
        assert_ne!(quorum_outcome("read", status, body).kind(), Ok, "{body}");
    }
}

/// Returns the anomalies of the `versions` check after two writes that got these versions.
fn version_anomalies(versions: [u64; 2]) -> Vec<Anomaly> {
    let mut history = TestHistory::new();
    history.ok("n0", "write", "a", "a");
    history.ok("n1", "write", "b", "b");

    let mut events = Vec::new();
    let mut id = 0;
    for mut event in to_events(history) {
        if let Event::Complete(op) = &mut event {
            op.completion.message = Some(id);
            let body = json!({"status": 200, "body": {"version": versions[id as usize]}});
            events.push(response(id, MessageEventKind::Deliver, &body));
            id += 1;
        }
        events.push(event);
    }

    check(&load("workload='quorum-kv'\n"), &events)
        .into_iter()
        .find(|result| result.name == "versions")
        .expect("the workload has versions")
        .anomalies
}

#[test]
fn two_values_with_one_version_are_a_tie() {
    assert_eq!(version_anomalies([1, 2]), []);
    insta::assert_snapshot!(
        version_anomalies([1, 1])[0].summary,
        @"Version conflict: two values have version 1. n0 assigned that version to \"a\" (op 1), \
          and n1 assigned that version to \"b\" (op 3)."
    );
}
