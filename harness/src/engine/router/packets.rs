//! Applies the latency and the faults of links to TCP packets and to UDP datagrams.

use workloads::event::DropReason;
use workloads::fault::{LinkEffect, LinkFault};

use super::streams::{Links, Route, delay_and_rate, to_ns};
use super::{Router, sample_latency_ns};
use crate::engine::{NS_PER_MS, TimeNs};

/// The latency within a host, and the minimum between hosts.
const MIN_LATENCY_NS: TimeNs = 20_000;

impl Router {
    /// Returns the effect of the active faults on packets between two endpoints.
    fn packet_effect(&self, from: usize, to: usize) -> LinkEffect {
        let [from, to] = [from, to].map(|endpoint| self.fault_domains[endpoint]);
        self.links.effect(from * self.endpoint_count + to)
    }

    /// Samples the arrival time of a datagram with this many bytes, and that of its duplicate if it
    /// has one.
    pub(in crate::engine) fn datagram_arrivals(
        &mut self,
        route @ [from, to]: Route,
        now_ns: TimeNs,
        bytes: usize,
    ) -> impl Iterator<Item = TimeNs> + use<> {
        let (link, effect) = (
            from * self.endpoint_count + to,
            self.packet_effect(from, to),
        );
        let (delay_ns, rate) = delay_and_rate(&Links::connection_faults(self, route));
        let (state, random) = self.links.get_or_init(link);
        let (duplication, lag) = (random.next_f64(), random.next_f64());
        let backlog_s = state.departs_ns.saturating_sub(now_ns) as f64 / 1e9;
        state.departs_ns = now_ns + to_ns(backlog_s + bytes as f64 / rate);
        let mut at_ns = state.departs_ns + delay_ns + self.latency_ns(from, to, true);
        if self.keeps_order && effect.reorder_percent == 0 {
            at_ns += self.wait_for_earlier(link, at_ns, 0);
        }
        let is_duplicated = self.fault_domains[from] != self.fault_domains[to]
            && duplication < self.duplicate.max(effect.duplicate_percent as f64 / 100.0);
        [at_ns]
            .into_iter()
            .chain(is_duplicated.then(|| at_ns + to_ns(lag / 10.0)))
    }

    /// Decides whether a datagram that arrives now is dropped, and returns the reason.
    pub(in crate::engine) fn drop_datagram(
        &mut self,
        route @ [from, to]: Route,
    ) -> Option<DropReason> {
        let sample = self.sample_unit(route);
        for (_, fault) in self
            .connection_faults
            .values_mut()
            .filter(|it| it.0 == route)
        {
            match fault {
                LinkFault::Cut { .. } => return Some(DropReason::LinkCut),
                LinkFault::Loss {
                    probability,
                    after_bytes: 0,
                    count,
                    ..
                } if sample < *probability && *count != Some(0) => {
                    *count = count.map(|it| it - 1);
                    return Some(DropReason::RandomLoss);
                }
                _ => {}
            }
        }
        self.drops_packet(from, to)
            .then(|| match self.packet_effect(from, to).cut {
                true => DropReason::LinkCut,
                false => DropReason::RandomLoss,
            })
    }
}

impl Links for Router {
    fn latency_ns(&mut self, from: usize, to: usize, is_data: bool) -> TimeNs {
        if from == to {
            return MIN_LATENCY_NS;
        }
        let link = from * self.endpoint_count + to;
        let effect = self.packet_effect(from, to);
        // `--latency` applies between nodes, not to clients.
        let mean_ms = match from.max(to) < self.node_count {
            true => self.latency.packet_mean_ms,
            false => super::DEFAULT_PACKET_LATENCY_MS,
        };
        let random = &mut self.links.get_or_init(link).1;
        let latency_ns = sample_latency_ns(self.latency.dist, mean_ms, random).max(MIN_LATENCY_NS);
        // TCP restores the order, so a reordered packet delays those behind it.
        let is_reordered = random.next_f64() * 100.0 < effect.reorder_percent as f64;
        let reorder_ns = random.next_f64() * (effect.reorder_ms * NS_PER_MS) as f64;
        let extra_ns = effect.delay_ms * NS_PER_MS + u64::from(is_reordered) * reorder_ns as TimeNs;
        latency_ns + u64::from(is_data) * extra_ns
    }

    fn drops_packet(&mut self, from: usize, to: usize) -> bool {
        if self.fault_domains[from] == self.fault_domains[to] || from.max(to) >= self.node_count {
            return false;
        }
        let link = from * self.endpoint_count + to;
        let effect = self.packet_effect(from, to);
        let probability = self.loss.max(effect.loss_percent as f64 / 100.0);
        effect.cut || probability > 0.0 && self.links.get_or_init(link).1.next_f64() < probability
    }

    fn connection_faults(&self, route: Route) -> Vec<(usize, LinkFault)> {
        let faults = self
            .connection_faults
            .iter()
            .filter(|(_, (own, _))| *own == route);
        faults.map(|(index, (_, fault))| (*index, *fault)).collect()
    }

    fn sample_unit(&mut self, [client, server]: Route) -> f64 {
        // Connections within a node must not shift the latencies of its messages to itself.
        if client == server {
            return 0.0;
        }
        self.links
            .get_or_init(client * self.endpoint_count + server)
            .1
            .next_f64()
    }
}
