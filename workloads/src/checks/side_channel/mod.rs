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

use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult};
use protocol::Service;
use rustc_hash::FxHashMap;

use crate::event::{Event, MessageEvent, MessageEventKind};
use crate::monitor::Monitor;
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
    /// The sums of the negative and of the positive adds at its node, up to and including this
    /// request.
    sums: [i128; 2],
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
    /// Maps each value to the nodes that received it from a client, as pairs of `(node index, index
    /// of the first such request in that node's list)`.
    origins: FxHashMap<String, Vec<(usize, usize)>>,
    /// Values that every node knows from the start.
    initial: Vec<String>,
    /// The ID of the last message to a client, and the node that wrote it.
    last_response: Option<(u64, usize)>,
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
        let mut initial = Vec::new();
        for check in &workload.checks {
            if let CheckKind::Guarantee(spec) = &check.kind {
                visit_scalars(&spec.initial, &mut |value| {
                    initial.push(value.to_owned());
                });
            }
        }
        Some(Self {
            flows: workload_flows(workload).filter(|_| nodes.len() > 1)?,
            nodes: nodes.to_vec(),
            node_indices: nodes.iter().cloned().zip(0..).collect(),
            key_indices: FxHashMap::default(),
            current_key: nodes.len(),
            clocks: ClockTracker::new(nodes.len()),
            requests: nodes.iter().map(|_| Vec::new()).collect(),
            origins: FxHashMap::default(),
            initial,
            last_response: None,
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
            (MessageEventKind::Send, _) if writer == clients => {}
            (MessageEventKind::Send, None) if receiver == clients => {
                self.clocks.propagate(writer, receiver);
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
        let (known, mut first) = (self.clocks.clock(writer), None);
        role.visit_values(&op.completion.value, &mut |value| {
            self.checked_values += 1;
            match self.origins.get(value) {
                _ if self.initial.iter().any(|initial| initial == value) => {}
                None => self.has_thin_air_read = true,
                Some(origins) if origins.iter().any(|(node, nth)| known[*node] > *nth) => {}
                Some(origins) => {
                    self.has_distinctive |= value.len() >= MIN_DISTINCTIVE_LEN;
                    first.get_or_insert_with(|| (value.to_owned(), origins[0]));
                }
            }
        });
        let (value, origin) = first?;
        Some(self.anomaly(
            op,
            writer,
            origin,
            &format!("`{value}`"),
            "it",
            " The nodes share state outside the network.",
        ))
    }

    /// Returns an anomaly if a counter read exceeds the adds that the responding node could know
    /// of. A read that exceeds all adds is left to the counter check.
    fn check_sum(&mut self, op: &Operation, writer: usize) -> Option<Anomaly> {
        self.checked_values += 1;
        let initial = self
            .initial
            .first()
            .and_then(|value| value.parse::<i64>().ok());
        let sum = i128::from(op.completion.value.as_i64()?) - i128::from(initial.unwrap_or(0));
        let (side, known) = (usize::from(sum > 0), self.clocks.clock(writer));
        let total = |requests: &[Request]| requests.last().map_or(0, |last| last.sums[side]);
        let nodes = || self.requests.iter().zip(known);
        let bound: i128 = nodes().map(|(all, known)| total(&all[..*known])).sum();
        let global_total: i128 = nodes().map(|(all, _)| total(all)).sum();
        if sum.abs() <= bound.abs() || sum.abs() > global_total.abs() {
            return None;
        }
        let origin = nodes().enumerate().find_map(|(node, (all, known))| {
            let nth =
                all.partition_point(|one| one.sums[side].abs() <= total(&all[..*known]).abs());
            (nth < all.len()).then_some((node, nth))
        })?;
        let returned = format!("{sum} (the adds that could have reached it total {bound})");
        Some(self.anomaly(
            op,
            writer,
            origin,
            &returned,
            "another add",
            " Either the nodes share state outside the network or the count is wrong.",
        ))
    }

    fn anomaly(
        &self,
        op: &Operation,
        writer: usize,
        (node, nth): (usize, usize),
        returned: &str,
        sent: &str,
        conclusion: &str,
    ) -> Anomaly {
        let (request, from, to) = (
            &self.requests[node][nth],
            &self.nodes[node],
            &self.nodes[writer],
        );
        let [sent_s, returned_s] =
            [request.time_ns, op.completion.time_ns].map(|ns| ns as f64 / 1e9);
        let summary = format!(
            "Out-of-band communication: op {} on {to} returned {returned} at {returned_s:.3} s. Op {} \
             sent {sent} to {from} at {sent_s:.3} s, but no later message from {from} had \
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

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(message) => self.on_message(message),
            Event::Fault(_) | Event::Node(_) => {}
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let (Some(&node), flow) = (self.node_indices.get(&op.node), self.flow(op)) else {
            return;
        };
        if flow.is_opaque {
            self.clocks.propagate(self.nodes.len(), node);
        }
        let nth = self.clocks.record_request(node);
        let mut sums = self.requests[node].last().map_or([0; 2], |last| last.sums);
        if let Some(delta) = op
            .value
            .as_i64()
            .filter(|_| flow.role == FlowRole::CounterAdd)
        {
            sums[usize::from(delta > 0)] += i128::from(delta);
        }
        self.requests[node].push(Request {
            op: op.index,
            message: op.message,
            time_ns: op.time_ns,
            sums,
        });
        visit_scalars(&op.value, &mut |value| match self.origins.get_mut(value) {
            Some(origins) if origins.iter().any(|(other, _)| *other == node) => {}
            Some(origins) => origins.push((node, nth)),
            None => drop(self.origins.insert(value.to_owned(), vec![(node, nth)])),
        });
    }

    fn on_complete(&mut self, op: &Operation) {
        let response = self
            .last_response
            .filter(|(id, _)| op.is_ok() && op.completion.message == Some(*id));
        let found = response.and_then(|(_, writer)| match self.flow(&op.invocation).role {
            FlowRole::CounterRead => self.check_sum(op, writer),
            role => self.check_values(role, op, writer),
        });
        if let Some(anomaly) = found {
            self.anomalies.push(anomaly);
        }
    }

    fn is_violated(&self) -> bool {
        self.has_distinctive && !self.has_thin_air_read
    }

    fn finish(&mut self) -> SideChannelResult {
        let anomalies = std::mem::replace(&mut self.anomalies, AnomalyCollector::new());
        let result = anomalies.into_result(SIDE_CHANNEL, "No out-of-band communication detected.");
        SideChannelResult {
            result: result.with_stat("values", self.checked_values),
            is_certain: self.is_violated(),
        }
    }
}
