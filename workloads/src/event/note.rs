//! Notes on message events: the actual sender, a stale value, or the reason for a drop.
//!
//! `Display` produces the `why` field of the journal. These strings are part of the journal hash
//! and must never change. `FromStr` reads them back from a stored journal.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use strum::{Display, EnumString, IntoStaticStr, ParseError};

/// Additional information about a message event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MessageNote {
    /// This node sent the message under another participant's name.
    WrittenBy(Arc<str>),
    /// A service responded with a stale value. Holds the key's current value, as JSON.
    Stale(Excerpt),
    /// The message was dropped because a fault had cut its link.
    LinkCut {
        /// The sender, as stated in the envelope.
        src: Arc<str>,
        /// The recipient.
        dest: Arc<str>,
    },
    /// The message was dropped for another reason.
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
        matches!(
            self,
            Self::LinkCut { .. }
                | Self::Dropped(_)
                | Self::Closed {
                    reason: Some(_),
                    ..
                }
        )
    }
}

impl From<DropReason> for MessageNote {
    fn from(reason: DropReason) -> Self {
        Self::Dropped(reason)
    }
}

impl fmt::Display for MessageNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WrittenBy(node) => write!(f, "written by {node}"),
            Self::Stale(current) => write!(f, "stale: the key holds {current}"),
            Self::LinkCut { src, dest } => write!(f, "the link {src} > {dest} is cut"),
            Self::Dropped(reason) => reason.fmt(f),
            Self::Closed {
                reason,
                bytes: [sent, received],
            } => {
                reason.map_or(Ok(()), |reason| write!(f, "{reason}: "))?;
                write!(f, "{sent} bytes sent, {received} received")
            }
        }
    }
}

impl FromStr for MessageNote {
    type Err = ParseError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if let Some(node) = text.strip_prefix("written by ") {
            return Ok(Self::WrittenBy(node.into()));
        }
        if let Some(current) = text.strip_prefix("stale: the key holds ") {
            let current = Excerpt::parse(current).ok_or(ParseError::VariantNotFound)?;
            return Ok(Self::Stale(current));
        }
        // Split at the last separator, because a node can put any string in `src`.
        if let Some(link) = text.strip_prefix("the link ")
            && let Some(link) = link.strip_suffix(" is cut")
            && let Some((src, dest)) = link.rsplit_once(" > ")
        {
            let (src, dest) = (src.into(), dest.into());
            return Ok(Self::LinkCut { src, dest });
        }
        if let Some((sent, received)) = text.split_once(" bytes sent, ") {
            let (reason, sent) = sent
                .rsplit_once(": ")
                .map_or((None, sent), |(a, b)| (Some(a), b));
            let count = |text: &str| text.parse().map_err(|_| ParseError::VariantNotFound);
            return Ok(Self::Closed {
                reason: reason.map(str::parse).transpose()?,
                bytes: [count(sent)?, count(received.trim_end_matches(" received"))?],
            });
        }
        text.parse().map(Self::Dropped)
    }
}

/// The reason why a message was dropped, other than a cut link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Display, EnumString, IntoStaticStr)]
pub enum DropReason {
    /// A lossy link dropped it at random.
    #[strum(serialize = "lost")]
    RandomLoss,
    /// The link queues have reached their total size limit.
    #[strum(serialize = "too many messages are on their way")]
    NetworkFull,
    /// The recipient is paused or booting, and its queue is full.
    #[strum(serialize = "too many messages wait for the node")]
    NodeQueueFull,
    /// No participant has the ID in `dest`.
    #[strum(serialize = "there is nobody of this name")]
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
    #[strum(serialize = "the node has ended")]
    NodeExited,
    /// The recipient's process could not be started.
    #[strum(serialize = "the node could not be started")]
    NodeStartFailed,
    /// The recipient did not respond to `init` in time.
    #[strum(serialize = "the node has not answered init")]
    InitTimedOut,
    /// An injected service failure dropped the request or the response.
    #[strum(serialize = "the service failed")]
    ServiceFailed,
    /// The services have reached their memory limit.
    #[strum(serialize = "the services reached their memory limit")]
    ServiceOutOfMemory,
    /// A service responded to a `src` that is neither a node nor a client.
    #[strum(serialize = "services answer nodes and clients")]
    InvalidServiceClient,
    /// Nothing listens on the port.
    #[strum(serialize = "connection refused")]
    ConnectionRefused,
    /// The scenario has no link between the two processes.
    #[strum(serialize = "no such link in the scenario")]
    NoLink,
    /// The handshake got no response.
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

/// The start of a line or value from a program. It is displayed in backticks, followed by the
/// original length if it was truncated.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Excerpt {
    text: Box<str>,
    /// The length of the original in bytes, if it was truncated.
    full_bytes: Option<usize>,
}

impl Excerpt {
    /// Maximum number of bytes that are kept.
    pub const MAX_BYTES: usize = 160;

    /// Truncates `bytes`, and replaces control characters and invalid UTF-8.
    #[must_use]
    pub fn new(bytes: &[u8]) -> Self {
        let prefix = &bytes[..bytes.len().min(Self::MAX_BYTES)];
        let text = String::from_utf8_lossy(prefix).replace(char::is_control, "\u{fffd}");
        Self {
            text: text.into(),
            full_bytes: (bytes.len() > prefix.len()).then_some(bytes.len()),
        }
    }

    /// Returns the text, or `None` if it was truncated.
    #[must_use]
    pub fn complete_text(&self) -> Option<&str> {
        self.full_bytes.is_none().then_some(&self.text)
    }

    /// Parses the output of `Display`.
    fn parse(quoted: &str) -> Option<Self> {
        let rest = quoted.strip_prefix('`')?;
        let (text, full_bytes) = match rest.strip_suffix(" bytes)") {
            Some(rest) => {
                let (text, length) = rest.rsplit_once("...` (")?;
                (text, Some(length.parse().ok()?))
            }
            None => (rest.strip_suffix('`')?, None),
        };
        let text = text.into();
        Some(Self { text, full_bytes })
    }
}

impl fmt::Display for Excerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.full_bytes {
            Some(length) => write!(f, "`{}...` ({length} bytes)", self.text),
            None => write!(f, "`{}`", self.text),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_round_trip_through_their_frozen_journal_text() {
        let stale = |value: &str| MessageNote::Stale(Excerpt::new(value.as_bytes()));
        let long = format!("stale: the key holds `{}...` (200 bytes)", "7".repeat(160));
        let closed = |reason| MessageNote::Closed {
            reason,
            bytes: [3, 0],
        };
        let (src, dest) = ("a > b".into(), "n1".into());
        for (note, text) in [
            (MessageNote::WrittenBy("n2".into()), "written by n2"),
            (stale("12"), "stale: the key holds `12`"),
            (stale(&"7".repeat(200)), &long),
            (
                MessageNote::LinkCut { src, dest },
                "the link a > b > n1 is cut",
            ),
            (DropReason::RandomLoss.into(), "lost"),
            (DropReason::NodeDown.into(), "the node is down"),
            (closed(None), "3 bytes sent, 0 received"),
            (
                closed(Some(DropReason::ConnectionRefused)),
                "connection refused: 3 bytes sent, 0 received",
            ),
        ] {
            assert_eq!(note.to_string(), text);
            assert_eq!(text.parse(), Ok(note));
        }
        for text in ["", "stale: the key holds 12", "the link n0 is cut"] {
            assert!(text.parse::<MessageNote>().is_err(), "{text}");
        }
    }

    #[test]
    fn truncated_excerpt_has_no_complete_text() {
        assert_eq!(Excerpt::new(b"12").complete_text(), Some("12"));
        assert_eq!(Excerpt::new(&[b'1'; 161]).complete_text(), None);
    }
}
