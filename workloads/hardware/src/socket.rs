//! The interface between the sockets of programs and the network that the caller simulates.
//!
//! A world only moves bytes. It reports what programs do as [`SocketEvent`]s, and the caller
//! decides with [`SocketCommand`]s when and whether the other end sees it.
//!
//! ```text
//! client ─ Connect ─► caller ─ Open ─► server's host ─ Accepted ─► caller ─ Establish ─► client
//! ```

use core::net::SocketAddr;

use bytes::Bytes;

/// Identifies a connection. Programs open connections with even IDs, and the caller may use odd
/// ones for its own.
pub type ConnectionId = u64;

/// One of the two parties of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The party that opened the connection.
    Client,
    /// The party that accepted it.
    Server,
}

/// One end of a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct End {
    /// The connection.
    pub connection: ConnectionId,
    /// The party that owns this end.
    pub side: Side,
}

impl End {
    /// Returns the client's end of a connection.
    #[must_use]
    pub fn client(connection: ConnectionId) -> Self {
        Self {
            connection,
            side: Side::Client,
        }
    }

    /// Returns the server's end of a connection.
    #[must_use]
    pub fn server(connection: ConnectionId) -> Self {
        Self {
            connection,
            side: Side::Server,
        }
    }

    /// Returns the other end of the same connection.
    #[must_use]
    pub fn peer(self) -> Self {
        match self.side {
            Side::Client => Self::server(self.connection),
            Side::Server => Self::client(self.connection),
        }
    }
}

/// A UDP datagram.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Datagram {
    /// The sender's address.
    pub from: SocketAddr,
    /// The receiver's address.
    pub to: SocketAddr,
    /// The payload.
    pub bytes: Bytes,
}

/// The options with which one end of a connection detects an unreachable peer. See tcp(7).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Timeouts {
    /// The silence before the first keepalive probe, or `None` without `SO_KEEPALIVE`.
    pub idle_ns: Option<u64>,
    /// The time between two probes.
    pub interval_ns: u64,
    /// The number of unanswered probes that end the connection.
    pub probe_count: u64,
    /// `TCP_USER_TIMEOUT`: the time for which data or probes may stay unacknowledged.
    pub user_timeout_ns: Option<u64>,
}

/// Something that happened at a program's socket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SocketEvent {
    /// The program listens on this address.
    Listening(SocketAddr),
    /// The program has bound a UDP socket to this address.
    Bound(SocketAddr),
    /// The program started to connect.
    Connect {
        /// The new connection.
        connection: ConnectionId,
        /// The program's address.
        from: SocketAddr,
        /// The address that it connects to.
        to: SocketAddr,
    },
    /// A listener took the connection of a [`SocketCommand::Open`].
    Accepted(ConnectionId),
    /// Nothing listens at the address of a [`SocketCommand::Open`].
    Refused(ConnectionId),
    /// The program sent these bytes.
    Data(End, Bytes),
    /// The program will send nothing more.
    Eof(End),
    /// The program closed its socket with unread data, or data arrived after it had closed it. The
    /// end no longer exists.
    Reset(End),
    /// The program's receive buffer became full (`true`) or has room again (`false`).
    Congested(End, bool),
    /// The program changed these options of an established connection.
    Timeouts(End, Timeouts),
    /// The program sent a datagram to another host.
    Datagram(Datagram),
    /// The program sent a datagram to a loopback port that only the host of this other node has.
    LoopbackDatagram(usize, Datagram),
    /// A datagram was discarded, because no socket has this address.
    Unreceived(SocketAddr),
}

/// The reason why a connection could not be established.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConnectError {
    /// `ECONNREFUSED`.
    Refused,
    /// `ETIMEDOUT`.
    TimedOut,
}

/// An action on a program's socket. Commands for an end that no longer exists are ignored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SocketCommand {
    /// Offers a connection to the listeners on a node's host.
    Open {
        /// The connection.
        connection: ConnectionId,
        /// Any node on the server's host, even one that is not running. The address alone selects
        /// the listener. `Accepted` is an event of the listener's node, and `Refused` of this one.
        node: usize,
        /// The client's address.
        from: SocketAddr,
        /// The server's address.
        to: SocketAddr,
    },
    /// Completes the client's `connect`.
    Establish(ConnectionId),
    /// Fails the client's `connect`, and removes its end.
    Fail(ConnectionId, ConnectError),
    /// Gives the program these bytes to read.
    Write(End, Bytes),
    /// Lets the program read EOF after all earlier bytes.
    Shutdown(End),
    /// Lets the program's next read fail with `ECONNRESET`, and removes the end.
    Reset(End),
    /// Stops (`true`) or resumes (`false`) taking data from the program, so that its send buffer
    /// fills.
    Throttle(End, bool),
    /// Removes the end once the program has received all bytes.
    Release(End),
    /// Like `Reset`, but with `ETIMEDOUT`.
    TimeOut(End),
    /// Gives a datagram to the host of this node, which discards it unless a socket accepts it.
    Deliver(usize, Datagram),
}
