//! The lattice of consistency levels and transaction isolation levels, as one table.
//!
//! The isolation levels follow Adya (1999). Their `strong-session-` and `strong-` variants follow
//! Daudjee and Salem (2004, 2006). The names match those in Elle (Kingsbury and Alvaro, 2020).

/// One row of the table of levels.
struct LevelDef {
    name: &'static str,
    aliases: &'static [&'static str],
    adjective: &'static str,
    description: &'static str,
    definition: &'static str,
    /// The levels that this level implies, including itself. Bit `n` stands for `Level::ALL[n]`.
    implied: u64,
}

/// Defines [`Level`] from a table, and a constant for each group of rows. `implies` lists only the
/// direct implications. Their transitive closure is computed at compile time.
macro_rules! levels {
    ($($(#[$group_doc:meta])* $group:ident {$(
        $(#[$attribute:meta])* $level:ident = $name:literal {
            $(aliases: [$($alias:literal),+],)?
            $(adjective: $adjective:literal,)?
            implies: [$($weaker:ident),*],
            description: $description:literal,
            definition: $definition:literal,
        }
    )+})+) => {
        /// A consistency level, or an isolation level for transactions.
        #[derive(Debug, Default, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Level {
            $($(#[doc = $definition] $(#[$attribute])* $level,)+)+
        }

        impl Level {
            /// The consistency levels, the isolation levels and the invariants.
            pub const ALL: [Self; [$($($name,)+)+].len()] = [$($(Self::$level,)+)+];

            $(
                $(#[$group_doc])*
                pub const $group: [Self; [$($name),+].len()] = [$(Self::$level),+];
            )+

            const fn implied_set(self) -> u64 {
                match self {
                    $($(Self::$level => (1 << self as u32) $(| Self::$weaker.implied_set())*,)+)+
                }
            }
        }

        static DEFS: [LevelDef; Level::ALL.len()] = [$($(LevelDef {
            name: $name,
            aliases: &[$($($alias),+)?],
            // The adjective if the row has one, and otherwise the name.
            adjective: [$($adjective,)? $name][0],
            description: $description,
            definition: $definition,
            implied: Level::$level.implied_set(),
        },)+)+];
    };
}

levels! {
    /// The consistency levels, ordered so that each comes before the levels it implies.
    CONSISTENCY {
        #[default]
        Linearizable = "linearizable" {
            implies: [
                Sequential, Regular, Eventual, Bounded, AtLeastOnce, Balanced, Ordered, Unique
            ],
            description: "the system behaves like a single copy, and reads return the latest \
                state",
            definition: "Every operation appears to take effect atomically at some point between \
                its invocation and its completion, as if there were a single copy of the data. \
                Once a write completes, every read that starts later returns that value or a \
                newer one (Herlihy and Wing, 1990).",
        }
        Sequential = "sequential" {
            adjective: "sequentially consistent",
            implies: [CausalConvergence, CausalMemory],
            description: "all clients see operations in the same order, but reads may be stale",
            definition: "All operations appear to take effect in a single order that preserves \
                the order of each client's own operations. That order need not match real time, \
                so a read may be arbitrarily stale (Lamport, 1979).",
        }
        // Each read may use its own order of the writes, as long as that order respects real time.
        // This is the weakest multi-writer condition of Shao, Pierce and Welch (2003).
        Regular = "regular" {
            implies: [],
            description: "a read never returns a value that was overwritten before it started",
            definition: "A read never returns a value that was overwritten before the read \
                started. While a write is in progress, reads may return either the old or the new \
                value, and may even alternate between them (Lamport, 1986).",
        }
        CausalConvergence = "causal-convergence" {
            adjective: "causally convergent",
            implies: [Causal, MonotonicReads],
            description: "no client sees an effect before its cause, and all clients agree on the \
                last write",
            definition: "Causal consistency, plus agreement on conflicts: all clients order \
                concurrent writes in the same way, so clients that have seen the same writes read \
                the same value (CCv in Bouajjani et al., 2017).",
        }
        CausalMemory = "causal-memory" {
            adjective: "consistent with causal memory",
            implies: [Causal, Pram],
            description: "no client sees an effect before its cause or goes back to an older \
                value",
            definition: "Causal consistency, plus a stable view for each client: all of a \
                client's reads must be consistent with a single order of writes. Different \
                clients may order concurrent writes differently (Ahamad et al., 1995).",
        }
        // Monotonic reads is not implied: a session may alternate between two concurrent writes.
        Causal = "causal" {
            adjective: "causally consistent",
            implies: [ReadYourWrites, MonotonicWrites, WritesFollowReads],
            description: "no client sees an effect before its cause",
            definition: "A client that sees a write also sees every write that causally precedes \
                it, including everything the writer had previously read or written. Concurrent \
                writes may be seen in any order, and that order may change from one read to the \
                next (CC in Bouajjani et al., 2017).",
        }
        Pram = "pram" {
            aliases: ["PRAM"],
            adjective: "PRAM-consistent",
            implies: [ReadYourWrites, MonotonicReads, MonotonicWrites],
            description: "each client's writes are seen in the order it made them",
            definition: "Pipelined RAM, also called FIFO consistency. Writes from any one client \
                are seen by all clients in the order they were issued. Writes from different \
                clients may be seen in different orders (Lipton and Sandberg, 1988).",
        }
        ReadYourWrites = "read-your-writes" {
            adjective: "consistent with read-your-writes",
            implies: [],
            description: "a client sees its own writes, or newer ones",
            definition: "After a client writes a value, its own reads return that value or a \
                newer one. Other clients may still read older values. This is one of the four \
                session guarantees (Terry et al., 1994).",
        }
        MonotonicReads = "monotonic-reads" {
            adjective: "consistent with monotonic reads",
            implies: [],
            description: "a client never sees an older value than it saw before",
            definition: "Once a client has read a value, it never reads an older one. Its reads \
                may be stale, but they never go backward. This is one of the four session \
                guarantees (Terry et al., 1994).",
        }
        MonotonicWrites = "monotonic-writes" {
            adjective: "consistent with monotonic writes",
            implies: [],
            description: "a client that sees a write also sees the writer's earlier writes",
            definition: "A client that sees a write also sees all earlier writes by the same \
                writer. This is one of the four session guarantees (Terry et al., 1994).",
        }
        WritesFollowReads = "writes-follow-reads" {
            adjective: "consistent with writes-follow-reads",
            implies: [],
            description: "a client that sees a write also sees the values its writer had read",
            definition: "A client that sees a write also sees every write that the writer had \
                previously read. For example, a reply is never visible without the original post. \
                This is one of the four session guarantees (Terry et al., 1994).",
        }
        Eventual = "eventual" {
            adjective: "eventually consistent",
            implies: [],
            description: "once writes stop, all clients eventually read the same value",
            definition: "Once writes stop, all replicas converge on the same value. Until then, \
                reads may be stale and may disagree with each other.",
        }
    }
    /// The isolation levels, ordered so that each comes after the levels it implies.
    ISOLATION {
        ReadUncommitted = "read-uncommitted" {
            aliases: ["PL-1"],
            implies: [],
            description: "any two transactions' writes are ordered the same way on every key",
            definition: "Prohibits dirty writes (G0): if two transactions write the same keys, \
                their writes are ordered the same way on every key. Transactions may still read \
                uncommitted data (Adya, 1999).",
        }
        ReadCommitted = "read-committed" {
            aliases: ["PL-2"],
            implies: [ReadUncommitted],
            description: "reads see only the final writes of committed transactions",
            definition: "A transaction sees another transaction's writes only if they are \
                committed and final. This prohibits aborted reads (G1a), intermediate reads (G1b) \
                and circular information flow (G1c). Lost updates and read skew are still allowed \
                (Adya, 1999).",
        }
        MonotonicAtomicView = "monotonic-atomic-view" {
            implies: [ReadCommitted],
            description: "once a read sees one write of a transaction, later reads see its other \
                writes",
            definition: "Read committed, with one more rule: once a transaction has seen one of \
                another transaction's writes, its later reads also see the rest of them.",
        }
        ReadAtomic = "read-atomic" {
            implies: [MonotonicAtomicView],
            description: "a transaction sees either all or none of another transaction's writes",
            definition: "A transaction sees either all of another transaction's writes or none of \
                them. This prohibits fractured reads, but allows lost updates and write skew.",
        }
        CursorStability = "cursor-stability" {
            aliases: ["PL-CS"],
            implies: [ReadCommitted],
            description: "no write comes between a transaction's read of a key and its write to \
                it",
            definition: "Read committed without lost updates: when a transaction reads a key and \
                then writes it, no other transaction writes that key in between (Adya, 1999).",
        }
        ConsistentView = "consistent-view" {
            aliases: ["PL-2+"],
            implies: [CursorStability, MonotonicAtomicView],
            description: "a transaction sees all effects of the transactions it depends on",
            definition: "A transaction sees all the effects of every transaction that it depends \
                on. This prohibits read skew (G-single) and lost updates, but allows write skew \
                (Adya, 1999).",
        }
        RepeatableRead = "repeatable-read" {
            aliases: ["PL-2.99"],
            implies: [CursorStability],
            description: "transactions that access individual keys appear to run one at a time",
            definition: "Transactions that access items by key appear to run one at a time, which \
                prohibits write skew (G2-item). This level differs from serializability only in \
                allowing phantoms, which are rows that a scan has missed (Adya, 1999).",
        }
        SnapshotIsolation = "snapshot-isolation" {
            aliases: ["PL-SI"],
            implies: [ConsistentView, ReadAtomic],
            description: "a transaction reads one snapshot, and concurrent writers of a key \
                cannot both commit",
            definition: "Each transaction reads from one consistent snapshot. If two concurrent \
                transactions write the same key, at most one of them commits. Write skew is \
                allowed.",
        }
        Serializable = "serializable" {
            aliases: ["PL-3", "1SR", "conflict-serializable"],
            implies: [RepeatableRead, SnapshotIsolation],
            description: "transactions appear to run one at a time",
            definition: "Transactions appear to run one at a time, in some order. That order need \
                not match real time, so a transaction may read stale data.",
        }
        StrongSessionReadUncommitted = "strong-session-read-uncommitted" {
            aliases: ["strong-session-PL-1"],
            implies: [ReadUncommitted],
            description: "read uncommitted, respecting the order within each session",
            definition: "Read uncommitted, plus session order: each transaction must be ordered \
                after all earlier transactions from the same client.",
        }
        StrongSessionReadCommitted = "strong-session-read-committed" {
            aliases: ["strong-session-PL-2"],
            implies: [ReadCommitted, StrongSessionReadUncommitted],
            description: "read committed, respecting the order within each session",
            definition: "Read committed, plus session order: each transaction must be ordered \
                after all earlier transactions from the same client.",
        }
        TxnReadYourWrites = "txn-read-your-writes" {
            implies: [StrongSessionReadCommitted],
            description: "a transaction sees the earlier writes of its session",
            definition: "Strong session read committed, with one more rule: a transaction reads \
                the writes of its session's earlier transactions, or newer ones (Terry et al., \
                1994).",
        }
        TxnMonotonicReads = "txn-monotonic-reads" {
            implies: [StrongSessionReadCommitted],
            description: "a transaction sees the transactions that its session saw before",
            definition: "Strong session read committed, with one more rule: once a session has \
                read from a transaction, its later transactions read that one's writes, or newer \
                ones.",
        }
        TxnMonotonicWrites = "txn-monotonic-writes" {
            implies: [StrongSessionReadCommitted],
            description: "a transaction that sees a write also sees the writer's earlier \
                transactions",
            definition: "Strong session read committed, with one more rule: a transaction that \
                reads from a session also reads that session's earlier writes, or newer ones.",
        }
        TxnWritesFollowReads = "txn-writes-follow-reads" {
            implies: [StrongSessionReadCommitted],
            description: "a transaction that sees a write also sees what the writer had seen",
            definition: "Strong session read committed, with one more rule: a transaction that \
                reads from a session also sees the transactions from which that session had \
                read.",
        }
        TxnCausal = "txn-causal" {
            implies: [
                ReadAtomic, TxnReadYourWrites, TxnMonotonicReads, TxnMonotonicWrites,
                TxnWritesFollowReads
            ],
            description: "no transaction sees an effect without its causes",
            definition: "A transaction sees every transaction that precedes it through any \
                chain of reads and sessions, and all agree on the order of writes. Lost updates \
                and long forks are allowed (Biswas and Enea, 2019).",
        }
        StrongSessionSnapshotIsolation = "strong-session-snapshot-isolation" {
            implies: [SnapshotIsolation, TxnCausal],
            description: "snapshot isolation, respecting the order within each session",
            definition: "Snapshot isolation, plus session order: a transaction's snapshot \
                includes all earlier transactions from the same client (Daudjee and Salem, 2006).",
        }
        StrongSessionSerializable = "strong-session-serializable" {
            aliases: ["session-serializable"],
            implies: [Serializable, StrongSessionSnapshotIsolation],
            description: "serializable, respecting the order within each session",
            definition: "Serializability, plus session order: each transaction must be ordered \
                after all earlier transactions from the same client (Daudjee and Salem, 2004).",
        }
        StrongReadUncommitted = "strong-read-uncommitted" {
            aliases: ["strong-PL-1"],
            implies: [StrongSessionReadUncommitted],
            description: "read uncommitted, respecting real-time order",
            definition: "Read uncommitted, plus real-time order: a transaction must be ordered \
                after every transaction that completed before it started.",
        }
        StrongReadCommitted = "strong-read-committed" {
            aliases: ["strong-PL-2"],
            implies: [StrongSessionReadCommitted, StrongReadUncommitted],
            description: "read committed, respecting real-time order",
            definition: "Read committed, plus real-time order: a transaction must be ordered \
                after every transaction that completed before it started.",
        }
        StrongSnapshotIsolation = "strong-snapshot-isolation" {
            implies: [StrongSessionSnapshotIsolation, StrongReadCommitted],
            description: "snapshot isolation, respecting real-time order",
            definition: "Snapshot isolation, plus real-time order: a transaction's snapshot \
                includes every transaction that committed before it started (Daudjee and Salem, \
                2006).",
        }
        StrictSerializable = "strict-serializable" {
            aliases: ["strong-serializable", "PL-SS"],
            implies: [StrongSessionSerializable, StrongSnapshotIsolation],
            description: "transactions appear to run one at a time, each between its request and \
                response",
            definition: "Transactions appear to run one at a time, each at some point between its \
                invocation and its completion. This is the strongest isolation level and the \
                transactional equivalent of linearizability.",
        }
    }
    /// The levels that apply to a single data type. They are the invariants of Jepsen's checkers.
    INVARIANTS {
        Bounded = "bounded" {
            adjective: "within its bounds",
            implies: [],
            description: "each read of a counter lies between its least and greatest possible \
                total",
            definition: "A read of a counter includes every add that completed before it started, \
                and may include any add that started before it completed. Reads may disagree about \
                adds in progress. This is Jepsen's counter checker.",
        }
        AtLeastOnce = "at-least-once" {
            adjective: "consistent with at-least-once delivery",
            implies: [],
            description: "a queue delivers every acknowledged value, perhaps twice or out of order",
            definition: "Every value whose enqueue was acknowledged is dequeued, and no other \
                value is invented. Duplicates and reordering are allowed. This is Jepsen's \
                total-queue checker.",
        }
        Balanced = "balanced" {
            implies: [],
            description: "every read of a bank has the same total and no negative balance",
            definition: "Transfers between accounts neither create nor destroy money, and never \
                overdraw an account. Snapshot isolation guarantees this, and read committed does \
                not. This is Jepsen's bank checker.",
        }
        Ordered = "ordered" {
            adjective: "a consistent log",
            implies: [],
            description: "every message has one offset, and polls return messages in order",
            definition: "Each acknowledged message has exactly one offset, and is eventually \
                polled. A consumer neither skips messages nor goes back. Polls return only \
                committed messages. This is Jepsen's Kafka checker.",
        }
        Unique = "unique" {
            adjective: "free of duplicates",
            implies: [],
            description: "a generator never returns the same ID twice",
            definition: "No two acknowledged operations return the same ID. This is Jepsen's \
                unique-ids checker.",
        }
    }
}

impl Level {
    /// Returns whether every history that satisfies this level also satisfies `other`.
    ///
    /// This is a partial order, so some levels are not comparable. For example, a regular store may
    /// violate every other level, and a sequentially consistent store may return arbitrarily stale
    /// values. Isolation levels are not comparable with consistency levels.
    ///
    /// ```
    /// use splitbrain_checker::Level;
    /// assert!(Level::Sequential.implies(Level::Causal));
    /// assert!(!Level::Sequential.implies(Level::Regular));
    /// assert!(!Level::Regular.implies(Level::Sequential));
    /// assert!(Level::Serializable.implies(Level::ReadCommitted));
    /// assert!(!Level::SnapshotIsolation.implies(Level::RepeatableRead));
    /// ```
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        self.def().implied & (1 << other as u32) != 0
    }

    /// Returns whether this is an isolation level for transactions.
    #[must_use]
    pub fn is_isolation(self) -> bool {
        Self::ISOLATION.contains(&self)
    }

    /// The consistency levels that stand for an isolation level when applied to transactions.
    pub(crate) const FOR_TRANSACTIONS: [(Self, Self); 6] = [
        (Self::Linearizable, Self::StrictSerializable),
        (Self::Causal, Self::TxnCausal),
        (Self::ReadYourWrites, Self::TxnReadYourWrites),
        (Self::MonotonicReads, Self::TxnMonotonicReads),
        (Self::MonotonicWrites, Self::TxnMonotonicWrites),
        (Self::WritesFollowReads, Self::TxnWritesFollowReads),
    ];

    /// Returns the name used in reports, such as `read-your-writes`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.def().name
    }

    /// Returns the alternative names of the level, such as `PL-2`.
    #[must_use]
    pub fn aliases(self) -> &'static [&'static str] {
        self.def().aliases
    }

    /// Returns the phrase that completes "the history is ...", such as `causally consistent`.
    #[must_use]
    pub fn adjective(self) -> &'static str {
        self.def().adjective
    }

    /// Returns a one-line description of the guarantee.
    #[must_use]
    pub fn description(self) -> &'static str {
        self.def().description
    }

    /// Returns a paragraph that defines the level and cites its source.
    #[must_use]
    pub fn definition(self) -> &'static str {
        self.def().definition
    }

    /// Returns the level with this name or alias.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        let has_name = |level: &Self| level.as_str() == name || level.aliases().contains(&name);
        Self::ALL.into_iter().find(has_name)
    }

    fn def(self) -> &'static LevelDef {
        &DEFS[self as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::Level;

    #[test]
    fn implication_is_transitive_and_stays_within_a_group() {
        assert!(Level::Linearizable.implies(Level::WritesFollowReads));
        assert!(Level::StrictSerializable.implies(Level::ReadUncommitted));
        assert!(!Level::Causal.implies(Level::MonotonicReads));
        for level in Level::CONSISTENCY {
            for isolation in Level::ISOLATION {
                assert!(!level.implies(isolation), "{level:?} {isolation:?}");
                assert!(!isolation.implies(level), "{isolation:?} {level:?}");
            }
        }
    }

    #[test]
    fn names_and_aliases_round_trip() {
        for level in Level::ALL {
            for name in level.aliases().iter().chain([&level.as_str()]) {
                assert_eq!(Level::from_name(name), Some(level));
            }
        }
        assert_eq!(Level::from_name("perfect"), None);
    }

    #[test]
    fn groups_are_sorted_by_strength() {
        let mut isolation = Level::ISOLATION;
        isolation.reverse();
        for levels in [&Level::CONSISTENCY[..], &isolation] {
            for (index, level) in levels.iter().enumerate() {
                assert!(!levels[..index].iter().any(|before| level.implies(*before)));
            }
        }
    }
}
