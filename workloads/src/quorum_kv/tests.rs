//! Answers, histories and what is said about them.

use checker::levels::Level;
use checker::run::{CheckResult, Invocation};
use checker::{EventKind, Verdict};
use serde_json::{Value, json};

use super::*;

type Heard = Result<HttpAnswer, NoAnswer>;

use crate::random::Seed;
use crate::{Answer, OpRecorder};

fn write(value: &str) -> Op {
    Op {
        key: "k0".to_owned(),
        value: Some(value.to_owned()),
    }
}

fn read() -> Op {
    Op {
        key: "k0".to_owned(),
        value: None,
    }
}

fn answer(status: u16, body: &str) -> Heard {
    Ok(HttpAnswer {
        status,
        headers: vec![("etag".to_owned(), " 7 ".to_owned())],
        body: body.as_bytes().to_vec(),
    })
}

fn ended(op: &Op, heard: &Heard) -> (EventKind, Value) {
    let done = recorded(&[(0, op.clone(), heard.clone())]);
    let completion = done[0].op.completion.clone();
    (completion.kind, completion.value)
}

#[test]
fn a_write_happened_or_not_or_may_have() {
    use EventKind::{Fail, Info, Ok};
    let late = Err(NoAnswer::Late { timeout_ms: 5 });
    for (heard, kind) in [
        (answer(200, r#"{"version":"1-peer0"}"#), Ok),
        (answer(204, ""), Ok),
        (answer(404, "no"), Fail),
        (answer(408, ""), Info),
        (answer(503, ""), Info),
        (answer(302, ""), Info),
        (Err(NoAnswer::Refused), Fail),
        (Err(NoAnswer::Broken), Info),
        (Err(NoAnswer::NotHttp), Info),
        (late, Info),
    ] {
        assert_eq!(ended(&write("a"), &heard), (kind, json!("a")), "{heard:?}");
    }
}

#[test]
fn a_read_says_something_or_failed() {
    use EventKind::{Fail, Ok};
    let found = r#"{"value":"a","version":{"n":1}}"#;
    for (heard, kind, value) in [
        (answer(200, found), Ok, json!("a")),
        (answer(200, r#"{"value":null}"#), Ok, Value::Null),
        (answer(200, r#"{"value":"","version":""}"#), Ok, Value::Null),
        (answer(404, ""), Ok, Value::Null),
        (answer(200, "a"), Fail, Value::Null),
        (answer(200, r#"{"v":"a"}"#), Fail, Value::Null),
        (answer(503, ""), Fail, Value::Null),
        (Err(NoAnswer::Broken), Fail, Value::Null),
    ] {
        assert_eq!(ended(&read(), &heard), (kind, value), "{heard:?}");
    }
    let end = Mapping::default().end(&read(), &answer(200, found));
    assert_eq!(end.version, Some(json!({"n": 1})));
    let text = "read.ok = { body = '{value}', headers = { ETag = '{version}' } }";
    let elsewhere =
        crate::toml_file::TomlFile::read(text, |file, it: mapping::WrittenMapping| it.read(file));
    let elsewhere = elsewhere.expect("a mapping");
    let end = elsewhere.end(&read(), &answer(200, " a\n"));
    let ok = |value, version| End {
        answer: Answer::Ok(value),
        version,
    };
    assert_eq!(end, ok(json!("a"), Some(json!("7"))));
    assert_eq!(
        elsewhere.end(&read(), &answer(200, "")),
        ok(Value::Null, None)
    );
}

#[test]
fn a_seed_decides_what_clients_do() {
    let mut settings = Settings::default();
    settings.clients = settings.clients_of(&["peer0".to_owned(), "peer1".to_owned()]);
    let turns = |client: usize, seed: u64| -> Vec<Turn> {
        let mut client = Client::new(&settings, client, Seed(seed));
        (0..200).map(|_| client.turn()).collect()
    };
    let drawn = turns(2, 1);
    assert_eq!(drawn, turns(2, 1));
    assert_ne!(drawn, turns(2, 2));
    let asked: Vec<usize> = drawn.iter().take(4).map(|turn| turn.to).collect();
    assert_eq!(asked, [0, 1, 0, 1]);
    let mut values: Vec<&String> = drawn.iter().filter_map(|t| t.op.value.as_ref()).collect();
    let writes = values.len();
    assert!((70..130).contains(&writes), "{writes}");
    values.sort_unstable();
    values.dedup();
    assert_eq!(values.len(), writes, "every value is written once");
    let pause_s: f64 = drawn.iter().map(|turn| turn.pause_s).sum::<f64>() / 200.0;
    assert!((0.02..0.04).contains(&pause_s), "{pause_s} is about 0.03");
}

/// Operations of two clients, one after the other: client, operation, and what was heard.
fn recorded(steps: &[(usize, Op, Heard)]) -> Vec<Done> {
    let mut recorder = OpRecorder::new(2);
    let steps = (0u64..).zip(steps).map(|(n, (client, op, heard))| {
        let (index, process) = recorder.invoke(*client);
        let invocation = Invocation {
            index,
            time_ns: n * 2_000_000,
            process,
            f: op.f().to_owned(),
            key: Some(json!(op.key)),
            value: json!(op.value),
            node: format!("peer{client}"),
            message: None,
            is_final: false,
        };
        let End { answer, version } = Mapping::default().end(op, heard);
        let time_ns = n * 2_000_000 + 1_000_000;
        let op = recorder.complete(*client, invocation, answer, None, time_ns);
        Done { op, version }
    });
    steps.collect()
}

fn stored(version: u64) -> Heard {
    answer(200, &format!(r#"{{"version":{version}}}"#))
}

fn found(value: &str, version: u64) -> Heard {
    answer(
        200,
        &format!(r#"{{"value":"{value}","version":{version}}}"#),
    )
}

fn judged(level: Level, record: &[Done]) -> [CheckResult; 2] {
    let settings = Settings {
        level,
        ..Settings::default()
    };
    judge(&settings, record).try_into().expect("two checks")
}

#[test]
fn the_level_that_held_is_told() {
    let record = recorded(&[(0, write("c0-1"), stored(1)), (1, read(), found("c0-1", 1))]);
    let [progress, consistency] = judged(Level::Regular, &record);
    assert_eq!(
        (progress.verdict, progress.summary.as_str()),
        (Verdict::Valid, "1 of 1 writes and 1 of 1 reads succeeded.")
    );
    assert_eq!(
        (consistency.verdict, consistency.summary.as_str()),
        (
            Verdict::Valid,
            "The store was linearizable, which is stronger than required: every read returned the \
             latest write."
        )
    );
    assert_eq!(consistency.figures["points"], 10);
    assert_eq!(consistency.figures["quorum_visible_reads"], 1);
    assert_eq!(consistency.figures["levels"]["regular"], true);
}

#[test]
fn a_stale_read_is_told_with_clients_lines_and_figures() {
    let record = recorded(&[
        (0, write("c0-1"), stored(1)),
        (0, write("c0-2"), stored(2)),
        (1, read(), found("c0-1", 1)),
    ]);
    let [_, consistency] = judged(Level::Regular, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    assert_eq!(
        consistency.summary,
        "Monotonic reads hold. Quorum visibility and linearizability do not hold. Stale read on \
         key \"k0\": op 5 read \"c0-1\" on peer1, although it comes after a newer write (op 3 \
         wrote \"c0-2\" on peer0). 1 of 1 reads returned a \
         stale value, lagging by at most 1 version and 1 ms."
    );
    let anomaly = &consistency.anomalies[0];
    assert_eq!(anomaly.kind, "stale-read");
    assert_eq!(
        (&anomaly.ops[..], &anomaly.nodes[..]),
        (
            &[0, 2, 4][..],
            &["peer0".to_owned(), "peer1".to_owned()][..]
        )
    );
    assert_eq!(consistency.figures["points"], 0);
    // Nobody asked for more than that a client does not go back.
    let [_, consistency] = judged(Level::MonotonicReads, &record);
    assert_eq!(
        (consistency.verdict, consistency.figures["points"].clone()),
        (Verdict::Valid, json!(10))
    );
}

#[test]
fn what_may_have_happened_may_be_seen_or_not() {
    let lost = Err(NoAnswer::Broken);
    let steps = [
        (0, write("c0-1"), stored(1)),
        (0, write("c0-2"), lost),
        (1, read(), found("c0-1", 1)),
        (1, read(), found("c0-2", 2)),
    ];
    let record = recorded(&steps);
    assert_eq!(
        judged(Level::Linearizable, &record)[1].verdict,
        Verdict::Valid
    );
    assert_eq!(record[1].op.invocation.process, 0);
    let mut steps = steps.to_vec();
    steps.push((0, read(), found("c0-1", 1)));
    let record = recorded(&steps);
    assert_eq!(
        record[4].op.invocation.process, 2,
        "it goes on as another process"
    );
    let [_, consistency] = judged(Level::Linearizable, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    assert!(
        consistency.summary.contains("op 9 read \"c0-1\""),
        "{}",
        consistency.summary
    );
}

#[test]
fn a_version_of_two_values_is_told_though_every_level_holds() {
    let record = recorded(&[
        (0, write("c0-1"), stored(1)),
        (1, write("c1-1"), stored(1)),
        (1, read(), found("c1-1", 1)),
    ]);
    let [_, consistency] = judged(Level::Regular, &record);
    assert_eq!(consistency.verdict, Verdict::Invalid);
    assert_eq!(
        consistency.summary,
        "Version conflict on key k0: two values have version 1. peer0 assigned that version to \
         \"c0-1\" (op 1), and peer1 assigned that version to \"c1-1\" (op 3). The store was \
         linearizable, which is stronger than required: every read returned the latest write."
    );
    assert_eq!(consistency.anomalies.len(), 1);
    assert_eq!(consistency.anomalies[0].kind, "version-tie");
}

#[test]
fn a_store_that_answers_nothing_is_no_pass() {
    let not_found = || answer(404, "404 page not found\n");
    let record = recorded(&[(0, write("c0-1"), not_found()), (1, read(), not_found())]);
    let [progress, consistency] = judged(Level::Regular, &record);
    assert_eq!(
        (progress.verdict, consistency.verdict),
        (Verdict::Invalid, Verdict::Unknown)
    );
    let told: Vec<&str> = progress
        .anomalies
        .iter()
        .map(|a| a.summary.as_str())
        .collect();
    assert_eq!(
        told,
        [
            "No write was acknowledged. PUT /kv/{key} failed 1 of 1 times: status 404 `404 page \
             not found`. If your program uses a different path or method, set it in \
             [workload.write].",
            "No read returned a value: GET /kv/{key} reported a missing key in 1 response. That \
             may be correct because no write was acknowledged.",
        ]
    );
    assert_eq!(consistency.figures["points"], 0);
    let page = answer(501, "<html>\n  <p>Unsupported method");
    let record = recorded(&[(0, write("c0-1"), page), (1, read(), answer(200, "null"))]);
    let [progress, _] = judged(Level::Regular, &record);
    assert!(
        progress
            .summary
            .contains("status 501 `<html> <p>Unsupported method`")
    );
    assert!(progress.summary.contains("a different path or method"));
    assert_eq!(
        progress.anomalies[1].summary,
        "No read succeeded. GET /kv/{key} failed 1 of 1 times: status 200 `null` without \
         {\"value\":\"{value}\"} in `body`. Describe the response format with `ok` in \
         [workload.read]."
    );
    let [progress, _] = judged(Level::Regular, &[]);
    assert_eq!(progress.verdict, Verdict::Unknown, "nothing was asked");
}

#[test]
fn whoever_answers_next_to_nothing_earns_no_points() {
    let busy = || answer(503, "too busy");
    let record = recorded(&[
        (0, write("c0-1"), stored(1)),
        (1, read(), found("c0-1", 1)),
        (0, write("c0-2"), busy()),
    ]);
    let judged = |availability: f64| {
        let settings = Settings {
            availability,
            ..Settings::default()
        };
        let checks = judge(&settings, &record);
        (checks[0].clone(), checks[1].figures["points"].clone())
    };
    let (progress, points) = judged(1.0);
    assert_eq!((progress.verdict, points), (Verdict::Invalid, json!(0)));
    assert_eq!(progress.anomalies[0].kind, "unavailable");
    assert_eq!(progress.anomalies[0].ops, [4]);
    let (progress, points) = judged(0.9);
    assert_eq!((progress.verdict, points), (Verdict::Valid, json!(10)));
}
