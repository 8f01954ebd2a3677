//! Tests for response classification, client generation and the checks of `quorum-kv`.

use checker::history::Invocation;
use checker::report::{AnomalyKind, CheckResult};
use checker::{EventKind, Level, Verdict};
use serde_json::{Value, json};

use super::*;
use crate::workload::scenario::register::*;

type HttpResult = Result<HttpResponse, HttpRequestError>;

use crate::client::generator::OpOutcome;
use crate::client::recorder::OpRecorder;
use crate::random::Seed;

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
    Ok(HttpResponse {
        status,
        headers: vec![("etag".to_owned(), " 7 ".to_owned())],
        body: body.as_bytes().to_vec(),
    })
}

fn completion(op: &KvOp, result: &HttpResult) -> (EventKind, Value) {
    let ops = record_history(&[(0, op.clone(), result.clone())]);
    let completion = ops[0].op.completion.clone();
    (completion.kind, completion.value)
}

#[test]
fn classifies_write_responses() {
    use EventKind::{Fail, Info, Ok};
    let late = Err(HttpRequestError::Timeout { timeout_ms: 5 });
    for (result, kind) in [
        (response(200, r#"{"version":"1-peer0"}"#), Ok),
        (response(204, ""), Ok),
        (response(404, "no"), Fail),
        (response(408, ""), Info),
        (response(503, ""), Info),
        (response(302, ""), Info),
        (Err(HttpRequestError::Refused), Fail),
        (Err(HttpRequestError::ConnectionLost), Info),
        (Err(HttpRequestError::NotHttp), Info),
        (late, Info),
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
        (Err(HttpRequestError::ConnectionLost), Fail, Value::Null),
    ] {
        assert_eq!(completion(&read(), &result), (kind, value), "{result:?}");
    }
    let end = HttpMapping::default().classify_response(&read(), &response(200, found));
    assert_eq!(end.version, Some(json!({"n": 1})));
    let text = "read.ok = { body = '{value}', headers = { ETag = '{version}' } }";
    let custom =
        crate::syntax::toml_file::TomlFile::parse(text, |file, it: mapping::RawHttpMapping| {
            it.parse(file)
        });
    let custom = custom.expect("a mapping");
    let end = custom.classify_response(&read(), &response(200, " a\n"));
    let ok = |value, version| OpCompletion {
        outcome: OpOutcome::Ok(value),
        version,
    };
    assert_eq!(end, ok(json!("a"), Some(json!("7"))));
    assert_eq!(
        custom.classify_response(&read(), &response(200, "")),
        ok(Value::Null, None)
    );
}

#[test]
fn client_ops_are_determined_by_seed() {
    let mut settings = Settings::default();
    settings.clients = settings.default_clients(&["peer0".to_owned(), "peer1".to_owned()]);
    let generate = |client: usize, seed: u64| -> Vec<ScheduledOp> {
        let mut client = Client::new(&settings, client, Seed(seed));
        (0..200).map(|_| client.next_op()).collect()
    };
    let ops = generate(2, 1);
    assert_eq!(ops, generate(2, 1));
    assert_ne!(ops, generate(2, 2));
    let replicas: Vec<usize> = ops.iter().take(4).map(|turn| turn.replica).collect();
    assert_eq!(replicas, [0, 1, 0, 1]);
    let mut values: Vec<&String> = ops.iter().filter_map(|t| t.op.value.as_ref()).collect();
    let writes = values.len();
    assert!((70..130).contains(&writes), "{writes}");
    values.sort_unstable();
    values.dedup();
    assert_eq!(values.len(), writes, "every value is written once");
    let pause_s: f64 = ops.iter().map(|turn| turn.delay_s).sum::<f64>() / 200.0;
    assert!((0.02..0.04).contains(&pause_s), "{pause_s} is about 0.03");
}

/// Records a sequential history of two clients. Each step is a client, its operation and the
/// result.
fn record_history(steps: &[(usize, KvOp, HttpResult)]) -> Vec<CompletedOp> {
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
            message: None,
            is_final: false,
        };
        let OpCompletion {
            outcome: answer,
            version,
        } = HttpMapping::default().classify_response(op, result);
        let time_ns = n * 2_000_000 + 1_000_000;
        let op = recorder.complete(*client, invocation, answer, None, time_ns);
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

#[test]
fn reports_strongest_level() {
    let record = record_history(&[
        (0, write("c0-1"), write_ok(1)),
        (1, read(), read_ok("c0-1", 1)),
    ]);
    let [progress, consistency] = run_checks(Level::Regular, &record);
    assert_eq!(progress.verdict, Verdict::Valid);
    insta::assert_snapshot!(progress.summary, @"1 of 1 writes and 1 of 1 reads succeeded.");
    assert_eq!(consistency.verdict, Verdict::Valid);
    insta::assert_snapshot!(
        consistency.summary,
        @"The store was linearizable, which is stronger than required: every read returned the \
          latest write."
    );
    assert_eq!(consistency.figures["points"], 10);
    assert_eq!(consistency.figures["quorum_visible_reads"], 1);
    assert_eq!(consistency.figures["levels"]["regular"], true);
}

#[test]
fn stale_read_is_reported_with_ops_and_stats() {
    let record = record_history(&[
        (0, write("c0-1"), write_ok(1)),
        (0, write("c0-2"), write_ok(2)),
        (1, read(), read_ok("c0-1", 1)),
    ]);
    let [_, consistency] = run_checks(Level::Regular, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    insta::assert_snapshot!(
        consistency.summary,
        @"Monotonic reads hold. Quorum visibility and linearizability do not hold. Stale read on \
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
    assert_eq!(consistency.figures["points"], 0);
    // The same history passes if only monotonic reads are required.
    let [_, consistency] = run_checks(Level::MonotonicReads, &record);
    assert_eq!(
        (consistency.verdict, consistency.figures["points"].clone()),
        (Verdict::Valid, json!(10))
    );
}

#[test]
fn indeterminate_write_may_or_may_not_be_visible() {
    let lost = Err(HttpRequestError::ConnectionLost);
    let steps = [
        (0, write("c0-1"), write_ok(1)),
        (0, write("c0-2"), lost),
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
    let record = record_history(&[
        (0, write("c0-1"), write_ok(1)),
        (1, write("c1-1"), write_ok(1)),
        (1, read(), read_ok("c1-1", 1)),
    ]);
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
}

#[test]
fn store_without_successful_ops_fails_progress() {
    let not_found = || response(404, "404 page not found\n");
    let record = record_history(&[(0, write("c0-1"), not_found()), (1, read(), not_found())]);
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
    assert_eq!(consistency.figures["points"], 0);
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
    let record = record_history(&[
        (0, write("c0-1"), write_ok(1)),
        (1, read(), read_ok("c0-1", 1)),
        (0, write("c0-2"), busy()),
    ]);
    let check_with = |availability: f64| {
        let settings = Settings {
            availability,
            ..Settings::default()
        };
        let checks = check(&settings, &record);
        (checks[0].clone(), checks[1].figures["points"].clone())
    };
    let (progress, points) = check_with(1.0);
    assert_eq!((progress.verdict, points), (Verdict::Invalid, json!(0)));
    assert_eq!(progress.anomalies[0].kind, AnomalyKind::Unavailable);
    assert_eq!(progress.anomalies[0].ops, [4]);
    let (progress, points) = check_with(0.9);
    assert_eq!((progress.verdict, points), (Verdict::Valid, json!(10)));
}
