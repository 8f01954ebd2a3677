//! Applies the latency and the faults of links to TCP packets and to UDP datagrams.

use workloads::event::DropReason;
use workloads::fault::{LinkEffect, LinkFault};

use super::link_table::LinkEntry;
use super::streams::{Links, Route, delay_and_rate, to_ns};
use super::{DEFAULT_PACKET_LATENCY_MS, Router, sample_latency_ns, to_probability};
use crate::{NS_PER_MS, TimeNs};

/// The minimum latency between hosts. Within a host, packets take no time.
const MIN_LATENCY_NS: TimeNs = 20_000;

impl Router {
    /// Returns whether a host has no power, so that it neither sends nor answers packets.
    fn is_unpowered(&self, host: usize) -> bool {
        self.unpowered_hosts
            .values()
            .any(|hosts| hosts.contains(&host))
    }

    /// Returns the effect of the active faults on packets between two endpoints.
    fn packet_effect(&self, from: usize, to: usize) -> LinkEffect {
        let link = self.link_index(self.fault_domains[from], self.fault_domains[to]);
        self.links.effect(link)
    }

    /// Samples the arrival time of a datagram with this many bytes, and that of its duplicate if it
    /// has one.
    pub(crate) fn datagram_arrivals(
        &mut self,
        route: Route,
        now_ns: TimeNs,
        bytes: usize,
    ) -> impl Iterator<Item = TimeNs> + use<> {
        let Route { from, to } = route;
        let link = self.link_index(from, to);
        let effect = self.packet_effect(from, to);
        let (delay_ns, bytes_per_s) = delay_and_rate(&self.connection_faults(route));

        let LinkEntry { state, random } = self.links.get_or_init(link);
        let duplication_sample = random.next_f64();
        let duplicate_delay_s = random.next_f64() / 10.0;

        let backlog_s = state.departs_ns.saturating_sub(now_ns) as f64 / 1e9;
        state.departs_ns = now_ns + to_ns(backlog_s + bytes as f64 / bytes_per_s);
        let mut at_ns = state.departs_ns + delay_ns + self.latency_ns(from, to, true);
        if self.keeps_order && effect.reorder_percent == 0 {
            at_ns += self.reserve_arrival(link, at_ns);
        }

        let is_duplicated = self.fault_domains[from] != self.fault_domains[to]
            && duplication_sample < self.duplicate.max(to_probability(effect.duplicate_percent));
        let duplicate_ns = is_duplicated.then(|| at_ns + to_ns(duplicate_delay_s));
        std::iter::once(at_ns).chain(duplicate_ns)
    }

    /// Decides whether a datagram that arrives now is dropped, and returns the reason.
    pub(crate) fn drop_datagram(&mut self, route: Route) -> Option<DropReason> {
        let sample = self.sample_unit(route);
        for (fault_route, fault) in self.connection_faults.values_mut() {
            if *fault_route != route {
                continue;
            }
            match fault {
                LinkFault::Cut { .. } => return Some(DropReason::LinkCut),
                LinkFault::Loss {
                    probability,
                    after_bytes: 0,
                    count,
                    ..
                } if sample < *probability && *count != Some(0) => {
                    if let Some(remaining) = count {
                        *remaining -= 1;
                    }
                    return Some(DropReason::RandomLoss);
                }
                _ => {}
            }
        }

        let is_dropped = self.drops_packet(route.from, route.to);
        if !is_dropped {
            None
        } else if self.is_unpowered(route.from) || self.is_unpowered(route.to) {
            Some(DropReason::NodeDown)
        } else if self.packet_effect(route.from, route.to).cut {
            Some(DropReason::LinkCut)
        } else {
            Some(DropReason::RandomLoss)
        }
    }
}

impl Links for Router {
    fn latency_ns(&mut self, from: usize, to: usize, is_data: bool) -> TimeNs {
        if from == to {
            return 0;
        }

        let link = self.link_index(from, to);
        let effect = self.packet_effect(from, to);
        // `--latency` applies between nodes, not to clients.
        let mean_ms = if from < self.node_count && to < self.node_count {
            self.latency.packet_mean_ms
        } else {
            DEFAULT_PACKET_LATENCY_MS
        };

        // Every packet takes all samples, even if it does not use them.
        let random = &mut self.links.get_or_init(link).random;
        let mut latency_ns =
            sample_latency_ns(self.latency.dist, mean_ms, random).max(MIN_LATENCY_NS);
        let is_reordered = random.next_f64() * 100.0 < effect.reorder_percent as f64;
        let reorder_ns = random.next_f64() * (effect.reorder_ms * NS_PER_MS) as f64;

        if is_data {
            latency_ns += effect.delay_ms * NS_PER_MS;
            // TCP restores the order, so a reordered packet delays those behind it.
            if is_reordered {
                latency_ns += reorder_ns as TimeNs;
            }
        }
        latency_ns
    }

    fn drops_packet(&mut self, from: usize, to: usize) -> bool {
        if self.is_unpowered(from) || self.is_unpowered(to) {
            return from != to;
        }

        let is_between_nodes = from < self.node_count && to < self.node_count;
        if !is_between_nodes || self.fault_domains[from] == self.fault_domains[to] {
            return false;
        }

        let effect = self.packet_effect(from, to);
        if effect.cut {
            return true;
        }
        let probability = self.loss.max(effect.loss_percent / 100.0);
        if probability == 0.0 {
            return false;
        }

        let link = self.link_index(from, to);
        self.links.get_or_init(link).random.next_f64() < probability
    }

    fn connection_faults(&self, route: Route) -> Vec<(usize, LinkFault)> {
        let mut faults = Vec::new();
        for (&index, &(fault_route, fault)) in &self.connection_faults {
            if fault_route == route {
                faults.push((index, fault));
            }
        }
        faults
    }

    fn sample_unit(&mut self, route: Route) -> f64 {
        // Connections within a node must not shift the latencies of its messages to itself.
        if route.is_local() {
            return 0.0;
        }
        let link = self.link_index(route.from, route.to);
        self.links.get_or_init(link).random.next_f64()
    }
}
