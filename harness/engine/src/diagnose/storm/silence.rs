//! Finds traffic that does not die down while the nodes get no requests.
//!
//! The amount of traffic proves nothing: fast gossip on a slow network fills it too. If the network
//! stays full to the end of the silence, an experiment therefore decides. Once the nodes have
//! converged, all messages between them are held back for a moment. Timers go on sending, whereas
//! messages that only cause each other stop.

use crate::{NS_PER_MS, TimeNs};

/// The messages per link from which the network counts as full. Nodes that pass a token, or that
/// start the next exchange as soon as the last one ends, keep one or two in flight.
const FULL_PER_LINK: usize = 10;

/// The length of the experiment in message latencies. A timer that keeps the network full must fire
/// within that time.
const HOLD_LATENCIES: u64 = 10;
/// Its minimum length, which is far longer than the handling of the last message before it.
const MIN_HOLD_NS: TimeNs = 50 * NS_PER_MS;

/// The messages per node that one message from a timer may cause: its receiver may forward it to
/// all others, and each of those exchanges may have four steps.
const MAX_CONSEQUENCES_PER_NODE: u64 = 4;

/// The traffic between nodes since the middle of a silence. A backlog has the first half to drain.
pub(super) struct SilentTraffic {
    nodes: usize,
    /// The middle of the silence.
    start_ns: TimeNs,
    hold_ns: TimeNs,
    /// The messages that were delivered since `start_ns`.
    deliveries: u64,
    /// The last time at which the network was full, unless it has drained before.
    full_until_ns: TimeNs,
    hold: Option<Hold>,
}

/// The state at the start of the experiment.
#[derive(Clone, Copy)]
struct Hold {
    start_ns: TimeNs,
    in_flight: usize,
}

impl SilentTraffic {
    /// Starts to observe a silence that begins now. Returns `None` if it is too short for a finite
    /// exchange to end, at a mean latency of `latency_ns`.
    pub(super) fn new(
        nodes: usize,
        now_ns: TimeNs,
        silence_ns: TimeNs,
        latency_ns: TimeNs,
    ) -> Option<Self> {
        let hold_ns = MIN_HOLD_NS.max(HOLD_LATENCIES * latency_ns);
        let start_ns = now_ns + silence_ns / 2;
        (silence_ns >= hold_ns).then_some(Self {
            nodes,
            start_ns,
            hold_ns,
            deliveries: 0,
            full_until_ns: start_ns,
            hold: None,
        })
    }

    /// Records a delivery between nodes, after which `in_flight` messages are left.
    pub(super) fn on_delivery(&mut self, now_ns: TimeNs, in_flight: usize) {
        if now_ns < self.start_ns || self.has_drained(now_ns) {
            return;
        }
        self.deliveries += 1;
        if in_flight >= FULL_PER_LINK * super::link_count(self.nodes) {
            self.full_until_ns = now_ns;
        }
    }

    /// Returns whether the network has not been full for a few latencies. Messages that travel in
    /// waves leave it empty for a moment.
    fn has_drained(&self, now_ns: TimeNs) -> bool {
        now_ns > self.full_until_ns + self.hold_ns / 4
    }

    /// Starts the experiment if the network has always been full, and returns the time of its end.
    pub(super) fn try_hold(&mut self, now_ns: TimeNs, in_flight: usize) -> Option<TimeNs> {
        if self.has_drained(now_ns) {
            return None;
        }
        self.hold = Some(Hold {
            start_ns: now_ns,
            in_flight,
        });
        Some(now_ns + self.hold_ns)
    }

    /// Ends the experiment, with `in_flight` messages held back. Returns the earlier messages per
    /// second if timers do not explain them.
    pub(super) fn endless_rate(&self, in_flight: usize) -> Option<u64> {
        let hold = self.hold?;
        let per_second = |count: u64, duration_ns: TimeNs| count * super::SECOND_NS / duration_ns;
        let rate = per_second(self.deliveries, hold.start_ns - self.start_ns);
        let timer_rate = per_second((in_flight - hold.in_flight) as u64, self.hold_ns);
        (rate > timer_rate * MAX_CONSEQUENCES_PER_NODE * self.nodes as u64).then_some(rate)
    }
}
