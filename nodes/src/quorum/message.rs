//! Messages between replicas, and replies to clients.

use serde::{Deserialize, Serialize};

use super::Version;

/// A value and its version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The value that a client wrote.
    pub value: String,
    /// The version of the value, which orders it among the writes to the same key.
    pub version: Version,
}

/// A request from one replica to another, concerning a single key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Request {
    /// Read the entry.
    Read,
    /// Store this entry unless the replica has the same or a newer version.
    Store(Entry),
}

/// A replica's response to a peer's request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeerResponse {
    /// The replica's current entry for the key, if any.
    Current(Option<Entry>),
    /// The replica has stored the entry, or already had the same or a newer version.
    Stored,
}

impl PeerResponse {
    /// Returns the entry that the replica has read, if any.
    pub(super) fn entry(&self) -> Option<&Entry> {
        match self {
            Self::Current(entry) => entry.as_ref(),
            Self::Stored => None,
        }
    }
}

/// The reply to a client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// The PUT succeeded, with this version.
    Stored(Version),
    /// The GET returns this entry.
    Found(Entry),
    /// The GET found no value for the key.
    NotFound,
    /// Too few replicas responded. A PUT is then indeterminate: it may still take effect.
    NoQuorum {
        /// The number of replicas that responded, including the coordinator.
        responses: usize,
        /// The quorum size.
        needed: usize,
    },
}

/// One line of the storage file.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) key: String,
    pub(super) value: String,
    pub(super) version: Version,
}
