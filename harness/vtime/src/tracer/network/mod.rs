//! The tracer's side of TCP, UDP and netlink sockets.
//!
//! A program's TCP socket is a Unix stream socket whose other end the tracer holds, so the kernel
//! provides buffers, `poll`, `epoll`, half-closed ends, `dup` and `fork`.
//!
//! ```text
//! program A ══ Unix socket ══ tracer ── the caller's network ── tracer ══ Unix socket ══ program B
//! ```
//!
//! - A socket is paired with the tracer by connecting it to the `hub`, a private listener. No
//!   socket of a program has a name, so nothing else can connect to it.
//! - A listening socket has one byte to read for each connection that waits to be accepted.
//! - A connecting socket is filled with a *plug* of unread bytes, so that it is not writable until
//!   the tracer drains them. A listening socket keeps its plug.
//! - A socket reports an error only if the tracer closes its end with data unread. So `shutdown`
//!   leaves one byte there, and otherwise a reset sends it.
//!
//! `commands` executes the caller's commands, and `events` collects what programs have sent.
//! `datagrams` has the sockets without connections, and `loopback` the connections within a host.
//! `urgent` marks the urgent bytes of a connection, and `time_wait` keeps its port. `tables` looks
//! up and registers sockets for the system calls, which are in `syscalls::net`.

mod commands;
mod datagrams;
mod events;
mod hub;
mod loopback;
mod socket;
mod tables;
mod time_wait;
mod unix_names;
mod urgent;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::net::UnixStream;

use hardware::socket::{ConnectionId, End, SocketEvent, Timeouts};
use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::state::ThreadId;
use crate::command::{Event, EventKind, TimeNs};
use crate::host::Host;
use crate::model::addresses::{Binding, loopback_like, unspecified};
use crate::model::footprint::{ENTRY_BYTES, Footprint, total_bytes};
pub(crate) use datagrams::Mailbox;
use hub::Hub;
pub(crate) use socket::{Protocol, Socket, SocketState};
use unix_names::UnixNames;

/// The first port that is given to a socket that does not ask for one.
const FIRST_EPHEMERAL_PORT: u16 = 49_152;

/// The descriptor limit that a world with hosts asks for. Each connection takes two.
const MAX_OPEN_FILES: u64 = 65_536;

/// The most bytes that one read from a socket returns.
const BUFFER_BYTES: usize = 1 << 16;

/// The state of all sockets of a world. The methods that move data queue [`Action`]s, so call them
/// through `World::update_network`.
#[derive(Default)]
pub(crate) struct Network {
    /// Empty if nodes only have loopback addresses.
    hosts: Vec<Host>,
    /// The sockets of programs, by inode number. The tracer does not see `close`, so entries are
    /// never removed.
    sockets: BTreeMap<u64, Socket>,
    /// The open UDP and netlink sockets, in the order of their creation.
    mailboxes: Vec<Mailbox>,
    /// The nodes that have had a timeout or urgent data, which only a trapped read can handle.
    trapping_nodes: BTreeSet<usize>,
    /// The UDP ports that have ever been bound, each after the index of its host.
    udp_ports: BTreeSet<(usize, u16)>,
    listeners: Vec<Listener>,
    ends: BTreeMap<End, TracerEnd>,
    /// The ends whose peer is on the same host, each after its node.
    loopback_ends: BTreeSet<(usize, End)>,
    unix_names: UnixNames,
    /// Whether bytes were moved after the last check for threads to wake, so that time must not
    /// advance before the next `World::run`.
    has_pending_work: bool,
    /// Threads that blocked in a small write to a socket that the tracer cannot poll, each with the
    /// socket's inode number.
    blocked_writers: BTreeSet<(u64, ThreadId)>,
    hub: Option<Hub>,
    /// The ends that may have something to read, or new timeouts.
    readable: BTreeSet<End>,
    /// The ends whose outbox is not empty.
    backlogged: BTreeSet<End>,
    /// Events that have not been reported yet.
    events: Vec<Event>,
    now_ns: TimeNs,
    connection_count: u64,
    next_ports: BTreeMap<Option<usize>, u16>,
    actions: VecDeque<Action>,
    /// Scratch buffer for reading sockets.
    buffer: Box<[u8]>,
}

/// An effect of the network on the rest of the world. Nodes are given by their indices.
pub(crate) enum Action {
    /// Check whether the node's blocked threads can go on.
    Wake(usize),
    /// Report an event to the caller, with the node's current time.
    Report(usize, SocketEvent),
    /// Record a difference from Linux.
    Note(usize, String),
    /// End the backoff of a thread that blocked in a write.
    RetryWrite(ThreadId),
    /// Send one byte from a program's socket, and then close the tracer's end.
    Reset {
        node: usize,
        owner: SocketOwner,
        stream: UnixStream,
    },
}

/// The use of a socket that is paired with the tracer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SocketRole {
    End(End),
    Listener,
    Mailbox,
}

/// A listening socket.
pub(crate) struct Listener {
    pub(crate) node: usize,
    pub(crate) inode: u64,
    pub(crate) binding: Binding,
    pub(crate) stream: UnixStream,
    pub(crate) backlog: VecDeque<PendingConnection>,
}

/// A connection that waits to be accepted.
#[derive(Clone, Copy)]
pub(crate) struct PendingConnection {
    pub(crate) connection: ConnectionId,
    pub(crate) from: SocketAddr,
    pub(crate) to: SocketAddr,
}

/// The location of a program's socket, which may have changed since it was recorded.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SocketOwner {
    pub(crate) fd: i32,
    pub(crate) inode: u64,
}

/// The tracer's half of one end of a connection.
#[derive(Default)]
pub(crate) struct TracerEnd {
    pub(crate) node: usize,
    /// `None` until the server has accepted the connection.
    socket: Option<(UnixStream, SocketOwner)>,
    /// The size of the plug, while the client is connecting.
    plug_bytes: Option<usize>,
    /// Bytes for the program that do not fit in its socket yet.
    outbox: VecDeque<u8>,
    is_shut_down: bool,
    /// Whether the peer has sent its FIN.
    has_received_fin: bool,
    /// Whether the program has shut down its reading side, which the peer cannot notice.
    discards_input: bool,
    urgent: urgent::UrgentBytes,
    is_released: bool,
    /// Whether a reset from the same host has arrived before the program has accepted the
    /// connection.
    is_reset_pending: bool,
    is_throttled: bool,
    is_congested: bool,
    has_seen_eof: bool,
    /// Whether the program has stopped sending, even if the tracer has yet to read its data.
    has_hung_up: bool,
    /// Whether the program has written since its peer on the same host closed the connection.
    has_provoked_reset: bool,
    /// The options that were last reported.
    timeouts: Timeouts,
}

impl Network {
    pub(crate) fn new() -> Self {
        Self {
            buffer: vec![0; BUFFER_BYTES].into_boxed_slice(),
            ..Self::default()
        }
    }

    /// Returns whether a thread may have been unblocked, so that time must not advance yet.
    pub(crate) fn has_pending_work(&self) -> bool {
        self.has_pending_work
    }

    pub(crate) fn has_actions(&self) -> bool {
        !self.actions.is_empty()
    }

    /// Removes and returns the oldest action.
    pub(crate) fn next_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    fn report(&mut self, node: usize, event: SocketEvent) {
        self.actions.push_back(Action::Report(node, event));
    }

    /// Keeps an event until [`Self::drain_events`] is called.
    pub(crate) fn queue_event(&mut self, event: Event) {
        self.events.push(event);
    }

    /// Appends the events that have not been reported yet.
    pub(crate) fn drain_events(&mut self, events: &mut Vec<Event>) {
        events.append(&mut self.events);
    }

    /// Sets the hosts, and raises the descriptor limit of this process for their connections.
    pub(crate) fn set_hosts(&mut self, hosts: Vec<Host>) {
        if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
            let raised = soft.max(hard.min(MAX_OPEN_FILES));
            // With the old limit, the run ends with a resource error if it needs more.
            let _ = setrlimit(Resource::RLIMIT_NOFILE, raised, hard);
        }
        self.hosts = hosts;
    }

    pub(crate) fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    /// Returns whether nodes have more than loopback addresses.
    pub(crate) fn has_hosts(&self) -> bool {
        !self.hosts.is_empty()
    }

    /// Returns the index of a node's host. Without hosts, each node is alone.
    pub(crate) fn host_index(&self, node: usize) -> usize {
        self.hosts
            .iter()
            .position(|host| host.nodes.contains(&node))
            .unwrap_or(self.hosts.len() + node)
    }

    /// Returns a node's host, if it has one.
    pub(crate) fn host(&self, node: usize) -> Option<&Host> {
        self.hosts.get(self.host_index(node))
    }

    /// Returns the listeners on a node's host, with their indices.
    pub(crate) fn listeners_near(&self, node: usize) -> impl Iterator<Item = (usize, &Listener)> {
        let host = self.host_index(node);
        self.listeners
            .iter()
            .enumerate()
            .filter(move |(_, listener)| self.host_index(listener.node) == host)
    }

    /// Returns the addresses that a protocol's sockets occupy on a node's host, each with the index
    /// of its listener or mailbox.
    pub(crate) fn bindings_near(&self, node: usize, protocol: Protocol) -> Vec<(usize, Binding)> {
        if protocol == Protocol::Tcp {
            return self
                .listeners_near(node)
                .map(|(index, listener)| (index, listener.binding))
                .collect();
        }

        let host = self.host_index(node);
        let mut bindings = Vec::new();
        for (index, mailbox) in self.mailboxes.iter().enumerate() {
            let socket = &self.sockets[&mailbox.inode];
            if socket.protocol == protocol
                && self.host_index(mailbox.node) == host
                && let Some(local) = socket.local
            {
                bindings.push((index, socket.binding(local)));
            }
        }
        bindings
    }

    /// Returns the next free ephemeral port on a node's host.
    pub(crate) fn allocate_port(&mut self, node: usize, protocol: Protocol) -> u16 {
        // UDP ports are numbered across all hosts, so that a response to `localhost` finds its way.
        let host = (protocol != Protocol::Udp).then(|| self.host_index(node));
        let bindings = self.bindings_near(node, protocol);
        let next = self.next_ports.entry(host).or_insert(FIRST_EPHEMERAL_PORT);
        loop {
            let port = *next;
            *next = port.checked_add(1).unwrap_or(FIRST_EPHEMERAL_PORT);

            let is_taken = bindings
                .iter()
                .any(|(_, binding)| binding.address.port() == port);
            if !is_taken {
                return port;
            }
        }
    }

    /// Returns the address from which a socket of `node` sends to `to`. Binds it to a port if it
    /// has none.
    pub(crate) fn choose_source(
        &mut self,
        node: usize,
        socket: &mut Socket,
        to: IpAddr,
    ) -> SocketAddr {
        let local = match socket.local {
            Some(local) => local,
            None => {
                let port = self.allocate_port(node, socket.protocol);
                SocketAddr::new(unspecified(socket.family).ip(), port)
            }
        };
        socket.local = Some(local);

        let host = if to.is_loopback() {
            None
        } else {
            self.host(node)
        };

        let ip = match host {
            Some(host) if to.is_ipv4() => host.ipv4.into(),
            Some(host) => host.ipv6.into(),
            None if local.ip().is_unspecified() || local.is_ipv4() != to.is_ipv4() => {
                loopback_like(to)
            }
            None => local.ip(),
        };
        SocketAddr::new(ip, local.port())
    }

    /// Returns whether `ip` belongs to the simulated network.
    pub(crate) fn has_route(&self, ip: IpAddr) -> bool {
        ip.is_loopback() || self.hosts.iter().any(|host| host.has_address(ip))
    }

    /// Returns whether `ip` is an address of a node's own host.
    pub(crate) fn is_local(&self, node: usize, ip: IpAddr) -> bool {
        ip.is_loopback() || self.host(node).is_some_and(|host| host.has_address(ip))
    }

    /// Returns whether a read by `node` may have a result that only the tracer knows.
    pub(crate) fn must_trap_reads(&self, node: usize) -> bool {
        let has_input = |mailbox: &Mailbox| mailbox.node == node && mailbox.front().is_some();
        self.trapping_nodes.contains(&node) || self.mailboxes.iter().any(has_input)
    }

    /// Returns a new even connection ID.
    pub(crate) fn allocate_connection(&mut self) -> ConnectionId {
        self.connection_count += 1;
        2 * self.connection_count
    }

    /// Registers the client's end of a connection that is being established.
    pub(crate) fn add_client_end(
        &mut self,
        end: End,
        node: usize,
        socket: (UnixStream, SocketOwner),
        plug_bytes: usize,
    ) {
        let state = TracerEnd {
            node,
            socket: Some(socket),
            plug_bytes: Some(plug_bytes),
            ..TracerEnd::default()
        };
        self.ends.insert(end, state);
    }

    fn remove_end(&mut self, end: End) -> Option<TracerEnd> {
        self.readable.remove(&end);
        self.backlogged.remove(&end);
        let state = self.ends.remove(&end)?;
        self.loopback_ends.remove(&(state.node, end));
        self.on_end_removed(&state);
        Some(state)
    }
}

impl Footprint for Network {
    fn footprint_bytes(&self) -> usize {
        let payload_bytes = |event: &Event| match &event.kind {
            EventKind::Socket(
                SocketEvent::Datagram(datagram) | SocketEvent::LoopbackDatagram(_, datagram),
            ) => datagram.bytes.len(),
            _ => 0,
        };

        let sent_bytes: usize = self.events.iter().map(payload_bytes).sum();
        let outbox_bytes: usize = self.ends.values().map(|end| end.outbox.len()).sum();
        let entries = self.ends.len()
            + self.events.len()
            + self.unix_names.entry_count()
            + self.blocked_writers.len();

        total_bytes(self.sockets.values())
            + total_bytes(&self.mailboxes)
            + sent_bytes
            + outbox_bytes
            + ENTRY_BYTES * entries
    }
}
