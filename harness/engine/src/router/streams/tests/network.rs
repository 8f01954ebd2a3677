//! A scripted network with one connection, which drives the model like the engine does.

use std::collections::{BTreeSet, VecDeque};

use super::super::*;
use crate::NS_PER_MS;

pub(super) const ID: ConnectionId = 0;
pub(super) const CLIENT: End = End {
    connection: ID,
    side: Side::Client,
};
pub(super) const SERVER: End = End {
    connection: ID,
    side: Side::Server,
};

/// The latency of a packet without jitter.
pub(super) const LATENCY_NS: TimeNs = NS_PER_MS;

/// Enough time for every retransmission in a test, and less than the handshake's timeout.
const SETTLE_MS: u64 = 60_000;

/// The period of the bytes that are sent. It is prime, so that it does not align with chunks.
const PATTERN_BYTES: usize = 251;

#[derive(Default)]
pub(super) struct ScriptedLinks {
    /// The extra latency of the next packets.
    pub(super) jitter_ns: VecDeque<TimeNs>,
    /// Whether each of the next packets is lost.
    pub(super) losses: VecDeque<bool>,
    /// Whether a partition drops all packets.
    pub(super) is_cut: bool,
    faults: Vec<LinkFault>,
}

impl Links for ScriptedLinks {
    fn latency_ns(&mut self, _: usize, _: usize, _: bool) -> TimeNs {
        LATENCY_NS + self.jitter_ns.pop_front().unwrap_or(0)
    }

    fn drops_packet(&mut self, _: usize, _: usize) -> bool {
        self.is_cut || self.losses.pop_front().unwrap_or(false)
    }

    fn connection_faults(&self, _: Route) -> Vec<(usize, LinkFault)> {
        self.faults.iter().copied().enumerate().collect()
    }

    fn sample_unit(&mut self, _: Route) -> f64 {
        0.5
    }
}

/// The observations of one end.
#[derive(Default)]
pub(super) struct Socket {
    /// The bytes that this end has sent, each with the time of sending.
    pub(super) sent: Vec<(u8, TimeNs)>,
    /// The number of the peer's bytes that have arrived.
    pub(super) received: usize,
    pub(super) is_throttled: bool,
    pub(super) is_congested: bool,
    /// Whether the end has sent EOF.
    pub(super) is_shut_down: bool,
    pub(super) has_eof: bool,
    /// Whether the end has sent or received a reset.
    pub(super) is_gone: bool,
}

/// The model with its owner. Asserts on every effect that it is allowed in any run.
#[derive(Default)]
pub(super) struct Network {
    pub(super) streams: Streams,
    pub(super) links: ScriptedLinks,
    pub(super) now_ns: TimeNs,
    /// Whether the server refuses the connection.
    pub(super) is_refusing: bool,
    pub(super) is_accepted: bool,
    /// All effects except timers, data and throttling.
    pub(super) events: Vec<Effect>,
    sockets: [Socket; 2],
    timers: BTreeSet<(TimeNs, End)>,
}

impl Network {
    /// Returns a network whose handshake is complete, with no events.
    pub(super) fn established() -> Self {
        let mut network = Self::default();
        network.connect();
        network.wait_ms(2);
        assert_eq!(
            network.take_events(),
            [Effect::Arrived(ID), Effect::Established(ID)]
        );
        network
    }

    pub(super) fn socket(&mut self, end: End) -> &mut Socket {
        &mut self.sockets[end.side as usize]
    }

    pub(super) fn take_events(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.events)
    }

    /// Returns the number of bytes that `sender` has sent and its peer has not received.
    pub(super) fn in_flight(&mut self, sender: End) -> usize {
        self.socket(sender).sent.len() - self.socket(sender.peer()).received
    }

    pub(super) fn connect(&mut self) {
        self.change(|streams, step| streams.connect(step, ID, Route { from: 0, to: 1 }));
    }

    /// Returns whether an end has been created. The server's is created when it accepts.
    fn is_created(&self, end: End) -> bool {
        end == CLIENT || self.is_accepted
    }

    fn can_send(&mut self, end: End) -> bool {
        self.is_created(end) && !self.socket(end).is_shut_down
    }

    /// Sends `count` bytes if the end can. Their values depend on the side and the offset.
    pub(super) fn send(&mut self, end: End, count: usize) {
        if self.can_send(end) {
            let now_ns = self.now_ns;
            let sent = &mut self.socket(end).sent;
            let offsets = sent.len()..sent.len() + count;
            let bytes: Bytes = offsets
                .map(|offset| (offset % PATTERN_BYTES) as u8 + end.side as u8)
                .collect();
            sent.extend(bytes.iter().map(|byte| (*byte, now_ns)));
            self.change(|streams, step| streams.send(step, end, bytes));
        }
    }

    pub(super) fn shut_down(&mut self, end: End) {
        if self.can_send(end) {
            self.socket(end).is_shut_down = true;
            self.change(|streams, step| streams.shut_down(step, end));
        }
    }

    pub(super) fn reset(&mut self, end: End) {
        self.socket(end).is_gone |= self.is_created(end);
        self.change(|streams, step| streams.reset(step, end));
    }

    pub(super) fn crash(&mut self, end: End) {
        self.socket(end).is_gone |= self.is_created(end);
        self.change(|streams, step| streams.crash(step, end));
    }

    pub(super) fn set_congested(&mut self, end: End, is_on: bool) {
        if self.is_created(end) {
            self.socket(end).is_congested = is_on;
            self.change(|streams, step| streams.set_congested(step, end, is_on));
        }
    }

    pub(super) fn set_timeouts(&mut self, end: End, timeouts: hardware::socket::Timeouts) {
        self.change(|streams, step| streams.set_timeouts(step.now_ns, end, timeouts));
    }

    pub(super) fn set_faults(&mut self, faults: &[LinkFault]) {
        self.links.faults = faults.to_vec();
        self.change(|streams, step| streams.on_faults_changed(step));
    }

    pub(super) fn wait_ms(&mut self, duration_ms: u64) {
        let end_ns = self.now_ns + duration_ms * NS_PER_MS;
        while let Some(&(at_ns, sender)) = self.timers.first()
            && at_ns <= end_ns
        {
            self.timers.pop_first();
            self.now_ns = at_ns;
            self.change(|streams, step| streams.on_timer(step, sender));
        }
        self.now_ns = end_ns;
    }

    /// Ends all faults and congestion, and waits until nothing is in flight.
    pub(super) fn heal(&mut self) {
        self.links.is_cut = false;
        self.set_faults(&[]);
        self.set_congested(CLIENT, false);
        self.set_congested(SERVER, false);
        self.wait_ms(SETTLE_MS);
        assert_eq!(self.timers.first(), None);
    }

    fn change(&mut self, change: impl FnOnce(&mut Streams, &mut Step<'_>)) {
        let mut step = Step {
            now_ns: self.now_ns,
            links: &mut self.links,
        };
        change(&mut self.streams, &mut step);

        while let Some(effect) = self.streams.effects.pop_front() {
            assert!(
                !matches!(self.events.last(), Some(Effect::Closed(..))),
                "{effect:?}"
            );
            self.apply(effect);
        }
    }

    fn apply(&mut self, effect: Effect) {
        match effect {
            Effect::Timer(sender, at_ns) => {
                assert!(at_ns > self.now_ns);
                self.timers.insert((at_ns, sender));
            }
            Effect::Throttle(end, is_on) => {
                let socket = self.socket(end);
                assert_ne!(socket.is_throttled, is_on);
                socket.is_throttled = is_on;
            }
            Effect::Data(end, bytes) => self.on_data(end, &bytes),
            event => {
                assert!(!self.events.contains(&event), "{event:?} happens twice");
                self.on_event(&event);
                self.events.push(event);
            }
        }
    }

    fn on_data(&mut self, end: End, bytes: &[u8]) {
        let hole = LinkFault::Cut {
            how: FailureMode::BlackHole,
        };
        assert!(!self.links.is_cut && !self.links.faults.contains(&hole));
        assert!(self.is_created(end));

        let now_ns = self.now_ns;
        let socket = self.socket(end);
        assert!(!socket.is_congested && !socket.has_eof && !socket.is_gone);

        let offset = socket.received;
        socket.received += bytes.len();
        let sent = &self.socket(end.peer()).sent[offset..offset + bytes.len()];
        assert!(
            sent.iter().map(|(byte, _)| byte).eq(bytes),
            "wrong bytes at {offset}"
        );
        assert!(
            sent.iter()
                .all(|(_, sent_ns)| sent_ns + LATENCY_NS <= now_ns)
        );
    }

    fn on_event(&mut self, event: &Effect) {
        let step = &mut Step {
            now_ns: self.now_ns,
            links: &mut self.links,
        };
        match *event {
            Effect::Arrived(id) if self.is_refusing => {
                self.streams
                    .on_refused(step, id, DropReason::ConnectionRefused);
            }
            Effect::Arrived(id) => self.is_accepted = self.streams.on_accepted(step, id),
            Effect::Eof(end) => self.socket(end).has_eof = true,
            Effect::Reset(end) => self.on_removed(end),
            Effect::Failed(..) => self.on_removed(CLIENT),
            _ => {}
        }
    }

    /// Records that the model has removed an end, which must happen only once.
    fn on_removed(&mut self, end: End) {
        let socket = self.socket(end);
        assert!(!socket.is_gone);
        socket.is_gone = true;
    }
}
