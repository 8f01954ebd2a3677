//! Detects message storms: traffic that does not die down once the requests have ended (`silence`).
//!
//! In virtual time a storm can make one second of the run take arbitrarily long. Three hard limits
//! therefore end the run early:
//!
//! - `LineRate`: tens of thousands of lines in one second, and thousands per operation.
//! - `Amplification`: thousands of messages in flight at once, and many per operation and link.
//! - `RepeatedDatagrams`: tens of thousands of datagrams in one second, nearly all of them copies.

mod datagrams;
mod sample;
mod silence;

use checker::history::EndReason;
use hardware::socket::Datagram;
use protocol::Envelope;
use workloads::event::{Excerpt, Problem, Storm, StormCriterion, Symptom};

use crate::context::Context;
use crate::phases::Phase;
use crate::plan::Plan;
use crate::recorder::ProblemDetails;
use crate::router::Router;
use crate::{NS_PER_MS, TimeNs};
use datagrams::DatagramCounter;
use sample::{MessageKind, Sample};
use silence::SilentTraffic;

/// Storm threshold in virtual time, in lines per second from all nodes. It only applies if the
/// client operations do not explain the traffic.
pub const MAX_LINES_PER_VIRTUAL_SECOND: u64 = 50_000;

/// Storm threshold in real time. It is lower because CPU speed limits how fast nodes can write.
const MAX_LINES_PER_REAL_SECOND: u64 = 20_000;

/// Allowed lines per second and link, which raises the thresholds above for large clusters. Nodes
/// that reply to every reply, which is wasteful but correct, write half as many.
const MAX_LINES_PER_LINK: u64 = 1_000;

/// Allowed lines per client operation. A naive broadcast among 25 nodes needs a few thousand if it
/// acknowledges every message and retries during partitions.
const MAX_LINES_PER_OP: u64 = 5_000;

/// Datagrams that a process may send in one second, even if they are all alike.
const MAX_DATAGRAMS_PER_SECOND: u64 = 20_000;

/// The same limit for each client operation so far.
const MAX_DATAGRAMS_PER_OP: u64 = 100;

/// Number of lines to sample before reporting a storm, in order to describe its contents.
const SAMPLE_SIZE: u64 = 1_000;

/// Messages in flight above which a run counts as a message storm, unless its operations explain
/// them.
const MAX_IN_FLIGHT: usize = 10_000;

/// Allowed messages in flight per link and operation. A node may retry many times before a response
/// arrives.
const MAX_IN_FLIGHT_PER_OP: usize = 20;

/// Messages per link and client operation that a run may send without a warning about excess
/// messages.
const ALLOWED_MESSAGES_PER_OP: u64 = 5;
/// Messages per link and second of the run that are allowed in addition to
/// `ALLOWED_MESSAGES_PER_OP`.
const ALLOWED_MESSAGES_PER_SECOND: u64 = 50;

const SECOND_NS: TimeNs = 1_000 * NS_PER_MS;

/// Detects message storms from the lines written per second and the messages in flight.
pub(crate) struct StormDetector {
    limit: u64,
    /// Whether a storm ends the run.
    stops_run: bool,
    total_lines: u64,
    second: u64,
    lines_this_second: u64,
    lines_by_node: Vec<u64>,
    datagrams_by_node: Vec<DatagramCounter>,
    sample: Sample,
    links: usize,
    silence: Option<SilentTraffic>,
    is_reported: bool,
}

impl StormDetector {
    /// Creates a detector. `limit` is in lines per second, and defaults to the real-time threshold.
    pub(crate) fn new(plan: &Plan, limit: Option<u64>) -> Self {
        let nodes = plan.layout.ids.len();
        let links = link_count(nodes);
        Self {
            limit: limit
                .unwrap_or(MAX_LINES_PER_REAL_SECOND)
                .max(links as u64 * MAX_LINES_PER_LINK),
            stops_run: limit.is_some(),
            total_lines: 0,
            second: 0,
            lines_this_second: 0,
            lines_by_node: vec![0; nodes],
            datagrams_by_node: vec![DatagramCounter::default(); nodes],
            sample: Sample::default(),
            links,
            silence: None,
            is_reported: false,
        }
    }

    /// Counts a line from the node `from`, and returns true if this second's lines are a storm.
    /// `ops` is the number of operations invoked, and `message` is the ID that the line gets if it
    /// is a message.
    fn on_line(
        &mut self,
        now_ns: TimeNs,
        from: usize,
        line: &[u8],
        ops: u64,
        message: u64,
    ) -> bool {
        let second = now_ns / SECOND_NS;
        if second != self.second {
            self.second = second;
            self.lines_this_second = 0;
            self.lines_by_node.fill(0);
            self.sample = Sample::default();
        }
        self.total_lines += 1;
        self.lines_this_second += 1;
        self.lines_by_node[from] += 1;

        let is_near_limit = self.lines_this_second + SAMPLE_SIZE > self.limit;
        let is_explained_by_ops = self.total_lines < MAX_LINES_PER_OP * ops.max(1);
        if !is_near_limit || is_explained_by_ops {
            return false;
        }
        self.sample_line(line, message);
        self.lines_this_second > self.limit && self.sample.total >= SAMPLE_SIZE
    }

    fn sample_line(&mut self, line: &[u8], message: u64) {
        let excerpt = || Excerpt::new(line);
        match Envelope::parse(line) {
            Ok(envelope) => {
                let kind = MessageKind::new(envelope.body, &envelope.src, &envelope.dest);
                self.sample.add(Some(kind), Some(message), excerpt);
            }
            Err(_) => self.sample.add(None, None, excerpt),
        }
    }

    /// Checks the limit on the `count` messages in flight after `ops` operations.
    fn check_in_flight(&self, count: usize, ops: u64) -> Option<StormCriterion> {
        let ops = usize::try_from(ops).unwrap_or(usize::MAX);
        let allowed = (MAX_IN_FLIGHT_PER_OP * self.links).saturating_mul(ops);
        (count > allowed.max(MAX_IN_FLIGHT)).then_some(StormCriterion::Amplification(count))
    }

    /// Records that the nodes get no request for the next `silence_ns`.
    pub(crate) fn on_silence(&mut self, cx: &Context<'_>, router: &Router, silence_ns: TimeNs) {
        let nodes = self.lines_by_node.len();
        self.silence = SilentTraffic::new(nodes, cx.now_ns, silence_ns, router.mean_latency_ns());
    }

    /// Records the delivery of a message between nodes.
    pub(crate) fn on_delivery(&mut self, cx: &Context<'_>, router: &Router) {
        if let Some(silence) = &mut self.silence {
            silence.on_delivery(cx.now_ns, router.in_flight());
        }
    }

    /// Returns a time if the traffic of the silence may be a storm. The caller must deliver no
    /// message between nodes until then, and call [`Self::end_hold`].
    pub(crate) fn try_hold(&mut self, cx: &Context<'_>, router: &Router) -> Option<TimeNs> {
        if self.is_reported {
            return None;
        }
        self.silence
            .as_mut()?
            .try_hold(cx.now_ns, router.in_flight())
    }

    /// Reports a storm if the nodes fell quiet while their messages were held back.
    pub(crate) fn end_hold(&mut self, cx: &mut Context<'_>, router: &Router, ops: u64) {
        if let Some(silence) = self.silence.take()
            && let Some(per_second) = silence.endless_rate(router.in_flight())
        {
            let criterion = StormCriterion::Endless { per_second };
            self.report_storm(cx, router, self.busiest_node(), criterion, ops);
        }
    }

    /// Returns the node that wrote the most lines in this second. Ties go to the lowest index.
    fn busiest_node(&self) -> usize {
        (0..self.lines_by_node.len())
            .rev()
            .max_by_key(|&node| self.lines_by_node[node])
            .unwrap_or(0)
    }

    /// Counts a line from a node, and reports a storm if one is detected. Clients have
    /// invoked `ops` operations.
    pub(crate) fn check_line(
        &mut self,
        cx: &mut Context<'_>,
        router: &Router,
        from: usize,
        line: &[u8],
        ops: u64,
    ) {
        if self.is_reported {
            return;
        }

        let message = cx.messages.total;
        let exceeds_line_rate = self.on_line(cx.now_ns, from, line, ops, message);
        let criterion = if exceeds_line_rate {
            Some(StormCriterion::LineRate {
                limit: self.limit,
                node_lines: self.lines_by_node[self.busiest_node()],
            })
        } else if matches!(cx.phase, Phase::Hold { .. }) {
            None
        } else {
            self.check_in_flight(router.in_flight(), ops)
        };
        if let Some(criterion) = criterion {
            self.report_storm(cx, router, self.busiest_node(), criterion, ops);
        }
    }

    /// Like [`Self::check_line`], for a datagram to another host.
    pub(crate) fn check_datagram(
        &mut self,
        cx: &mut Context<'_>,
        router: &Router,
        from: usize,
        datagram: &Datagram,
        ops: u64,
    ) {
        if self.is_reported {
            return;
        }

        let limit = MAX_DATAGRAMS_PER_SECOND.max(ops * MAX_DATAGRAMS_PER_OP);
        let criterion = self.datagrams_by_node[from].count(cx.now_ns, datagram, limit);
        if let Some(criterion) = criterion {
            self.report_storm(cx, router, from, criterion, ops);
        }
    }

    /// Warns at the end of a run if the nodes sent far more messages than the operations needed.
    /// `services` is the number of services that they used.
    pub(crate) fn report_needless_messages(&self, cx: &mut Context<'_>, ops: u64, services: usize) {
        let nodes = self.lines_by_node.len();
        let peers_per_node = nodes.saturating_sub(1) + services;
        let links = (nodes * peers_per_node) as u64;
        let seconds = cx.now_ns / SECOND_NS;
        let allowed_per_link =
            ops.max(1) * ALLOWED_MESSAGES_PER_OP + seconds * ALLOWED_MESSAGES_PER_SECOND;
        let messages = cx.messages.between_nodes;
        if self.is_reported || cx.plan.layout.has_network || messages <= allowed_per_link * links {
            return;
        }

        let symptom = Symptom::ExcessMessages { messages, ops };
        let busiest = self.busiest_node();
        cx.report_problem(
            busiest,
            Problem::ExcessMessages,
            symptom,
            ProblemDetails::NONE,
        );
    }

    fn report_storm(
        &mut self,
        cx: &mut Context<'_>,
        router: &Router,
        busiest: usize,
        criterion: StormCriterion,
        ops: u64,
    ) {
        let stops_run = self.stops_run;
        if !matches!(criterion, StormCriterion::LineRate { .. }) {
            self.sample = Sample::default();
            for message in router.messages() {
                let kind = MessageKind::new(&message.body, &message.src, &message.dest);
                self.sample
                    .add(Some(kind), Some(message.id), || message.excerpt());
            }
        }

        let symptom = Symptom::Storm(Storm {
            criterion,
            ops,
            sample: self.sample.summarize(),
            has_zero_latency: cx.plan.options.latency == Some(0.0),
            stops_run,
        });
        let most_frequent = self.sample.most_frequent();
        let details = ProblemDetails::message(most_frequent.and_then(|(_, entry)| entry.message));
        self.is_reported = true;
        if stops_run {
            cx.abort_reason = Some(EndReason::MessageStorm);
        }
        cx.report_problem(busiest, Problem::MessageStorm, symptom, details);
    }
}

/// Returns the number of directed links. A single node can still send messages to itself.
fn link_count(nodes: usize) -> usize {
    (nodes * nodes.saturating_sub(1)).max(1)
}

#[cfg(test)]
mod tests;
