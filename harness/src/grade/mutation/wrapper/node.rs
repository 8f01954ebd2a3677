//! The interface of a variant's state machine, and the node that it acts on.

use protocol::Service;
use serde_json::Value;

use super::message::Message;

/// The state machine of a variant. By default, messages pass unchanged in both directions.
pub(super) trait Behavior {
    /// Handles a message from the network.
    fn on_input(&mut self, node: &mut Node, message: Message) {
        node.deliver(&message);
    }

    /// Handles a message from the program.
    fn on_output(&mut self, node: &mut Node, message: Message) {
        node.send(&message);
    }

    /// Returns the time at which `on_timer` should next be called, if any.
    fn deadline_ms(&self) -> Option<u64> {
        None
    }

    /// Handles the expiry of the deadline.
    fn on_timer(&mut self, _node: &mut Node) {}
}

/// The wrapped node's identity, clock and output buffers.
#[derive(Debug, Default)]
pub(super) struct Node {
    pub(super) id: String,
    /// The IDs of all nodes in the cluster, from `init`.
    pub(super) ids: Vec<String>,
    /// The clients that `init` lists as nodes. They are excluded from `ids`.
    pub(super) simulated_nodes: Vec<String>,
    pub(super) now_ms: u64,
    pub(super) to_program: Vec<u8>,
    pub(super) to_network: Vec<u8>,
}

impl Node {
    /// Handles a line from the network. A line that is not a message passes unchanged.
    pub(super) fn on_input(&mut self, behavior: &mut dyn Behavior, line: &[u8]) {
        let Some(message) = Message::parse(line) else {
            push_line(&mut self.to_program, line);
            return;
        };

        if message.kind() == "init" {
            let body = message.body();
            self.id = body["node_id"].as_str().unwrap_or_default().to_owned();
            self.ids = to_strings(&body["node_ids"]).unwrap_or_default();
            self.ids.retain(|id| !self.simulated_nodes.contains(id));
        }
        behavior.on_input(self, message);
    }

    /// Handles a line from the program. A line that is not a message passes unchanged.
    pub(super) fn on_output(&mut self, behavior: &mut dyn Behavior, line: &[u8]) {
        match Message::parse(line) {
            Some(message) => behavior.on_output(self, message),
            None => push_line(&mut self.to_network, line),
        }
    }

    /// Passes a message to the program.
    pub(super) fn deliver(&mut self, message: &Message) {
        push_line(&mut self.to_program, message.line());
    }

    /// Passes a message to the network.
    pub(super) fn send(&mut self, message: &Message) {
        push_line(&mut self.to_network, message.line());
    }

    /// Returns true if `address` is another node of the cluster.
    pub(super) fn is_peer(&self, address: &str) -> bool {
        address != self.id && self.ids.iter().any(|id| id == address)
    }

    /// Returns true if `address` is a workload client. This excludes `c0`, which only sends `init`
    /// and setup requests.
    pub(super) fn is_client(&self, address: &str) -> bool {
        address != "c0"
            && Service::from_address(address).is_none()
            && self.ids.iter().all(|id| id != address)
    }
}

/// Converts an array of strings. Returns `None` for any other value.
fn to_strings(value: &Value) -> Option<Vec<String>> {
    let mut strings = Vec::new();
    for element in value.as_array()? {
        strings.push(element.as_str()?.to_owned());
    }
    Some(strings)
}

fn push_line(buffer: &mut Vec<u8>, line: &[u8]) {
    buffer.extend_from_slice(line);
    buffer.push(b'\n');
}
