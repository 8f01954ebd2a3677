//! The monitor against an oracle in which every message carries all that its writer has heard.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::run::Completion;
use checker::{EventKind, Verdict};
use proptest::prelude::*;
use protocol::RawValue;
use serde_json::{Value, json};

use super::*;
use crate::event::WRITTEN_BY;
use crate::workload_by_name;

const NODES: [&str; 3] = ["n0", "n1", "n2"];

fn monitor(workload: &str) -> SideChannel {
    SideChannel::new(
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

impl SideChannel {
    /// Every message is in the name of n0.
    fn message(&mut self, step: MessageStep, id: usize, writer: usize, dest: &str) {
        self.on_event(&Event::Message(MessageEvent {
            time_ns: 0,
            id: id as u64,
            step,
            src: "n0".into(),
            dest: dest.into(),
            between_nodes: true,
            body: Arc::from(RawValue::NULL.to_owned()),
            why: Some(format!("{WRITTEN_BY}n{writer}").into()),
        }));
    }

    /// Whether an answer with this value is found impossible.
    fn objects(&mut self, f: &str, writer: usize, value: Value) -> bool {
        let before = self.found.count();
        self.message(MessageStep::Send, 999, writer, "c1");
        let completion = Completion {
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
        self.found.count() > before
    }
}

proptest! {
    #[test]
    fn exactly_what_no_message_can_have_brought_is_found(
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
                    monitor.message(MessageStep::Deliver, n, 0, NODES[*to]);
                    heard[*to].extend(carried);
                }
                (2, Some((to, _))) => monitor.message(MessageStep::Drop, n, 0, NODES[*to]),
                _ => {
                    monitor.message(MessageStep::Send, sent.len(), node, NODES[n % 3]);
                    sent.push((n % 3, heard[node].clone()));
                }
            }
            for value in heard.iter().flatten() {
                let is_found = monitor.objects("read", node, json!([value]));
                prop_assert_eq!(is_found, !heard[node].contains(value));
            }
        }
    }
}

#[test]
fn a_sum_lies_between_the_adds_that_can_be_known() {
    let mut monitor = monitor("pn-counter");
    for (node, delta) in [(0, 2), (0, -1), (1, 2), (1, -2)] {
        monitor.on_invoke(&invocation("add", node, json!(delta)));
    }
    let found: Vec<i32> = (-9..9)
        .filter(|sum| monitor.objects("read", 0, json!(sum)))
        .collect();
    assert_eq!(found, [-3, -2, 3, 4]);
    let outcome = monitor.finish();
    assert_eq!(
        (outcome.result.verdict, outcome.is_certain),
        (Verdict::Invalid, false)
    );
}

#[test]
fn values_are_followed_and_what_is_computed_is_not() {
    for (workload, f, computed, shown) in [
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
        assert!(!monitor.objects(f, 0, computed), "{workload}");
        assert!(
            monitor.objects(f, 0, shown) && monitor.is_violated(),
            "{workload}"
        );
    }
}

#[test]
fn a_program_that_makes_values_up_proves_nothing() {
    let mut monitor = monitor("g-set");
    monitor.on_invoke(&invocation("add", 1, json!(4711)));
    assert!(monitor.objects("read", 0, json!([4710, 4711])) && !monitor.is_violated());
}

#[test]
fn a_service_carries_knowledge_key_by_key() {
    for service in Service::ALL {
        let mut monitor = monitor("g-set");
        monitor.on_invoke(&invocation("add", 1, json!(4711)));
        let mut ids = 0..;
        let mut ask = |node: &str, key: Value| {
            let body = serde_json::value::to_raw_value(&json!({ "key": key })).unwrap();
            for (src, dest) in [(node, service.name()), (service.name(), node)] {
                let id = ids.next().unwrap();
                for step in [MessageStep::Send, MessageStep::Deliver] {
                    monitor.on_event(&Event::Message(MessageEvent {
                        time_ns: 0,
                        id,
                        step,
                        src: src.into(),
                        dest: dest.into(),
                        between_nodes: true,
                        body: Arc::from(body.clone()),
                        why: None,
                    }));
                }
            }
            monitor.objects("read", 0, json!([4711]))
        };
        let asked = [("n0", "x"), ("n1", "x"), ("n0", "y"), ("n0", "x")];
        let found = asked.map(|(node, key)| ask(node, key.into()));
        assert_eq!(found, [true, true, true, false], "{service:?}");
    }
}
