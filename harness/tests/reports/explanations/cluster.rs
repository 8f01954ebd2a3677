//! Simulated nodes that record the ground truth: the updates that each message carries, and the
//! updates that each node applies. The code that explains failures has no access to this, and sees
//! only the events of the run.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use engine::plan::Plan;
use engine::{Engine, HostLimits, Input, Output};
use serde_json::{Value, json};
use workloads::checks::RunReport;
use workloads::event::MessageEventKind;
use workloads::{Event, resolve_scenario};

const TIMER_INTERVAL_NS: u64 = 250_000_000;

/// An add that a client requested.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Update {
    /// The message ID of the client's request.
    pub(super) request: u64,
    /// The delta or the element.
    pub(super) value: i64,
}

/// A line that a node has written, and that the engine has yet to read.
struct PendingLine {
    sender: usize,
    text: String,
    /// The updates that the line carries.
    updates: Vec<Update>,
}

/// A replication strategy. None of them fully tolerates message loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Replication {
    /// Sends each add to every peer once, and does not deduplicate received updates.
    Once,
    /// Sends all adds since the last timer tick in one message.
    Batch,
    /// Sends all of its own adds after each add.
    OwnState,
    /// Sends all adds that it knows after each add.
    FullState,
    /// Forwards each new add to its neighbors in a line topology.
    Relay,
    /// Sends each add a second time, unless it was acknowledged.
    RetryOnce,
    /// Like `Once`, but ignores every fifth message, so that network drops do not explain all lost
    /// updates.
    Careless,
}

/// The behavior of the simulated nodes.
#[derive(Debug, Clone, Copy)]
pub(super) struct NodeBehavior {
    pub(super) replication: Replication,
    /// Whether payloads are encoded as strings, so that the added values cannot be recognized in
    /// message bodies.
    pub(super) is_opaque: bool,
    /// Whether nodes also send heartbeats and acknowledgments.
    pub(super) is_chatty: bool,
}

#[derive(Default)]
struct Node {
    applied: Vec<Update>,
    own: Vec<Update>,
    unsent: Vec<Update>,
    /// The (peer, update) pairs that await an acknowledgment.
    unacknowledged: BTreeSet<(usize, Update)>,
    received: u64,
    is_up: bool,
}

/// A cluster of simulated nodes that runs in process against the engine.
pub(super) struct SimulatedCluster<'a> {
    plan: &'a Plan,
    behavior: NodeBehavior,
    nodes: Vec<Node>,
    lines: VecDeque<PendingLine>,
    /// The updates that each message between nodes carries, by message ID.
    pub(super) updates_by_message: BTreeMap<u64, Vec<Update>>,
    next_msg_id: u64,
}

impl<'a> SimulatedCluster<'a> {
    /// Creates one node for each node ID in `plan`.
    pub(super) fn new(plan: &'a Plan, behavior: NodeBehavior) -> Self {
        Self {
            plan,
            behavior,
            nodes: plan.layout.ids.iter().map(|_| Node::default()).collect(),
            lines: VecDeque::new(),
            updates_by_message: BTreeMap::new(),
            next_msg_id: 0,
        }
    }

    /// Returns how many times `node` has applied the update of the client request whose message ID
    /// is `request`.
    pub(super) fn apply_count(&self, node: &str, request: u64) -> usize {
        let index = self.node_index(node).expect("a node");
        self.nodes[index]
            .applied
            .iter()
            .filter(|update| update.request == request)
            .count()
    }

    /// Returns the index of the node with this ID, or `None` for a client.
    fn node_index(&self, id: &str) -> Option<usize> {
        self.plan
            .layout
            .ids
            .iter()
            .position(|node_id| node_id == id)
    }

    /// Runs the plan to completion, passes each event to `sink`, and returns the report.
    pub(super) fn run(&mut self, sink: &mut dyn FnMut(&Event)) -> RunReport {
        let limits = HostLimits {
            max_concurrent_starts: usize::MAX,
            language: None,
            max_lines_per_second: None,
        };
        let workload = resolve_scenario(&self.plan.options).expect("a workload");
        let mut engine = Engine::new(self.plan, workload, limits);
        let mut outputs = Vec::new();
        let mut starting_nodes = Vec::new();
        // The updates of the line that the engine read last.
        let mut carried_updates = Vec::new();
        let mut now_ns = 0;
        let mut timer_ns = TIMER_INTERVAL_NS;

        engine.start(&mut outputs);
        loop {
            for output in std::mem::take(&mut outputs) {
                match output {
                    Output::Event(event) => {
                        if let Event::Message(message) = &event
                            && message.is_internal
                            && message.kind == MessageEventKind::Send
                        {
                            self.updates_by_message
                                .insert(message.id, std::mem::take(&mut carried_updates));
                        }
                        sink(&event);
                    }
                    Output::Start(node) => starting_nodes.push(node),
                    Output::Send(node, line) => self.receive(node, &line),
                    Output::Kill(node) => self.nodes[node] = Node::default(),
                    Output::Done => return engine.finish().report,
                    _ => {}
                }
            }

            now_ns += 1000;
            if let Some(node) = starting_nodes.pop() {
                engine.step(now_ns, Input::Started(node), &mut outputs);
            } else if let Some(line) = self.lines.pop_front() {
                carried_updates = line.updates;
                let input = Input::Line(line.sender, line.text.as_bytes());
                engine.step(now_ns, input, &mut outputs);
            } else if let Some(due_ns) = engine.next_deadline_ns()
                && due_ns < timer_ns
            {
                now_ns = now_ns.max(due_ns);
                engine.step(now_ns, Input::Tick, &mut outputs);
            } else {
                now_ns = now_ns.max(timer_ns);
                timer_ns += TIMER_INTERVAL_NS;
                for node in 0..self.nodes.len() {
                    self.on_timer(node);
                }
            }
        }
    }

    fn is_counter(&self) -> bool {
        self.plan.options.workload.ends_with("counter")
    }

    fn write(&mut self, node: usize, dest: &Value, body: &Value, updates: &[Update]) {
        let line = json!({"src": self.plan.layout.ids[node], "dest": dest, "body": body});
        self.lines.push_back(PendingLine {
            sender: node,
            text: line.to_string(),
            updates: updates.to_vec(),
        });
    }

    fn send(&mut self, node: usize, peer: usize, updates: &[Update]) {
        let values: Vec<i64> = updates.iter().map(|update| update.value).collect();
        let payload = if self.behavior.is_opaque {
            json!(format!("{values:x?}"))
        } else if self.is_counter() {
            json!(values.iter().sum::<i64>())
        } else {
            json!(values)
        };

        self.next_msg_id += 1;
        let mut body =
            json!({"type": "news", "data": payload, "hops": 0, "msg_id": self.next_msg_id});
        if self.behavior.replication == Replication::RetryOnce {
            body["update"] = json!(updates[0].request);
        }
        self.write(node, &json!(self.plan.layout.ids[peer]), &body, updates);
    }

    fn peers(&self, node: usize) -> Vec<usize> {
        let is_peer = |peer: &usize| match self.behavior.replication {
            Replication::Relay => peer.abs_diff(node) == 1,
            _ => *peer != node,
        };
        (0..self.nodes.len()).filter(is_peer).collect()
    }

    fn receive(&mut self, node: usize, line: &[u8]) {
        let message: Value = serde_json::from_slice(line).expect("JSON");
        let id = message["id"].as_u64().expect("an id");
        let body = &message["body"];
        let kind = body["type"].as_str().expect("a type");
        let from = self.node_index(message["src"].as_str().expect("a sender"));

        let mut response = json!({"type": format!("{kind}_ok"), "in_reply_to": body["msg_id"]});
        let values = self.nodes[node].applied.iter().map(|update| update.value);
        match (kind, from) {
            ("init", _) => self.nodes[node].is_up = true,
            ("add" | "broadcast", _) => {
                let value = ["delta", "element", "message"]
                    .iter()
                    .find_map(|key| body[key].as_i64())
                    .expect("an integer");
                self.add(node, Update { request: id, value });
            }
            ("read", _) if self.is_counter() => response["value"] = json!(values.sum::<i64>()),
            ("read", _) => {
                response["value"] = json!(BTreeSet::from_iter(values));
                response["messages"] = response["value"].clone();
            }
            ("news", Some(from)) => {
                self.merge(node, from, &self.updates_by_message[&id].clone());
                response["update"] = body["update"].clone();
                if !self.behavior.is_chatty && self.behavior.replication != Replication::RetryOnce {
                    return;
                }
            }
            (_, Some(from)) => {
                // An acknowledgment or a heartbeat, which needs no response.
                self.nodes[node]
                    .unacknowledged
                    .retain(|(peer, update)| *peer != from || body["update"] != update.request);
                return;
            }
            _ => {}
        }
        self.write(node, &message["src"], &response, &[]);
    }

    fn add(&mut self, node: usize, update: Update) {
        let state = &mut self.nodes[node];
        state.applied.push(update);
        state.own.push(update);

        let payload = match self.behavior.replication {
            Replication::Batch => {
                state.unsent.push(update);
                return;
            }
            Replication::OwnState => state.own.clone(),
            Replication::FullState => state.applied.clone(),
            _ => vec![update],
        };
        for peer in self.peers(node) {
            self.send(node, peer, &payload);
            if self.behavior.replication == Replication::RetryOnce {
                self.nodes[node].unacknowledged.insert((peer, update));
            }
        }
    }

    fn merge(&mut self, node: usize, from: usize, updates: &[Update]) {
        let replication = self.behavior.replication;
        self.nodes[node].received += 1;
        if replication == Replication::Careless && self.nodes[node].received.is_multiple_of(5) {
            return;
        }

        let applies_duplicates = matches!(
            replication,
            Replication::Once | Replication::Batch | Replication::Careless
        );
        for update in updates {
            if !applies_duplicates && self.nodes[node].applied.contains(update) {
                continue;
            }
            self.nodes[node].applied.push(*update);
            for peer in self.peers(node) {
                if replication == Replication::Relay && peer != from {
                    self.send(node, peer, &[*update]);
                }
            }
        }
    }

    fn on_timer(&mut self, node: usize) {
        let unsent = std::mem::take(&mut self.nodes[node].unsent);
        for peer in self.peers(node) {
            if self.behavior.is_chatty && self.nodes[node].is_up {
                self.next_msg_id += 1;
                let ping = json!({"type": "ping", "seq": self.next_msg_id});
                self.write(node, &json!(self.plan.layout.ids[peer]), &ping, &[]);
            }
            if !unsent.is_empty() {
                self.send(node, peer, &unsent);
            }
        }

        for (peer, update) in std::mem::take(&mut self.nodes[node].unacknowledged) {
            self.send(node, peer, &[update]);
        }
    }
}
