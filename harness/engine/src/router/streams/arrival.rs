//! Decides the fate of the segments that are due, and applies them to their receivers.

use hardware::socket::{ConnectError, ConnectionId, End, Side};
use workloads::event::DropReason;
use workloads::fault::{FailureMode, LinkFault};

use super::pipe::Segment;
use super::{Connection, Effect, Route, Step, Streams, cut_mode};
use crate::{NS_PER_MS, TimeNs};

/// The time after which Linux gives up on a handshake.
pub(super) const CONNECT_TIMEOUT_NS: TimeNs = 127_000 * NS_PER_MS;

type Faults = [(usize, LinkFault)];

impl Streams {
    /// Delivers the segments of `sender` that are due, and requests a timer for the next one.
    pub(super) fn deliver_due(&mut self, step: &mut Step<'_>, sender: End) {
        while self.try_deliver_next(step, sender) {}
        let Some(connection) = self.connections.get_mut(&sender.connection) else {
            return;
        };

        let is_alive = connection.is_alive[sender.side as usize];
        let pipe = connection.pipe(sender);
        if let Some(&(at_ns, _)) = pipe.front()
            && at_ns > step.now_ns
            && at_ns != pipe.timer_ns
        {
            pipe.timer_ns = at_ns;
            self.effects.push_back(Effect::Timer(sender, at_ns));
        }
        if is_alive && pipe.is_throttled != pipe.is_full() {
            pipe.is_throttled = pipe.is_full();
            self.effects
                .push_back(Effect::Throttle(sender, pipe.is_throttled));
        }
    }

    /// Delivers the next segment of `sender`. Returns false if it has to wait.
    fn try_deliver_next(&mut self, step: &mut Step<'_>, sender: End) -> bool {
        let id = sender.connection;
        let Some(connection) = self.connections.get_mut(&id) else {
            return false;
        };
        let is_syn = match connection.due_segment(sender, step.now_ns) {
            Some(segment) => matches!(segment, Segment::Syn),
            None => return false,
        };

        let Route { from, to } = connection.route.starting_at(sender.side);
        let faults = step.links.connection_faults(connection.route);
        let cut = cut_mode(&faults);
        let abort_mode = match cut {
            Some(FailureMode::Reset | FailureMode::Close) => cut,
            _ if is_syn => self.sample_loss(id, &faults, 0),
            _ => None,
        };
        if let Some(mode) = abort_mode {
            self.abort(id, mode);
            return false;
        }

        let is_black_hole = cut == Some(FailureMode::BlackHole);
        if is_black_hole {
            // A scenario's black hole stands for a peer that accepts connections and never
            // responds.
            self.establish(id);
        }

        let is_lost = is_black_hole || step.links.drops_packet(from, to);
        if is_lost {
            self.on_lost(step.now_ns, sender);
            return false;
        }
        self.on_arrival(step, sender, &faults);
        true
    }

    fn on_lost(&mut self, now_ns: TimeNs, sender: End) {
        let id = sender.connection;
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };

        let is_refusal = matches!(connection.pipe(sender).front(), Some((_, Segment::Refusal)));
        let is_connecting =
            !connection.is_established && connection.is_alive[Side::Client as usize];
        if is_connecting && now_ns >= connection.opened_ns + CONNECT_TIMEOUT_NS {
            connection.failure = Some(DropReason::ConnectionTimedOut);
            self.remove_end(End::client(id), ConnectError::TimedOut);
            self.remove_end(End::server(id), ConnectError::TimedOut);
            return;
        }
        if !is_connecting {
            let gives_up = connection.record_loss(now_ns, sender);
            if gives_up {
                self.time_out(sender);
                return;
            }
        }

        let is_retransmitted = connection.is_alive[sender.side as usize]
            || is_refusal
            || connection.has_unacknowledged;
        if is_retransmitted {
            connection.pipe(sender).back_off(now_ns);
        } else {
            // An end that no longer exists does not retransmit.
            connection.pipe(sender).clear();
            if is_connecting {
                self.remove_end(End::client(id), ConnectError::Refused);
            }
        }
    }

    fn on_arrival(&mut self, step: &mut Step<'_>, sender: End, faults: &Faults) {
        let id = sender.connection;
        let receiver = sender.peer();
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };

        let is_received = connection.is_alive[receiver.side as usize];
        connection.record_arrival(step.now_ns);
        let max_bytes = connection.bytes_until_loss(sender, faults);
        let pipe = connection.pipe(sender);
        match pipe.pop(max_bytes) {
            Some(Segment::Syn) => {
                connection.is_alive[Side::Server as usize] = true;
                self.effects.push_back(Effect::Arrived(id));
            }
            Some(Segment::Refusal | Segment::Reset) => {
                self.remove_end(receiver, ConnectError::Refused);
            }
            // The receiver is gone, and its host answers with a reset unless one is on its way.
            Some(_) if !is_received => {
                connection.has_unacknowledged = true;
                let is_idle = connection.pipe(receiver).front().is_none();
                if is_idle {
                    self.enqueue(step, receiver, Segment::Reset);
                }
            }
            Some(Segment::SynAck) => self.establish(id),
            Some(Segment::Data(bytes)) => {
                let delivered = pipe.delivered_bytes;
                self.effects.push_back(Effect::Data(receiver, bytes));
                if let Some(mode) = self.sample_loss(id, faults, delivered) {
                    self.abort(id, mode);
                }
            }
            Some(Segment::Fin) => {
                pipe.is_finished = true;
                self.effects.push_back(Effect::Eof(receiver));
                self.close_if_finished(id);
            }
            None => {}
        }
    }

    fn establish(&mut self, id: ConnectionId) {
        if let Some(connection) = self.alive(End::client(id))
            && !connection.is_established
        {
            connection.is_established = true;
            self.effects.push_back(Effect::Established(id));
        }
    }

    /// Resets an end. A client that is still connecting gets `error` instead.
    pub(super) fn remove_end(&mut self, end: End, error: ConnectError) {
        if let Some(connection) = self.alive(end) {
            connection.is_alive[end.side as usize] = false;
            connection.pipe(end).clear();
            let is_connecting = end.side == Side::Client && !connection.is_established;
            let effect = if is_connecting {
                Effect::Failed(end.connection, error)
            } else {
                Effect::Reset(end)
            };
            self.effects.push_back(effect);
        }
        self.close_if_finished(end.connection);
    }

    /// Ends a connection at once because of a fault. The server always gets a reset, and `mode`
    /// determines what the client sees.
    pub(super) fn abort(&mut self, id: ConnectionId, mode: FailureMode) {
        let Some(connection) = self.connections.get_mut(&id) else {
            return;
        };
        if connection.is_discarding {
            return;
        }

        connection.is_discarding = true;
        connection.failure = Some(match mode {
            FailureMode::Reset => DropReason::ResetByFault,
            FailureMode::Close => DropReason::ClosedByFault,
            FailureMode::BlackHole => DropReason::BlackHoled,
        });

        let client = End::client(id);
        let was_throttled = std::mem::take(&mut connection.pipe(client).is_throttled);

        // A client that has already sent EOF will not report that it closes.
        let has_closed = connection.pipe(client).has_sent_fin;
        let has_eof = connection.pipe(client.peer()).is_finished;
        for pipe in &mut connection.pipes {
            pipe.clear();
        }

        self.remove_end(End::server(id), ConnectError::Refused);
        if mode == FailureMode::Reset || self.alive(client).is_none() {
            self.remove_end(client, ConnectError::Refused);
            return;
        }

        self.establish(id);
        if was_throttled {
            self.effects.push_back(Effect::Throttle(client, false));
        }
        if mode != FailureMode::Close {
            return;
        }

        if !has_eof {
            self.effects.push_back(Effect::Eof(client));
        }
        if has_closed && let Some(connection) = self.alive(client) {
            connection.is_alive[Side::Client as usize] = false;
            self.close_if_finished(id);
        }
    }

    /// Returns the failure mode if a loss fault drops the connection after `delivered` bytes in one
    /// direction, and counts the drop.
    fn sample_loss(
        &mut self,
        id: ConnectionId,
        faults: &Faults,
        delivered: u64,
    ) -> Option<FailureMode> {
        let sample = self.connections.get(&id)?.loss_sample;
        for &(index, fault) in faults {
            let LinkFault::Loss {
                probability,
                how,
                after_bytes,
                count,
            } = fault
            else {
                continue;
            };

            // A fault without `after_bytes` applies only to the handshake.
            let is_due = if after_bytes == 0 {
                delivered == 0
            } else {
                delivered >= after_bytes
            };
            let drop_count = self.loss_counts.entry(index).or_default();
            let has_drops_left = count.is_none_or(|limit| *drop_count < limit);
            if is_due && has_drops_left && sample < probability {
                *drop_count += 1;
                return Some(how);
            }
        }
        None
    }
}

impl Connection {
    /// Returns the next segment of `sender`, if it is due and the receiver can take it.
    fn due_segment(&self, sender: End, now_ns: TimeNs) -> Option<&Segment> {
        let pipe = &self.pipes[sender.side as usize];
        let (at_ns, segment) = pipe.front()?;
        if *at_ns > now_ns {
            return None;
        }

        let awaits_server = sender.side == Side::Client && !self.is_accepted;
        let must_wait = match segment {
            Segment::Syn => false,
            Segment::Data(_) => awaits_server || pipe.is_blocked,
            _ => awaits_server,
        };
        if must_wait { None } else { Some(segment) }
    }

    /// Returns how many more bytes `sender` can deliver before a loss fault may drop the
    /// connection.
    fn bytes_until_loss(&mut self, sender: End, faults: &Faults) -> u64 {
        let delivered = self.pipe(sender).delivered_bytes;
        let mut remaining = u64::MAX;
        for &(_, fault) in faults {
            if let LinkFault::Loss { after_bytes, .. } = fault
                && after_bytes > delivered
            {
                remaining = remaining.min(after_bytes - delivered);
            }
        }
        remaining
    }
}
