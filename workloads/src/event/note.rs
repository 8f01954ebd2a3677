//! Notes on message events: the actual sender, a stale value, or the reason for a drop.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use strum::Display;

use super::Excerpt;

/// Additional information about a message event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MessageNote {
    /// This node sent the message under another participant's name.
    WrittenBy(Arc<str>),
    /// The sending and the receiving process, if one is not the first on its node.
    Between([Arc<str>; 2]),
    /// A service responded with a stale value. Holds the key's current value, as JSON.
    Stale(Excerpt),
    /// The message was dropped.
    Dropped(DropReason),
    /// A connection ended, after delivering this many bytes from the client and from the server.
    Closed {
        /// The reason if it did not close normally.
        reason: Option<DropReason>,
        /// The bytes from the client and from the server.
        bytes: [u64; 2],
    },
}

impl MessageNote {
    /// Returns whether the note explains why a message was dropped.
    #[must_use]
    pub fn is_drop(&self) -> bool {
        match self {
            Self::Dropped(_) => true,
            Self::Closed { reason, .. } => reason.is_some(),
            Self::WrittenBy(_) | Self::Between(_) | Self::Stale(_) => false,
        }
    }
}

impl From<DropReason> for MessageNote {
    fn from(reason: DropReason) -> Self {
        Self::Dropped(reason)
    }
}

/// The reason why a message was dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DropReason {
    /// A fault has cut the link.
    #[strum(serialize = "the link is cut")]
    LinkCut,
    /// A lossy link dropped it at random.
    #[strum(serialize = "lost")]
    RandomLoss,
    /// The link queues have reached their total size limit.
    #[strum(serialize = "too many messages are in flight")]
    NetworkFull,
    /// The recipient is paused or booting, and its queue is full.
    #[strum(serialize = "the node's queue is full")]
    NodeQueueFull,
    /// No participant has the ID in `dest`.
    #[strum(serialize = "unknown destination")]
    UnknownDestination,
    /// The nemesis killed the recipient while the message was queued for it.
    #[strum(serialize = "the node was killed")]
    NodeKilled,
    /// The nemesis has killed the recipient and has not restarted it yet.
    #[strum(serialize = "the node is down")]
    NodeDown,
    /// The recipient is restarting and has not responded to `init` yet.
    #[strum(serialize = "the node is starting")]
    NodeRestarting,
    /// The recipient has exited and will not be restarted.
    #[strum(serialize = "the node has exited")]
    NodeExited,
    /// The recipient's process could not be started.
    #[strum(serialize = "the node could not be started")]
    NodeStartFailed,
    /// The recipient did not respond to `init` in time.
    #[strum(serialize = "the node has not responded to init")]
    InitTimedOut,
    /// An injected service failure dropped the request or the response.
    #[strum(serialize = "the service failed")]
    ServiceFailed,
    /// The services have reached their memory limit.
    #[strum(serialize = "the services reached their memory limit")]
    ServiceOutOfMemory,
    /// A service responded to a `src` that is neither a node nor a client.
    #[strum(serialize = "services only respond to nodes and clients")]
    InvalidServiceClient,
    /// Nothing listens on the port.
    #[strum(serialize = "connection refused")]
    ConnectionRefused,
    /// The scenario has no link between the two processes.
    #[strum(serialize = "no such link in the scenario")]
    NoLink,
    /// The handshake, a keepalive probe or data got no response in time.
    #[strum(serialize = "connection timed out")]
    ConnectionTimedOut,
    /// One of the two programs reset the connection, or was killed.
    #[strum(serialize = "connection reset by peer")]
    ResetByPeer,
    /// A fault reset the connection.
    #[strum(serialize = "connection reset by a fault")]
    ResetByFault,
    /// A fault closed the connection early.
    #[strum(serialize = "connection closed by a fault")]
    ClosedByFault,
    /// A fault discards everything that is sent on the connection.
    #[strum(serialize = "connection black-holed by a fault")]
    BlackHoled,
}
