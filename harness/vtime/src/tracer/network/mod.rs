//! The tracer's side of TCP sockets.
//!
//! A program's TCP socket is a Unix stream socket whose other end the tracer holds, so the kernel
//! provides buffers, `poll`, `epoll`, half-closed ends, `dup` and `fork`.
//!
//! ```text
//! program A ══ Unix socket ══ tracer ── the caller's network ── tracer ══ Unix socket ══ program B
//! ```
//!
//! - A socket is paired with the tracer by connecting it to the *hub*, a private listener. No
//!   socket of a program has a name, so nothing else can connect to it.
//! - A listening socket has one byte to read for each connection that waits to be accepted.
//! - A connecting socket is filled with a *plug* of unread bytes, so that it is not writable until
//!   the tracer drains them.
//!
//! `commands` executes the caller's commands, and `events` collects what programs have sent. The
//! system calls are in `syscalls::net`.

mod commands;
mod events;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};
use nix::sys::resource::{Resource, getrlimit, setrlimit};

use super::World;
use super::state::ThreadId;
use crate::command::{Event, EventKind};
use crate::model::addresses::Binding;
use crate::socket::{ConnectionId, End, Host, Side, SocketEvent};

/// The first port that is given to a socket that does not ask for one.
const FIRST_EPHEMERAL_PORT: u16 = 49_152;

/// The descriptor limit that a world with hosts asks for. Each connection takes two.
const MAX_OPEN_FILES: u64 = 65_536;

/// The epoll key of all listeners. Keys of connection ends are smaller.
const LISTENER_KEY: u64 = u64::MAX;

/// The state of all TCP sockets of a world.
#[derive(Default)]
pub(crate) struct Network {
    /// Empty if nodes only have loopback addresses.
    pub(crate) hosts: Vec<Host>,
    /// The sockets of programs, by inode number. The tracer does not see `close`, so entries are
    /// never removed.
    pub(crate) sockets: BTreeMap<u64, Socket>,
    /// The stubs that programs got in place of unsupported sockets, by inode number.
    pub(crate) stubs: BTreeMap<u64, StubKind>,
    pub(crate) listeners: Vec<Listener>,
    pub(crate) ends: BTreeMap<End, TracerEnd>,
    /// The hosts of programs' own named Unix sockets.
    pub(crate) unix_names: BTreeSet<(usize, Vec<u8>)>,
    /// Whether bytes were moved after the last check for threads to wake, so that time must not
    /// advance before the next [`World::run`].
    pub(crate) has_pending_work: bool,
    /// Threads that blocked in a small write to a socket that the tracer cannot poll, each with the
    /// socket's inode number.
    pub(crate) blocked_writers: BTreeSet<(u64, ThreadId)>,
    hub: Option<Hub>,
    /// The ends that may have something to read.
    readable: BTreeSet<End>,
    /// The ends whose outbox is not empty.
    backlogged: BTreeSet<End>,
    /// Events that have not been reported yet.
    events: Vec<Event>,
    connection_count: u64,
    next_ports: BTreeMap<usize, u16>,
}

struct Hub {
    listener: UnixListener,
    path: PathBuf,
    /// Watches the tracer's ends, edge-triggered.
    epoll: Epoll,
}

/// A TCP socket, as its program sees it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Socket {
    /// `AF_INET` or `AF_INET6`.
    pub(crate) family: i32,
    pub(crate) is_v6_only: bool,
    pub(crate) local: Option<SocketAddr>,
    pub(crate) peer: Option<SocketAddr>,
    pub(crate) state: SocketState,
}

/// The state of a TCP socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SocketState {
    /// Neither connected nor listening.
    Fresh,
    Listening,
    Connecting,
    /// Connected, but no `connect` call has returned that yet.
    JustConnected,
    Connected,
    /// Connecting failed with this errno, which becomes 0 once the program has seen it.
    Failed(i32),
}

/// The kind of socket that a stub replaces.
#[derive(Debug, Clone, Copy)]
pub(crate) enum StubKind {
    Udp { family: i32 },
    Netlink,
}

/// A listening socket.
pub(crate) struct Listener {
    pub(crate) node: usize,
    pub(crate) inode: u64,
    pub(crate) binding: Binding,
    pub(crate) stream: UnixStream,
    /// The connections that wait to be accepted, each with its client's and its server's address.
    pub(crate) backlog: VecDeque<(ConnectionId, SocketAddr, SocketAddr)>,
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
    is_released: bool,
    is_throttled: bool,
    is_congested: bool,
    has_seen_eof: bool,
}

impl Network {
    /// Returns the index of a node's host. Without hosts, each node is alone.
    pub(crate) fn host_index(&self, node: usize) -> usize {
        let own = self
            .hosts
            .iter()
            .position(|host| host.nodes.contains(&node));
        own.unwrap_or(self.hosts.len() + node)
    }

    /// Returns a node's host, if it has one.
    pub(crate) fn host(&self, node: usize) -> Option<&Host> {
        self.hosts.get(self.host_index(node))
    }

    /// Returns the listeners on a node's host, with their indices.
    pub(crate) fn listeners_near(&self, node: usize) -> impl Iterator<Item = (usize, &Listener)> {
        let host = self.host_index(node);
        let all = self.listeners.iter().enumerate();
        all.filter(move |(_, listener)| self.host_index(listener.node) == host)
    }

    /// Returns the next ephemeral port on a node's host on which nothing listens.
    pub(crate) fn allocate_port(&mut self, node: usize) -> u16 {
        loop {
            let host = self.host_index(node);
            let next = self.next_ports.entry(host).or_insert(FIRST_EPHEMERAL_PORT);
            let port = *next;
            *next = port.checked_add(1).unwrap_or(FIRST_EPHEMERAL_PORT);
            let mut listeners = self.listeners_near(node);
            if listeners.all(|(_, listener)| listener.binding.address.port() != port) {
                return port;
            }
        }
    }

    /// Returns a new even connection ID.
    pub(crate) fn allocate_connection(&mut self) -> ConnectionId {
        self.connection_count += 1;
        2 * self.connection_count
    }

    /// Returns the path of the hub, which is created in `directory` on first use. Discards any
    /// connection to the hub that the tracer did not initiate.
    pub(crate) fn prepare_hub(&mut self, directory: &Path) -> io::Result<PathBuf> {
        let hub = match &mut self.hub {
            Some(hub) => hub,
            none => {
                let path = directory.join("hub");
                let listener = UnixListener::bind(&path)?;
                listener.set_nonblocking(true)?;
                let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
                none.insert(Hub {
                    listener,
                    path,
                    epoll,
                })
            }
        };
        while hub.listener.accept().is_ok() {}
        Ok(hub.path.clone())
    }

    /// Returns the tracer's end of the socket that was just connected to the hub, and watches it.
    /// `end` is `None` for a listener.
    pub(crate) fn accept_from_hub(&self, end: Option<End>) -> io::Result<UnixStream> {
        let hub = self.hub.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        let (stream, _) = hub.listener.accept()?;
        let key = end.map_or(LISTENER_KEY, |end| 2 * end.connection + end.side as u64);
        let flags = EpollFlags::EPOLLIN | EpollFlags::EPOLLRDHUP | EpollFlags::EPOLLET;
        hub.epoll.add(&stream, EpollEvent::new(flags, key))?;
        Ok(stream)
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
        self.ends.remove(&end)
    }
}

/// Returns the end that an epoll key stands for.
fn key_to_end(key: u64) -> End {
    match key % 2 == Side::Client as u64 {
        true => End::client(key / 2),
        false => End::server(key / 2),
    }
}

impl World {
    /// Puts the nodes on a network, on which each host has a name and addresses. Call it before any
    /// node starts. Without it, nodes only have loopback addresses.
    ///
    /// Raises the descriptor limit of this process, which the programs inherit.
    pub fn set_hosts(&mut self, hosts: Vec<Host>) {
        if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
            // With the old limit, the run ends with a resource error if it needs more.
            let _ = setrlimit(
                Resource::RLIMIT_NOFILE,
                soft.max(hard.min(MAX_OPEN_FILES)),
                hard,
            );
        }
        self.network.hosts = hosts;
    }

    /// Returns the path of the Unix socket through which TCP sockets are paired with the tracer, or
    /// `None` if it cannot be created.
    ///
    /// A sandbox must grant [`sandbox::Access::Device`] on it. Where `pidfd_getfd` is forbidden,
    /// the program's own thread connects to it, which Landlock restricts since ABI version 9.
    pub fn socket_hub(&mut self) -> Option<PathBuf> {
        let directory = self.stub_directory()?;
        self.network.prepare_hub(&directory).ok()
    }

    /// Queues a socket event of a node, with the node's current time.
    pub(crate) fn report_socket_event(&mut self, node: usize, event: SocketEvent) {
        let event = Event {
            time_ns: self.node_time_ns(node),
            node,
            kind: EventKind::Socket(event),
        };
        self.network.events.push(event);
    }
}
