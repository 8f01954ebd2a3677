//! Detects out-of-band communication: a node may only return values that a chain of delivered
//! messages could have carried to it.
//!
//! The check assumes that a message carries everything its sender knew (the happened-before
//! relation of Lamport, 1978), and that a node forgets nothing, even in a crash. A program that
//! only returns values it received therefore never fails, however it encodes or forwards them. Each
//! key of a service is a separate participant, because reading one key reveals nothing about
//! another.

mod clocks;
mod flows;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::{Invocation, Operation};
use checker::report::{
    Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult, Evidence,
};
use protocol::Service;
use rustc_hash::FxHashMap;

use crate::event::{Event, MessageEvent, MessageEventKind};
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;
use crate::workload::{CheckKind, Workload};
use clocks::ClockTracker;
use flows::{DataFlow, FlowRole, visit_scalars, workload_flows};

/// The name of the check, and of its anomaly.
pub const SIDE_CHANNEL: &str = "side-channel";

/// Minimum length in bytes at which a node is unlikely to return a value by coincidence.
const MIN_DISTINCTIVE_LEN: usize = 4;

/// A client request to a node.
struct Request {
    op: u64,
    message: Option<u64>,
    time_ns: u64,
    /// The sums of the adds at its node, up to and including this request.
    sums: AddSums,
}

/// The sums of the negative and of the positive adds to a counter.
#[derive(Clone, Copy, Default)]
struct AddSums {
    negative: i128,
    positive: i128,
}

impl AddSums {
    /// Returns the sums after `requests`, which are the first requests to one node.
    fn after(requests: &[Request]) -> Self {
        requests.last().map(|last| last.sums).unwrap_or_default()
    }

    /// Adds `delta` to the sum with its sign.
    fn record(&mut self, delta: i64) {
        if delta > 0 {
            self.positive += i128::from(delta);
        } else {
            self.negative += i128::from(delta);
        }
    }

    /// Returns the sum of the adds that move a counter from zero toward `target`.
    fn toward(self, target: i128) -> i128 {
        if target > 0 {
            self.positive
        } else {
            self.negative
        }
    }
}

/// The request with which a node received a value from a client.
#[derive(Clone, Copy)]
struct Origin {
    node: usize,
    /// The index among the requests to that node.
    request: usize,
}

/// The result of the side-channel check.
///
/// A program that miscounts or invents values can return a value that it could not know, without
/// using a side channel. Other checks detect such a program, and an uncertain result is then
/// discarded.
pub(crate) struct SideChannelResult {
    /// The result to report if no other check fails.
    pub(crate) result: CheckResult,
    /// Whether to report the result even if another check fails.
    pub(crate) is_certain: bool,
}

/// A monitor that tracks which client requests each node can know of, and checks responses against
/// them.
pub(crate) struct SideChannelMonitor {
    flows: BTreeMap<String, DataFlow>,
    nodes: Vec<String>,
    node_indices: FxHashMap<String, usize>,
    /// The participant index of each service key.
    key_indices: FxHashMap<(Service, String), usize>,
    /// The participant index of the key whose request a service is handling.
    current_key: usize,
    clocks: ClockTracker,
    /// The requests to each node. A node is assumed to know a request from the time of its
    /// invocation.
    requests: Vec<Vec<Request>>,
    /// Maps each value to the first request that contained it, for each node that received one.
    origins: FxHashMap<String, Vec<Origin>>,
    /// Values that every node knows from the start.
    initial: Vec<String>,
    /// The ID of the last message to a client, and the node that wrote it.
    last_response: Option<(u64, usize)>,
    /// The ID of the first message of the last operation.
    last_request: Option<u64>,
    /// The node that has last responded to each client.
    responders: FxHashMap<Arc<str>, usize>,
    checked_values: u64,
    anomalies: AnomalyCollector<Anomaly>,
    /// Whether a node returned a value that it could not know and that is too long to be a
    /// coincidence.
    has_distinctive: bool,
    /// Whether a node returned a value that no client ever sent.
    has_thin_air_read: bool,
}

impl SideChannelMonitor {
    /// Creates the monitor. Returns `None` if there is only one node or the workload has no values
    /// to track.
    pub(crate) fn new(workload: &Workload, nodes: &[String]) -> Option<Self> {
        if nodes.len() <= 1 {
            return None;
        }
        let flows = workload_flows(workload)?;

        let mut initial = Vec::new();
        for check in &workload.checks {
            if let CheckKind::Guarantee(spec) = &check.kind {
                visit_scalars(&spec.initial, &mut |value| {
                    initial.push(value.to_owned());
                });
            }
        }

        Some(Self {
            flows,
            nodes: nodes.to_vec(),
            node_indices: nodes.iter().cloned().zip(0..).collect(),
            key_indices: FxHashMap::default(),
            current_key: nodes.len(),
            clocks: ClockTracker::new(nodes.len()),
            requests: nodes.iter().map(|_| Vec::new()).collect(),
            origins: FxHashMap::default(),
            initial,
            last_response: None,
            last_request: None,
            responders: FxHashMap::default(),
            checked_values: 0,
            anomalies: AnomalyCollector::new(),
            has_distinctive: false,
            has_thin_air_read: false,
        })
    }

    fn flow(&self, op: &Invocation) -> DataFlow {
        self.flows.get(op.f.as_str()).copied().unwrap_or_default()
    }

    /// Returns the participant index of a node. All clients share the index after the last node.
    fn participant_index(&self, name: &str) -> usize {
        self.node_indices
            .get(name)
            .copied()
            .unwrap_or(self.nodes.len())
    }

    fn on_message(&mut self, message: &MessageEvent) {
        let clients = self.nodes.len();
        let writer = match Service::from_address(message.actual_sender()) {
            Some(_) => self.current_key,
            None => self.participant_index(message.actual_sender()),
        };
        let receiver = self.participant_index(&message.dest);
        match (message.kind, Service::from_address(&message.dest)) {
            (MessageEventKind::Send, _) if writer == clients => {
                // A client that follows a redirect carries its request from one node to another.
                if self.last_request != Some(message.id)
                    && let Some(&responder) = self.responders.get(&message.src)
                {
                    self.clocks.propagate(responder, receiver);
                }
            }
            (MessageEventKind::Send, None) if receiver == clients => {
                self.clocks.propagate(writer, receiver);
                self.responders.insert(Arc::clone(&message.dest), writer);
                self.last_response = (writer < clients).then_some((message.id, writer));
            }
            (MessageEventKind::Send, _) => self.clocks.on_send(message.id, writer),
            (MessageEventKind::Deliver, Some(service)) => {
                let key = self.key_indices.entry((service, message.key()));
                self.current_key = *key.or_insert_with(|| self.clocks.add_participant());
                self.clocks.on_deliver(message.id, self.current_key);
            }
            // Over TCP, other responses may be sent while this one is in flight.
            (MessageEventKind::Deliver, None) if receiver == clients && writer < clients => {
                let is_known = self.last_response.is_some_and(|(id, _)| id == message.id);
                if !is_known {
                    self.last_response = Some((message.id, writer));
                }
            }
            (MessageEventKind::Deliver, None) => self.clocks.on_deliver(message.id, receiver),
            (MessageEventKind::Drop, _) => self.clocks.on_drop(message.id),
        }
    }

    /// Returns an anomaly for the first value in a response that the responding node could not
    /// know.
    fn check_values(&mut self, role: FlowRole, op: &Operation, writer: usize) -> Option<Anomaly> {
        let clock = self.clocks.clock(writer);
        let is_known = |origin: &Origin| origin.request < clock[origin.node];

        let mut first_unknown = None;
        role.visit_values(&op.completion.value, &mut |value| {
            self.checked_values += 1;
            if self.initial.iter().any(|initial| initial == value) {
                return;
            }
            let Some(origins) = self.origins.get(value) else {
                self.has_thin_air_read = true;
                return;
            };
            if !origins.iter().any(is_known) {
                self.has_distinctive |= value.len() >= MIN_DISTINCTIVE_LEN;
                first_unknown.get_or_insert_with(|| (value.to_owned(), origins[0]));
            }
        });

        let (value, origin) = first_unknown?;
        let conclusion = " The nodes share state outside the network.";
        Some(self.anomaly(op, writer, origin, &format!("`{value}`"), "it", conclusion))
    }

    /// Returns an anomaly if a counter read exceeds the adds that the responding node could know
    /// of. A read that exceeds all adds is left to the counter check.
    fn check_sum(&mut self, op: &Operation, writer: usize) -> Option<Anomaly> {
        self.checked_values += 1;
        let initial = self
            .initial
            .first()
            .and_then(|value| value.parse::<i64>().ok())
            .unwrap_or(0);
        let sum = i128::from(op.completion.value.as_i64()?) - i128::from(initial);

        let clock = self.clocks.clock(writer);
        let mut known_total = 0;
        let mut global_total = 0;
        for (requests, &known_count) in self.requests.iter().zip(clock) {
            known_total += AddSums::after(&requests[..known_count]).toward(sum);
            global_total += AddSums::after(requests).toward(sum);
        }

        if sum.abs() <= known_total.abs() || sum.abs() > global_total.abs() {
            return None;
        }

        let origin = self.find_unknown_add(clock, sum)?;
        let returned = format!("{sum} (the adds that could have reached it total {known_total})");
        let conclusion = " Either the nodes share state outside the network or the count is wrong.";
        Some(self.anomaly(op, writer, origin, &returned, "another add", conclusion))
    }

    /// Returns an add with the sign of `sum` that a node with this clock cannot know of.
    fn find_unknown_add(&self, clock: &[usize], sum: i128) -> Option<Origin> {
        for (node, requests) in self.requests.iter().enumerate() {
            let known_total = AddSums::after(&requests[..clock[node]]).toward(sum).abs();
            let request =
                requests.partition_point(|request| request.sums.toward(sum).abs() <= known_total);
            if request < requests.len() {
                return Some(Origin { node, request });
            }
        }
        None
    }

    /// Records that a request contained `value`, unless an earlier one to its node did.
    fn record_origin(&mut self, value: &str, origin: Origin) {
        let Some(origins) = self.origins.get_mut(value) else {
            self.origins.insert(value.to_owned(), vec![origin]);
            return;
        };
        if origins.iter().all(|earlier| earlier.node != origin.node) {
            origins.push(origin);
        }
    }

    fn anomaly(
        &self,
        op: &Operation,
        writer: usize,
        origin: Origin,
        returned: &str,
        sent: &str,
        conclusion: &str,
    ) -> Anomaly {
        let request = &self.requests[origin.node][origin.request];
        let from = &self.nodes[origin.node];
        let to = &self.nodes[writer];
        let sent_s = request.time_ns as f64 / 1e9;
        let returned_s = op.completion.time_ns as f64 / 1e9;

        let summary = format!(
            "Out-of-band communication: op {} on {to} returned {returned} at {returned_s:.3} s. \
             Op {} sent {sent} to {from} at {sent_s:.3} s, but no later message from {from} had \
             reached {to}, directly or indirectly.{conclusion}",
            op.invocation.index + 1,
            request.op + 1,
        );

        Anomaly {
            ops: vec![request.op, op.invocation.index],
            messages: request.message.into_iter().chain(op.messages()).collect(),
            nodes: vec![from.clone(), to.clone()],
            ..Anomaly::new(AnomalyKind::SideChannel, summary)
        }
    }
}

impl Monitor<SideChannelResult> for SideChannelMonitor {
    fn name(&self) -> &'static str {
        SIDE_CHANNEL
    }

    fn category(&self) -> CheckCategory {
        CheckCategory::SideChannel
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(message) => self.on_message(message),
            Event::Fault(_) | Event::Node(_) => {}
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        self.last_request = op.message;
        let Some(&node) = self.node_indices.get(&op.node) else {
            return;
        };
        let flow = self.flow(op);
        if flow.is_opaque {
            let clients = self.nodes.len();
            self.clocks.propagate(clients, node);
        }
        let request = self.clocks.record_request(node);

        let mut sums = AddSums::after(&self.requests[node]);
        if flow.role == FlowRole::CounterAdd
            && let Some(delta) = op.value.as_i64()
        {
            sums.record(delta);
        }

        self.requests[node].push(Request {
            op: op.index,
            message: op.message,
            time_ns: op.time_ns,
            sums,
        });

        let origin = Origin { node, request };
        visit_scalars(&op.value, &mut |value| self.record_origin(value, origin));
    }

    fn on_complete(&mut self, op: &Operation) {
        let Some((response, writer)) = self.last_response else {
            return;
        };
        if !op.is_ok() || op.completion.message != Some(response) {
            return;
        }

        let anomaly = match self.flow(&op.invocation).role {
            FlowRole::CounterRead => self.check_sum(op, writer),
            role => self.check_values(role, op, writer),
        };
        if let Some(anomaly) = anomaly {
            self.anomalies.push(anomaly);
        }
    }

    fn is_violated(&self) -> bool {
        self.has_distinctive && !self.has_thin_air_read
    }

    fn finish(&mut self) -> SideChannelResult {
        let anomalies = std::mem::replace(&mut self.anomalies, AnomalyCollector::new());
        let evidence = Evidence::new(self.checked_values, "value").ok_or("no response had a value");
        let summary = "No out-of-band communication detected.";
        let result = anomalies.into_result(SIDE_CHANNEL, summary, evidence);
        SideChannelResult {
            result: result.with_stat("values", self.checked_values),
            is_certain: self.is_violated(),
        }
    }
}
