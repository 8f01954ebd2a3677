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

fn monitor(name: &str) -> SideChannelMonitor {
    let workload = workload_by_name(name).unwrap();
    SideChannelMonitor::new(workload, &NODES.map(String::from)).unwrap()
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
        self.on_message(&MessageEvent {
            time_ns: 0,
            id: id as u64,
            kind: step,
            src: "n0".into(),
            dest: dest.into(),
            is_internal: true,
            body: Arc::from(RawValue::NULL.to_owned()),
            note: Some(MessageNote::WrittenBy(format!("n{writer}").into())),
        });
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

// The actions of a random step. Any other step sends a message.
const ADD: i32 = 0;
const DELIVER: i32 = 1;
const DROP: i32 = 2;

proptest! {
    #[test]
    fn flags_exactly_the_causally_unreachable_values(
        steps in prop::collection::vec((0..4, 0..3usize, 0..9usize), 0..60),
    ) {
        let mut monitor = monitor("g-set");
        let mut known_values: [BTreeSet<usize>; 3] = Default::default();
        // The receiver of each message, and the values that it carries.
        let mut messages: Vec<(usize, BTreeSet<usize>)> = Vec::new();

        // Depending on the action, `choice` selects a value, a message or a receiver.
        for (action, node, choice) in steps {
            match (action, messages.get(choice)) {
                (ADD, _) => {
                    monitor.on_invoke(&invocation("add", node, json!(choice)));
                    known_values[node].insert(choice);
                }
                (DELIVER, Some((to, values))) => {
                    monitor.feed_message(MessageEventKind::Deliver, choice, 0, NODES[*to]);
                    known_values[*to].extend(values);
                }
                (DROP, Some((to, _))) => {
                    monitor.feed_message(MessageEventKind::Drop, choice, 0, NODES[*to]);
                }
                _ => {
                    let to = choice % NODES.len();
                    monitor.feed_message(MessageEventKind::Send, messages.len(), node, NODES[to]);
                    messages.push((to, known_values[node].clone()));
                }
            }

            for value in known_values.iter().flatten() {
                let is_flagged = monitor.flags_response("read", node, json!([value]));
                prop_assert_eq!(is_flagged, !known_values[node].contains(value));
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

    for sum in -9..9 {
        let is_flagged = monitor.flags_response("read", 0, json!(sum));
        assert_eq!(is_flagged, [-3, -2, 3, 4].contains(&sum), "{sum}");
    }

    let outcome = monitor.finish();
    assert_eq!(outcome.result.verdict(), Verdict::Invalid);
    assert!(!outcome.is_certain);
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
        assert!(monitor.flags_response(f, 0, returned), "{workload}");
        assert!(monitor.is_violated(), "{workload}");
    }
}

#[test]
fn thin_air_read_makes_result_uncertain() {
    let mut monitor = monitor("g-set");
    monitor.on_invoke(&invocation("add", 1, json!(4711)));
    assert!(monitor.flags_response("read", 0, json!([4710, 4711])));
    assert!(!monitor.is_violated());
}

/// Sends and delivers a message about `key`.
fn transmit(monitor: &mut SideChannelMonitor, id: u64, src: &str, dest: &str, key: &str) {
    let body = serde_json::value::to_raw_value(&json!({ "key": key })).unwrap();
    for kind in [MessageEventKind::Send, MessageEventKind::Deliver] {
        monitor.on_message(&MessageEvent {
            time_ns: 0,
            id,
            kind,
            src: src.into(),
            dest: dest.into(),
            is_internal: true,
            body: Arc::from(body.clone()),
            note: None,
        });
    }
}

#[test]
fn service_propagates_knowledge_per_key() {
    for service in Service::ALL {
        let mut monitor = monitor("g-set");
        monitor.on_invoke(&invocation("add", 1, json!(4711)));

        let mut id = 0;
        for (node, key, should_flag) in [
            ("n0", "x", true),
            ("n1", "x", true),
            ("n0", "y", true),
            ("n0", "x", false),
        ] {
            transmit(&mut monitor, id, node, service.name(), key);
            transmit(&mut monitor, id + 1, service.name(), node, key);
            id += 2;

            let is_flagged = monitor.flags_response("read", 0, json!([4711]));
            assert_eq!(is_flagged, should_flag, "{service:?} {node} {key}");
        }
    }
}
