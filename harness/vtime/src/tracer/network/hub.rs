//! The private listeners through which the sockets of programs are paired with the tracer.

use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

use hardware::socket::{End, Side};
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags};
use nix::sys::socket::{AddressFamily, Backlog, SockFlag, SockType, UnixAddr, bind, listen};

use super::{Network, SocketRole};

/// The epoll key of all listeners. Keys of connection ends are smaller.
pub(super) const LISTENER_KEY: u64 = u64::MAX;
/// The epoll key of all mailboxes.
pub(super) const MAILBOX_KEY: u64 = LISTENER_KEY - 1;

pub(super) struct Hub {
    stream: HubListener,
    seqpacket: HubListener,
    /// Watches the tracer's ends, edge-triggered.
    pub(super) epoll: Epoll,
}

impl Hub {
    fn new(directory: &Path) -> io::Result<Self> {
        Ok(Self {
            stream: HubListener::bind(SockType::Stream, directory.join("tcp"))?,
            seqpacket: HubListener::bind(SockType::SeqPacket, directory.join("udp"))?,
            epoll: Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?,
        })
    }

    fn listener(&self, role: SocketRole) -> &HubListener {
        match role {
            SocketRole::End(_) | SocketRole::Listener => &self.stream,
            SocketRole::Mailbox => &self.seqpacket,
        }
    }
}

/// The hub's listener for one type of socket.
struct HubListener {
    socket: UnixListener,
    path: PathBuf,
}

impl HubListener {
    fn bind(kind: SockType, path: PathBuf) -> io::Result<Self> {
        let flags = SockFlag::SOCK_NONBLOCK | SockFlag::SOCK_CLOEXEC;
        let socket = nix::sys::socket::socket(AddressFamily::Unix, kind, flags, None)?;
        bind(socket.as_raw_fd(), &UnixAddr::new(&path)?)?;
        listen(&socket, Backlog::MAXCONN)?;
        Ok(Self {
            socket: socket.into(),
            path,
        })
    }
}

impl Network {
    /// Returns the path of the hub, which is created in `directory` on first use. Discards any
    /// connection to the hub that the tracer did not initiate.
    pub(crate) fn prepare_hub(
        &mut self,
        directory: &Path,
        role: SocketRole,
    ) -> io::Result<PathBuf> {
        let hub = match &mut self.hub {
            Some(hub) => hub,
            None => self.hub.insert(Hub::new(directory)?),
        };

        let listener = hub.listener(role);
        while listener.socket.accept().is_ok() {}
        Ok(listener.path.clone())
    }

    /// Returns the tracer's end of the socket that was just connected to the hub, and watches it.
    pub(crate) fn accept_from_hub(&self, role: SocketRole) -> io::Result<UnixStream> {
        let hub = self.hub.as_ref().ok_or(io::ErrorKind::NotConnected)?;
        let (stream, _) = hub.listener(role).socket.accept()?;
        let key = match role {
            SocketRole::End(end) => end_to_key(end),
            SocketRole::Listener => LISTENER_KEY,
            SocketRole::Mailbox => MAILBOX_KEY,
        };

        let flags = EpollFlags::EPOLLIN | EpollFlags::EPOLLRDHUP | EpollFlags::EPOLLET;
        hub.epoll.add(&stream, EpollEvent::new(flags, key))?;
        Ok(stream)
    }
}

/// Returns the end that an epoll key stands for.
pub(super) fn key_to_end(key: u64) -> End {
    let connection = key / 2;
    if key % 2 == Side::Client as u64 {
        End::client(connection)
    } else {
        End::server(connection)
    }
}

/// Returns the epoll key of an end.
fn end_to_key(end: End) -> u64 {
    2 * end.connection + end.side as u64
}
