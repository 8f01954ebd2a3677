//! TCP keepalive and `TCP_USER_TIMEOUT`, with which an end detects an unreachable peer.
//!
//! A probe and its acknowledgement take no time. See tcp(7) and RFC 1122, section 4.2.3.6.

use hardware::socket::{ConnectError, End, Timeouts};
use workloads::event::DropReason;

use super::{Connection, Effect, Route, Step, Streams, cut_mode};
use crate::TimeNs;

/// The keepalive state of one end.
#[derive(Default)]
pub(super) struct Keepalive {
    timeouts: Timeouts,
    /// The time of the last segment or acknowledgement from the peer.
    heard_ns: TimeNs,
    /// The number of probes since then.
    probes: u64,
    /// The time of the last timer that was requested.
    timer_ns: TimeNs,
}

impl Keepalive {
    fn next_probe_ns(&self) -> Option<TimeNs> {
        let idle_ns = self.timeouts.idle_ns?;
        Some(self.heard_ns + idle_ns + self.probes * self.timeouts.interval_ns)
    }

    /// Starts the idle time again.
    fn restart(&mut self, now_ns: TimeNs) {
        self.heard_ns = now_ns;
        self.probes = 0;
    }

    fn has_expired(&self, now_ns: TimeNs) -> bool {
        match self.timeouts.user_timeout_ns {
            Some(limit_ns) => self.probes > 0 && now_ns - self.heard_ns >= limit_ns,
            None => self.probes >= self.timeouts.probe_count,
        }
    }
}

impl Connection {
    /// Records that a segment has arrived, and was acknowledged.
    pub(super) fn record_arrival(&mut self, now_ns: TimeNs) {
        for keepalive in &mut self.keepalives {
            keepalive.restart(now_ns);
        }
    }

    /// Records that a segment of `sender` was lost, and returns whether that end gives up.
    pub(super) fn record_loss(&mut self, now_ns: TimeNs, sender: End) -> bool {
        let lost_since_ns = *self.pipe(sender).lost_since_ns.get_or_insert(now_ns);

        let side = sender.side as usize;
        let Some(timeout_ns) = self.keepalives[side].timeouts.user_timeout_ns else {
            return false;
        };
        self.is_alive[side] && now_ns - lost_since_ns >= timeout_ns
    }
}

impl Streams {
    /// Sets the options of an end. Within a host, they have no effect.
    pub(crate) fn set_timeouts(&mut self, now_ns: TimeNs, end: End, timeouts: Timeouts) {
        if let Some(connection) = self.alive(end)
            && !connection.route.is_local()
        {
            connection.keepalives[end.side as usize] = Keepalive {
                timeouts,
                heard_ns: now_ns,
                ..Keepalive::default()
            };
            self.schedule_probe(now_ns, end);
        }
    }

    /// Sends a probe from `end`, if one is due.
    pub(super) fn probe(&mut self, step: &mut Step<'_>, end: End) {
        let Some(connection) = self.alive(end) else {
            return;
        };
        let is_sending = connection.pipe(end).front().is_some();
        let keepalive = &mut connection.keepalives[end.side as usize];
        let Some(probe_ns) = keepalive.next_probe_ns() else {
            return;
        };

        let now_ns = step.now_ns;
        if now_ns >= probe_ns {
            // As on Linux, an end with unacknowledged data retransmits that instead.
            if is_sending {
                keepalive.restart(now_ns);
            } else if keepalive.has_expired(now_ns) {
                self.time_out(end);
            } else {
                self.send_probe(step, end);
            }
        }
        self.schedule_probe(now_ns, end);
    }

    /// Sends a probe, which is lost, acknowledged, or answered with a reset.
    fn send_probe(&mut self, step: &mut Step<'_>, end: End) {
        let Some(connection) = self.alive(end) else {
            return;
        };

        let Route { from, to } = connection.route.starting_at(end.side);
        let is_lost = connection.is_discarding
            || cut_mode(&step.links.connection_faults(connection.route)).is_some()
            || step.links.drops_packet(from, to)
            || step.links.drops_packet(to, from);
        if is_lost {
            connection.keepalives[end.side as usize].probes += 1;
            return;
        }

        let peer = end.peer();
        let is_peer_sending = connection.pipe(peer).front().is_some();
        if connection.is_alive[peer.side as usize] || is_peer_sending {
            connection.record_arrival(step.now_ns);
        } else {
            self.remove_end(end, ConnectError::Refused);
        }
    }

    /// Requests a timer for the next probe, unless one is pending.
    fn schedule_probe(&mut self, now_ns: TimeNs, end: End) {
        let Some(connection) = self.alive(end) else {
            return;
        };
        let keepalive = &mut connection.keepalives[end.side as usize];
        if keepalive.timer_ns > now_ns {
            return;
        }

        if let Some(probe_ns) = keepalive.next_probe_ns() {
            let at_ns = probe_ns.max(now_ns + 1);
            keepalive.timer_ns = at_ns;
            self.effects.push_back(Effect::Timer(end, at_ns));
        }
    }

    /// Removes an end without telling its peer, which it cannot reach.
    pub(super) fn time_out(&mut self, end: End) {
        if let Some(connection) = self.alive(end) {
            connection.is_alive[end.side as usize] = false;
            connection.failure = Some(DropReason::ConnectionTimedOut);
            connection.pipe(end).clear();
            connection.pipe(end.peer()).is_blocked = false;
            self.effects.push_back(Effect::TimedOut(end));
            self.close_if_finished(end.connection);
        }
    }
}
