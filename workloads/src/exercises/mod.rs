//! Checks of the built-in exercises that need more state than a rule over messages has.
//!
//! Each is a [`Check`]. One [`Monitor`] pairs requests with their responses, reads `init` and
//! tracks faults for all of them.

mod ack_queue;
mod election;
mod lock;
mod rate_limiter;
mod responses;
mod saga;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::run::{Anomaly, CheckResult, Findings, Invocation, Operation};
use protocol::RawValue;
use serde_json::Value;

use crate::event::{Event, FaultEvent, MessageEvent, MessageStep, NodeEventKind};
use crate::generator::Setup;
use crate::monitor::{Monitor, NewMonitor};
use crate::options::Fault;

/// The monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[
    ("ack-queue/available", monitor::<ack_queue::Available>),
    ("hash-ring/spread", monitor::<responses::Spread>),
    ("heartbeats/listed", monitor::<responses::Listed>),
    ("lamport-clock/counts", monitor::<responses::Counts>),
    ("leader-election/heartbeat", monitor::<election::Heartbeat>),
    ("leader-election/settled", monitor::<election::Settled>),
    ("leader-election/timeout", monitor::<election::Timeout>),
    ("lock/permission", monitor::<lock::Permission>),
    ("rate-limiter/fair", monitor::<rate_limiter::Fair>),
    ("rate-limiter/limit", monitor::<rate_limiter::Limit>),
    ("saga/steps", monitor::<saga::Steps>),
    ("two-phase-commit/commits", monitor::<responses::Commits>),
];

const MILLISECOND_NS: u64 = 1_000_000;
const SECOND_NS: u64 = 1000 * MILLISECOND_NS;
/// Tolerance for coarse clocks, and for the time that a node needs to read a message.
const TOLERANCE_NS: u64 = 50 * MILLISECOND_NS;

/// One check of an exercise.
trait Check: Default + Send + 'static {
    /// The name in verdicts.
    const NAME: &str;
    /// The summary of a pass.
    const PASSED: &str;
    /// The reason for `unknown` if [`Run::tested`] stays 0.
    const UNTESTED: &str;

    /// Handles a completed operation.
    fn on_call(&mut self, call: &Call<'_>, run: &mut Run);

    /// Handles the sending or the delivery of a message from one node to another.
    fn on_peer_message(&mut self, _: &MessageEvent, _: &mut Run) {}

    /// Handles the loss of a node's memory.
    fn on_kill(&mut self, _node: &str) {}

    /// Returns whether the final requests need not be repeated.
    fn has_converged(&self, _: &Run) -> bool {
        true
    }

    /// Checks the run as a whole, unless it was interrupted.
    fn finish(&mut self, _: &mut Run) {}
}

/// A completed operation with its message bodies. A body that was never sent is null.
struct Call<'a> {
    op: &'a Operation,
    request: Value,
    response: Value,
}

impl Call<'_> {
    fn node(&self) -> &str {
        &self.op.invocation.node
    }

    fn start_ns(&self) -> u64 {
        self.op.invocation.time_ns
    }

    fn end_ns(&self) -> u64 {
        self.op.completion.time_ns
    }

    fn anomaly(&self, summary: String) -> Anomaly {
        anomaly(summary).with_op(self.op)
    }
}

/// The facts about a run that all checks share, and the findings of one check.
#[derive(Default)]
struct Run {
    nodes: Vec<String>,
    /// The number of nodes that get final requests.
    readers: usize,
    /// The body of the latest `init`.
    init: Value,
    /// The pending operations with their request bodies, oldest first.
    pending: BTreeMap<u64, (Invocation, Value)>,
    /// Whether the options allow slow or lost messages, or any other fault.
    is_unreliable: bool,
    /// The number of active faults that stop a node's timers or change their speed.
    timer_faults: usize,
    /// The time at which the last such fault ended, or the last node became ready.
    timers_reliable_ns: u64,
    /// The number of opportunities to fail the check.
    tested: u64,
    findings: Findings,
}

impl Run {
    /// Returns the part of the time from `start_ns` to `end_ns` in which timers were reliable.
    fn timed_ns(&self, start_ns: u64, end_ns: u64) -> u64 {
        match self.timer_faults {
            0 => end_ns.saturating_sub(start_ns.max(self.timers_reliable_ns)),
            _ => 0,
        }
    }

    /// Returns an integer field of `init`, or 0.
    fn setting(&self, name: &str) -> u64 {
        self.init[name].as_u64().unwrap_or_default()
    }

    fn on_fault(&mut self, fault: &FaultEvent) {
        if matches!(fault.fault, Fault::Kill | Fault::Pause | Fault::Skew) {
            let change = if fault.begins { 1 } else { -1 };
            self.timer_faults = self.timer_faults.saturating_add_signed(change);
            self.timers_reliable_ns = fault.time_ns;
        }
    }
}

fn anomaly(summary: String) -> Anomaly {
    Anomaly::new("broken-rule", summary)
}

/// Returns an anomaly whose evidence ends with the message that a node sent.
fn message_anomaly(message: &MessageEvent, earlier: Option<u64>, summary: String) -> Anomaly {
    Anomaly {
        messages: earlier.into_iter().chain([message.id]).collect(),
        nodes: vec![message.src.to_string()],
        ..anomaly(summary)
    }
}

fn parse(body: &RawValue) -> Value {
    serde_json::from_str(body.get()).unwrap_or_default()
}

fn seconds(ns: u64) -> f64 {
    ns as f64 / 1e9
}

struct ExerciseMonitor<C> {
    check: C,
    run: Run,
    /// The last message to a client. The completion of its operation is the next event.
    response: Option<(u64, Arc<RawValue>)>,
    is_interrupted: bool,
}

fn monitor<C: Check>(setup: &Setup<'_>) -> Box<dyn Monitor> {
    let options = setup.options;
    Box::new(ExerciseMonitor {
        check: C::default(),
        run: Run {
            nodes: setup.node_ids.to_vec(),
            readers: setup.readers(),
            is_unreliable: !options.nemesis.is_empty()
                || options.loss > 0.0
                || options.latency.is_some(),
            ..Run::default()
        },
        response: None,
        is_interrupted: false,
    })
}

impl<C: Check> ExerciseMonitor<C> {
    fn on_message(&mut self, message: &MessageEvent) {
        let run = &mut self.run;
        let is_node = |name: &str| run.nodes.iter().any(|node| node == name);
        match (message.step, is_node(&message.src), is_node(&message.dest)) {
            (MessageStep::Drop, ..) => {}
            (_, true, true) if message.between_nodes => self.check.on_peer_message(message, run),
            (MessageStep::Deliver, _, false) => {
                self.response = Some((message.id, Arc::clone(&message.body)));
            }
            (MessageStep::Send, false, true) => match run.pending.values_mut().next_back() {
                Some((op, request)) if op.message == Some(message.id) => {
                    *request = parse(&message.body);
                }
                _ if &*message.src == "c0" => run.init = parse(&message.body),
                _ => {}
            },
            _ => {}
        }
    }
}

impl<C: Check> Monitor for ExerciseMonitor<C> {
    fn name(&self) -> &'static str {
        C::NAME
    }

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(message) => self.on_message(message),
            Event::Fault(fault) => self.run.on_fault(fault),
            Event::Node(event) => match event.kind {
                NodeEventKind::Killed => self.check.on_kill(&event.node),
                NodeEventKind::Ready => self.run.timers_reliable_ns = event.time_ns,
                _ => {}
            },
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        self.run.pending.insert(op.index, (op.clone(), Value::Null));
    }

    fn on_complete(&mut self, op: &Operation) {
        let pending = self.run.pending.remove(&op.invocation.index);
        let response = (self.response).take_if(|(id, _)| op.completion.message == Some(*id));
        let call = Call {
            op,
            request: pending.map(|(_, request)| request).unwrap_or_default(),
            response: response.map(|(_, body)| parse(&body)).unwrap_or_default(),
        };
        self.check.on_call(&call, &mut self.run);
    }

    fn interrupted(&mut self) {
        self.is_interrupted = true;
    }

    fn is_violated(&self) -> bool {
        !self.run.findings.is_empty()
    }

    fn has_converged(&self) -> bool {
        self.check.has_converged(&self.run)
    }

    fn finish(&mut self) -> CheckResult {
        if !self.is_interrupted {
            self.check.finish(&mut self.run);
        }
        std::mem::take(&mut self.run.findings)
            .into_result(C::NAME, C::PASSED)
            .if_tested(self.run.tested, C::UNTESTED)
    }
}
