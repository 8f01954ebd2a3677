//! Keeps the port of a TCP connection in use after its socket is closed.
//!
//! On Linux, the side that sends the first FIN passes through `FIN_WAIT2` and `TIME_WAIT`. A reset
//! ends both at once.

use hardware::socket::End;
use nix::sys::epoll::EpollFlags;

use super::{Network, Socket, SocketState, TracerEnd};
use crate::command::TimeNs;
use crate::model::addresses::Binding;

/// The longest time for which Linux keeps a closed socket in each of the two states.
const TIME_WAIT_NS: TimeNs = 60_000_000_000;

impl Network {
    pub(crate) fn set_time(&mut self, now_ns: TimeNs) {
        self.now_ns = now_ns;
    }

    /// Observes that the program at `end` has stopped sending. `flags` has the events of the
    /// tracer's half. Call it in the order of the events.
    pub(super) fn on_hangup(&mut self, end: End, flags: EpollFlags) -> Option<()> {
        let has_peer_finished = self.is_loopback(end)
            && self
                .ends
                .get(&end.peer())
                .is_some_and(|peer| peer.has_hung_up);
        let state = self.ends.get_mut(&end)?;
        let is_new = !std::mem::replace(&mut state.has_hung_up, true);
        let (_, owner) = state.socket.as_ref()?;
        let socket = self.sockets.get_mut(&owner.inode)?;

        let is_aborted = flags.contains(EpollFlags::EPOLLHUP)
            && socket.has_option(libc::SOL_SOCKET, libc::SO_LINGER);
        let is_first = is_new && !state.has_received_fin && !has_peer_finished;
        if flags.contains(EpollFlags::EPOLLERR) || (is_aborted && !state.has_received_fin) {
            socket.time_wait_end_ns = None;
        } else if is_first && state.plug_bytes.is_none() {
            socket.time_wait_end_ns = Some(self.now_ns + TIME_WAIT_NS);
        }
        Some(())
    }

    /// Starts `TIME_WAIT` for a connection that has ended, unless a reset has ended it.
    pub(super) fn on_end_removed(&mut self, state: &TracerEnd) {
        if let Some((_, owner)) = &state.socket
            && let Some(socket) = self.sockets.get_mut(&owner.inode)
        {
            let is_orderly = state.is_released && socket.time_wait_end_ns.is_some();
            socket.time_wait_end_ns = is_orderly.then_some(self.now_ns + TIME_WAIT_NS);
        }
    }

    /// Returns whether a closed connection keeps the host of `node` from using `binding`. The ports
    /// that `connect` has chosen do not count, because Linux chooses them at random.
    pub(crate) fn is_in_time_wait(&self, node: usize, binding: Binding) -> bool {
        let host = self.host_index(node);
        let holds_port = |socket: &Socket| {
            socket
                .time_wait_end_ns
                .is_some_and(|end_ns| self.now_ns < end_ns)
                && socket.state != SocketState::Aborted
                && socket.bound.is_some()
                && socket
                    .local
                    .is_some_and(|local| socket.binding(local).conflicts_with(binding))
                && self.host_index(socket.node) == host
        };
        self.sockets.values().any(holds_port)
    }

    /// Frees the ports of a node whose machine has lost power.
    pub(crate) fn forget_ports(&mut self, node: usize) {
        for socket in self
            .sockets
            .values_mut()
            .filter(|socket| socket.node == node)
        {
            socket.bound = None;
        }
    }
}
