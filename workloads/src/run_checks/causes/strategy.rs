//! Infers which updates each message carried, without reading its format.
//!
//! A [`Strategy`] is a hypothesis about the program, such as "each message carries the sender's
//! next add". Applied to the recorded deliveries, it predicts the result of every read. The
//! strategies are few and have no free parameters, unlike a search for adds with the right sum. One
//! that predicts all reads of all nodes is a [`Fit`]. Explanations state only the conclusions on
//! which all fits agree.

use std::ops::Range;

use rustc_hash::FxHashMap;

use super::timeline::{Message, Moment, Timeline};

/// Maximum number of message types that are tried one by one.
const MAX_KINDS: usize = 6;
/// Maximum product of nodes and updates, which bounds the size of a fit.
const MAX_CELLS: usize = 250_000;
/// Maximum number of updates that one simulation delivers.
const MAX_WORK: usize = 20_000_000;

/// The updates in a message, out of those that its sender has to pass on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Payload {
    /// The oldest one that was not sent on this link yet.
    Next,
    /// All that were not sent on this link yet.
    Batch,
    /// All of them.
    State,
}

#[derive(Clone, Copy)]
struct Strategy<'a> {
    payload: Payload,
    /// Whether nodes pass on the updates of other nodes too.
    relays: bool,
    /// Whether an update counts every time it arrives.
    counts_repeats: bool,
    /// Whether a node loses its state when it is killed.
    forgets: bool,
    /// The type of the messages that carry updates, or `None` for all but responses.
    kind: Option<&'a str>,
}

/// The final state of a simulation that predicted every read.
pub(super) struct Fit {
    pub(super) relays: bool,
    /// By node and update: the number of times that it counts there.
    pub(super) counts: Vec<Vec<u8>>,
    /// By node: the sum of a counter, or the size of a set.
    pub(super) totals: Vec<i128>,
    /// By node and update: the time of the last kill that erased it.
    pub(super) forgotten: FxHashMap<(usize, usize), u64>,
    /// By node: the updates that it had to pass on, in order.
    outboxes: Vec<Vec<usize>>,
    /// By message: a range of its sender's outbox.
    payloads: Vec<Range<usize>>,
}

impl Fit {
    /// Returns the updates that a message carried.
    pub(super) fn carried(&self, timeline: &Timeline<'_>, message: usize) -> &[usize] {
        &self.outboxes[timeline.messages[message].from][self.payloads[message].clone()]
    }
}

/// Returns the strategies that predict every read.
pub(super) fn fits(timeline: &Timeline<'_>) -> Vec<Fit> {
    if timeline.log.nodes.len() * timeline.updates.len() > MAX_CELLS {
        return Vec::new();
    }
    let mut kinds = vec![None];
    for message in &timeline.messages {
        let kind = Some(message.kind.as_str());
        if kinds.len() <= MAX_KINDS && !kinds.contains(&kind) {
            kinds.push(kind);
        }
    }
    let (is_counter, has_kills) = (timeline.log.is_counter, timeline.kills().next().is_some());
    let mut strategies = Vec::new();
    for (payload, relays, counts_repeats) in [
        (Payload::Next, false, false),
        (Payload::Next, false, true),
        (Payload::Batch, false, false),
        (Payload::Batch, false, true),
        (Payload::Batch, true, false),
        (Payload::State, false, false),
        (Payload::State, true, false),
    ] {
        for (&kind, forgets) in kinds.iter().flat_map(|kind| [(kind, false), (kind, true)]) {
            if (is_counter || !counts_repeats) && (has_kills || !forgets) {
                strategies.push(Strategy {
                    payload,
                    relays,
                    counts_repeats,
                    forgets,
                    kind,
                });
            }
        }
    }
    let simulate = |strategy| Simulation::new(timeline, strategy).run();
    strategies.into_iter().filter_map(simulate).collect()
}

/// Positions in the outbox of a link's sender.
#[derive(Default)]
struct Link {
    sent: usize,
    /// The end of the largest [`Payload::State`] that the receiver has merged.
    merged: usize,
    /// By fingerprint: the payload of the last message that had this body.
    bodies: FxHashMap<u64, Range<usize>>,
}

struct Simulation<'a> {
    timeline: &'a Timeline<'a>,
    strategy: Strategy<'a>,
    fit: Fit,
    links: FxHashMap<(usize, usize), Link>,
    /// By node: the part of its outbox that kills have erased.
    erased: Vec<usize>,
    /// The pending reads whose result their node has not had yet: operation, node and result.
    unmatched: Vec<(u64, usize, i128)>,
    work: usize,
}

impl<'a> Simulation<'a> {
    fn new(timeline: &'a Timeline<'a>, strategy: Strategy<'a>) -> Self {
        let nodes = timeline.log.nodes.len();
        Self {
            timeline,
            strategy,
            fit: Fit {
                relays: strategy.relays,
                counts: vec![vec![0; timeline.updates.len()]; nodes],
                totals: vec![0; nodes],
                forgotten: FxHashMap::default(),
                outboxes: vec![Vec::new(); nodes],
                payloads: Vec::new(),
            },
            links: FxHashMap::default(),
            erased: vec![0; nodes],
            unmatched: Vec::new(),
            work: 0,
        }
    }

    /// Returns `None` at the first read whose result its node never had while the read was pending.
    fn run(mut self) -> Option<Fit> {
        for moment in &self.timeline.moments {
            match *moment {
                Moment::Add { node, update } => self.apply(node, update, true),
                Moment::ReadStart { node, op, total } => self.unmatched.push((op, node, total)),
                Moment::ReadEnd { op } if self.unmatched.iter().any(|read| read.0 == op) => {
                    return None;
                }
                Moment::Send(message) => {
                    let payload = self.send(&self.timeline.messages[message]);
                    self.fit.payloads.push(payload);
                }
                Moment::Deliver(_) if self.work > MAX_WORK => return None,
                Moment::Deliver(message) => self.deliver(message),
                Moment::Kill { node, time_ns } if self.strategy.forgets => {
                    self.erase(node, time_ns);
                }
                Moment::ReadEnd { .. } | Moment::Kill { .. } => {}
            }
            self.unmatched
                .retain(|(_, node, total)| self.fit.totals[*node] != *total);
        }
        Some(self.fit)
    }

    fn apply(&mut self, node: usize, update: usize, is_own: bool) {
        let count = &mut self.fit.counts[node][update];
        let is_new = *count == 0;
        if is_new || self.strategy.counts_repeats {
            *count = count.saturating_add(1);
            let total = &mut self.fit.totals[node];
            *total = total.saturating_add(self.timeline.updates[update].amount);
        }
        if is_own || is_new && self.strategy.relays {
            self.fit.outboxes[node].push(update);
        }
    }

    /// Returns the payload of a message.
    fn send(&mut self, message: &Message<'_>) -> Range<usize> {
        let kind = self.strategy.kind;
        if !kind.map_or(!message.is_response, |kind| kind == message.kind) {
            return 0..0;
        }
        let (first, end) = (
            self.erased[message.from],
            self.fit.outboxes[message.from].len(),
        );
        let link = self.links.entry((message.from, message.to)).or_default();
        let start = link.sent.max(first);
        link.sent = match self.strategy.payload {
            Payload::Next => end.min(start + 1),
            Payload::Batch => end,
            Payload::State => return first..end,
        };
        let previous = link.bodies.entry(message.fingerprint).or_default();
        // With no new update to send, a repeated body is a retransmission.
        if link.sent > start {
            *previous = start..link.sent;
        }
        previous.clone()
    }

    fn deliver(&mut self, message: usize) {
        let Message { from, to, .. } = self.timeline.messages[message];
        let mut payload = self.fit.payloads[message].clone();
        if self.strategy.payload == Payload::State {
            let link = self.links.entry((from, to)).or_default();
            payload.start = payload.start.max(link.merged);
            link.merged = link.merged.max(payload.end);
        }
        self.work += payload.len();
        for position in payload {
            self.apply(to, self.fit.outboxes[from][position], false);
        }
    }

    fn erase(&mut self, node: usize, time_ns: u64) {
        for (update, count) in self.fit.counts[node].iter_mut().enumerate() {
            if std::mem::take(count) > 0 {
                self.fit.forgotten.insert((node, update), time_ns);
            }
        }
        self.fit.totals[node] = 0;
        self.erased[node] = self.fit.outboxes[node].len();
        for from in 0..self.erased.len() {
            self.links
                .entry((from, node))
                .and_modify(|link| link.merged = 0);
        }
    }
}
