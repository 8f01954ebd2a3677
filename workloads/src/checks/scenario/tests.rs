//! Tests that load a scenario as a workload, and run its checks on handwritten events.

use checker::testing::{TestEvent, TestHistory};
use protocol::Reply;
use serde_json::{Value, json};

use super::*;
use crate::checks::RunChecks;
use crate::client::generator::{ClientContext, OpOutcome, RunSetup};
use crate::client::http::decode_response;
use crate::event::{CheckFailure, FaultSpec, MessageEvent, MessageEventKind, NodeEvent};
use crate::loader::registry::load_workload;
use crate::options::{Fault, RunOptions};
use crate::random::Seed;
use crate::workload::Workload;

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

fn load(rest: &str) -> &'static Workload {
    let text = format!("[scenario]\nname='s'\n{rest}{PROCESSES}");
    load_workload("s.toml", &text).unwrap_or_else(|errors| panic!("{errors}"))
}

fn with_counter(workload: &str) -> String {
    format!("workload='counter.toml'\n[embedded]\nworkload='''{workload}'''\n")
}

fn check_with(workload: &Workload, options: &RunOptions, events: &[Event]) -> Vec<CheckResult> {
    let node_ids = &["n0", "n1"].map(String::from);
    let mut checks = RunChecks::new(workload, &RunSetup { options, node_ids });
    events.iter().for_each(|event| checks.on_event(event));
    checks.finish().checks
}

fn check(workload: &Workload, events: &[Event]) -> Vec<CheckResult> {
    check_with(workload, &workload.options, events)
}

fn checked(index: usize, has_passed: bool) -> Event {
    node_event(NodeEventKind::Checked(Box::new(CheckEvent {
        index,
        name: String::new(),
        failure: (!has_passed).then_some(CheckFailure::NoFile),
    })))
}

fn node_event(kind: NodeEventKind) -> Event {
    Event::Node(NodeEvent {
        time_ns: 0,
        node: "n0".into(),
        kind,
    })
}

fn names(checks: &[CheckResult]) -> Vec<&str> {
    checks.iter().map(|check| check.name.as_str()).collect()
}

#[test]
fn score_sums_passed_checks_unless_the_run_is_void() {
    let score = |events: &[Event]| cluster_score(&check(load(CHECKS), events));
    let [a, b] = [0, 1].map(|index| move |has_passed| checked(index, has_passed));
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
    let workload = load(CHECKS);
    assert_eq!(names(&check(workload, &[])), ["start", "crash", "a", "b"]);
    let options = RunOptions {
        without: vec!["crash".to_owned()],
        ..workload.options.clone()
    };
    assert_eq!(
        names(&check_with(workload, &options, &[])),
        ["start", "a", "b"]
    );
}

#[test]
fn processes_without_needs_are_fully_connected() {
    let scenario = load(CHECKS).scenario.expect("the workload is a scenario");
    assert!(scenario.links().eq([("n0", "n1"), ("n1", "n0")]));
}

#[test]
fn rule_applies_to_http_messages() {
    let workload = load(&format!(
        "{CHECKS}[rule.ok]\ntitle='No errors'\nwhen={{status=500}}\nat_most=0\n"
    ));
    let verdict = |status: u16| {
        let response = Event::Message(MessageEvent {
            time_ns: 0,
            id: 0,
            kind: MessageEventKind::Send,
            src: "n0".into(),
            dest: "n1".into(),
            is_internal: true,
            body: serde_json::value::to_raw_value(&decode_response(status, &[], b""))
                .unwrap()
                .into(),
            note: None,
        });
        let checks = check(workload, &[response]);
        assert_eq!(names(&checks), ["start", "crash", "a", "b", "ok"]);
        checks[4].verdict
    };
    assert_eq!([200, 500].map(verdict), [Verdict::Valid, Verdict::Invalid]);
}

#[test]
fn http_workload_file_generates_and_interprets_operations() {
    let workload = load(&with_counter(COUNTER));
    let (options, node_ids) = (&workload.options, &["n0", "n1"].map(String::from));
    let mut generator = workload.generator(&RunSetup { options, node_ids });
    let mut random = Seed(1).stream("clients");
    let client = ClientContext {
        slot: 0,
        node: 0,
        nodes_communicate: true,
    };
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
fn model_of_http_workload_file_decides_the_points() {
    let score = |total: i64| {
        let mut history = TestHistory::new();
        history.ok("n0", "add", 2, 2);
        history.ok("n0", "read", Value::Null, total);
        let events = history.into_events().into_iter().map(|event| match event {
            TestEvent::Invoke(invocation) => Event::Invoke(Box::new(invocation)),
            TestEvent::Complete(op) => Event::Complete(Box::new(op)),
        });
        cluster_score(&check(
            load(&with_counter(COUNTER)),
            &events.collect::<Vec<_>>(),
        ))
    };
    assert_eq!([2, 3].map(score), [(10, 10), (0, 10)]);
}

#[test]
fn rejects_unusable_workload_files() {
    let mixed = COUNTER.replace(r#"method = "GET", path = "/total""#, r#"type = "read""#);
    for (rest, expected) in [
        (
            "workload='counter.toml'\n".to_owned(),
            "no such workload file",
        ),
        (with_counter("[scenario]\n"), "is a scenario"),
        (with_counter(&mixed), "this workload uses HTTP"),
        (
            with_counter(COUNTER) + "[workload]\nread_share=1\n",
            "applies only to quorum-kv",
        ),
    ] {
        let text = format!("[scenario]\nname='s'\n{rest}{PROCESSES}");
        let errors = load_workload("s.toml", &text).expect_err(&rest).to_string();
        assert!(errors.contains(expected), "{errors}\nlacks {expected}");
    }
}
