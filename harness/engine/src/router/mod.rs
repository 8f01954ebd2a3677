//! The simulated network, with per-link queues, latency and faults.
//!
//! - `link_table`: the links, their random streams and their active faults.
//! - `deliver_or_drop`: the fate of messages between nodes and services.
//! - `streams`, `packets`: TCP connections, and the fate of their packets and of datagrams.

mod deliver_or_drop;
mod link_table;
mod packets;
pub(super) mod streams;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use protocol::Service;
use workloads::fault::{Fault, LinkFault};
use workloads::options::{LatencyDist, RunOptions};
use workloads::random::RandomStream;
use workloads::scenario::PROBE_NAME;

use super::context::Context;
use super::recorder::Message;
use super::{NS_PER_MS, TimeNs};
use crate::plan::Plan;
use link_table::{LinkEntry, LinkTable};
use streams::Route;

/// Maximum total size of all link queues. Further messages are dropped, so that a message storm
/// cannot exhaust memory.
pub(super) const MAX_QUEUED_BYTES: usize = 64 << 20;

/// The mean latency without `--latency`. With zero latency, nodes that reply to every reply would
/// cause a message storm, and races between different links would stay hidden.
const DEFAULT_LATENCY_MS: f64 = 5.0;

/// The default mean latency to and from a service. It is lower because a program may make hundreds
/// of sequential service requests for one operation, and would otherwise time out.
const DEFAULT_SERVICE_LATENCY_MS: f64 = 0.5;

/// The default mean latency of a TCP packet, as in a data center. A request on a new connection
/// takes four of them.
const DEFAULT_PACKET_LATENCY_MS: f64 = 0.25;

/// The time within which a node reacts to a message or a request.
pub(super) const REACTION_NS: TimeNs = NS_PER_MS;

/// The messages of an instant round that have no latency. Nodes that reply to every reply use them
/// up, and then cause no storm.
const INSTANT_MESSAGES: u32 = 500;

/// The simulated network: all links and the messages queued on them.
pub(super) struct Router {
    /// Number of processes, which are the first endpoints.
    node_count: usize,
    /// The endpoint of the first service.
    first_service: usize,
    /// Number of endpoints: the processes, the HTTP clients, the client of `get` checks, and the
    /// services.
    endpoint_count: usize,
    /// For each endpoint, the node whose faults apply to its packets. An adapter is on the same
    /// side of a partition as the node that it calls.
    fault_domains: Vec<usize>,
    pub(super) links: LinkTable<Link>,
    /// The hosts that have no power, by the plan index of their fault.
    pub(super) unpowered_hosts: BTreeMap<usize, Vec<usize>>,
    /// The active faults on TCP connections, by plan index.
    pub(super) connection_faults: BTreeMap<usize, (Route, LinkFault)>,
    /// Whether the run has no latency, loss, duplication or faults. Messages are then delivered
    /// immediately, without random sampling.
    is_ideal: bool,
    latency: Latency,
    /// The number of further messages in this round that have no latency.
    instant_messages: u32,
    /// Whether a message waits for earlier ones that a fault has delayed.
    keeps_order: bool,
    /// The probability of a loss without any fault. It is 0 while the nodes recover.
    loss: f64,
    duplicate: f64,
    queued_bytes: usize,
    /// Number of node-to-node messages in flight, excluding those delayed by a fault.
    in_flight: usize,
    /// The start of the latest exchange of such messages, and its latest arrival.
    exchange_ns: Option<(TimeNs, TimeNs)>,
    sequence: u64,
}

/// The distribution of message latency in the absence of faults.
struct Latency {
    mean_ms: f64,
    service_mean_ms: f64,
    packet_mean_ms: f64,
    dist: LatencyDist,
    /// Whether each link delivers in order, like a TCP connection.
    is_fifo: bool,
}

impl Latency {
    fn from_options(options: &RunOptions) -> Self {
        match options.latency {
            Some(mean_ms) => Self {
                mean_ms,
                service_mean_ms: mean_ms,
                packet_mean_ms: mean_ms,
                dist: options.latency_dist,
                is_fifo: false,
            },
            None => Self {
                mean_ms: DEFAULT_LATENCY_MS,
                service_mean_ms: DEFAULT_SERVICE_LATENCY_MS,
                packet_mean_ms: DEFAULT_PACKET_LATENCY_MS,
                dist: LatencyDist::Uniform,
                is_fifo: true,
            },
        }
    }
}

/// The message queue of one directed link.
#[derive(Default)]
pub(super) struct Link {
    queue: BinaryHeap<Reverse<QueuedMessage>>,
    /// The arrival time of the most recently sent message, ignoring faults.
    last_arrival_ns: TimeNs,
    /// The same time including delays, if the router keeps the order.
    last_delayed_arrival_ns: TimeNs,
    /// The time at which a slow link has transmitted its datagrams.
    departs_ns: TimeNs,
}

/// A message in a link's queue, ordered by arrival time and then by send order.
struct QueuedMessage {
    at_ns: TimeNs,
    sequence: u64,
    /// Whether a fault or duplication added a delay.
    is_delayed: bool,
    message: Message,
}

impl PartialEq for QueuedMessage {
    fn eq(&self, other: &Self) -> bool {
        self.at_ns == other.at_ns && self.sequence == other.sequence
    }
}

impl Eq for QueuedMessage {}

impl PartialOrd for QueuedMessage {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for QueuedMessage {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.at_ns
            .cmp(&other.at_ns)
            .then(self.sequence.cmp(&other.sequence))
    }
}

/// The random samples for one message. All are taken even if unused, so that the start or end of a
/// fault does not shift the random stream for later messages.
struct MessageSamples {
    loss: f64,
    duplication: f64,
    reorder: f64,
    extra_delay: f64,
    latency_ns: TimeNs,
    duplicate_latency_ns: TimeNs,
}

impl MessageSamples {
    /// Returns the extra delay, scaled to at most `max_ns`.
    fn extra_delay_ns(&self, max_ns: TimeNs) -> TimeNs {
        (self.extra_delay * max_ns as f64) as TimeNs
    }
}

impl Router {
    pub(super) fn new(plan: &Plan) -> Self {
        let options = &plan.options;
        let mut ids = plan.layout.endpoint_names();
        ids.push(PROBE_NAME);
        let first_service = ids.len();
        ids.extend(Service::ALL.map(Service::name));

        Self {
            node_count: plan.layout.ids.len(),
            first_service,
            endpoint_count: ids.len(),
            fault_domains: (0..ids.len())
                .map(|endpoint| plan.layout.node_of(endpoint))
                .collect(),
            links: LinkTable::new(
                plan.environment_seed(),
                ids.into_iter().map(str::to_owned).collect(),
            ),
            connection_faults: BTreeMap::new(),
            unpowered_hosts: BTreeMap::new(),
            is_ideal: options.latency == Some(0.0)
                && options.loss == 0.0
                && options.duplicate == 0.0
                && plan.faults.is_empty(),
            latency: Latency::from_options(options),
            instant_messages: 0,
            keeps_order: !options.nemesis.contains(&Fault::Reorder)
                && (options.latency.is_none() || options.latency_dist == LatencyDist::Constant),
            loss: options.loss,
            duplicate: options.duplicate,
            queued_bytes: 0,
            in_flight: 0,
            exchange_ns: None,
            sequence: 0,
        }
    }

    /// Starts the random loss of a round, and gives its links their own random streams.
    pub(super) fn on_main_phase(&mut self, cx: &Context<'_>) {
        self.loss = cx.plan.options.loss;
        let is_instant = cx.round.is_instant && cx.plan.options.latency.is_none();
        self.instant_messages = if is_instant { INSTANT_MESSAGES } else { 0 };
        self.links.reseed(cx.round.seed(cx.plan.environment_seed()));
    }

    pub(super) fn end_random_loss(&mut self) {
        self.loss = 0.0;
    }

    /// Returns the endpoint index of a service.
    pub(super) fn service_endpoint(&self, service: Service) -> usize {
        self.first_service + service as usize
    }

    /// Returns the service that has this endpoint index.
    pub(super) fn service_at(&self, endpoint: usize) -> Option<Service> {
        let index = endpoint.checked_sub(self.first_service)?;
        Some(Service::ALL[index])
    }

    /// Returns whether a fault has cut the link between two endpoints.
    pub(super) fn is_cut(&self, from: usize, to: usize) -> bool {
        self.links.effect(self.link_index(from, to)).cut
    }

    /// Returns the index of the link between two endpoints.
    fn link_index(&self, from: usize, to: usize) -> usize {
        from * self.endpoint_count + to
    }

    /// Returns the endpoints of the link with this index.
    fn link_route(&self, link: usize) -> Route {
        Route {
            from: link / self.endpoint_count,
            to: link % self.endpoint_count,
        }
    }

    /// Returns whether a link leads to or from a service.
    fn is_service_link(&self, link: usize) -> bool {
        let route = self.link_route(link);
        route.from >= self.first_service || route.to >= self.first_service
    }

    fn sample(&mut self, link: usize, now_ns: TimeNs) -> MessageSamples {
        let latency = &self.latency;
        let mean_ms = if self.is_service_link(link) {
            latency.service_mean_ms
        } else {
            latency.mean_ms
        };

        let LinkEntry { state, random } = self.links.get_or_init(link);
        let mut samples = MessageSamples {
            loss: random.next_f64(),
            duplication: random.next_f64(),
            reorder: random.next_f64(),
            extra_delay: random.next_f64(),
            latency_ns: sample_latency_ns(latency.dist, mean_ms, random),
            duplicate_latency_ns: sample_latency_ns(latency.dist, mean_ms, random),
        };

        if self.instant_messages > 0 {
            self.instant_messages -= 1;
            samples.latency_ns = 0;
        }
        if latency.is_fifo {
            state.last_arrival_ns = state.last_arrival_ns.max(now_ns + samples.latency_ns);
            samples.latency_ns = state.last_arrival_ns - now_ns;
        }
        samples
    }

    /// Returns the mean latency of a message between nodes, without faults.
    pub(super) fn mean_latency_ns(&self) -> TimeNs {
        (self.latency.mean_ms * NS_PER_MS as f64) as TimeNs
    }

    /// Returns the number of node-to-node messages in flight, excluding those delayed by a fault.
    pub(super) fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Returns the start of the exchange that is in progress between the nodes, and the time at
    /// which it is over unless they send more. Messages that a fault delays do not count.
    pub(super) fn exchange_ns(&self, now_ns: TimeNs) -> Option<(TimeNs, TimeNs)> {
        let (start_ns, arrival_ns) = self.exchange_ns?;
        let end_ns = arrival_ns + REACTION_NS;
        (now_ns < end_ns).then_some((start_ns, end_ns))
    }

    /// Returns whether `queued_bytes` and `in_flight` agree with the queues. Takes linear time.
    pub(super) fn counters_match_queues(&self) -> bool {
        self.queued_bytes == self.messages().map(Message::size_bytes).sum::<usize>()
            && self.in_flight <= self.messages().count()
    }

    /// Iterates over all queued messages.
    pub(super) fn messages(&self) -> impl Iterator<Item = &Message> {
        self.links
            .iter()
            .flat_map(|link| &link.queue)
            .map(|Reverse(queued)| &queued.message)
    }

    fn enqueue(
        &mut self,
        link: usize,
        now_ns: TimeNs,
        at_ns: TimeNs,
        is_delayed: bool,
        message: Message,
    ) {
        self.queued_bytes += message.size_bytes();
        if !is_delayed && !self.is_service_link(link) {
            self.in_flight += 1;
            self.exchange_ns = Some(match self.exchange_ns(now_ns) {
                Some((start_ns, end_ns)) => (start_ns, at_ns.max(end_ns - REACTION_NS)),
                None => (now_ns, at_ns),
            });
        }

        self.sequence += 1;
        let queue = &mut self.links.get_or_init(link).state.queue;
        queue.push(Reverse(QueuedMessage {
            at_ns,
            sequence: self.sequence,
            is_delayed,
            message,
        }));
    }

    /// Removes and returns the next message between two endpoints, if it has arrived at `now_ns`.
    pub(super) fn pop_due(&mut self, from: usize, to: usize, now_ns: TimeNs) -> Option<Message> {
        let link = self.link_index(from, to);
        let queue = &mut self.links.get_or_init(link).state.queue;
        let Reverse(next) = queue.peek()?;
        if next.at_ns > now_ns {
            return None;
        }

        let Reverse(next) = queue.pop()?;
        self.queued_bytes -= next.message.size_bytes();
        if !next.is_delayed && !self.is_service_link(link) {
            self.in_flight -= 1;
        }
        Some(next.message)
    }
}

/// Converts a percentage to a probability.
fn to_probability(percent: u64) -> f64 {
    percent as f64 / 100.0
}

fn sample_latency_ns(dist: LatencyDist, mean_ms: f64, random: &mut RandomStream) -> TimeNs {
    let ms = match dist {
        LatencyDist::Constant => mean_ms,
        LatencyDist::Uniform => random.next_f64() * 2.0 * mean_ms,
        LatencyDist::Exponential => random.exponential(mean_ms),
    };
    (ms * NS_PER_MS as f64) as TimeNs
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::random::Seed;

    #[test]
    fn sampled_latency_has_configured_mean() {
        for dist in [
            LatencyDist::Constant,
            LatencyDist::Uniform,
            LatencyDist::Exponential,
        ] {
            let mut random = Seed(3).stream("latency");
            let total: u64 = (0..20_000)
                .map(|_| sample_latency_ns(dist, 10.0, &mut random))
                .sum();
            let mean_ms = total as f64 / 20_000.0 / NS_PER_MS as f64;
            assert!((9.7..10.3).contains(&mean_ms), "{dist}: {mean_ms}");
        }
    }
}
