//! Consistency levels ([`Level`]), transaction isolation levels ([`Isolation`]), and the
//! implications between them.

mod isolation;

pub use isolation::Isolation;

/// A consistency level for a key-value store of registers, or a transaction isolation level.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// Every operation has a linearization point between its invocation and its return (Herlihy and
    /// Wing, 1990).
    #[default]
    Linearizable,
    /// All operations appear in one total order that respects session order (Lamport, 1979).
    Sequential,
    /// A read never returns a value that was overwritten before the read started (Lamport, 1986).
    /// Each read may use its own order of the writes, as long as that order respects real time.
    /// This is the weakest multi-writer condition of Shao, Pierce and Welch (2003).
    Regular,
    /// Causal convergence (CCv): a read returns the last write in its causal past, according to one
    /// total order of all writes (Bouajjani et al., 2017).
    CausalConvergence,
    /// Causal memory (CM): one ordering of a session's causal past explains all its reads (Ahamad
    /// et al., 1995; Bouajjani et al., 2017).
    CausalMemory,
    /// Causal consistency (CC): each read is explained by some ordering of its causal past, which
    /// may differ between reads (Bouajjani et al., 2017).
    Causal,
    /// Pipelined RAM: every session observes each other session's writes in the order they were
    /// issued (Lipton and Sandberg, 1988).
    Pram,
    /// A session observes its own writes, or newer ones. This is one of the four session guarantees
    /// of Terry et al. (1994).
    ReadYourWrites,
    /// After a session observes a version, it never observes an older one.
    MonotonicReads,
    /// A session that observes a write also observes the writer's earlier writes.
    MonotonicWrites,
    /// A session that observes a write also observes the versions that the writer had read before
    /// it.
    WritesFollowReads,
    /// Once writes to a key stop, all sessions converge to the same value.
    Eventual,
    /// A transaction isolation level. It is not comparable with the other variants.
    Isolation(Isolation),
}

use Level::{
    Causal, CausalConvergence, CausalMemory, Eventual, Linearizable, MonotonicReads,
    MonotonicWrites, Pram, ReadYourWrites, Regular, Sequential, WritesFollowReads,
};

impl Level {
    /// All non-transactional levels, ordered so that each comes before the levels it implies.
    pub const ALL: [Self; 12] = [
        Linearizable,
        Sequential,
        Regular,
        CausalConvergence,
        CausalMemory,
        Causal,
        Pram,
        ReadYourWrites,
        MonotonicReads,
        MonotonicWrites,
        WritesFollowReads,
        Eventual,
    ];

    /// Returns whether every history that satisfies this level also satisfies `other`.
    ///
    /// This is a partial order, so some levels are not comparable. For example, a regular store may
    /// violate every other level, and a sequentially consistent store may return arbitrarily stale
    /// values.
    ///
    /// ```
    /// use splitbrain_checker::Level;
    /// assert!(Level::Sequential.implies(Level::Causal));
    /// assert!(!Level::Sequential.implies(Level::Regular));
    /// assert!(!Level::Regular.implies(Level::Sequential));
    /// ```
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        match (self, other) {
            (Self::Isolation(strong), Self::Isolation(weak)) => strong.implies(weak),
            _ => self == other || self.implied_levels().contains(&other),
        }
    }

    fn implied_levels(self) -> &'static [Self] {
        match self {
            Linearizable => &Self::ALL,
            Sequential => &[
                CausalConvergence,
                CausalMemory,
                Causal,
                Pram,
                ReadYourWrites,
                MonotonicReads,
                MonotonicWrites,
                WritesFollowReads,
            ],
            CausalMemory => &[
                Causal,
                Pram,
                ReadYourWrites,
                MonotonicReads,
                MonotonicWrites,
                WritesFollowReads,
            ],
            CausalConvergence => &[
                Causal,
                ReadYourWrites,
                MonotonicReads,
                MonotonicWrites,
                WritesFollowReads,
            ],
            // Monotonic reads is not implied: a session may alternate between two concurrent
            // writes.
            Causal => &[ReadYourWrites, MonotonicWrites, WritesFollowReads],
            Pram => &[ReadYourWrites, MonotonicReads, MonotonicWrites],
            Regular
            | ReadYourWrites
            | MonotonicReads
            | MonotonicWrites
            | WritesFollowReads
            | Eventual
            | Self::Isolation(_) => &[],
        }
    }

    /// Returns the name used in reports, such as `read-your-writes`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Linearizable => "linearizable",
            Sequential => "sequential",
            Regular => "regular",
            CausalConvergence => "causal-convergence",
            CausalMemory => "causal-memory",
            Causal => "causal",
            Pram => "pram",
            ReadYourWrites => "read-your-writes",
            MonotonicReads => "monotonic-reads",
            MonotonicWrites => "monotonic-writes",
            WritesFollowReads => "writes-follow-reads",
            Eventual => "eventual",
            Self::Isolation(level) => level.as_str(),
        }
    }

    /// Returns the phrase that completes "the history is ...", such as `causally consistent`.
    #[must_use]
    pub fn adjective(self) -> &'static str {
        match self {
            Sequential => "sequentially consistent",
            CausalConvergence => "causally convergent",
            CausalMemory => "consistent with causal memory",
            Causal => "causally consistent",
            Pram => "PRAM-consistent",
            ReadYourWrites => "consistent with read-your-writes",
            MonotonicReads => "consistent with monotonic reads",
            MonotonicWrites => "consistent with monotonic writes",
            WritesFollowReads => "consistent with writes-follow-reads",
            Eventual => "eventually consistent",
            other => other.as_str(),
        }
    }

    /// Returns a one-line description of the guarantee.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Linearizable => {
                "the system behaves like a single copy, and reads return the latest state"
            }
            Sequential => "all clients see operations in the same order, but reads may be stale",
            Regular => "a read never returns a value that was overwritten before it started",
            CausalConvergence => {
                "no client sees an effect before its cause, and all clients agree on the last write"
            }
            CausalMemory => {
                "no client sees an effect before its cause or goes back to an older value"
            }
            Causal => "no client sees an effect before its cause",
            Pram => "each client's writes are seen in the order it made them",
            ReadYourWrites => "a client sees its own writes, or newer ones",
            MonotonicReads => "a client never sees an older value than it saw before",
            MonotonicWrites => "a client that sees a write also sees the writer's earlier writes",
            WritesFollowReads => {
                "a client that sees a write also sees the values its writer had read"
            }
            Eventual => "once writes stop, all clients eventually read the same value",
            Self::Isolation(level) => level.description(),
        }
    }

    /// Returns the non-transactional level with this name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.as_str() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::Level;

    #[test]
    fn implication_is_transitive_and_antisymmetric() {
        for a in Level::ALL {
            for b in Level::ALL {
                for c in Level::ALL {
                    let is_chain = a.implies(b) && b.implies(c);
                    assert!(!is_chain || a.implies(c), "{a:?} {b:?} {c:?}");
                }
                assert!(a == b || !(a.implies(b) && b.implies(a)), "{a:?} {b:?}");
            }
        }
    }

    #[test]
    fn names_round_trip() {
        for level in Level::ALL {
            assert_eq!(Level::from_name(level.as_str()), Some(level));
        }
        assert_eq!(Level::from_name("perfect"), None);
    }

    #[test]
    fn all_lists_stronger_levels_first() {
        for (at, level) in Level::ALL.iter().enumerate() {
            assert!(
                Level::ALL[..at]
                    .iter()
                    .all(|before| !level.implies(*before))
            );
        }
    }
}
