//! Collects what programs have sent on their sockets.

use std::net::Shutdown;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;

use bytes::Bytes;
use hardware::socket::{End, SocketEvent};
use nix::errno::Errno;
use nix::sys::epoll::{EpollEvent, EpollFlags, EpollTimeout};
use nix::sys::socket::{MsgFlags, recv};

use super::hub::{LISTENER_KEY, MAILBOX_KEY, key_to_end};
use super::{Action, Network};
use crate::sys::fd::poll_all;

/// Maximum number of reads from one end before the caller gets a chance to throttle it.
const MAX_READS: usize = 4;

impl Network {
    /// Reads from all sockets that are ready, and reports the results. Call it when no thread is
    /// runnable, so that the boundaries between chunks are the same in every run.
    pub(crate) fn poll_sockets(&mut self) {
        self.has_pending_work = false;
        if self.sockets.is_empty() {
            return;
        }

        self.find_readable_sockets();
        for end in std::mem::take(&mut self.readable) {
            if self
                .ends
                .get(&end)
                .is_some_and(|state| state.is_reset_pending)
            {
                self.reset(end);
                continue;
            }
            self.report_timeouts(end);
            let is_throttled = self.ends.get(&end).is_some_and(|state| state.is_throttled);
            let may_have_more = is_throttled || self.read_end_repeatedly(end);
            if may_have_more {
                self.readable.insert(end);
            }
        }
    }

    /// Updates the set of readable ends, and handles closed listeners and new datagrams.
    pub(crate) fn find_readable_sockets(&mut self) {
        let mut has_closed_listener = false;
        let mut has_datagrams = false;
        let mut ready = [EpollEvent::empty(); 64];
        while let Some(hub) = &self.hub {
            let count = hub.epoll.wait(&mut ready, EpollTimeout::ZERO).unwrap_or(0);
            for event in &ready[..count] {
                match event.data() {
                    LISTENER_KEY => has_closed_listener = true,
                    MAILBOX_KEY => has_datagrams = true,
                    key => {
                        self.readable.insert(key_to_end(key));
                        if event.events().contains(EpollFlags::EPOLLRDHUP) {
                            self.on_hangup(key_to_end(key), event.events());
                        }
                    }
                }
            }
            if count < ready.len() {
                break;
            }
        }

        if has_closed_listener {
            self.remove_closed_listeners();
        }
        if has_datagrams {
            self.collect_datagrams();
        }
    }

    /// Reports the timeouts of an established end, if they have changed.
    fn report_timeouts(&mut self, end: End) {
        let Some(state) = self.ends.get_mut(&end) else {
            return;
        };
        if state.plug_bytes.is_some() {
            return;
        }
        let Some((_, owner)) = &state.socket else {
            return;
        };
        let Some(socket) = self.sockets.get(&owner.inode) else {
            return;
        };

        let timeouts = socket.timeouts();
        if state.timeouts != timeouts {
            state.timeouts = timeouts;
            let node = state.node;
            self.report(node, SocketEvent::Timeouts(end, timeouts));
        }
    }

    /// Reads up to [`MAX_READS`] times from an end. Returns whether there may be more.
    fn read_end_repeatedly(&mut self, end: End) -> bool {
        for _ in 0..MAX_READS {
            let may_have_more = self.read_end(end);
            if !may_have_more {
                return false;
            }
        }
        true
    }

    /// Reads once from an end and reports the result. Returns whether there may be more.
    pub(super) fn read_end(&mut self, end: End) -> bool {
        let Some(state) = self.ends.get_mut(&end) else {
            return false;
        };
        if state.plug_bytes.is_some() {
            return false;
        }
        let Some((stream, owner)) = &state.socket else {
            return false;
        };

        let node = state.node;
        let inode = owner.inode;
        let is_aborted = || {
            self.sockets[&inode].has_option(libc::SOL_SOCKET, libc::SO_LINGER) && is_closed(stream)
        };
        if state.has_seen_eof {
            // After `shutdown`, a `close` can still cause a reset. Without one, a socket also hangs
            // up once both directions are shut down.
            let has_unread_data = matches!(stream.take_error(), Ok(Some(_)));
            let is_half_open = !state.has_received_fin && !state.discards_input;
            if has_unread_data || (is_half_open && is_aborted()) {
                self.remove_end(end);
                self.report(node, SocketEvent::Reset(end));
            }
            return false;
        }

        let event = match recv(stream.as_raw_fd(), &mut self.buffer, MsgFlags::MSG_DONTWAIT) {
            Err(Errno::EAGAIN) => return false,
            Ok(0) if !is_aborted() => {
                state.has_seen_eof = true;
                SocketEvent::Eof(end)
            }
            Ok(count @ 1..) => {
                state.urgent.on_collected(count);
                SocketEvent::Data(end, Bytes::copy_from_slice(&self.buffer[..count]))
            }
            _ => {
                self.remove_end(end);
                SocketEvent::Reset(end)
            }
        };

        // Reading makes room in the program's send buffer.
        let has_data = matches!(event, SocketEvent::Data(..));
        if has_data {
            self.actions.push_back(Action::Wake(node));
            self.has_pending_work = true;
            self.retry_blocked_writers(inode);
        }
        self.report(node, event);
        has_data
    }

    /// Reports all that the program at `end` has sent, and then its FIN. Returns `None` if that has
    /// happened before, or if the connection is not established.
    pub(crate) fn finish_output(&mut self, end: End) -> Option<()> {
        while self.read_end(end) {}
        let state = self.ends.get_mut(&end)?;
        if state.has_seen_eof || state.plug_bytes.is_some() {
            return None;
        }

        state.has_seen_eof = true;
        let node = state.node;
        self.report(node, SocketEvent::Eof(end));
        Some(())
    }

    /// Observes a write to the socket with this inode number, before it happens. Within a host, the
    /// first write to a closed peer causes a reset at once, so the second one fails with `EPIPE`.
    pub(crate) fn on_write(&mut self, inode: u64) -> Option<()> {
        let socket = self.sockets.get(&inode)?;
        let end = socket.end?;
        let state = self.ends.get(&end)?;
        if state.has_provoked_reset {
            let (stream, _) = state.socket.as_ref()?;
            return stream.shutdown(Shutdown::Read).ok();
        }

        let (peer_stream, _) = self.ends.get(&end.peer())?.socket.as_ref()?;
        if self.is_local(state.node, socket.peer?.ip()) && is_closed(peer_stream) {
            self.ends.get_mut(&end)?.has_provoked_reset = true;
        }
        Some(())
    }

    /// Removes the listeners that their programs have closed, and resets their backlogs.
    pub(crate) fn remove_closed_listeners(&mut self) {
        let streams: Vec<_> = self
            .listeners
            .iter()
            .map(|listener| (Some(listener.stream.as_fd()), 0))
            .collect();

        // `extract_if` visits the listeners in order, so each one gets its own result.
        let mut hangups = poll_all(&streams).into_iter();
        let closed: Vec<_> = self
            .listeners
            .extract_if(.., |_| hangups.next() == Some(true))
            .collect();

        for listener in closed {
            for pending in listener.backlog {
                let end = End::server(pending.connection);
                if self.remove_end(end).is_some() {
                    self.report(listener.node, SocketEvent::Reset(end));
                }
            }
        }
    }

    /// Writes the outboxes of the nodes that are active, and therefore may have made room.
    pub(crate) fn flush(&mut self, is_active: impl Fn(usize) -> bool) {
        for end in self.backlogged.clone() {
            if let Some(state) = self.ends.get(&end)
                && is_active(state.node)
            {
                self.flush_end(end);
            }
        }
    }

    /// Ends the backoff of the threads that blocked in a write to the socket with this inode
    /// number, after the tracer has made room in it.
    fn retry_blocked_writers(&mut self, inode: u64) {
        let writers = self
            .blocked_writers
            .extract_if(.., |(socket, _)| *socket == inode);
        for (_, thread) in writers {
            self.actions.push_back(Action::RetryWrite(thread));
        }
    }
}

/// Returns whether the program has closed its side. A `shutdown` for writing does not hang up.
pub(super) fn is_closed(stream: &UnixStream) -> bool {
    poll_all(&[(Some(stream.as_fd()), 0)]) == [true]
}
