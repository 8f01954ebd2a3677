//! Decides the fate of the segments that are due, and applies them to their receivers.

use vtime::{ConnectError, ConnectionId, End, Side};
use workloads::event::DropReason;
use workloads::fault::{FailureMode, LinkFault};

use super::pipe::Segment;
use super::{Connection, Effect, Step, Streams, cut_mode};
use crate::engine::{NS_PER_MS, TimeNs};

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
            && std::mem::replace(&mut pipe.timer_ns, at_ns) != at_ns
        {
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
        let awaits_server = sender.side == Side::Client && !connection.is_accepted;
        let pipe = connection.pipe(sender);
        let is_syn = match pipe.front() {
            None => return false,
            Some((at_ns, _)) if *at_ns > step.now_ns => return false,
            Some((_, Segment::Syn)) => true,
            Some((_, Segment::Data(_))) if pipe.is_blocked => return false,
            Some(_) if awaits_server => return false,
            Some(_) => false,
        };
        let faults = step.links.connection_faults(connection.route);
        let cut = cut_mode(&faults);
        let (from, to) = connection.direction(sender);
        let abort = cut.filter(|mode| *mode != FailureMode::BlackHole);
        if let Some(mode) = abort.or_else(|| is_syn.then(|| self.sample_loss(id, &faults, 0))?) {
            self.abort(id, mode);
            return false;
        }
        if cut.is_some() {
            // A scenario's black hole stands for a peer that accepts connections and never
            // responds.
            self.establish(id);
        }
        if cut.is_some() || step.links.drops_packet(from, to) {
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
        } else if !is_connecting && connection.record_loss(now_ns, sender) {
            self.time_out(sender);
        } else if connection.is_alive[sender.side as usize]
            || is_refusal
            || connection.has_unacknowledged
        {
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
        let (id, receiver) = (sender.connection, sender.peer());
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
            && !std::mem::replace(&mut connection.is_established, true)
        {
            self.effects.push_back(Effect::Established(id));
        }
    }

    /// Resets an end. A client that is still connecting gets `error` instead.
    pub(super) fn remove_end(&mut self, end: End, error: ConnectError) {
        if let Some(connection) = self.alive(end) {
            connection.is_alive[end.side as usize] = false;
            connection.pipe(end).clear();
            let effect = match end.side == Side::Client && !connection.is_established {
                true => Effect::Failed(end.connection, error),
                false => Effect::Reset(end),
            };
            self.effects.push_back(effect);
        }
        self.close_if_finished(end.connection);
    }

    /// Ends a connection at once because of a fault. The server always gets a reset, and `mode`
    /// determines what the client sees.
    pub(super) fn abort(&mut self, id: ConnectionId, mode: FailureMode) {
        let Some(connection) = self.connections.get_mut(&id).filter(|it| !it.is_discarding) else {
            return;
        };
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
        connection.pipes.iter_mut().for_each(super::Pipe::clear);
        self.remove_end(End::server(id), ConnectError::Refused);
        if mode == FailureMode::Reset || self.alive(client).is_none() {
            return self.remove_end(client, ConnectError::Refused);
        }
        self.establish(id);
        self.effects
            .extend(was_throttled.then_some(Effect::Throttle(client, false)));
        self.effects
            .extend((mode == FailureMode::Close && !has_eof).then_some(Effect::Eof(client)));
        if let Some(connection) = self
            .alive(client)
            .filter(|_| has_closed && mode == FailureMode::Close)
        {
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
        faults.iter().find_map(|&(index, fault)| {
            let LinkFault::Loss {
                probability,
                how,
                after_bytes,
                count,
            } = fault
            else {
                return None;
            };
            let dropped = self.loss_counts.entry(index).or_default();
            let is_due = (after_bytes == 0) == (delivered == 0) && after_bytes <= delivered;
            let applies = is_due && sample < probability && count.is_none_or(|max| *dropped < max);
            *dropped += u64::from(applies);
            applies.then_some(how)
        })
    }
}

impl Connection {
    /// Returns how many more bytes `sender` can deliver before a loss fault may drop the
    /// connection.
    fn bytes_until_loss(&mut self, sender: End, faults: &Faults) -> u64 {
        let delivered = self.pipe(sender).delivered_bytes;
        let remaining = faults.iter().filter_map(|(_, fault)| match *fault {
            LinkFault::Loss { after_bytes, .. } => after_bytes.checked_sub(delivered),
            _ => None,
        });
        remaining
            .filter(|bytes| *bytes > 0)
            .min()
            .unwrap_or(u64::MAX)
    }
}
