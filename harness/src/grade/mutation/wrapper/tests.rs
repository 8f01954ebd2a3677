//! Unit tests for the variants' state machines. No processes are started.

use serde_json::{Value, json};
use workloads::Variant;

use super::WrapperConfig;
use super::node::{Behavior, Node};

/// A variant on one of the nodes n0 and n1, after `init`.
struct Wrapper {
    behavior: Box<dyn Behavior>,
    node: Node,
}

fn drain_messages(buffer: &mut Vec<u8>) -> Vec<Value> {
    let bytes = std::mem::take(buffer);
    bytes
        .split_inclusive(|byte| *byte == b'\n')
        .map(|line| serde_json::from_slice(line).unwrap())
        .collect()
}

impl Wrapper {
    fn new(variant: Variant, id: &str) -> Self {
        let config = WrapperConfig {
            variant,
            requests: vec!["op".to_owned()],
            players: Vec::new(),
            delay_ms: 100,
        };
        let mut wrapper = Self {
            behavior: config.build_behavior().unwrap(),
            node: Node::default(),
        };
        let init = json!({"type": "init", "msg_id": 1, "node_id": id, "node_ids": ["n0", "n1"]});
        wrapper.input("c0", &init);
        wrapper
    }

    /// Feeds in a message from the network, and returns the messages that reach the program.
    fn input(&mut self, src: &str, body: &Value) -> Vec<Value> {
        let line = json!({"src": src, "dest": self.node.id, "body": body}).to_string();
        self.node.on_input(self.behavior.as_mut(), line.as_bytes());
        drain_messages(&mut self.node.to_program)
    }

    fn output(&mut self, dest: &str, body: &Value) {
        let line = json!({"src": self.node.id, "dest": dest, "body": body}).to_string();
        self.node.on_output(self.behavior.as_mut(), line.as_bytes());
    }

    /// Advances the clock, and returns the messages sent since the last call.
    fn advance_to(&mut self, now_ms: u64) -> Vec<Value> {
        self.node.now_ms = now_ms;
        self.behavior.on_timer(&mut self.node);
        drain_messages(&mut self.node.to_network)
    }
}

/// Sends requests 1 to 7 to a program that counts them, and returns a field of each response.
fn response_fields(variant: Variant, key: impl Fn(u64) -> u64, field: &str) -> Value {
    let mut wrapper = Wrapper::new(variant, "n0");
    let mut count = 0;
    let mut fields = Vec::new();
    for id in 1..=7 {
        let request = json!({"type": "op", "msg_id": id, "key": key(id)});
        let deliveries = wrapper.input("c1", &request);
        if !deliveries.is_empty() {
            count += 1;
            let body = json!({"type": "op_ok", "in_reply_to": id, "key": key(id), "n": count});
            wrapper.output("c1", &body);
        }

        let [response] = wrapper.advance_to(0).try_into().unwrap();
        assert_eq!(response["body"]["in_reply_to"], id);
        fields.push(response["body"][field].clone());
    }
    fields.into()
}

#[test]
fn request_variants_start_after_warm_up() {
    let codes = response_fields(Variant::RefuseRequests, |_| 0, "code");
    assert_eq!(codes, json!([null, null, 11, 11, 11, null, 11]));
    let counts = response_fields(Variant::DropUpdates, |id| id, "n");
    assert_eq!(counts, json!([1, 2, 2, 3, 4, 4, 5]));
    let keys = response_fields(Variant::DropUpdates, |id| id, "key");
    assert_eq!(keys, json!([1, 2, 3, 4, 5, 6, 7]));
    let counts = response_fields(Variant::StaleReads, |id| id % 3, "n");
    assert_eq!(counts, json!([1, 2, 3, 1, 2, 3, 1]));
}

#[test]
fn traffic_variants_change_only_their_destinations() {
    // The destinations of the messages that are sent at 60, 100 and 160 ms.
    let table = [
        (Variant::DropPeerMessages, ["c1 lin-kv", "", ""]),
        (
            Variant::DuplicatePeerMessages,
            ["n0 n0 n0 n0 c1 lin-kv", "", ""],
        ),
        (Variant::SlowPeerMessages, ["c1 lin-kv", "n0", "n0"]),
        (Variant::BatchPeerMessages, ["c1 lin-kv", "n0 n0", ""]),
        (Variant::SlowResponses, ["n0 n0 lin-kv", "", "c1"]),
    ];
    for (variant, expected) in table {
        let mut wrapper = Wrapper::new(variant, "n1");
        wrapper.output("n0", &json!({}));
        wrapper.node.now_ms = 60;
        for dest in ["n0", "c1", "lin-kv"] {
            wrapper.output(dest, &json!({}));
        }

        for (now_ms, expected_dests) in [60, 100, 160].into_iter().zip(expected) {
            let messages = wrapper.advance_to(now_ms);
            let dests: Vec<&str> = messages
                .iter()
                .map(|message| message["dest"].as_str().unwrap())
                .collect();
            assert_eq!(
                dests.join(" "),
                expected_dests,
                "{variant:?} at {now_ms} ms"
            );
        }
    }
}

#[test]
fn extra_field_is_stripped_before_delivery() {
    let mut wrapper = Wrapper::new(Variant::ExtraFields, "n0");
    let body = json!({"a": 1});
    wrapper.output("n1", &body);
    let sent = wrapper.advance_to(0)[0]["body"].clone();
    assert_ne!(sent, body);
    assert_eq!(wrapper.input("n1", &sent)[0]["body"], body);
}

#[test]
fn duplicate_forward_is_handled_once() {
    let mut primary = Wrapper::new(Variant::SingleNode, "n0");
    let mut other = Wrapper::new(Variant::SingleNode, "n1");

    let request = json!({"type": "op", "msg_id": 5});
    assert!(other.input("c2", &request).is_empty());
    let forward = other.advance_to(0)[0]["body"].clone();
    assert_eq!(primary.input("n1", &forward)[0]["body"], request);
    assert!(primary.input("n1", &forward).is_empty());

    let response = json!({"type": "op_ok", "in_reply_to": 5});
    primary.output("c2", &response);
    let forward = primary.advance_to(0)[0]["body"].clone();
    other.input("n0", &forward);
    other.input("n0", &forward);
    let expected = json!({"src": "n1", "dest": "c2", "body": response});
    assert_eq!(other.advance_to(0), [expected]);
}
