//! Infers which updates each message carried, without parsing the message format.
//!
//! A [`Strategy`] is a hypothesis about the program, such as "each message carries the sender's
//! next add". Applied to the recorded deliveries, it predicts the result of every read. There are
//! few strategies and they have no free parameters, so a match by coincidence is less likely than
//! in a search for adds with the right sum. A strategy that predicts all reads of all nodes yields
//! a [`StrategyFit`]. Explanations state only the conclusions on which all fits agree.

use std::ops::Range;

use rustc_hash::FxHashMap;

use super::timeline::{PeerMessage, Read, Timeline, TimelineEvent};

/// Maximum number of message types that are tried as the type that carries updates.
const MAX_MESSAGE_TYPES: usize = 6;
/// Maximum product of nodes and updates, which bounds the size of a fit.
const MAX_CELLS: usize = 250_000;
/// Maximum number of updates that one simulation delivers.
const MAX_DELIVERED_UPDATES: usize = 20_000_000;

/// Selects which updates of the sender's outbox a message carries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PayloadMode {
    /// The oldest update that has not been sent on this link yet.
    Next,
    /// All updates that have not been sent on this link yet.
    Batch,
    /// The entire outbox.
    FullState,
}

/// A hypothesis about how the program replicates updates.
#[derive(Clone, Copy)]
struct Strategy<'a> {
    payload: PayloadMode,
    /// Whether nodes also forward the updates of other nodes.
    relays: bool,
    /// Whether an update counts every time it arrives.
    counts_duplicates: bool,
    /// Whether a node loses its state when it is killed.
    loses_state: bool,
    /// The type of the messages that carry updates, or `None` for all but responses.
    message_type: Option<&'a str>,
}

/// The final state of a simulation that predicted every read.
pub(super) struct StrategyFit {
    /// Whether nodes also forward the updates of other nodes.
    pub(super) relays: bool,
    /// The number of times that each update was applied, indexed by node and then by update.
    pub(super) counts: Vec<Vec<u8>>,
    /// The counter value or set size of each node.
    pub(super) totals: Vec<i128>,
    /// The time of the last kill that erased an update from a node, keyed by `(node, update)`.
    pub(super) erased_at_ns: FxHashMap<(usize, usize), u64>,
    /// The updates that each node had to send to its peers, in order.
    outboxes: Vec<Vec<usize>>,
    /// The payload of each message, as a range of its sender's outbox.
    payloads: Vec<Range<usize>>,
}

impl StrategyFit {
    /// Returns the indices of the updates that the message at index `message` carried.
    pub(super) fn carried_updates(&self, timeline: &Timeline<'_>, message: usize) -> &[usize] {
        &self.outboxes[timeline.messages[message].from][self.payloads[message].clone()]
    }
}

/// Simulates every strategy and returns the final states of those that predict every read. Returns
/// no fits if the run exceeds `MAX_CELLS`.
pub(super) fn fit_strategies(timeline: &Timeline<'_>) -> Vec<StrategyFit> {
    if timeline.log.nodes.len() * timeline.updates.len() > MAX_CELLS {
        return Vec::new();
    }

    candidate_strategies(timeline)
        .into_iter()
        .filter_map(|strategy| Simulation::new(timeline, strategy).run())
        .collect()
}

/// Returns the strategies that can apply to the data type, the messages and the kills of a run.
fn candidate_strategies<'a>(timeline: &'a Timeline<'_>) -> Vec<Strategy<'a>> {
    let mut message_types = vec![None];
    for message in &timeline.messages {
        let message_type = Some(message.message_type.as_str());
        if message_types.len() <= MAX_MESSAGE_TYPES && !message_types.contains(&message_type) {
            message_types.push(message_type);
        }
    }
    let has_kills = timeline.kills().next().is_some();

    let mut strategies = Vec::new();
    for (payload, relays, counts_duplicates) in [
        (PayloadMode::Next, false, false),
        (PayloadMode::Next, false, true),
        (PayloadMode::Batch, false, false),
        (PayloadMode::Batch, false, true),
        (PayloadMode::Batch, true, false),
        (PayloadMode::FullState, false, false),
        (PayloadMode::FullState, true, false),
    ] {
        if counts_duplicates && !timeline.log.is_counter {
            continue;
        }
        for &message_type in &message_types {
            let strategy = Strategy {
                payload,
                relays,
                counts_duplicates,
                loses_state: false,
                message_type,
            };
            strategies.push(strategy);
            if has_kills {
                strategies.push(Strategy {
                    loses_state: true,
                    ..strategy
                });
            }
        }
    }
    strategies
}

/// The state of a directed link, as positions in the sender's outbox.
#[derive(Default)]
struct LinkState {
    /// The end of the prefix that has been sent on this link.
    sent: usize,
    /// The end of the largest [`PayloadMode::FullState`] payload that the receiver has merged.
    merged: usize,
    /// The payload of the last message with a given body, keyed by fingerprint.
    bodies: FxHashMap<u64, Range<usize>>,
}

struct Simulation<'a> {
    timeline: &'a Timeline<'a>,
    strategy: Strategy<'a>,
    fit: StrategyFit,
    links: FxHashMap<(usize, usize), LinkState>,
    /// The length of the outbox prefix that kills have erased, for each node.
    erased: Vec<usize>,
    /// The pending reads whose result the node's total has not matched yet.
    unmatched: Vec<Read>,
    delivered_updates: usize,
}

impl<'a> Simulation<'a> {
    fn new(timeline: &'a Timeline<'a>, strategy: Strategy<'a>) -> Self {
        let nodes = timeline.log.nodes.len();
        Self {
            timeline,
            strategy,
            fit: StrategyFit {
                relays: strategy.relays,
                counts: vec![vec![0; timeline.updates.len()]; nodes],
                totals: vec![0; nodes],
                erased_at_ns: FxHashMap::default(),
                outboxes: vec![Vec::new(); nodes],
                payloads: Vec::new(),
            },
            links: FxHashMap::default(),
            erased: vec![0; nodes],
            unmatched: Vec::new(),
            delivered_updates: 0,
        }
    }

    /// Replays the timeline. Returns `None` if a read returned a total that its node never had
    /// while the read was pending, or if `MAX_DELIVERED_UPDATES` is exceeded.
    fn run(mut self) -> Option<StrategyFit> {
        for event in &self.timeline.events {
            match *event {
                TimelineEvent::Add { node, update } => self.apply(node, update, true),
                TimelineEvent::ReadStart(read) => self.unmatched.push(read),
                TimelineEvent::ReadEnd { op } => {
                    if self.unmatched.iter().any(|read| read.op == op) {
                        return None;
                    }
                }
                TimelineEvent::Send(message) => {
                    let payload = self.send(&self.timeline.messages[message]);
                    self.fit.payloads.push(payload);
                }
                TimelineEvent::Deliver(message) => {
                    if self.delivered_updates > MAX_DELIVERED_UPDATES {
                        return None;
                    }
                    self.deliver(message);
                }
                TimelineEvent::Kill(kill) => {
                    if self.strategy.loses_state {
                        self.erase(kill.node, kill.time_ns);
                    }
                }
            }

            self.unmatched
                .retain(|read| self.fit.totals[read.node] != read.total);
        }
        Some(self.fit)
    }

    fn apply(&mut self, node: usize, update: usize, is_own: bool) {
        let count = &mut self.fit.counts[node][update];
        let is_new = *count == 0;
        if is_new || self.strategy.counts_duplicates {
            *count = count.saturating_add(1);
            let total = &mut self.fit.totals[node];
            *total = total.saturating_add(self.timeline.updates[update].amount);
        }
        if is_own || (is_new && self.strategy.relays) {
            self.fit.outboxes[node].push(update);
        }
    }

    /// Returns the payload of a message.
    fn send(&mut self, message: &PeerMessage<'_>) -> Range<usize> {
        let carries_updates = match self.strategy.message_type {
            Some(message_type) => message_type == message.message_type,
            None => !message.is_response,
        };
        if !carries_updates {
            return 0..0;
        }

        let first = self.erased[message.from];
        let end = self.fit.outboxes[message.from].len();
        let link = self.links.entry((message.from, message.to)).or_default();
        let start = link.sent.max(first);
        link.sent = match self.strategy.payload {
            PayloadMode::Next => end.min(start + 1),
            PayloadMode::Batch => end,
            PayloadMode::FullState => return first..end,
        };

        let previous = link.bodies.entry(message.fingerprint).or_default();
        // With no new update to send, a repeated body is a retransmission.
        if link.sent > start {
            *previous = start..link.sent;
        }
        previous.clone()
    }

    fn deliver(&mut self, message: usize) {
        let PeerMessage { from, to, .. } = self.timeline.messages[message];
        let mut payload = self.fit.payloads[message].clone();
        if self.strategy.payload == PayloadMode::FullState {
            let link = self.links.entry((from, to)).or_default();
            payload.start = payload.start.max(link.merged);
            link.merged = link.merged.max(payload.end);
        }

        self.delivered_updates += payload.len();
        for position in payload {
            self.apply(to, self.fit.outboxes[from][position], false);
        }
    }

    fn erase(&mut self, node: usize, time_ns: u64) {
        for (update, count) in self.fit.counts[node].iter_mut().enumerate() {
            if *count > 0 {
                *count = 0;
                self.fit.erased_at_ns.insert((node, update), time_ns);
            }
        }

        self.fit.totals[node] = 0;
        self.erased[node] = self.fit.outboxes[node].len();
        for from in 0..self.erased.len() {
            if let Some(link) = self.links.get_mut(&(from, node)) {
                link.merged = 0;
            }
        }
    }
}
