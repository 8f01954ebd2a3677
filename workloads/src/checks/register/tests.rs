//! Tests for response classification, client generation and the checks of `quorum-kv`.

use checker::history::{Invocation, OpError};
use checker::report::{AnomalyKind, CheckResult};
use checker::{EventKind, Level, Verdict};
use serde_json::{Value, json};

use super::*;
use crate::checks::{RunChecks, cluster_score};
use crate::client::generator::{ClientContext, Generator, OpOutcome, RunSetup};
use crate::client::http::decode_response;
use crate::client::recorder::OpRecorder;
use crate::event::MessageEvent;
use crate::loader::registry::load_workload;
use crate::random::Seed;
use crate::workload::scenario::register::*;

/// A response, or the outcome that the engine records if there is none.
type HttpResult = Result<protocol::Body, OpOutcome>;

fn write(value: &str) -> KvOp {
    KvOp {
        key: "k0".to_owned(),
        value: Some(value.to_owned()),
    }
}

fn read() -> KvOp {
    KvOp {
        key: "k0".to_owned(),
        value: None,
    }
}

fn response(status: u16, body: &str) -> HttpResult {
    let headers = [("ETag".to_owned(), " 7 ".to_owned())];
    Ok(decode_response(status, &headers, body.as_bytes()))
}

fn connection_reset() -> HttpResult {
    Err(OpOutcome::Info(OpError {
        code: None,
        name: "connection-reset".to_owned(),
        text: "connection closed before the response".to_owned(),
        cause: None,
    }))
}

fn classify(mapping: &HttpMapping, op: &KvOp, result: &HttpResult) -> OpCompletion {
    match result {
        Ok(response) => mapping.classify_response(op, response),
        Err(outcome) => OpCompletion {
            outcome: outcome.clone(),
            version: None,
        },
    }
}

fn completion(op: &KvOp, result: &HttpResult) -> (EventKind, Value) {
    let ops = record_history(&[(0, op.clone(), result.clone())]);
    let completion = ops[0].op.completion.clone();
    (completion.kind, completion.value)
}

#[test]
fn classifies_write_responses() {
    use EventKind::{Fail, Info, Ok};
    for (result, kind) in [
        (response(200, r#"{"version":"1-peer0"}"#), Ok),
        (response(204, ""), Ok),
        (response(404, "no"), Fail),
        (response(408, ""), Info),
        (response(503, ""), Info),
        (response(302, ""), Info),
    ] {
        assert_eq!(
            completion(&write("a"), &result),
            (kind, json!("a")),
            "{result:?}"
        );
    }
}

#[test]
fn classifies_read_responses() {
    use EventKind::{Fail, Ok};
    let found = r#"{"value":"a","version":{"n":1}}"#;
    for (result, kind, value) in [
        (response(200, found), Ok, json!("a")),
        (response(200, r#"{"value":null}"#), Ok, Value::Null),
        (
            response(200, r#"{"value":"","version":""}"#),
            Ok,
            Value::Null,
        ),
        (response(404, ""), Ok, Value::Null),
        (response(200, "a"), Fail, Value::Null),
        (response(200, r#"{"v":"a"}"#), Fail, Value::Null),
        (response(503, ""), Fail, Value::Null),
    ] {
        assert_eq!(completion(&read(), &result), (kind, value), "{result:?}");
    }
    let end = classify(&HttpMapping::default(), &read(), &response(200, found));
    assert_eq!(end.version, Some(json!({"n": 1})));
    let text = "read.ok = { body = '{value}', headers = { ETag = '{version}' } }";
    let custom =
        crate::syntax::toml_file::TomlFile::parse(text, |file, it: RawHttpMapping| it.parse(file));
    let custom = custom.expect("a mapping");
    let end = classify(&custom, &read(), &response(200, " a\n"));
    let ok = |value, version| OpCompletion {
        outcome: OpOutcome::Ok(value),
        version,
    };
    assert_eq!(end, ok(json!("a"), Some(json!("7"))));
    assert_eq!(
        classify(&custom, &read(), &response(200, "")),
        ok(Value::Null, None)
    );
}

#[test]
fn client_ops_are_determined_by_seed() {
    let mut settings = Settings::default();
    settings.clients = settings.default_clients(&["peer0".to_owned(), "peer1".to_owned()]);
    let generate = |seed: u64| -> Vec<KvOp> {
        let clients = settings.clients.clone();
        let mut generator = RegisterGenerator::new(&settings, clients, &RunOptions::default());
        let mut random = Seed(seed).stream("clients");
        let next = |n: usize| {
            let client = ClientContext {
                slot: n % 3,
                node: 0,
                nodes_communicate: true,
            };
            let op = generator
                .next(client, &mut random)
                .expect("the sequence is infinite");
            KvOp::from_history(op.key.as_ref(), &op.value)
        };
        (0..200).map(next).collect()
    };
    let ops = generate(1);
    assert_eq!(ops, generate(1));
    assert_ne!(ops, generate(2));
    let mut values: Vec<&String> = ops.iter().filter_map(|op| op.value.as_ref()).collect();
    let writes = values.len();
    assert!((70..130).contains(&writes), "{writes}");
    values.sort_unstable();
    values.dedup();
    assert_eq!(values.len(), writes, "every value is written once");
}

/// A client, its operation and the result.
type Step = (usize, KvOp, HttpResult);

/// Records a sequential history of two clients.
fn record_history(steps: &[Step]) -> Vec<CompletedOp> {
    let mut recorder = OpRecorder::new(2);
    let steps = (0u64..).zip(steps).map(|(n, (client, op, result))| {
        let (index, process) = recorder.invoke(*client);
        let invocation = Invocation {
            index,
            time_ns: n * 2_000_000,
            process,
            f: op.function_name().to_owned(),
            key: Some(json!(op.key)),
            value: json!(op.value),
            node: format!("peer{client}"),
            message: Some(2 * n),
            is_final: false,
        };
        let OpCompletion {
            outcome: answer,
            version,
        } = classify(&HttpMapping::default(), op, result);
        let time_ns = n * 2_000_000 + 1_000_000;
        let op = recorder.complete(*client, invocation, answer, Some(2 * n + 1), time_ns);
        CompletedOp { op, version }
    });
    steps.collect()
}

fn write_ok(version: u64) -> HttpResult {
    response(200, &format!(r#"{{"version":{version}}}"#))
}

fn read_ok(value: &str, version: u64) -> HttpResult {
    response(
        200,
        &format!(r#"{{"value":"{value}","version":{version}}}"#),
    )
}

fn run_checks(level: Level, record: &[CompletedOp]) -> [CheckResult; 2] {
    let settings = Settings {
        level,
        ..Settings::default()
    };
    check(&settings, record).try_into().expect("two checks")
}

/// Runs the checks of a scenario with these `[workload]` settings on the events of `steps`. Skips
/// `side-channel`, because the steps have no messages between replicas.
fn check_scenario(settings: &str, steps: &[Step]) -> Vec<CheckResult> {
    let text = format!(
        "[scenario]\nname='s'\nworkload='quorum-kv'\n[workload]\n{settings}\n\
         [options]\nwithout=['side-channel']\n\
         [[process]]\nname='peer0'\ncommand=['x']\nports=1\n\
         [[process]]\nname='peer1'\ncommand=['x']\nports=1\n"
    );
    let workload = load_workload("s.toml", &text).expect("the scenario is valid");
    let (options, node_ids) = (&workload.options, &["peer0", "peer1"].map(String::from));
    let mut checks = RunChecks::new(workload, &RunSetup { options, node_ids });
    for (CompletedOp { op, .. }, (client, _, result)) in
        record_history(steps).into_iter().zip(steps)
    {
        checks.on_event(&Event::Invoke(Box::new(op.invocation.clone())));
        if let (Ok(response), Some(id)) = (result, op.completion.message) {
            checks.on_event(&Event::Message(MessageEvent {
                time_ns: op.completion.time_ns,
                id,
                kind: MessageEventKind::Deliver,
                src: op.invocation.node.as_str().into(),
                dest: format!("c{client}").into(),
                is_internal: false,
                body: serde_json::value::to_raw_value(response).unwrap().into(),
                note: None,
            }));
        }
        checks.on_event(&Event::Complete(Box::new(op)));
    }
    checks.finish().checks
}

/// Returns the points that `steps` earn, out of 10.
fn points(settings: &str, steps: &[Step]) -> u32 {
    let (points, max_points) = cluster_score(&check_scenario(settings, steps));
    assert_eq!(max_points, 10);
    points
}

#[test]
fn reports_strongest_level() {
    let steps = [
        (0, write("c0-1"), write_ok(1)),
        (1, read(), read_ok("c0-1", 1)),
    ];
    let record = record_history(&steps);
    let [progress, consistency] = run_checks(Level::Regular, &record);
    assert_eq!(progress.verdict, Verdict::Valid);
    insta::assert_snapshot!(progress.summary, @"1 of 1 writes and 1 of 1 reads succeeded.");
    assert_eq!(consistency.verdict, Verdict::Valid);
    insta::assert_snapshot!(
        consistency.summary,
        @"The store was linearizable, which is stronger than required: every read returned the \
          latest write."
    );
    assert_eq!(points("", &steps), 10);
    assert_eq!(consistency.stats["quorum_visible_reads"], 1);
    assert_eq!(consistency.stats["levels"]["regular"], true);
}

#[test]
fn stale_read_is_reported_with_ops_and_stats() {
    let steps = [
        (0, write("c0-1"), write_ok(1)),
        (0, write("c0-2"), write_ok(2)),
        (1, read(), read_ok("c0-1", 1)),
    ];
    let record = record_history(&steps);
    let [_, consistency] = run_checks(Level::Regular, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    insta::assert_snapshot!(
        consistency.summary,
        @"Quorum visibility and linearizability do not hold. Monotonic reads hold. Stale read on \
          key \"k0\": op 5 read \"c0-1\" on peer1, although it comes after a newer write (op 3 \
          wrote \"c0-2\" on peer0). 1 of 1 reads returned a stale value, lagging by at most 1 \
          version and 1 ms."
    );
    let anomaly = &consistency.anomalies[0];
    assert_eq!(anomaly.kind, AnomalyKind::StaleRead);
    assert_eq!(
        (&anomaly.ops[..], &anomaly.nodes[..]),
        (
            &[0, 2, 4][..],
            &["peer0".to_owned(), "peer1".to_owned()][..]
        )
    );
    assert_eq!(points("", &steps), 0);
    // The same history passes if only monotonic reads are required.
    let [_, consistency] = run_checks(Level::MonotonicReads, &record);
    assert_eq!(consistency.verdict, Verdict::Valid);
    assert_eq!(points("level='monotonic-reads'", &steps), 10);
}

#[test]
fn indeterminate_write_may_or_may_not_be_visible() {
    let steps = [
        (0, write("c0-1"), write_ok(1)),
        (0, write("c0-2"), connection_reset()),
        (1, read(), read_ok("c0-1", 1)),
        (1, read(), read_ok("c0-2", 2)),
    ];
    let record = record_history(&steps);
    assert_eq!(
        run_checks(Level::Linearizable, &record)[1].verdict,
        Verdict::Valid
    );
    assert_eq!(record[1].op.invocation.process, 0);
    let mut steps = steps.to_vec();
    steps.push((0, read(), read_ok("c0-1", 1)));
    let record = record_history(&steps);
    assert_eq!(
        record[4].op.invocation.process, 2,
        "the client should continue as a new process"
    );
    let [_, consistency] = run_checks(Level::Linearizable, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    assert!(
        consistency.summary.contains("op 9 read \"c0-1\""),
        "{}",
        consistency.summary
    );
}

#[test]
fn version_tie_fails_even_if_linearizable() {
    let steps = [
        (0, write("c0-1"), write_ok(1)),
        (1, write("c1-1"), write_ok(1)),
        (1, read(), read_ok("c1-1", 1)),
    ];
    let record = record_history(&steps);
    let [_, consistency] = run_checks(Level::Regular, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    insta::assert_snapshot!(
        consistency.summary,
        @"Version conflict on key k0: two values have version 1. peer0 assigned that version to \
          \"c0-1\" (op 1), and peer1 assigned that version to \"c1-1\" (op 3). The store was \
          linearizable, which is stronger than required: every read returned the latest write."
    );
    assert_eq!(consistency.anomalies.len(), 1);
    assert_eq!(consistency.anomalies[0].kind, AnomalyKind::VersionTie);
    // A run takes the versions from the responses that its clients received.
    assert!(
        check_scenario("", &steps)
            .iter()
            .any(|it| it.anomalies == consistency.anomalies)
    );
}

#[test]
fn store_without_successful_ops_fails_progress() {
    let not_found = || response(404, "404 page not found\n");
    let steps = [(0, write("c0-1"), not_found()), (1, read(), not_found())];
    let record = record_history(&steps);
    let [progress, consistency] = run_checks(Level::Regular, &record);
    assert_eq!(
        (progress.verdict, consistency.verdict),
        (Verdict::Invalid, Verdict::Unknown)
    );
    let summaries: Vec<&str> = progress
        .anomalies
        .iter()
        .map(|a| a.summary.as_str())
        .collect();
    assert_eq!(summaries.len(), 2);
    insta::assert_snapshot!(
        summaries[0],
        @"No write was acknowledged. PUT /kv/{key} failed 1 of 1 times: status 404 `404 page \
          not found`. If your program uses a different path or method, set it in \
          [workload.write]."
    );
    insta::assert_snapshot!(
        summaries[1],
        @"No read returned a value: GET /kv/{key} reported a missing key in 1 response. That \
          may be correct because no write was acknowledged."
    );
    assert_eq!(points("", &steps), 0);
    let page = response(501, "<html>\n  <p>Unsupported method");
    let record = record_history(&[(0, write("c0-1"), page), (1, read(), response(200, "null"))]);
    let [progress, _] = run_checks(Level::Regular, &record);
    insta::assert_snapshot!(
        progress.summary,
        @"No write was acknowledged. PUT /kv/{key} failed 1 of 1 times: status 501 `<html> \
          <p>Unsupported method`. If your program uses a different path or method, set it in \
          [workload.write]. (1 more anomaly)"
    );
    insta::assert_snapshot!(
        progress.anomalies[1].summary,
        @"No read succeeded. GET /kv/{key} failed 1 of 1 times: status 200 `null` without \
          {\"value\":\"{value}\"} in `body`. Describe the response format with `ok` in \
          [workload.read]."
    );
    let [progress, _] = run_checks(Level::Regular, &[]);
    assert_eq!(progress.verdict, Verdict::Unknown, "no requests were sent");
}

#[test]
fn unavailable_store_earns_no_points() {
    let busy = || response(503, "too busy");
    let steps = [
        (0, write("c0-1"), write_ok(1)),
        (1, read(), read_ok("c0-1", 1)),
        (0, write("c0-2"), busy()),
    ];
    let record = record_history(&steps);
    let check_with = |availability: f64| {
        let settings = Settings {
            availability,
            ..Settings::default()
        };
        let progress = check(&settings, &record).remove(0);
        (
            progress,
            points(&format!("availability={availability}"), &steps),
        )
    };
    let (progress, points) = check_with(1.0);
    assert_eq!((progress.verdict, points), (Verdict::Invalid, 0));
    assert_eq!(progress.anomalies[0].kind, AnomalyKind::Unavailable);
    assert_eq!(progress.anomalies[0].ops, [4]);
    let (progress, points) = check_with(0.9);
    assert_eq!((progress.verdict, points), (Verdict::Valid, 10));
}
