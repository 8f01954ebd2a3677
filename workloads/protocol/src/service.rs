//! The built-in services that nodes can call. They have the same names as in Maelstrom.

/// A service that the harness provides to nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Service {
    /// A linearizable key-value store.
    LinKv,
    /// A sequentially consistent key-value store.
    SeqKv,
    /// An eventually consistent key-value store in which the last writer wins.
    LwwKv,
    /// A linearizable timestamp oracle.
    LinTso,
}

impl Service {
    /// All services, indexed by `service as usize`.
    pub const ALL: [Self; 4] = [Self::LinKv, Self::SeqKv, Self::LwwKv, Self::LinTso];

    /// Returns the name of the service, which is also its address in messages.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::LinKv => "lin-kv",
            Self::SeqKv => "seq-kv",
            Self::LwwKv => "lww-kv",
            Self::LinTso => "lin-tso",
        }
    }

    /// Returns the service with the given address, if any.
    #[must_use]
    pub fn from_address(address: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|service| service.name() == address)
    }

    /// Returns `true` if the service is not linearizable, and so may return stale data.
    #[must_use]
    pub fn allows_stale_reads(self) -> bool {
        matches!(self, Self::SeqKv | Self::LwwKv)
    }
}
