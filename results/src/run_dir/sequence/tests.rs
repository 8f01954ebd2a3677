//! Tests the rows of runs whose events are written by hand.

use std::sync::Arc;

use checker::history::{Completion, EventKind, Invocation, Operation};
use checker::report::AnomalyKind;
use proptest::prelude::*;
use serde_json::{Value, json};
use workloads::event::{DropReason, MessageEvent, MessageEventKind, MessageNote};

use super::*;

const MS: u64 = 1_000_000;

/// The events of a run, in any order.
#[derive(Default)]
struct TestRun {
    events: Vec<Event>,
    message_count: u64,
    op_count: u64,
}

impl TestRun {
    /// Sends a message that arrives at each of `arrivals_ms`, or is dropped. Returns its ID.
    fn send(&mut self, sent_ms: u64, route: [&str; 2], body: &Value, arrivals_ms: &[u64]) -> u64 {
        self.message_count += 1;
        let send = MessageEvent {
            time_ns: sent_ms * MS,
            id: self.message_count,
            kind: MessageEventKind::Send,
            src: route[0].into(),
            dest: route[1].into(),
            is_internal: !route.contains(&"c1"),
            body: Arc::from(serde_json::value::to_raw_value(body).expect("JSON")),
            note: None,
        };

        self.events.push(Event::Message(send.clone()));
        for arrival_ms in arrivals_ms {
            self.events.push(Event::Message(MessageEvent {
                time_ns: arrival_ms * MS,
                kind: MessageEventKind::Deliver,
                ..send.clone()
            }));
        }
        if arrivals_ms.is_empty() {
            self.events.push(Event::Message(MessageEvent {
                kind: MessageEventKind::Drop,
                note: Some(DropReason::LinkCut.into()),
                ..send
            }));
        }
        self.message_count
    }

    /// Adds an operation that `node` answers at once. Returns its index.
    fn call(&mut self, time_ms: u64, node: &str, mut request: Value, mut response: Value) -> u64 {
        let index = 2 * self.op_count;
        self.op_count += 1;
        let f = request["type"].as_str().expect("a type").to_owned();
        request["msg_id"] = json!(self.op_count);
        response["in_reply_to"] = json!(self.op_count);
        response["type"] = json!(format!("{f}_ok"));

        let invocation = Invocation {
            index,
            time_ns: time_ms * MS,
            process: 0,
            f,
            key: request.get("key").cloned(),
            value: Value::Null,
            node: node.to_owned(),
            message: Some(self.message_count + 1),
            is_final: false,
        };
        self.events.push(Event::Invoke(invocation.clone().into()));
        self.send(time_ms, ["c1", node], &request, &[time_ms]);
        let completion = Completion {
            index: index + 1,
            time_ns: time_ms * MS,
            kind: EventKind::Ok,
            value: Value::Null,
            message: Some(self.send(time_ms, [node, "c1"], &response, &[time_ms])),
            error: None,
            commit_ts: None,
        };
        self.events.push(Event::Complete(Box::new(Operation {
            invocation,
            completion,
        })));
        index
    }

    /// Ends the run with a read that is the witness, and returns its rows.
    fn finish(mut self, time_ms: u64) -> Vec<SequenceRow> {
        let mut anomaly = Anomaly::new(AnomalyKind::LostAdd, "wrong");
        let read = self.call(time_ms, "n1", json!({"type": "read"}), json!({"value": 0}));
        anomaly.ops.push(read);
        self.condense(&focus_on(anomaly)).rows
    }

    fn condense(mut self, focus: &Focus) -> Sequence {
        self.events.sort_by_key(Event::time_ns);
        let window = Window::read(self.events.into_iter().map(Ok), focus).expect("no error");
        condense(window, focus)
    }
}

fn focus_on(anomaly: Anomaly) -> Focus {
    Focus {
        anomaly,
        subject: None,
        has_earlier: false,
        start_ns: 0,
        shows_ids: false,
        has_fault_table: false,
    }
}

fn format_rows(rows: &[SequenceRow]) -> String {
    let format = |row: &SequenceRow| {
        let time_ms = row.time / MS;
        let parts = [&row.op, &row.route(), &row.text, &row.outcome];
        format!("{time_ms} {}\n", describe::join(&parts.map(String::as_str)))
    };
    rows.iter().map(format).collect()
}

fn count(n: u64) -> Value {
    json!({"type": "count", "n": n})
}

#[test]
fn request_shares_a_row_with_its_response_and_has_no_ids() {
    let mut run = TestRun::default();
    run.call(0, "n0", json!({"type": "add", "delta": 3}), json!({}));
    run.send(1, ["n0", "n1"], &count(3), &[]);

    insta::assert_snapshot!(format_rows(&run.finish(900)), @r#"
    0 1, c1 → n0, add {"delta":3}, ok
    1 n0 → n1, count {"n":3}, dropped
    900 3, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn overtaken_message_gets_a_row_for_its_arrival() {
    let mut run = TestRun::default();
    run.send(10, ["n0", "n1"], &count(1), &[400]);
    run.send(20, ["n0", "n1"], &count(2), &[21]);

    insta::assert_snapshot!(format_rows(&run.finish(900)), @r#"
    10 n0 → n1, count {"n":1}, delayed until 0.400 s
    20 n0 → n1, count {"n":2}
    400 n0 → n1, count {"n":1}, arrives
    900 1, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn repeated_messages_and_copies_are_folded() {
    let mut run = TestRun::default();
    for time_ms in (0..800).step_by(100) {
        run.send(time_ms, ["n0", "n1"], &count(1), &[time_ms + 1]);
        run.send(time_ms, ["n0", "n2"], &count(1), &[time_ms + 1]);
    }

    insta::assert_snapshot!(format_rows(&run.finish(900)), @r#"
    0 n0 → n1, n2, count {"n":1} (8× until 0.700 s)
    900 1, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn numbered_heartbeats_keep_their_first_and_last() {
    let mut run = TestRun::default();
    for number in 0..80 {
        run.send(
            number * 10,
            ["n0", "n1"],
            &count(number),
            &[number * 10 + 1],
        );
    }

    insta::assert_snapshot!(format_rows(&run.finish(900)), @r#"
    0 n0 → n1, count {"n":0}
    790 n0 → n1, count {"n":79} (after 78 of this type)
    900 1, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn drop_that_follows_a_witness_is_not_folded() {
    let mut run = TestRun::default();
    let mut anomaly = Anomaly::new(AnomalyKind::LostAdd, "wrong");
    let add = run.call(4000, "n0", json!({"type": "add"}), json!({}));
    for number in 0..80 {
        run.send(number * 100, ["n0", "n1"], &count(number), &[]);
    }
    let read = run.call(9000, "n1", json!({"type": "read"}), json!({"value": 0}));
    anomaly.ops.extend([add, read]);

    insta::assert_snapshot!(format_rows(&run.condense(&focus_on(anomaly)).rows), @r#"
    0 n0 → n1, count {"n":0}, dropped
    4000 1, c1 → n0, add, ok
    4000 n0 → n1, count {"n":40}, dropped
    7900 n0 → n1, count {"n":79} (after 77 of this type), dropped
    9000 3, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn connection_that_breaks_later_is_shown_at_its_end() {
    let mut run = TestRun::default();
    run.send(10, ["n0", "n1"], &json!({"type": "connection"}), &[]);
    if let Some(Event::Message(end)) = run.events.last_mut() {
        end.time_ns = 500 * MS;
        end.note = Some(MessageNote::Closed {
            reason: Some(DropReason::LinkCut),
            bytes: [20, 4],
        });
    }

    insta::assert_snapshot!(format_rows(&run.finish(900)), @r#"
    500 n0 → n1, established connection, the link is cut
    900 1, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn message_that_races_an_operation_gets_a_row_for_its_arrival() {
    let mut run = TestRun::default();
    run.send(504, ["n1", "n0"], &json!({"type": "got"}), &[511]);
    run.call(510, "n0", json!({"type": "add"}), json!({}));

    insta::assert_snapshot!(format_rows(&run.finish(900)), @r#"
    504 n1 → n0, got
    510 1, c1 → n0, add, ok
    511 n1 → n0, got, arrives
    900 3, c1 → n1, read, {"value":0}
    "#);
}

#[test]
fn message_that_another_sender_overtakes_has_its_arrival() {
    let mut run = TestRun::default();
    run.send(10, ["n0", "n1"], &count(1), &[13]);
    run.send(11, ["n2", "n1"], &count(2), &[12]);

    assert_eq!(run.finish(900)[0].outcome, "arrives at 0.013 s");
}

#[test]
fn long_run_has_only_the_entries_of_the_failing_key() {
    let mut run = TestRun::default();
    run.call(0, "n0", json!({"type": "put", "key": "x"}), json!({}));
    for time_ms in 40..70 {
        run.call(time_ms, "n0", json!({"type": "put", "key": "y"}), json!({}));
    }
    let map = json!({"type": "state", "map": {"x": 1, "y": 2}});
    let list = json!({"type": "log", "pairs": [["y", 2], ["x", 1]]});
    run.send(20, ["n0", "n1"], &map, &[]);
    run.send(30, ["n0", "n1"], &list, &[]);
    run.send(35, ["n0", "n1"], &json!({"type": "one", "key": "y"}), &[36]);
    let mut focus = focus_on(Anomaly::new(AnomalyKind::LostAdd, "wrong"));
    let get = run.call(900, "n1", json!({"type": "get", "key": "x"}), json!({}));
    focus.anomaly.ops.push(get);
    focus.subject = Subject::new(json!("x"), true);

    let sequence = run.condense(&focus);

    assert_eq!(
        sequence.note,
        r#"Only the messages about key "x" are shown."#
    );
    insta::assert_snapshot!(format_rows(&sequence.rows), @r#"
    0 1, c1 → n0, put {"key":"x"}, ok
    20 n0 → n1, state {"map":{"x":1}}, dropped
    30 n0 → n1, log {"pairs":[["x",1]]}, dropped
    900 63, c1 → n1, get {"key":"x"}, ok
    "#);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// However long a run is, its rows have the whole witness, and nothing else of earlier rounds.
    #[test]
    fn witness_is_never_cut_off(
        op_count in 1..900u64,
        picks in prop::collection::vec(any::<prop::sample::Index>(), 1..40),
        start_ms in 0..900u64,
    ) {
        let mut run = TestRun::default();
        let call = |time_ms| run.call(time_ms, "n0", count(time_ms), json!({}));
        let indices = Vec::from_iter((0..op_count).map(call));
        let mut focus = focus_on(Anomaly::new(AnomalyKind::LostAdd, "wrong"));
        focus.anomaly.ops.extend(picks.iter().map(|pick| pick.get(&indices)));
        focus.start_ns = start_ms * MS;

        let rows = run.condense(&focus).rows;

        for index in &focus.anomaly.ops {
            let is_marked = |row: &SequenceRow| row.is_witness && row.op == (index + 1).to_string();
            prop_assert!(rows.iter().any(is_marked), "{index}: {}", format_rows(&rows));
        }
        prop_assert!(rows.iter().all(|row| row.is_witness || row.time >= focus.start_ns));
        prop_assert!(rows.len() <= picks.len() + SMALL_RUN_LINES);
    }
}

proptest! {
    /// A run that fits on a screen loses nothing to folding.
    #[test]
    fn every_message_and_drop_is_shown(
        messages in prop::collection::vec(
            (0..500u64, 0..3usize, 0..3u64, prop::option::of(1..300u64)),
            0..7,
        ),
    ) {
        const ROUTES: [[&str; 2]; 3] = [["n0", "n1"], ["n0", "n2"], ["n2", "n1"]];
        let mut run = TestRun::default();
        for &(time_ms, route, n, delay_ms) in &messages {
            let arrivals = Vec::from_iter(delay_ms.map(|delay_ms| time_ms + delay_ms));
            run.send(time_ms, ROUTES[route], &count(n), &arrivals);
        }

        let rows = run.finish(900);

        prop_assert!(rows.is_sorted_by_key(|row| row.time));
        for (time_ms, route, n, delay_ms) in messages {
            let [src, dest] = ROUTES[route];
            let is_shown = |row: &SequenceRow| {
                row.time <= time_ms * MS
                    && row.src == src
                    && row.dests.iter().any(|name| name == dest)
                    && row.text.starts_with(&format!("count {{\"n\":{n}}}"))
                    && row.is_lost == delay_ms.is_none()
            };
            prop_assert!(rows.iter().any(is_shown), "{}", format_rows(&rows));
        }
    }
}
