//! Variants with a single copy of the state, on the first node (the primary).
//!
//! Every program is initialized as a single-node cluster. The other nodes forward client requests
//! to the primary, over the network or through the `lin-kv` service. The primary detects
//! duplicate requests in memory, so it may execute one again after a restart. Without restarts,
//! the only defect of these variants is that they are not distributed.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Service;
use serde_json::{Value, json};

use super::message::Message;
use super::node::{Behavior, Node};

/// Interval between polls of the `lin-kv` service.
const POLL_INTERVAL_MS: u64 = 100;

fn primary(node: &Node) -> &str {
    node.ids.first().unwrap_or(&node.id)
}

/// Returns true for a client request that this node must pass to the primary.
fn is_for_primary(node: &Node, message: &Message) -> bool {
    primary(node) != node.id && node.is_client(message.src()) && message.kind() != "init"
}

/// Delivers a message to the program. An `init` message is rewritten to list only this node.
fn deliver_without_peers(node: &mut Node, mut message: Message) {
    if message.kind() == "init" {
        message = message.with_field("node_ids", json!([node.id]));
    }
    node.deliver(&message);
}

/// The primary's record of the last request that was forwarded for each client.
#[derive(Default)]
struct Sessions {
    by_client: BTreeMap<String, Session>,
}

struct Session {
    /// The node that the client is connected to.
    origin: String,
    msg_id: Option<u64>,
}

impl Sessions {
    /// Delivers a forwarded request, unless it is a duplicate or outdated.
    fn execute(&mut self, node: &mut Node, origin: &str, client: &str, body: &Value) {
        let msg_id = body["msg_id"].as_u64();
        let is_new = self
            .by_client
            .get(client)
            .is_none_or(|last| last.msg_id < msg_id);
        if is_new {
            let origin = origin.to_owned();
            self.by_client
                .insert(client.to_owned(), Session { origin, msg_id });
            node.deliver(&Message::new(client, &node.id, body));
        }
    }

    /// Routes a message from the program. For a response to a forwarded request, returns the node
    /// that forwarded it. Any other message is sent directly, or dropped if it is addressed to a
    /// peer.
    fn route(&self, node: &mut Node, message: &Message) -> Option<&str> {
        let reply_to = message.body()["in_reply_to"].as_u64();
        if let Some(session) = self.by_client.get(message.dest())
            && session.msg_id >= reply_to
        {
            return Some(&session.origin);
        }

        if !node.is_peer(message.dest()) {
            node.send(message);
        }
        None
    }
}

/// A variant that forwards requests to the primary over the network and relays the responses,
/// without retries.
#[derive(Default)]
pub(super) struct SingleNode {
    sessions: Sessions,
    /// The `msg_id` of each client's pending request at this node.
    pending: BTreeMap<String, Value>,
}

impl Behavior for SingleNode {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        let src = message.src();
        let body = message.body();
        if is_for_primary(node, &message) {
            self.pending.insert(src.to_owned(), body["msg_id"].clone());
            let forward = json!({"type": "forward", "client": src, "body": body});
            node.send(&Message::new(&node.id, primary(node), &forward));
            return;
        }
        if !node.is_peer(src) {
            deliver_without_peers(node, message);
            return;
        }

        // A peer has forwarded a request to the primary, or the primary has returned a response.
        let client = body["client"].as_str().unwrap_or_default();
        let inner = &body["body"];
        if primary(node) == node.id {
            self.sessions.execute(node, src, client, inner);
        } else if self.pending.get(client) == Some(&inner["in_reply_to"]) {
            self.pending.remove(client);
            node.send(&Message::new(&node.id, client, inner));
        }
    }

    fn on_output(&mut self, node: &mut Node, message: Message) {
        if let Some(origin) = self.sessions.route(node, &message) {
            let body = json!({"type": "forward", "client": message.dest(), "body": message.body()});
            node.send(&Message::new(&node.id, origin, &body));
        }
    }
}

/// A variant that exchanges requests and responses with the primary through `lin-kv`, which
/// partitions do not affect.
///
/// For each peer, a node writes a map from client to message body under the key `WRITER>READER`,
/// and polls the key for the opposite direction.
#[derive(Default)]
pub(super) struct LinKvRelay {
    sessions: Sessions,
    /// The message bodies to publish, by receiving node and then by client. They are pending
    /// requests on a non-primary node, and the latest responses on the primary.
    outboxes: BTreeMap<String, BTreeMap<String, Value>>,
    /// The receiving nodes whose outbox has changed and must be written at the next poll.
    changed: BTreeSet<String>,
    next_poll_ms: Option<u64>,
}

impl LinKvRelay {
    /// The `msg_id` of the wrapper's own service requests. The value is large so that it does not
    /// collide with the program's ids.
    const MSG_ID: u64 = 1 << 52;

    fn call_service(node: &mut Node, mut body: Value) {
        body["msg_id"] = Self::MSG_ID.into();
        node.send(&Message::new(&node.id, Service::LinKv.name(), &body));
    }

    fn publish(&self, node: &mut Node, reader: &str) {
        let value = json!({"writer": node.id, "bodies": self.outboxes.get(reader)});
        let key = format!("{}>{reader}", node.id);
        Self::call_service(node, json!({"type": "write", "key": key, "value": value}));
    }

    fn push(&mut self, reader: &str, client: &str, body: &Value) {
        let outbox = self.outboxes.entry(reader.to_owned()).or_default();
        outbox.insert(client.to_owned(), body.clone());
        self.changed.insert(reader.to_owned());
    }

    fn on_poll_response(&mut self, node: &mut Node, value: &Value) {
        let writer = value["writer"].as_str().unwrap_or_default();
        let Some(bodies) = value["bodies"].as_object() else {
            return;
        };

        for (client, body) in bodies {
            let is_answered = |request: &Value| request["msg_id"] == body["in_reply_to"];
            if primary(node) == node.id {
                self.sessions.execute(node, writer, client, body);
            } else if let Some(outbox) = self.outboxes.get_mut(writer)
                && outbox.get(client).is_some_and(is_answered)
            {
                outbox.remove(client);
                self.changed.insert(writer.to_owned());
                node.send(&Message::new(&node.id, client, body));
            }
        }
    }
}

impl Behavior for LinKvRelay {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        self.next_poll_ms
            .get_or_insert(node.now_ms + POLL_INTERVAL_MS);
        if is_for_primary(node, &message) {
            self.push(primary(node), message.src(), message.body());
        } else if message.body()["in_reply_to"] == Self::MSG_ID {
            self.on_poll_response(node, &message.body()["value"]);
        } else {
            deliver_without_peers(node, message);
        }
    }

    fn on_output(&mut self, node: &mut Node, message: Message) {
        if let Some(origin) = self.sessions.route(node, &message).map(str::to_owned) {
            self.push(&origin, message.dest(), message.body());
        }
    }

    fn deadline_ms(&self) -> Option<u64> {
        self.next_poll_ms
    }

    fn on_timer(&mut self, node: &mut Node) {
        self.next_poll_ms = Some(node.now_ms + POLL_INTERVAL_MS);
        for reader in std::mem::take(&mut self.changed) {
            self.publish(node, &reader);
        }

        let is_primary = primary(node) == node.id;
        for peer in node.ids.clone() {
            let is_waiting = self
                .outboxes
                .get(&peer)
                .is_some_and(|outbox| !outbox.is_empty());
            if node.is_peer(&peer) && (is_primary || is_waiting) {
                let key = format!("{peer}>{}", node.id);
                Self::call_service(node, json!({"type": "read", "key": key}));
            }
        }
    }
}
