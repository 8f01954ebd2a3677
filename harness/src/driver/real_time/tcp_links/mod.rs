//! Fault injection for programs that communicate over TCP. Each link is a proxy with its own port.
//!
//! ```text
//! peer0 ──► 127.0.0.1:PEER_PEER1_PORT ─ Link peer0 ► peer1 ─► 127.0.0.1:PORT of peer1
//! ```
//!
//! - `condition`: the faults that are currently active on a link.
//! - `loss`: decides which connections are dropped.
//! - `delay_queue`: applies latency and bandwidth limits.
//! - `http`: parses requests and responses in transit.
//! - `response`: reads one complete response.
//! - `relay`: forwards the bytes of one connection.
//! - `report`: sends the events of one connection.
//! - `proxy`: listens on the port and accepts connections.
//!
//! Only `relay` and `proxy` do I/O. A link listens on the loopback address only.

mod condition;
mod delay_queue;
mod http;
mod loss;
mod proxy;
mod relay;
mod report;
mod response;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub use condition::LinkState;
pub use http::{HttpMessage, StartLine};
pub use proxy::{Link, LinkConfig};
pub use response::ResponseReader;
use workloads::scenario::FailureMode;

/// An event on a link.
#[derive(Debug, Clone, PartialEq)]
pub struct LinkEvent {
    /// The link's number, as given when it was opened.
    pub link: usize,
    /// The connection's index on this link, starting at 0.
    pub connection: u64,
    /// Time since `LinkConfig::start_time`.
    pub time: Duration,
    /// The kind of event, with its data.
    pub kind: LinkEventKind,
}

/// The kinds of `LinkEvent`.
#[derive(Debug, Clone, PartialEq)]
pub enum LinkEventKind {
    /// A connection was opened.
    Opened,
    /// An HTTP message was sent. Holds the sending side, the index of the message among those that
    /// this side sent on the connection, and the message.
    Sent(Side, u64, HttpMessage),
    /// The message from the `Sent` event with the same side and index was delivered.
    Delivered(Side, u64),
    /// The connection ended.
    Closed {
        /// The reason if it was aborted, or `None` if both sides closed it normally.
        reason: Option<AbortReason>,
        /// Number of bytes delivered from the client and from the server.
        bytes: [u64; 2],
    },
}

/// The sender of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Side {
    /// The client, which opened the connection.
    Client,
    /// The server.
    Server,
}

/// The reason why a connection was aborted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AbortReason {
    /// The link was cut, or dropped the connection.
    Fault(FailureMode),
    /// The target port refused the connection.
    Refused,
    /// One side reset the connection, or its program was killed.
    PeerReset,
}
