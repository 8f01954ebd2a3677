//! Tests the monitor against an oracle in which every message carries all values that its sender
//! knows.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::history::Completion;
use checker::{EventKind, Verdict};
use proptest::prelude::*;
use protocol::RawValue;
use serde_json::{Value, json};

use super::*;
use crate::event::MessageNote;
use crate::loader::registry::workload_by_name;

const NODES: [&str; 3] = ["n0", "n1", "n2"];

fn monitor(workload: &str) -> SideChannelMonitor {
    SideChannelMonitor::new(
        workload_by_name(workload).unwrap(),
        &NODES.map(String::from),
    )
    .unwrap()
}

fn invocation(f: &str, node: usize, value: Value) -> Invocation {
    Invocation {
        index: 0,
        time_ns: 0,
        process: 0,
        f: f.to_owned(),
        key: None,
        value,
        node: NODES[node].to_owned(),
        message: None,
        is_final: false,
    }
}

impl SideChannelMonitor {
    /// Feeds a message event to the monitor. Its `src` is always n0, whichever node wrote it.
    fn feed_message(&mut self, step: MessageEventKind, id: usize, writer: usize, dest: &str) {
        self.on_event(&Event::Message(MessageEvent {
            time_ns: 0,
            id: id as u64,
            kind: step,
            src: "n0".into(),
            dest: dest.into(),
            is_internal: true,
            body: Arc::from(RawValue::NULL.to_owned()),
            note: Some(MessageNote::WrittenBy(format!("n{writer}").into())),
        }));
    }

    /// Feeds a response with this value to the monitor, and returns whether it reports an anomaly.
    fn flags_response(&mut self, f: &str, writer: usize, value: Value) -> bool {
        let before = self.anomalies.count();
        self.feed_message(MessageEventKind::Send, 999, writer, "c1");
        let completion = Completion {
            commit_ts: None,
            index: 1,
            time_ns: 0,
            kind: EventKind::Ok,
            value,
            message: Some(999),
            error: None,
        };
        self.on_complete(&Operation {
            invocation: invocation(f, 0, Value::Null),
            completion,
        });
        self.anomalies.count() > before
    }
}

proptest! {
    #[test]
    fn flags_exactly_the_causally_unreachable_values(
        steps in prop::collection::vec((0..4, 0..3usize, 0..9usize), 0..60),
    ) {
        let mut monitor = monitor("g-set");
        let mut heard: [BTreeSet<usize>; 3] = Default::default();
        let mut sent: Vec<(usize, BTreeSet<usize>)> = Vec::new();
        for (kind, node, n) in steps {
            match (kind, sent.get(n)) {
                (0, _) => {
                    monitor.on_invoke(&invocation("add", node, json!(n)));
                    heard[node].insert(n);
                }
                (1, Some((to, carried))) => {
                    monitor.feed_message(MessageEventKind::Deliver, n, 0, NODES[*to]);
                    heard[*to].extend(carried);
                }
                (2, Some((to, _))) =>
                    monitor.feed_message(MessageEventKind::Drop, n, 0, NODES[*to]),
                _ => {
                    monitor.feed_message(MessageEventKind::Send, sent.len(), node, NODES[n % 3]);
                    sent.push((n % 3, heard[node].clone()));
                }
            }
            for value in heard.iter().flatten() {
                let is_found = monitor.flags_response("read", node, json!([value]));
                prop_assert_eq!(is_found, !heard[node].contains(value));
            }
        }
    }
}

#[test]
fn counter_read_is_bounded_by_known_adds() {
    let mut monitor = monitor("pn-counter");
    for (node, delta) in [(0, 2), (0, -1), (1, 2), (1, -2)] {
        monitor.on_invoke(&invocation("add", node, json!(delta)));
    }
    let found: Vec<i32> = (-9..9)
        .filter(|sum| monitor.flags_response("read", 0, json!(sum)))
        .collect();
    assert_eq!(found, [-3, -2, 3, 4]);
    let outcome = monitor.finish();
    assert_eq!(
        (outcome.result.verdict, outcome.is_certain),
        (Verdict::Invalid, false)
    );
}

#[test]
fn tracks_client_values_but_not_computed_ones() {
    for (workload, f, computed, returned) in [
        (
            "lww-kv",
            "kv_read",
            json!({"ts": 4711}),
            json!({"value": "4711"}),
        ),
        (
            "vector-kv",
            "kv_get",
            json!([{"clock": [4711]}]),
            json!([{"value": 4711}]),
        ),
        (
            "anti-entropy",
            "digest_sync",
            json!({"transferred": 4711}),
            json!({"local_messages": [4711]}),
        ),
        ("lin-kv", "read", Value::Null, json!(4711)),
        (
            "kafka",
            "poll",
            json!({"k": [[4711, null]]}),
            json!({"k": [[0, 4711]]}),
        ),
        (
            "txn-list-append",
            "txn",
            json!([["r", 4711, null]]),
            json!([["r", 1, [4711]]]),
        ),
    ] {
        let mut monitor = monitor(workload);
        monitor.on_invoke(&invocation("write", 1, json!(4711)));
        assert!(!monitor.flags_response(f, 0, computed), "{workload}");
        assert!(
            monitor.flags_response(f, 0, returned) && monitor.is_violated(),
            "{workload}"
        );
    }
}

#[test]
fn thin_air_read_makes_result_uncertain() {
    let mut monitor = monitor("g-set");
    monitor.on_invoke(&invocation("add", 1, json!(4711)));
    assert!(monitor.flags_response("read", 0, json!([4710, 4711])) && !monitor.is_violated());
}

#[test]
fn service_propagates_knowledge_per_key() {
    for service in Service::ALL {
        let mut monitor = monitor("g-set");
        monitor.on_invoke(&invocation("add", 1, json!(4711)));
        let mut ids = 0..;
        let mut request = |node: &str, key: Value| {
            let body = serde_json::value::to_raw_value(&json!({ "key": key })).unwrap();
            for (src, dest) in [(node, service.name()), (service.name(), node)] {
                let id = ids.next().unwrap();
                for step in [MessageEventKind::Send, MessageEventKind::Deliver] {
                    monitor.on_event(&Event::Message(MessageEvent {
                        time_ns: 0,
                        id,
                        kind: step,
                        src: src.into(),
                        dest: dest.into(),
                        is_internal: true,
                        body: Arc::from(body.clone()),
                        note: None,
                    }));
                }
            }
            monitor.flags_response("read", 0, json!([4711]))
        };
        let requests = [("n0", "x"), ("n1", "x"), ("n0", "y"), ("n0", "x")];
        let found = requests.map(|(node, key)| request(node, key.into()));
        assert_eq!(found, [true, true, true, false], "{service:?}");
    }
}
