//! Executes the caller's commands on the sockets of programs.

use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;

use hardware::socket::{ConnectError, ConnectionId, End, SocketCommand, SocketEvent};
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, recv};

use super::events::is_closed;
use super::{Action, Network, PendingConnection, Socket, SocketOwner, SocketState, TracerEnd};
use crate::model::addresses::choose_socket;
use crate::sys::fd::send_nonblocking;

/// Size of an end's outbox above which it counts as congested.
const MAX_OUTBOX_BYTES: usize = 64 << 10;

/// Maximum number of connections that wait for one listener, as `net.core.somaxconn`.
const MAX_BACKLOG: usize = 4096;

impl Network {
    /// Executes a command on a program's socket.
    pub(crate) fn execute(&mut self, command: SocketCommand) {
        self.has_pending_work = true;
        match command {
            SocketCommand::Open {
                connection,
                node,
                from,
                to,
            } => self.offer(connection, node, from, to),
            SocketCommand::Establish(connection) => self.establish(End::client(connection)),
            SocketCommand::Fail(connection, error) => {
                let errno = match error {
                    ConnectError::Refused => libc::ECONNREFUSED,
                    ConnectError::TimedOut => libc::ETIMEDOUT,
                };
                // Closing with the plug unread makes the program's socket report an error.
                self.fail_socket(End::client(connection), SocketState::Failed, errno);
                self.close_end(End::client(connection));
            }
            SocketCommand::Write(end, bytes) => {
                self.update_end(end, |state| state.outbox.extend(&bytes[..]));
            }
            SocketCommand::Shutdown(end) => self.update_end(end, |state| {
                state.is_shut_down = true;
                state.has_received_fin = true;
            }),
            SocketCommand::Release(end) => self.update_end(end, |state| state.is_released = true),
            SocketCommand::Throttle(end, is_on) => {
                self.update_end(end, |state| state.is_throttled = is_on);
            }
            SocketCommand::Reset(end) => self.reset(end),
            SocketCommand::TimeOut(end) => {
                if let Some(state) = self.ends.get(&end) {
                    self.trapping_nodes.insert(state.node);
                }
                self.abort(end, libc::ETIMEDOUT);
            }
            SocketCommand::Deliver(node, datagram) => {
                self.deliver_datagram(node, datagram);
            }
        }
    }

    fn update_end(&mut self, end: End, change: impl FnOnce(&mut TracerEnd)) {
        if let Some(state) = self.ends.get_mut(&end) {
            change(state);
            self.flush_end(end);
        }
    }

    fn close_end(&mut self, end: End) {
        if let Some(state) = self.remove_end(end) {
            self.actions.push_back(Action::Wake(state.node));
        }
    }

    /// Returns the program's socket at an end.
    fn socket_at(&mut self, end: End) -> Option<&mut Socket> {
        let (_, owner) = self.ends.get(&end)?.socket.as_ref()?;
        self.sockets.get_mut(&owner.inode)
    }

    fn fail_socket(&mut self, end: End, state: SocketState, errno: i32) {
        if let Some(socket) = self.socket_at(end) {
            socket.state = state;
            socket.error = Some(errno);
        }
    }

    /// Adds a connection to the backlog of the listener at `to`, or reports that there is none.
    fn offer(&mut self, connection: ConnectionId, node: usize, from: SocketAddr, to: SocketAddr) {
        self.remove_closed_listeners();
        let index = match self.choose_listener(node, from, to) {
            Some(index) if self.listeners[index].backlog.len() < MAX_BACKLOG => index,
            _ => {
                self.report(node, SocketEvent::Refused(connection));
                return;
            }
        };

        let listener = &mut self.listeners[index];
        listener.backlog.push_back(PendingConnection {
            connection,
            from,
            to,
        });
        // One byte keeps the socket readable. If the buffer is full, `accept` sends it again.
        let _ = send_nonblocking(listener.stream.as_fd(), &[0]);
        let server = listener.node;

        let state = TracerEnd {
            node: server,
            ..TracerEnd::default()
        };
        self.ends.insert(End::server(connection), state);
        self.actions.push_back(Action::Wake(server));
        self.report(server, SocketEvent::Accepted(connection));

        // Within a host, the client is connected by the time that the server can accept it.
        let client = End::client(connection);
        if self.is_local(server, from.ip()) {
            self.add_loopback_end(server, End::server(connection));
            self.establish(client);
        } else if let Some(state) = self.ends.get(&client) {
            // The caller may have taken a loopback address to mean another host.
            self.loopback_ends.remove(&(state.node, client));
        }
    }

    /// Returns the index of the listener on the host of `node` that gets a connection.
    fn choose_listener(&self, node: usize, from: SocketAddr, to: SocketAddr) -> Option<usize> {
        let mut candidates = Vec::new();
        for (index, listener) in self.listeners_near(node) {
            if listener.binding.accepts(to) {
                candidates.push(index);
            }
        }

        // A forwarded port also reaches the listeners at other addresses.
        let is_forwarded = self
            .host(node)
            .is_some_and(|host| host.forwarded_ports.contains(&to.port()));
        if candidates.is_empty() && is_forwarded {
            for (index, listener) in self.listeners_near(node) {
                if listener.binding.address.port() == to.port() {
                    candidates.push(index);
                }
            }
        }
        choose_socket(&candidates, from)
    }

    /// Pairs the server's end of a connection with the socket that `accept` returns. If the
    /// connection is already gone, the program reads EOF.
    pub(crate) fn attach_server_end(&mut self, end: End, socket: (UnixStream, SocketOwner)) {
        self.update_end(end, |state| state.socket = Some(socket));
    }

    /// Drains the plug, which makes the client's socket writable.
    fn establish(&mut self, end: End) {
        let Some(state) = self.ends.get_mut(&end) else {
            return;
        };
        let Some(mut unread) = state.plug_bytes.take() else {
            return;
        };

        while unread > 0
            && let Some((stream, _)) = &state.socket
        {
            let length = unread.min(self.buffer.len());
            let buffer = &mut self.buffer[..length];
            match recv(stream.as_raw_fd(), buffer, MsgFlags::MSG_DONTWAIT) {
                Ok(count @ 1..) => unread -= count,
                _ => break,
            }
        }

        self.actions.push_back(Action::Wake(state.node));
        self.readable.insert(end);
        if let Some(socket) = self.socket_at(end) {
            socket.state = SocketState::JustConnected;
        }
    }

    /// Writes an end's outbox to the program's socket, as far as it fits.
    pub(super) fn flush_end(&mut self, end: End) {
        let Some(state) = self.ends.get_mut(&end) else {
            return;
        };

        let node = state.node;
        if let Some((stream, _)) = &state.socket {
            while !state.outbox.is_empty() {
                let (front, _) = state.outbox.as_slices();
                match state.urgent.deliver(stream.as_fd(), front) {
                    Ok(count) => {
                        state.outbox.drain(..count);
                    }
                    Err(Errno::EAGAIN) => break,
                    Err(_) if state.discards_input && !is_closed(stream) => state.outbox.clear(),
                    Err(_) => {
                        self.on_end_broken(end);
                        return;
                    }
                }
                self.actions.push_back(Action::Wake(node));
            }
            if state.outbox.is_empty() && state.is_shut_down {
                state.is_shut_down = false;
                // This fails only if the program has closed its socket.
                let _ = stream.shutdown(std::net::Shutdown::Write);
                self.actions.push_back(Action::Wake(node));
            }
            if state.outbox.is_empty() && state.is_released && !state.is_reset_pending {
                // The byte that `shutdown` has left would cause an error.
                let _ = recv(stream.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT);
                self.close_end(end);
                return;
            }
        }

        if state.outbox.is_empty() {
            self.backlogged.remove(&end);
        } else {
            self.backlogged.insert(end);
        }

        let is_congested = state.outbox.len() > MAX_OUTBOX_BYTES;
        if state.is_congested != is_congested {
            state.is_congested = is_congested;
            self.report(node, SocketEvent::Congested(end, is_congested));
        }
    }

    /// Handles a write to a socket that the program has closed. What it sent before is reported
    /// first.
    fn on_end_broken(&mut self, end: End) {
        while self.read_end(end) {}
        if let Some(state) = self.remove_end(end) {
            self.report(state.node, SocketEvent::Reset(end));
        }
    }

    /// Handles a reset from the peer. Linux reports one after the peer's FIN only to writers.
    pub(super) fn reset(&mut self, end: End) {
        let is_half_closed = |state: &TracerEnd| state.has_received_fin && !state.has_seen_eof;
        if self.ends.get(&end).is_some_and(is_half_closed) {
            self.abort(end, libc::EPIPE);
        } else {
            self.abort(end, libc::ECONNRESET);
        }
    }

    /// Closes an end so that the program gets `errno`. The kernel reports an error only if the
    /// tracer leaves data unread, so one byte is first sent from the program's socket. If that is
    /// impossible, only trapped calls fail, and others read EOF.
    fn abort(&mut self, end: End, errno: i32) {
        self.fail_socket(end, SocketState::Aborted, errno);
        let Some(state) = self.ends.get_mut(&end) else {
            return;
        };

        if state.plug_bytes.is_some() {
            self.fail_socket(end, SocketState::Failed, errno);
        } else if let Some((stream, owner)) = state.socket.take() {
            self.actions.push_back(Action::Reset {
                node: state.node,
                owner,
                stream,
            });
        } else if self.loopback_ends.contains(&(state.node, end)) {
            state.is_reset_pending = true;
            return;
        }
        self.close_end(end);
    }
}
