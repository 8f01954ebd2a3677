//! Looks up and registers sockets on behalf of system calls.

use hardware::socket::{End, Side};

use super::unix_names::UnixNames;
use super::{Listener, Mailbox, Network, Protocol, Socket, SocketState};
use crate::model::addresses::Binding;
use crate::tracer::state::ThreadId;

/// Maximum number of open connection ends of one node.
const MAX_ENDS_PER_NODE: usize = 8192;

impl Network {
    /// Returns the simulated socket with this inode number.
    pub(crate) fn socket(&self, inode: u64) -> Option<&Socket> {
        self.sockets.get(&inode)
    }

    /// Adds or replaces a socket.
    pub(crate) fn save_socket(&mut self, inode: u64, socket: Socket) {
        self.sockets.insert(inode, socket);
    }

    pub(crate) fn has_sockets(&self) -> bool {
        !self.sockets.is_empty()
    }

    /// Returns the TCP sockets near `node` that have been bound and do not listen, with their inode
    /// numbers. Some may be closed.
    pub(crate) fn bound_streams(&self, node: usize) -> impl Iterator<Item = (u64, Binding)> {
        let host = self.host_index(node);
        self.sockets.iter().filter_map(move |(&inode, socket)| {
            socket.bound?;
            // An accepted socket has its port only as long as its connection.
            let is_accepted = socket.end.is_some_and(|end| end.side == Side::Server);
            let holds_port = socket.protocol == Protocol::Tcp
                && (!is_accepted || self.is_connected(socket))
                && socket.state != SocketState::Listening
                && self.host_index(socket.node) == host;
            holds_port.then_some((inode, socket.binding(socket.local?)))
        })
    }

    /// Forgets a socket that no process has open, unless it is in `TIME_WAIT`.
    pub(crate) fn unbind(&mut self, inode: u64) {
        if let Some(socket) = self.sockets.get_mut(&inode)
            && socket
                .time_wait_end_ns
                .is_none_or(|end_ns| end_ns <= self.now_ns)
        {
            socket.bound = None;
        }
    }

    /// Returns whether a socket has a connection that has not ended in both directions.
    pub(crate) fn is_connected(&self, socket: &Socket) -> bool {
        let is_established = matches!(
            socket.state,
            SocketState::JustConnected | SocketState::Connected
        );
        is_established && socket.end.is_none_or(|end| self.ends.contains_key(&end))
    }

    /// Records that the program at `end` has shut down its reading side.
    pub(crate) fn discard_input(&mut self, end: End) {
        if let Some(state) = self.ends.get_mut(&end) {
            state.discards_input = true;
        }
    }

    /// Returns whether a node may not pair another socket with the tracer.
    pub(crate) fn is_full(&self, node: usize) -> bool {
        if self.listeners.len() + self.mailboxes.len() >= MAX_ENDS_PER_NODE {
            return true;
        }

        let own_ends = self.ends.values().filter(|end| end.node == node);
        self.ends.len() >= MAX_ENDS_PER_NODE && own_ends.count() >= MAX_ENDS_PER_NODE
    }

    /// Makes the next poll report the timeouts of an end, if they have changed.
    pub(crate) fn on_options_changed(&mut self, end: End) {
        self.readable.insert(end);
    }

    /// Records that a thread has blocked in a write to a socket that the tracer cannot poll.
    pub(crate) fn add_blocked_writer(&mut self, inode: u64, thread: ThreadId) {
        self.blocked_writers.insert((inode, thread));
    }

    pub(crate) fn add_listener(&mut self, listener: Listener) {
        self.listeners.push(listener);
    }

    /// Returns the index of a socket's listener, which is valid until one is removed.
    pub(crate) fn find_listener(&self, inode: u64) -> Option<usize> {
        self.listeners
            .iter()
            .position(|listener| listener.inode == inode)
    }

    pub(crate) fn listener(&self, index: usize) -> &Listener {
        &self.listeners[index]
    }

    pub(crate) fn add_mailbox(&mut self, mailbox: Mailbox) {
        self.mailboxes.push(mailbox);
    }

    /// Returns the index of a socket's mailbox, which is valid until one is removed.
    pub(crate) fn find_mailbox(&self, inode: u64) -> Option<usize> {
        self.mailboxes
            .iter()
            .position(|mailbox| mailbox.inode == inode)
    }

    pub(crate) fn mailbox(&self, index: usize) -> &Mailbox {
        &self.mailboxes[index]
    }

    /// Removes the first connection from the backlog of a listener.
    pub(crate) fn pop_backlog(&mut self, index: usize) {
        self.listeners[index].backlog.pop_front();
    }

    /// Removes the first entry of a mailbox.
    pub(crate) fn pop_mailbox(&mut self, index: usize) {
        self.mailboxes[index].pop();
    }

    /// Returns the names of programs' own Unix sockets.
    pub(crate) fn unix_names(&self) -> &UnixNames {
        &self.unix_names
    }

    /// Like [`Self::unix_names`], but mutable.
    pub(crate) fn unix_names_mut(&mut self) -> &mut UnixNames {
        &mut self.unix_names
    }
}
