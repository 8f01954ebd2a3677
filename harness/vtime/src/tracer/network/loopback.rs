//! Tracks the TCP connections within a host, on which data has arrived when `send` returns.
//!
//! The tracer does not see most writes, and the caller moves data only while all threads wait. A
//! call that could notice the difference therefore waits for the caller, which takes no virtual
//! time.

use hardware::socket::{ConnectionId, End, SocketEvent};

use super::Network;
use crate::command::EventKind;

impl Network {
    /// Records that this end of `node` has its peer on the same host.
    pub(crate) fn add_loopback_end(&mut self, node: usize, end: End) {
        self.loopback_ends.insert((node, end));
    }

    /// Returns whether `node` has a connection within its host.
    pub(crate) fn uses_loopback(&self, node: usize) -> bool {
        let first = (node, End::client(0));
        let last = (node, End::server(ConnectionId::MAX));
        self.loopback_ends.range(first..=last).next().is_some()
    }

    /// Returns whether a program has connected, written or closed within its host, and the caller
    /// has yet to hear of it. Call [`Self::find_readable_sockets`] first.
    pub(crate) fn has_loopback_traffic(&self) -> bool {
        let has_data = self
            .readable
            .iter()
            .any(|end| self.is_loopback(*end) && !self.ends[end].is_throttled);
        let has_events = self.events.iter().any(|event| match event.kind {
            EventKind::Socket(SocketEvent::Connect { connection, .. }) => {
                self.is_loopback(End::client(connection))
            }
            EventKind::Socket(SocketEvent::Data(end, _) | SocketEvent::Eof(end)) => {
                self.is_loopback(end)
            }
            _ => false,
        });
        has_data || has_events || self.has_loopback_error()
    }

    /// Returns whether traffic within a host has caused a refusal or a reset, which has yet to
    /// return to the sender.
    pub(crate) fn has_loopback_error(&self) -> bool {
        self.events.iter().any(|event| match event.kind {
            EventKind::Socket(SocketEvent::Refused(connection)) => {
                self.is_loopback(End::client(connection))
            }
            EventKind::Socket(SocketEvent::Reset(end)) => self.is_loopback(end.peer()),
            _ => false,
        })
    }

    pub(super) fn is_loopback(&self, end: End) -> bool {
        self.ends
            .get(&end)
            .is_some_and(|state| self.loopback_ends.contains(&(state.node, end)))
    }
}
