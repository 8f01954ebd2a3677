//! Consistency levels, and which of them imply which others.

use super::Isolation;

/// A consistency level of a store of registers by key, or an isolation level of transactions.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Level {
    /// Every operation has a linearization point between its invocation and its return (Herlihy and
    /// Wing, 1990).
    #[default]
    Linearizable,
    /// One total order of all operations keeps the order of each session (Lamport, 1979).
    Sequential,
    /// A read finds a value that was not overwritten before it began: for each read alone there is
    /// an order of the writes that agrees with real time (Lamport, 1986; with many writers: Shao,
    /// Pierce and Welch, 2003, the weakest of their conditions).
    Regular,
    /// Causal convergence: one total order of all writes decides which of the known writes is read
    /// (Bouajjani and others, 2017, "CCv").
    CausalConvergence,
    /// Causal memory: one order of its causal past explains all reads of a session (Ahamad and
    /// others, 1995; Bouajjani and others, 2017, "CM").
    CausalMemory,
    /// Causal consistency: an order of its causal past explains each read by itself (Bouajjani and
    /// others, 2017, "CC").
    Causal,
    /// PRAM: each session sees the writes of each other session in their order (Lipton and
    /// Sandberg, 1988).
    Pram,
    /// A session sees its own writes, or newer ones (Terry and others, 1994, as the next three).
    ReadYourWrites,
    /// A session that saw a version never sees an older one.
    MonotonicReads,
    /// A session that saw a write sees the earlier writes of the same writer.
    MonotonicWrites,
    /// A session that saw a write sees what its writer had read before.
    WritesFollowReads,
    /// When a key is no longer written, all sessions converge to the same value.
    Eventual,
    /// A level of transactions, which is compared with no level of single operations.
    Isolation(Isolation),
}

use Level::{
    Causal, CausalConvergence, CausalMemory, Eventual, Linearizable, MonotonicReads,
    MonotonicWrites, Pram, ReadYourWrites, Regular, Sequential, WritesFollowReads,
};

impl Level {
    /// All levels of single operations, stronger ones before those that they imply.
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

    /// Whether every history of this level is one of the other level too. Every level implies
    /// itself. Some are not comparable: a regular store may violate all other levels, and a
    /// sequential one may return stale values without bound.
    ///
    /// ```
    /// use checker::levels::Level;
    /// assert!(Level::Sequential.implies(Level::Causal));
    /// assert!(!Level::Sequential.implies(Level::Regular));
    /// assert!(!Level::Regular.implies(Level::Sequential));
    /// ```
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        match (self, other) {
            (Self::Isolation(strong), Self::Isolation(weak)) => strong.implies(weak),
            _ => self == other || self.implied().contains(&other),
        }
    }

    fn implied(self) -> &'static [Self] {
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
            // A session may see two concurrent writes in turn, again and again.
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

    /// The name in reports.
    #[must_use]
    pub fn word(self) -> &'static str {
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
            Self::Isolation(level) => level.word(),
        }
    }

    /// What a history of this level is called in a sentence.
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
            other => other.word(),
        }
    }

    /// What it guarantees, in plain words.
    #[must_use]
    pub fn meaning(self) -> &'static str {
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
            Self::Isolation(level) => level.meaning(),
        }
    }

    /// The level of single operations with this name.
    #[must_use]
    pub fn of(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.word() == word)
    }
}

#[cfg(test)]
mod tests {
    use super::Level;

    #[test]
    fn what_is_implied_by_what_is_implied_is_implied() {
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
    fn levels_are_known_by_their_names() {
        for level in Level::ALL {
            assert_eq!(Level::of(level.word()), Some(level));
        }
        assert_eq!(Level::of("perfect"), None);
    }

    #[test]
    fn the_stronger_stand_first() {
        for (at, level) in Level::ALL.iter().enumerate() {
            assert!(
                Level::ALL[..at]
                    .iter()
                    .all(|before| !level.implies(*before))
            );
        }
    }
}
