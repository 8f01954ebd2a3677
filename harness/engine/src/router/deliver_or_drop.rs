//! Decides whether each message is delivered, delayed, duplicated or dropped.

use workloads::event::DropReason;

use super::{DEFAULT_LATENCY_MS, MAX_QUEUED_BYTES, MessageSamples, Router, to_probability};
use crate::context::Context;
use crate::recorder::Message;
use crate::{NS_PER_MS, TimeNs, Timer};

/// The longest extra delay of a duplicate, which is more likely to expose a bug if it arrives late.
const MAX_DUPLICATE_DELAY_NS: TimeNs = 100 * NS_PER_MS;

impl Router {
    /// Sends a message between two endpoints, applying latency, loss, duplication and reordering.
    /// Returns the number of copies that arrive at once. The others are queued or dropped.
    pub(crate) fn transmit(
        &mut self,
        cx: &mut Context<'_>,
        from: usize,
        to: usize,
        message: &Message,
    ) -> usize {
        if self.is_ideal {
            return 1;
        }

        let link = self.link_index(from, to);
        let samples = self.sample(link, cx.now_ns);
        if from == to {
            // A message from a node to itself bypasses faults, but still has a small latency.
            let max_ns = (DEFAULT_LATENCY_MS * NS_PER_MS as f64) as TimeNs;
            self.send(cx, link, samples.latency_ns.min(max_ns), 0, message)
        } else if self.is_service_link(link) {
            self.send(cx, link, samples.latency_ns, 0, message)
        } else {
            self.send_with_faults(cx, link, &samples, message)
        }
    }

    /// Sends a message between two nodes. Returns the number of copies that arrive at once.
    fn send_with_faults(
        &mut self,
        cx: &mut Context<'_>,
        link: usize,
        samples: &MessageSamples,
        message: &Message,
    ) -> usize {
        let effect = self.links.effect(link);
        if samples.loss < self.loss.max(effect.loss_percent / 100.0) {
            cx.record_drop(message, DropReason::RandomLoss);
            return 0;
        }

        let fault_delay_ns = effect.delay_ms * NS_PER_MS;
        let mut delay_ns = fault_delay_ns;
        if self.keeps_order {
            delay_ns += self.reserve_arrival(link, cx.now_ns + samples.latency_ns + delay_ns);
        }
        if samples.reorder < to_probability(effect.reorder_percent) {
            delay_ns += samples.extra_delay_ns(effect.reorder_ms * NS_PER_MS);
        }
        let mut immediate_copies = self.send(cx, link, samples.latency_ns, delay_ns, message);

        if samples.duplication < self.duplicate.max(to_probability(effect.duplicate_percent)) {
            let latency_ns = samples.duplicate_latency_ns;
            let mut lag_ns = fault_delay_ns + samples.extra_delay_ns(MAX_DUPLICATE_DELAY_NS);
            if self.keeps_order {
                // Later messages wait only for the original.
                lag_ns += self.wait_for_earlier(link, cx.now_ns + latency_ns + lag_ns);
            }
            immediate_copies += self.send(cx, link, latency_ns, lag_ns, message);
        }
        immediate_copies
    }

    /// Returns the delay that keeps a message, which would arrive at `at_ns`, from overtaking an
    /// earlier one.
    fn wait_for_earlier(&mut self, link: usize, at_ns: TimeNs) -> TimeNs {
        let state = &self.links.get_or_init(link).state;
        state.last_delayed_arrival_ns.saturating_sub(at_ns)
    }

    /// Returns the same delay as `wait_for_earlier`, and makes later messages wait for this one.
    pub(super) fn reserve_arrival(&mut self, link: usize, at_ns: TimeNs) -> TimeNs {
        let state = &mut self.links.get_or_init(link).state;
        state.last_delayed_arrival_ns = state.last_delayed_arrival_ns.max(at_ns);
        state.last_delayed_arrival_ns - at_ns
    }

    /// Queues one copy of a message. Returns 1 if it arrives at once instead, and otherwise 0.
    fn send(
        &mut self,
        cx: &mut Context<'_>,
        link: usize,
        latency_ns: TimeNs,
        extra_delay_ns: TimeNs,
        message: &Message,
    ) -> usize {
        if self.queued_bytes > MAX_QUEUED_BYTES {
            cx.record_drop(message, DropReason::NetworkFull);
            return 0;
        }

        let at_ns = cx.now_ns + latency_ns + extra_delay_ns;
        if at_ns == cx.now_ns && self.links.get_or_init(link).state.queue.is_empty() {
            return 1;
        }

        self.enqueue(link, cx.now_ns, at_ns, extra_delay_ns > 0, message.clone());
        let route = self.link_route(link);
        cx.timers.schedule(at_ns, Timer::Link(route.from, route.to));
        0
    }
}
