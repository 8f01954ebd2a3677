//! Checks for the built-in exercises that need more state than a declarative message rule can keep.
//!
//! Each one implements [`ExerciseCheck`]. A generic [`Monitor`] wraps it to pair requests with
//! responses, parse `init` and look up faults.

mod ack_queue;
mod election;
mod lock;
mod rate_limiter;
mod responses;
mod saga;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::RawValue;
use serde_json::Value;

use crate::client::generator::RunSetup;
use crate::event::{Event, MessageEvent, MessageEventKind, NodeEventKind};
use crate::monitor::{Monitor, MonitorFactory};
use crate::rules::RawFields;
use crate::timeline::FaultTimeline;

/// The exercise monitors, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    (
        "ack-queue/available",
        new_monitor::<ack_queue::AvailabilityCheck>,
    ),
    (
        "hash-ring/spread",
        new_monitor::<responses::KeyDistributionCheck>,
    ),
    (
        "heartbeats/listed",
        new_monitor::<responses::MembershipCheck>,
    ),
    (
        "lamport-clock/counts",
        new_monitor::<responses::ClockIncrementCheck>,
    ),
    (
        "leader-election/heartbeat",
        new_monitor::<election::HeartbeatCheck>,
    ),
    (
        "leader-election/settled",
        new_monitor::<election::LeaderConvergenceCheck>,
    ),
    (
        "leader-election/timeout",
        new_monitor::<election::ElectionTimeoutCheck>,
    ),
    ("lock/permission", new_monitor::<lock::PermissionCheck>),
    (
        "rate-limiter/fair",
        new_monitor::<rate_limiter::FairnessCheck>,
    ),
    (
        "rate-limiter/limit",
        new_monitor::<rate_limiter::LimitCheck>,
    ),
    ("saga/steps", new_monitor::<saga::StepOrderCheck>),
    (
        "two-phase-commit/commits",
        new_monitor::<responses::CommitRateCheck>,
    ),
];

const NANOS_PER_MILLI: u64 = 1_000_000;
const NANOS_PER_SEC: u64 = 1000 * NANOS_PER_MILLI;
/// Tolerance for coarse clocks, and for the time that a node needs to read a message.
const TOLERANCE_NS: u64 = 50 * NANOS_PER_MILLI;
/// The client that sends `init`.
const INIT_CLIENT: &str = "c0";

/// A check that is specific to one exercise.
trait ExerciseCheck: Default + Send + 'static {
    /// The name of the check in verdicts.
    const NAME: &str;
    /// The summary to report if the check passes.
    const PASS_SUMMARY: &str;
    /// The reason to report with an `unknown` verdict if [`CheckContext::tested`] is still 0 at the
    /// end.
    const UNTESTED_REASON: &str;

    /// Handles a completed operation.
    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext);

    /// Handles the sending or the delivery of a message from one node to another.
    fn on_peer_message(&mut self, _: &MessageEvent, _: &mut CheckContext) {}

    /// Handles a node being killed, which loses its in-memory state.
    fn on_kill(&mut self, _node: &str) {}

    /// Returns `true` if the nodes have converged, so that the final requests need not be repeated.
    fn has_converged(&self, _: &CheckContext) -> bool {
        true
    }

    /// Checks the run as a whole. Not called if the run was interrupted.
    fn finish(&mut self, _: &mut CheckContext) {}
}

/// A pending operation with its request body, which is `Value::Null` until the request is sent.
struct PendingOp {
    invocation: Invocation,
    request: Value,
}

/// A completed operation with its request and response bodies. A missing body is `Value::Null`.
struct CompletedOp<'a> {
    op: &'a Operation,
    request: Value,
    response: Value,
}

impl CompletedOp<'_> {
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
        rule_anomaly(summary).with_op(self.op)
    }
}

/// The state of a run that is available to a check, and the anomalies that the check has found.
#[derive(Default)]
struct CheckContext {
    nodes: Vec<String>,
    /// The number of nodes that receive final requests.
    reader_count: usize,
    /// The body of the latest `init`.
    init: Value,
    /// The pending operations with their request bodies, keyed by history index.
    pending: BTreeMap<u64, PendingOp>,
    /// Whether messages may have been slow or lost since the oldest pending operation began.
    is_unreliable: bool,
    /// Whether an active fault stops a node's timers or changes their speed.
    has_timer_fault: bool,
    /// The time at which a kill, pause or skew fault was last active, or a node last became
    /// ready.
    timers_reliable_since_ns: u64,
    /// The number of cases checked, each of which could have failed.
    tested: u64,
    anomalies: AnomalyCollector,
}

impl CheckContext {
    /// Returns how much of the interval from `start_ns` to `end_ns` lies after
    /// `timers_reliable_since_ns`. Returns 0 during a fault that affects timers.
    fn reliable_elapsed_ns(&self, start_ns: u64, end_ns: u64) -> u64 {
        if self.has_timer_fault {
            return 0;
        }
        end_ns.saturating_sub(start_ns.max(self.timers_reliable_since_ns))
    }

    /// Iterates over the request bodies of the pending operations, oldest first.
    fn pending_requests(&self) -> impl Iterator<Item = &Value> {
        self.pending.values().map(|pending| &pending.request)
    }

    fn is_node(&self, name: &str) -> bool {
        self.nodes.iter().any(|node| node == name)
    }

    /// Records the body of the latest operation's request, or of an `init`.
    fn on_request(&mut self, message: &MessageEvent) {
        if let Some(latest) = self.pending.values_mut().next_back()
            && latest.invocation.message == Some(message.id)
        {
            latest.request = parse_body(&message.body);
        } else if &*message.src == INIT_CLIENT {
            self.init = parse_body(&message.body);
        }
    }

    /// Returns an integer field of the `init` body, or 0 if it is missing.
    fn init_field(&self, name: &str) -> u64 {
        self.init[name].as_u64().unwrap_or_default()
    }

    /// Looks up the faults that can affect the pending operations and the timers of the nodes.
    fn update_faults(&mut self, faults: &FaultTimeline, now_ns: u64) {
        let since_ns = match self.pending.values().next() {
            Some(oldest) => oldest.invocation.time_ns,
            None => now_ns,
        };
        self.is_unreliable =
            faults.permanent.delays_messages || since_ns < faults.excused_until_ns();

        if self.has_timer_fault {
            self.timers_reliable_since_ns = now_ns;
        }
        self.has_timer_fault = faults
            .since(now_ns)
            .any(|fault| fault.spec.kind.targets_nodes());
    }
}

fn rule_anomaly(summary: String) -> Anomaly {
    Anomaly::new(AnomalyKind::BrokenRule, summary)
}

/// Returns an anomaly whose evidence is `message`, preceded by the message with the ID `earlier` if
/// given.
fn message_anomaly(message: &MessageEvent, earlier: Option<u64>, summary: String) -> Anomaly {
    let messages = match earlier {
        Some(earlier) => vec![earlier, message.id],
        None => vec![message.id],
    };

    Anomaly {
        messages,
        nodes: vec![message.src.to_string()],
        ..rule_anomaly(summary)
    }
}

/// Parses a message body. A field that is nested too deeply or has a lone surrogate is kept as a
/// string of JSON, so that it cannot hide the other fields from the check.
fn parse_body(body: &RawValue) -> Value {
    let parse = |json: &str| serde_json::from_str(json).unwrap_or_else(|_| Value::from(json));
    let fields = RawFields::from_body(body);
    fields
        .iter()
        .map(|(name, json)| (name, parse(json)))
        .collect()
}

fn ns_to_secs(ns: u64) -> f64 {
    ns as f64 / 1e9
}

/// Adapts an exercise check to the `Monitor` trait.
struct ExerciseMonitor<C> {
    check: C,
    run: CheckContext,
    /// The ID and body of the last message delivered to a client. The next event is the completion
    /// of its operation.
    response: Option<(u64, Arc<RawValue>)>,
    is_interrupted: bool,
}

fn new_monitor<C: ExerciseCheck>(setup: &RunSetup<'_>) -> Box<dyn Monitor> {
    Box::new(ExerciseMonitor {
        check: C::default(),
        run: CheckContext {
            nodes: setup.node_ids.to_vec(),
            reader_count: setup.reader_count(),

            ..CheckContext::default()
        },
        response: None,
        is_interrupted: false,
    })
}

impl<C: ExerciseCheck> ExerciseMonitor<C> {
    fn on_message(&mut self, message: &MessageEvent) {
        if message.kind == MessageEventKind::Drop {
            return;
        }

        let is_from_node = self.run.is_node(&message.src);
        let is_to_node = self.run.is_node(&message.dest);
        if is_from_node && is_to_node && message.is_internal {
            self.check.on_peer_message(message, &mut self.run);
        } else if message.kind == MessageEventKind::Deliver && !is_to_node {
            self.response = Some((message.id, Arc::clone(&message.body)));
        } else if message.kind == MessageEventKind::Send && !is_from_node && is_to_node {
            self.run.on_request(message);
        }
    }
}

impl<C: ExerciseCheck> Monitor for ExerciseMonitor<C> {
    fn name(&self) -> &'static str {
        C::NAME
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        self.run.update_faults(faults, event.time_ns());
        match event {
            Event::Invoke(op) => self.on_invoke(op),
            Event::Complete(op) => self.on_complete(op),
            Event::Message(message) => self.on_message(message),
            Event::Fault(_) => {}
            Event::Node(event) => match event.kind {
                NodeEventKind::Killed | NodeEventKind::Stopped(_) => {
                    self.check.on_kill(&event.node);
                }
                NodeEventKind::Ready => self.run.timers_reliable_since_ns = event.time_ns,
                _ => {}
            },
        }
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let pending = PendingOp {
            invocation: op.clone(),
            request: Value::Null,
        };
        self.run.pending.insert(op.index, pending);
    }

    fn on_complete(&mut self, op: &Operation) {
        let pending = self.run.pending.remove(&op.invocation.index);
        let response = self
            .response
            .take_if(|(id, _)| op.completion.message == Some(*id));

        let call = CompletedOp {
            op,
            request: pending.map_or(Value::Null, |pending| pending.request),
            response: response.map_or(Value::Null, |(_, body)| parse_body(&body)),
        };
        self.check.on_complete(&call, &mut self.run);
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn is_violated(&self) -> bool {
        !self.run.anomalies.is_empty()
    }

    fn has_converged(&self) -> bool {
        self.check.has_converged(&self.run)
    }

    fn finish(&mut self) -> CheckResult {
        if !self.is_interrupted {
            self.check.finish(&mut self.run);
        }
        let evidence = Evidence::new(self.run.tested, "case").ok_or(C::UNTESTED_REASON);
        std::mem::take(&mut self.run.anomalies).into_result(C::NAME, C::PASS_SUMMARY, evidence)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unparsable_field_does_not_hide_the_others() {
        let text = r#"{"type":"undo","step":2,"reason":"\ud83d"}"#;
        let body = parse_body(serde_json::from_str(text).unwrap());
        assert_eq!(body["type"], "undo");
        assert_eq!(body["step"], 2);
    }
}
