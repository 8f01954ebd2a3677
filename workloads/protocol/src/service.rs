//! The services that nodes can ask, by Maelstrom's names.

/// A participant that is part of the harness and answers requests of nodes.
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
    /// All of them; `service as usize` is the position here.
    pub const ALL: [Self; 4] = [Self::LinKv, Self::SeqKv, Self::LwwKv, Self::LinTso];

    /// Its address.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::LinKv => "lin-kv",
            Self::SeqKv => "seq-kv",
            Self::LwwKv => "lww-kv",
            Self::LinTso => "lin-tso",
        }
    }

    /// The service at an address.
    #[must_use]
    pub fn at(address: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.name() == address)
    }

    /// Whether it may answer from an outdated state.
    #[must_use]
    pub fn is_weak(self) -> bool {
        matches!(self, Self::SeqKv | Self::LwwKv)
    }
}
