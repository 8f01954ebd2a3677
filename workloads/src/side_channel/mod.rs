//! Finds side channels by causality: a node can only show what a chain of delivered messages can
//! have brought it.
//!
//! A message is taken to carry all that its writer knew (happened-before: Lamport, 1978), and a
//! node to forget nothing, even in a crash. So a program that shows only what it was told is never
//! accused, however it encodes or forwards that. Each key of a service is a participant of its own,
//! because a read of one key tells nothing of another.

mod flows;
mod knowledge;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use checker::run::{Anomaly, CheckResult, Findings, Invocation, Operation};
use protocol::Service;
use rustc_hash::FxHashMap;

use crate::event::{Event, MessageEvent, MessageStep};
use crate::monitor::Monitor;
use crate::workload::{Judge, Workload};
use flows::{Flow, Role, flows, scalars};
use knowledge::Knowledge;

/// The name of the check, and of its anomaly.
pub const SIDE_CHANNEL: &str = "side-channel";

/// Length from which a value is unlikely to be shown by mistake.
const DISTINCTIVE: usize = 4;

/// A request of a client.
struct Request {
    op: u64,
    message: Option<u64>,
    time_ns: u64,
    /// The sums of the negative and of the positive adds at its node, up to and including it.
    sums: [i128; 2],
}

/// The results of the check. A program that miscounts, or makes values up, may show what it cannot
/// know without any channel; other checks find such a program, and then it is not accused.
pub(crate) struct Outcome {
    /// The result if no other check fails.
    pub(crate) result: CheckResult,
    /// Whether it stands in any case.
    pub(crate) is_certain: bool,
}

pub(crate) struct SideChannel {
    flows: BTreeMap<&'static str, Flow>,
    nodes: Vec<String>,
    numbers: FxHashMap<String, usize>,
    /// The numbers of the keys of services, and that of the key whose request is being answered.
    keys: FxHashMap<(Service, String), usize>,
    served: usize,
    knowledge: Knowledge,
    /// By node. A request counts as known there from its invocation on.
    requests: Vec<Vec<Request>>,
    /// By value: the nodes that were given it, each with the number of the first such request.
    origins: FxHashMap<String, Vec<(usize, usize)>>,
    /// Values that every node knows from the start.
    initial: Vec<String>,
    /// The last message to a client, and its writer.
    answer: Option<(u64, usize)>,
    judged: u64,
    found: Findings<Anomaly>,
    has_distinctive: bool,
    has_phantom: bool,
}

impl SideChannel {
    /// The monitor, if there are several nodes and values to follow.
    pub(crate) fn new(workload: &Workload, nodes: &[String]) -> Option<Self> {
        let mut initial = Vec::new();
        for check in &workload.checks {
            if let Judge::Guarantee(guaranteed) = &check.judge {
                scalars(&guaranteed.initial, &mut |value| {
                    initial.push(value.to_owned());
                });
            }
        }
        Some(Self {
            flows: flows(workload).filter(|_| nodes.len() > 1)?,
            nodes: nodes.to_vec(),
            numbers: nodes.iter().cloned().zip(0..).collect(),
            keys: FxHashMap::default(),
            served: nodes.len(),
            knowledge: Knowledge::new(nodes.len()),
            requests: nodes.iter().map(|_| Vec::new()).collect(),
            origins: FxHashMap::default(),
            initial,
            answer: None,
            judged: 0,
            found: Findings::new(),
            has_distinctive: false,
            has_phantom: false,
        })
    }

    fn flow(&self, op: &Invocation) -> Flow {
        self.flows.get(op.f.as_str()).copied().unwrap_or_default()
    }

    /// The number of a node; all clients together have the next one.
    fn number(&self, name: &str) -> usize {
        self.numbers.get(name).copied().unwrap_or(self.nodes.len())
    }

    fn on_message(&mut self, message: &MessageEvent) {
        let clients = self.nodes.len();
        let writer = match Service::at(message.writer()) {
            Some(_) => self.served,
            None => self.number(message.writer()),
        };
        let receiver = self.number(&message.dest);
        match (message.step, Service::at(&message.dest)) {
            (MessageStep::Send, _) if writer == clients => {}
            (MessageStep::Send, None) if receiver == clients => {
                self.knowledge.tell(writer, receiver);
                self.answer = (writer < clients).then_some((message.id, writer));
            }
            (MessageStep::Send, _) => self.knowledge.send(message.id, writer),
            (MessageStep::Deliver, Some(service)) => {
                let key = self.keys.entry((service, message.key()));
                self.served = *key.or_insert_with(|| self.knowledge.add());
                self.knowledge.deliver(message.id, self.served);
            }
            (MessageStep::Deliver, None) => self.knowledge.deliver(message.id, receiver),
            (MessageStep::Drop, _) => self.knowledge.lose(message.id),
        }
    }

    /// The first value of an answer that its writer cannot know.
    fn judge_values(&mut self, role: Role, op: &Operation, writer: usize) -> Option<Anomaly> {
        let (known, mut first) = (self.knowledge.of(writer), None);
        role.shown(&op.completion.value, &mut |value| {
            self.judged += 1;
            match self.origins.get(value) {
                _ if self.initial.iter().any(|initial| initial == value) => {}
                None => self.has_phantom = true,
                Some(origins) if origins.iter().any(|(node, nth)| known[*node] > *nth) => {}
                Some(origins) => {
                    self.has_distinctive |= value.len() >= DISTINCTIVE;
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

    /// A sum beyond the adds that its writer can know of. One beyond all adds is a phantom.
    fn judge_sum(&mut self, op: &Operation, writer: usize) -> Option<Anomaly> {
        self.judged += 1;
        let initial = self
            .initial
            .first()
            .and_then(|value| value.parse::<i64>().ok());
        let sum = i128::from(op.completion.value.as_i64()?) - i128::from(initial.unwrap_or(0));
        let (side, known) = (usize::from(sum > 0), self.knowledge.of(writer));
        let total = |requests: &[Request]| requests.last().map_or(0, |last| last.sums[side]);
        let nodes = || self.requests.iter().zip(known);
        let bound: i128 = nodes().map(|(all, known)| total(&all[..*known])).sum();
        let whole: i128 = nodes().map(|(all, _)| total(all)).sum();
        if sum.abs() <= bound.abs() || sum.abs() > whole.abs() {
            return None;
        }
        let origin = nodes().enumerate().find_map(|(node, (all, known))| {
            let nth =
                all.partition_point(|one| one.sums[side].abs() <= total(&all[..*known]).abs());
            (nth < all.len()).then_some((node, nth))
        })?;
        let shown = format!("{sum} (the adds that could have reached it total {bound})");
        Some(self.anomaly(
            op,
            writer,
            origin,
            &shown,
            "another add",
            " Either the nodes share state outside the network or the count is wrong.",
        ))
    }

    fn anomaly(
        &self,
        op: &Operation,
        writer: usize,
        (node, nth): (usize, usize),
        shown: &str,
        given: &str,
        doubt: &str,
    ) -> Anomaly {
        let (request, from, to) = (
            &self.requests[node][nth],
            &self.nodes[node],
            &self.nodes[writer],
        );
        let [given_s, shown_s] = [request.time_ns, op.completion.time_ns].map(|ns| ns as f64 / 1e9);
        let summary = format!(
            "Out-of-band communication: op {} on {to} returned {shown} at {shown_s:.3} s. Op {} \
             sent {given} to {from} at {given_s:.3} s, but no later message from {from} had \
             reached {to}, directly or indirectly.{doubt}",
            op.invocation.index + 1,
            request.op + 1,
        );
        Anomaly {
            ops: vec![request.op, op.invocation.index],
            messages: request.message.into_iter().chain(op.messages()).collect(),
            nodes: vec![from.clone(), to.clone()],
            ..Anomaly::new(SIDE_CHANNEL, summary)
        }
    }
}

impl Monitor<Outcome> for SideChannel {
    fn name(&self) -> &'static str {
        SIDE_CHANNEL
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
        let (Some(&node), flow) = (self.numbers.get(&op.node), self.flow(op)) else {
            return;
        };
        if flow.is_opaque {
            self.knowledge.tell(self.nodes.len(), node);
        }
        let nth = self.knowledge.request(node);
        let mut sums = self.requests[node].last().map_or([0; 2], |last| last.sums);
        if let Some(delta) = op.value.as_i64().filter(|_| flow.role == Role::Adds) {
            sums[usize::from(delta > 0)] += i128::from(delta);
        }
        self.requests[node].push(Request {
            op: op.index,
            message: op.message,
            time_ns: op.time_ns,
            sums,
        });
        scalars(&op.value, &mut |value| match self.origins.get_mut(value) {
            Some(origins) if origins.iter().any(|(other, _)| *other == node) => {}
            Some(origins) => origins.push((node, nth)),
            None => drop(self.origins.insert(value.to_owned(), vec![(node, nth)])),
        });
    }

    fn on_complete(&mut self, op: &Operation) {
        let answer = self
            .answer
            .filter(|(id, _)| op.is_ok() && op.completion.message == Some(*id));
        let found = answer.and_then(|(_, writer)| match self.flow(&op.invocation).role {
            Role::Sums => self.judge_sum(op, writer),
            role => self.judge_values(role, op, writer),
        });
        if let Some(anomaly) = found {
            self.found.note(anomaly);
        }
    }

    fn is_violated(&self) -> bool {
        self.has_distinctive && !self.has_phantom
    }

    fn finish(&mut self) -> Outcome {
        let found = std::mem::replace(&mut self.found, Findings::new());
        let result = found.into_result(SIDE_CHANNEL, "No out-of-band communication detected.");
        Outcome {
            result: result.with_figure("values", self.judged),
            is_certain: self.is_violated(),
        }
    }
}
