//! Decides whether each message is delivered, delayed, duplicated or dropped.

use std::sync::Arc;

use bytes::Bytes;
use protocol::{Envelope, Service};
use workloads::event::{DropReason, MessageEventKind};

use super::{DEFAULT_LATENCY_MS, MAX_QUEUED_BYTES};
use crate::engine::recorder::Message;
use crate::engine::{Engine, NS_PER_MS, Output, TimeNs, Timer};

impl Engine<'_> {
    /// Sends a message between two endpoints, applying latency, loss, duplication and reordering.
    pub(in crate::engine) fn transmit(&mut self, from: usize, to: usize, message: &Message) {
        let link = from * self.router.endpoint_count + to;
        if self.router.is_ideal {
            self.on_arrival(link, message);
            return;
        }
        let samples = self.router.sample(link, self.now_ns);
        if from == to {
            // A message from a node to itself bypasses faults, but still has a small latency.
            let max_ns = (DEFAULT_LATENCY_MS * NS_PER_MS as f64) as TimeNs;
            let delay_ns = samples.latency_ns[0].min(max_ns);
            self.enqueue(link, delay_ns, 0, message.clone());
            return;
        }
        if self.router.is_service_link(link) {
            self.enqueue(link, samples.latency_ns[0], 0, message.clone());
            return;
        }
        let effect = self.router.links.effect(link);
        let to_probability = |percent: u64| percent as f64 / 100.0;
        if samples.loss < self.router.loss.max(to_probability(effect.loss_percent)) {
            self.record_drop(message, DropReason::RandomLoss);
            return;
        }
        let is_duplicated = samples.duplication
            < self
                .router
                .duplicate
                .max(to_probability(effect.duplicate_percent));
        for (copy, latency_ns) in samples.latency_ns.into_iter().enumerate() {
            if copy == 1 && !is_duplicated {
                break;
            }
            let reorder_ns =
                if copy == 0 && samples.reorder < to_probability(effect.reorder_percent) {
                    (samples.extra_delay * (effect.reorder_ms * NS_PER_MS) as f64) as TimeNs
                } else {
                    0
                };
            // A duplicate is more likely to expose a bug if it arrives late.
            let duplicate_delay_ns = if copy == 1 {
                (samples.extra_delay * (100 * NS_PER_MS) as f64) as TimeNs
            } else {
                0
            };
            let extra_delay_ns = reorder_ns + duplicate_delay_ns + effect.delay_ms * NS_PER_MS;
            self.enqueue(link, latency_ns, extra_delay_ns, message.clone());
        }
    }

    fn enqueue(
        &mut self,
        link: usize,
        latency_ns: TimeNs,
        extra_delay_ns: TimeNs,
        message: Message,
    ) {
        if self.router.queued_bytes > MAX_QUEUED_BYTES {
            self.record_drop(&message, DropReason::NetworkFull);
            return;
        }
        let at_ns = self.now_ns + latency_ns + extra_delay_ns;
        if at_ns == self.now_ns && self.router.links.get_or_init(link).0.queue.is_empty() {
            self.on_arrival(link, &message);
            return;
        }
        self.router
            .enqueue(link, at_ns, extra_delay_ns > 0, message);
        self.timers.schedule(at_ns, Timer::Link(link));
    }

    /// Delivers all messages on a link whose arrival time has been reached.
    pub(in crate::engine) fn deliver_due(&mut self, link: usize) {
        while let Some(message) = self.router.pop_due(link, self.now_ns) {
            self.storm.on_delivery(self.router.in_flight());
            self.on_arrival(link, &message);
        }
    }

    /// Handles a message at the end of its link. It is dropped if the link is cut at this moment or
    /// the receiver is unreachable.
    fn on_arrival(&mut self, link: usize, message: &Message) {
        if self.router.links.effect(link).cut {
            self.record_drop(message, DropReason::LinkCut);
            return;
        }
        let (from, to) = (
            link / self.router.endpoint_count,
            link % self.router.endpoint_count,
        );
        match to.checked_sub(self.router.first_service) {
            Some(service) => self.on_service_request(Service::ALL[service], from, message),
            // Bypass the `init` barrier: a node may need a service to respond to `init`.
            None if from >= self.router.first_service && self.nodes[to].can_receive() => {
                self.write_to_node(to, message);
            }
            None => {
                if from != to && self.nodes[to].can_receive() {
                    self.count_delivery(to);
                    self.on_data_delivered([from, to]);
                }
                self.deliver_to_node(to, message);
            }
        }
    }

    /// Delivers a message to a node. Holds it if the node is paused or the run is still booting,
    /// and drops it if the node is unreachable.
    pub(in crate::engine) fn deliver_to_node(&mut self, to: usize, message: &Message) {
        if let Some(reason) = self.nodes[to].unreachable_reason() {
            self.record_drop(message, reason);
        } else if self.should_hold_messages(to) {
            if !self.nodes[to].try_hold(message) {
                self.record_drop(message, DropReason::NodeQueueFull);
            }
        } else {
            self.write_to_node(to, message);
        }
    }

    /// Writes a message to a node's stdin and records the delivery, regardless of the node's state.
    pub(in crate::engine) fn write_to_node(&mut self, to: usize, message: &Message) {
        let line = Envelope::encode_line(message.id, &message.src, &message.dest, &message.body);
        self.record_message(MessageEventKind::Deliver, message, None);
        self.nodes[to].last_message = Some(message.clone());
        self.outputs.push(Output::Send(to, Bytes::from(line)));
    }

    /// Returns the ID of a node as a shared string.
    pub(in crate::engine) fn node_id(&self, node: usize) -> Arc<str> {
        Arc::clone(&self.nodes[node].id)
    }
}
