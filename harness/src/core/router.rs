//! Messages between nodes and services: a queue per directed link, latency, and faults.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use bytes::Bytes;
use protocol::{Envelope, Service};
use workloads::event::{LOST, MessageStep};
use workloads::options::{LatencyDist, RunOptions};
use workloads::random::Stream;

use super::links::Links;
use super::recorder::Message;
use super::{Core, MS, Output, TimeNs, Timer};
use crate::plan::Plan;

/// Maximum number of bytes in all queues together; beyond that messages are lost, so that a
/// storm cannot exhaust memory.
const MAX_QUEUED_BYTES: usize = 64 << 20;

/// The mean latency where none is asked for. A network without any would let a round trip take
/// microseconds: what answers every answer at once would be a storm, and what one message can
/// overtake on another way would stay hidden.
const SMALL_LATENCY_MS: f64 = 5.0;

/// The same to and from a service. Programs ask one hundreds of times in a row for an operation,
/// and would run into their timeouts.
const SERVICE_LATENCY_MS: f64 = 0.5;

/// All links, and what waits on them.
pub(super) struct Router {
    nodes: usize,
    /// Number of places that links connect: the nodes, and then the services.
    places: usize,
    pub(super) links: Links<Link>,
    /// Whether every message arrives at once unless a fault says otherwise, so that nothing need
    /// be drawn for it.
    plain: bool,
    latency: Latency,
    loss: f64,
    duplicate: f64,
    queued_bytes: usize,
    /// Messages that are on their way now and not held back by a fault.
    on_their_way: usize,
    sequence: u64,
}

/// How long messages take if nothing is wrong.
struct Latency {
    mean_ms: f64,
    service_mean_ms: f64,
    dist: LatencyDist,
    /// No message overtakes another one of the same link, as on a connection.
    keeps_order: bool,
}

impl Latency {
    fn of(options: &RunOptions) -> Self {
        match options.latency {
            Some(mean_ms) => Self {
                mean_ms,
                service_mean_ms: mean_ms,
                dist: options.latency_dist,
                keeps_order: false,
            },
            None => Self {
                mean_ms: SMALL_LATENCY_MS,
                service_mean_ms: SERVICE_LATENCY_MS,
                dist: LatencyDist::Uniform,
                keeps_order: true,
            },
        }
    }
}

/// One directed link.
#[derive(Default)]
pub(super) struct Link {
    queue: BinaryHeap<Reverse<Queued>>,
    /// When the last message arrives, were it not for faults.
    last_ns: TimeNs,
}

/// A message with the time of its arrival; ordered by time, then by sending.
struct Queued {
    at_ns: TimeNs,
    sequence: u64,
    /// Whether a fault holds it back.
    is_late: bool,
    message: Message,
}

impl PartialEq for Queued {
    fn eq(&self, other: &Self) -> bool {
        (self.at_ns, self.sequence) == (other.at_ns, other.sequence)
    }
}
impl Eq for Queued {}
impl PartialOrd for Queued {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}
impl Ord for Queued {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at_ns, self.sequence).cmp(&(other.at_ns, other.sequence))
    }
}

/// What is drawn for every message, whether it is used or not: a fault that begins or ends must
/// not move the draws of later messages.
struct Draws {
    lost: f64,
    duplicated: f64,
    held_back: f64,
    extra: f64,
    latency_ns: [TimeNs; 2],
}

impl Router {
    pub(super) fn new(plan: &Plan) -> Self {
        let options = &plan.options;
        let nodes = plan.node_ids.iter().map(String::as_str);
        let ids: Vec<&str> = nodes.chain(Service::ALL.map(Service::name)).collect();
        Self {
            nodes: plan.node_ids.len(),
            places: ids.len(),
            links: Links::new(plan.seed, ids.into_iter().map(str::to_owned).collect()),
            plain: options.latency == Some(0.0)
                && options.loss == 0.0
                && options.duplicate == 0.0
                && plan.faults.is_empty(),
            latency: Latency::of(options),
            loss: options.loss,
            duplicate: options.duplicate,
            queued_bytes: 0,
            on_their_way: 0,
            sequence: 0,
        }
    }

    /// The place of a service among the ends of links.
    pub(super) fn place_of(&self, service: Service) -> usize {
        self.nodes + service as usize
    }

    /// Whether a link leads to or from a service.
    fn is_of_service(&self, link: usize) -> bool {
        (link / self.places).max(link % self.places) >= self.nodes
    }

    fn draw(&mut self, link: usize, now_ns: TimeNs) -> Draws {
        let latency = &self.latency;
        let mean_ms = match self.is_of_service(link) {
            true => latency.service_mean_ms,
            false => latency.mean_ms,
        };
        let (link, random) = self.links.at(link);
        let mut draws = Draws {
            lost: random.unit(),
            duplicated: random.unit(),
            held_back: random.unit(),
            extra: random.unit(),
            latency_ns: [0; 2].map(|_| latency_ns(latency.dist, mean_ms, random)),
        };
        if latency.keeps_order {
            link.last_ns = link.last_ns.max(now_ns + draws.latency_ns[0]);
            draws.latency_ns[0] = link.last_ns - now_ns;
        }
        draws
    }

    /// How many messages are on their way from node to node and not held back by a fault.
    pub(super) fn on_their_way(&self) -> usize {
        self.on_their_way
    }

    /// All messages that are on their way.
    pub(super) fn messages(&self) -> impl Iterator<Item = &Message> {
        let queues = self.links.used().flat_map(|link| &link.queue);
        queues.map(|Reverse(queued)| &queued.message)
    }

    fn enqueue(&mut self, link: usize, at_ns: TimeNs, is_late: bool, message: Message) {
        self.queued_bytes += message.bytes();
        self.on_their_way += usize::from(!is_late && !self.is_of_service(link));
        self.sequence += 1;
        let sequence = self.sequence;
        self.links.at(link).0.queue.push(Reverse(Queued {
            at_ns,
            sequence,
            is_late,
            message,
        }));
    }

    fn pop_due(&mut self, link: usize, now_ns: TimeNs) -> Option<Message> {
        let queue = &mut self.links.at(link).0.queue;
        if queue.peek()?.0.at_ns > now_ns {
            return None;
        }
        let Reverse(Queued {
            is_late, message, ..
        }) = queue.pop()?;
        self.queued_bytes -= message.bytes();
        self.on_their_way -= usize::from(!is_late && !self.is_of_service(link));
        Some(message)
    }
}

fn latency_ns(dist: LatencyDist, mean_ms: f64, random: &mut Stream) -> TimeNs {
    let ms = match dist {
        LatencyDist::Constant => mean_ms,
        LatencyDist::Uniform => random.unit() * 2.0 * mean_ms,
        LatencyDist::Exponential => random.exponential(mean_ms),
    };
    (ms * MS as f64) as TimeNs
}

impl Core<'_> {
    /// Puts a message on the link between two places: nodes, or a node and a service.
    pub(super) fn transmit(&mut self, from: usize, to: usize, message: &Message) {
        let link = from * self.router.places + to;
        if self.router.plain {
            self.arrive(link, message);
            return;
        }
        let draws = self.router.draw(link, self.now_ns);
        if from == to {
            // No network is between a node and itself, but some time passes.
            let most_ns = (SMALL_LATENCY_MS * MS as f64) as TimeNs;
            let delay_ns = draws.latency_ns[0].min(most_ns);
            self.enqueue(link, delay_ns, 0, message.clone());
            return;
        }
        if self.router.is_of_service(link) {
            self.enqueue(link, draws.latency_ns[0], 0, message.clone());
            return;
        }
        let effect = self.router.links.effect(link);
        let share = |percent: u64| percent as f64 / 100.0;
        if draws.lost < self.router.loss.max(share(effect.loss_percent)) {
            self.record_drop(message, LOST);
            return;
        }
        let twice = draws.duplicated < self.router.duplicate.max(share(effect.duplicate_percent));
        for (copy, latency_ns) in draws.latency_ns.into_iter().enumerate() {
            if copy == 1 && !twice {
                break;
            }
            let held_ns = if copy == 0 && draws.held_back < share(effect.reorder_percent) {
                (draws.extra * (effect.reorder_ms * MS) as f64) as TimeNs
            } else {
                0
            };
            // A second copy is most telling when it comes late.
            let late_ns = if copy == 1 {
                (draws.extra * (100 * MS) as f64) as TimeNs
            } else {
                0
            };
            let held_back_ns = held_ns + late_ns + effect.delay_ms * MS;
            self.enqueue(link, latency_ns, held_back_ns, message.clone());
        }
    }

    fn enqueue(&mut self, link: usize, latency_ns: TimeNs, held_back_ns: TimeNs, message: Message) {
        if self.router.queued_bytes > MAX_QUEUED_BYTES {
            self.record_drop(&message, "too many messages are on their way");
            return;
        }
        let at_ns = self.now_ns + latency_ns + held_back_ns;
        if at_ns == self.now_ns && self.router.links.at(link).0.queue.is_empty() {
            self.arrive(link, &message);
            return;
        }
        self.router.enqueue(link, at_ns, held_back_ns > 0, message);
        self.timers.at(at_ns, Timer::Link(link));
    }

    /// Delivers what is due on a link.
    pub(super) fn deliver_due(&mut self, link: usize) {
        while let Some(message) = self.router.pop_due(link, self.now_ns) {
            self.storm.fewer(self.router.on_their_way());
            self.arrive(link, &message);
        }
    }

    /// A message is at the end of its link: it gets through unless the link is cut now or its
    /// receiver is not there.
    fn arrive(&mut self, link: usize, message: &Message) {
        if self.router.links.effect(link).cut {
            let why = format!("the link {} > {} is cut", message.src, message.dest);
            self.record_drop(message, why);
            return;
        }
        let (from, to) = (link / self.router.places, link % self.router.places);
        match to.checked_sub(self.router.nodes) {
            Some(service) => self.serve(Service::ALL[service], from, message),
            // A node may ask a service before it answers `init`.
            None if from >= self.router.nodes && self.nodes[to].is_listening() => {
                self.hand_over(to, message);
            }
            None => self.deliver_to_node(to, message),
        }
    }

    /// Hands a message to a node: now, when it continues, after the barrier, or not at all.
    pub(super) fn deliver_to_node(&mut self, to: usize, message: &Message) {
        if let Some(why) = self.nodes[to].unreachable_because() {
            self.record_drop(message, why);
        } else if self.holds_messages(to) {
            if !self.nodes[to].hold(message) {
                self.record_drop(message, "too many messages wait for the node");
            }
        } else {
            self.hand_over(to, message);
        }
    }

    /// Writes a message to a node that is there.
    pub(super) fn hand_over(&mut self, to: usize, message: &Message) {
        let line = Envelope::line(message.id, &message.src, &message.dest, &message.body);
        self.record_message(MessageStep::Deliver, message, None);
        self.nodes[to].last_message = Some(message.clone());
        self.out.push(Output::Send(to, Bytes::from(line)));
    }

    /// The id under which a node, client or the harness itself is known, shared.
    pub(super) fn node_id(&self, node: usize) -> Arc<str> {
        Arc::clone(&self.nodes[node].id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use workloads::random::Seed;

    #[test]
    fn latencies_have_the_mean_that_was_asked_for() {
        for dist in [
            LatencyDist::Constant,
            LatencyDist::Uniform,
            LatencyDist::Exponential,
        ] {
            let mut random = Seed(3).stream("latency");
            let total: u64 = (0..20_000)
                .map(|_| latency_ns(dist, 10.0, &mut random))
                .sum();
            let mean_ms = total as f64 / 20_000.0 / MS as f64;
            assert!((9.7..10.3).contains(&mean_ms), "{dist}: {mean_ms}");
        }
    }
}
