//! Simulated nodes that record the ground truth: the updates that each message carries, and the
//! updates that each node counts. The explainer sees only the events of the run.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use harness::core::{Core, HostLimits, Input, Output};
use harness::plan::Plan;
use serde_json::{Value, json};
use workloads::event::MessageStep;
use workloads::run_checks::Judgement;
use workloads::{Event, workload_of};

const TIMER_NS: u64 = 250_000_000;

/// An update: the id of its request, and its delta or element.
pub(super) type Update = (u64, i64);

/// The way in which nodes replicate. None of them survives message loss.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Design {
    /// Sends each add to every peer once, and counts whatever arrives.
    Once,
    /// Sends the adds since the last timer in one message.
    Batch,
    /// Sends all of its own adds after each add.
    OwnState,
    /// Sends all adds that it knows after each add.
    FullState,
    /// Passes each new add on to its neighbours in a line.
    Relay,
    /// Sends each add a second time, unless it was acknowledged.
    RetryOnce,
    /// Like `Once`, but ignores every fifth message, so that drops are not the whole cause.
    Careless,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Program {
    pub(super) design: Design,
    /// Whether payloads are encoded so that no value is visible.
    pub(super) is_opaque: bool,
    /// Whether nodes also send heartbeats, and acknowledge messages.
    pub(super) is_chatty: bool,
}

#[derive(Default)]
struct Node {
    counted: Vec<Update>,
    own: Vec<Update>,
    unsent: Vec<Update>,
    /// Pairs of a peer and an update.
    unacknowledged: BTreeSet<(usize, Update)>,
    received: u64,
    is_up: bool,
}

pub(super) struct Cluster<'a> {
    plan: &'a Plan,
    program: Program,
    nodes: Vec<Node>,
    /// The lines that nodes have written: the writer, the line, and the updates that it carries.
    lines: VecDeque<(usize, String, Vec<Update>)>,
    /// By message id.
    pub(super) carried: BTreeMap<u64, Vec<Update>>,
    next_msg_id: u64,
}

impl<'a> Cluster<'a> {
    pub(super) fn new(plan: &'a Plan, program: Program) -> Self {
        Self {
            plan,
            program,
            nodes: plan.node_ids.iter().map(|_| Node::default()).collect(),
            lines: VecDeque::new(),
            carried: BTreeMap::new(),
            next_msg_id: 0,
        }
    }

    /// Returns the number of times that a node counts the update of a request.
    pub(super) fn count(&self, node: &str, request: u64) -> usize {
        let node = self.plan.node_ids.iter().position(|id| id == node);
        let counted = self.nodes[node.expect("a node")].counted.iter();
        counted.filter(|update| update.0 == request).count()
    }

    pub(super) fn run(&mut self, sink: &mut dyn FnMut(&Event)) -> Judgement {
        let limits = HostLimits {
            starting_at_once: usize::MAX,
            language: None,
            lines_per_second: None,
        };
        let workload = workload_of(&self.plan.options).expect("a workload");
        let mut core = Core::new(self.plan, workload, limits);
        let (mut out, mut starting, mut carried) = (Vec::new(), Vec::new(), Vec::new());
        let (mut now_ns, mut timer_ns) = (0, TIMER_NS);
        core.begin(&mut out);
        loop {
            for output in std::mem::take(&mut out) {
                match output {
                    Output::Event(event) => {
                        if let Event::Message(message) = &event
                            && message.between_nodes
                            && message.step == MessageStep::Send
                        {
                            self.carried
                                .insert(message.id, std::mem::take(&mut carried));
                        }
                        sink(&event);
                    }
                    Output::Start(node) => starting.push(node),
                    Output::Send(node, line) => self.receive(node, &line),
                    Output::Kill(node) => self.nodes[node] = Node::default(),
                    Output::Done => return core.finish().judgement,
                    Output::Pause(_) | Output::Resume(_) | Output::Skew(..) => {}
                }
            }
            now_ns += 1000;
            if let Some(node) = starting.pop() {
                core.step(now_ns, Input::Started(node), &mut out);
            } else if let Some((node, line, updates)) = self.lines.pop_front() {
                carried = updates;
                core.step(now_ns, Input::Line(node, line.as_bytes()), &mut out);
            } else if let Some(due_ns) = core.next_deadline_ns().filter(|due| *due < timer_ns) {
                now_ns = now_ns.max(due_ns);
                core.step(now_ns, Input::Tick, &mut out);
            } else {
                (now_ns, timer_ns) = (now_ns.max(timer_ns), timer_ns + TIMER_NS);
                (0..self.nodes.len()).for_each(|node| self.on_timer(node));
            }
        }
    }

    fn is_counter(&self) -> bool {
        self.plan.options.workload.ends_with("counter")
    }

    fn write(&mut self, node: usize, dest: &Value, body: &Value, updates: &[Update]) {
        let line = json!({"src": self.plan.node_ids[node], "dest": dest, "body": body});
        self.lines
            .push_back((node, line.to_string(), updates.to_vec()));
    }

    fn send(&mut self, node: usize, peer: usize, updates: &[Update]) {
        let values: Vec<i64> = updates.iter().map(|update| update.1).collect();
        let payload = match self.program.is_opaque {
            true => json!(format!("{values:x?}")),
            false if self.is_counter() => json!(values.iter().sum::<i64>()),
            false => json!(values),
        };
        self.next_msg_id += 1;
        let mut body =
            json!({"type": "news", "data": payload, "hops": 0, "msg_id": self.next_msg_id});
        if self.program.design == Design::RetryOnce {
            body["update"] = json!(updates[0].0);
        }
        self.write(node, &json!(self.plan.node_ids[peer]), &body, updates);
    }

    fn peers(&self, node: usize) -> Vec<usize> {
        let is_peer = |peer: &usize| match self.program.design {
            Design::Relay => peer.abs_diff(node) == 1,
            _ => *peer != node,
        };
        (0..self.nodes.len()).filter(is_peer).collect()
    }

    fn receive(&mut self, node: usize, line: &[u8]) {
        let message: Value = serde_json::from_slice(line).expect("JSON");
        let (body, id) = (&message["body"], message["id"].as_u64().expect("an id"));
        let kind = body["type"].as_str().expect("a type");
        let from = self
            .plan
            .node_ids
            .iter()
            .position(|id| message["src"] == *id);
        let mut response = json!({"type": format!("{kind}_ok"), "in_reply_to": body["msg_id"]});
        let values = self.nodes[node].counted.iter().map(|update| update.1);
        match (kind, from) {
            ("init", _) => self.nodes[node].is_up = true,
            ("add" | "broadcast", _) => {
                let value = ["delta", "element", "message"]
                    .iter()
                    .find_map(|key| body[key].as_i64());
                self.add(node, (id, value.expect("an integer")));
            }
            ("read", _) if self.is_counter() => response["value"] = json!(values.sum::<i64>()),
            ("read", _) => {
                response["value"] = json!(BTreeSet::from_iter(values));
                response["messages"] = response["value"].clone();
            }
            ("news", Some(from)) => {
                self.merge(node, from, &self.carried[&id].clone());
                response["update"] = body["update"].clone();
                if !self.program.is_chatty && self.program.design != Design::RetryOnce {
                    return;
                }
            }
            (_, Some(from)) => {
                let is_other =
                    |sent: &(usize, Update)| sent.0 != from || body["update"] != sent.1.0;
                return self.nodes[node].unacknowledged.retain(is_other);
            }
            _ => {}
        }
        self.write(node, &message["src"], &response, &[]);
    }

    fn add(&mut self, node: usize, update: Update) {
        let state = &mut self.nodes[node];
        state.counted.push(update);
        state.own.push(update);
        let payload = match self.program.design {
            Design::Batch => return state.unsent.push(update),
            Design::OwnState => state.own.clone(),
            Design::FullState => state.counted.clone(),
            _ => vec![update],
        };
        for peer in self.peers(node) {
            self.send(node, peer, &payload);
            if self.program.design == Design::RetryOnce {
                self.nodes[node].unacknowledged.insert((peer, update));
            }
        }
    }

    fn merge(&mut self, node: usize, from: usize, updates: &[Update]) {
        let design = self.program.design;
        self.nodes[node].received += 1;
        if design == Design::Careless && self.nodes[node].received.is_multiple_of(5) {
            return;
        }
        let counts_repeats = matches!(design, Design::Once | Design::Batch | Design::Careless);
        for update in updates {
            if !counts_repeats && self.nodes[node].counted.contains(update) {
                continue;
            }
            self.nodes[node].counted.push(*update);
            for peer in self.peers(node) {
                if design == Design::Relay && peer != from {
                    self.send(node, peer, &[*update]);
                }
            }
        }
    }

    fn on_timer(&mut self, node: usize) {
        let unsent = std::mem::take(&mut self.nodes[node].unsent);
        for peer in self.peers(node) {
            if self.program.is_chatty && self.nodes[node].is_up {
                self.next_msg_id += 1;
                let ping = json!({"type": "ping", "seq": self.next_msg_id});
                self.write(node, &json!(self.plan.node_ids[peer]), &ping, &[]);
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
