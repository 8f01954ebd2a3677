//! Isolation levels of transactions, and which of them imply which others.
//!
//! The definitions are those of Adya (1999), the `strong-session-` and `strong-` forms those of
//! Daudjee and Salem (2004, 2006), and the names those of Elle (Kingsbury and Alvaro, 2020).

/// Declares the levels: the name of each, its other names, the levels directly below it, and its
/// meaning.
macro_rules! isolation {
    ($($level:ident = $word:literal $aliases:expr, [$($below:ident),*], $meaning:literal;)+) => {
        /// An isolation level of transactions.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Isolation {
            $(#[doc = $meaning] $level,)+
        }

        impl Isolation {
            /// All levels, weaker ones before those that imply them.
            pub const ALL: &'static [Self] = &[$(Self::$level,)+];

            /// The name in reports.
            #[must_use]
            pub fn word(self) -> &'static str {
                match self { $(Self::$level => $word,)+ }
            }

            /// Its other names.
            #[must_use]
            pub fn aliases(self) -> &'static [&'static str] {
                match self { $(Self::$level => &$aliases,)+ }
            }

            /// What it guarantees, in plain words.
            #[must_use]
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$level => $meaning,)+ }
            }

            fn below(self) -> &'static [Self] {
                match self { $(Self::$level => &[$(Self::$below),*],)+ }
            }
        }
    };
}

isolation! {
    ReadUncommitted = "read-uncommitted" ["PL-1"], [],
        "any two transactions' writes are ordered the same way on every key";
    ReadCommitted = "read-committed" ["PL-2"], [ReadUncommitted],
        "reads see only the final writes of committed transactions";
    MonotonicAtomicView = "monotonic-atomic-view" [], [ReadCommitted],
        "once a read sees one write of a transaction, later reads see its other writes";
    ReadAtomic = "read-atomic" [], [MonotonicAtomicView],
        "a transaction sees either all or none of another transaction's writes";
    CursorStability = "cursor-stability" ["PL-CS"], [ReadCommitted],
        "no write comes between a transaction's read of a key and its write to it";
    ConsistentView = "consistent-view" ["PL-2+"], [CursorStability, MonotonicAtomicView],
        "a transaction sees all effects of the transactions it depends on";
    RepeatableRead = "repeatable-read" ["PL-2.99"], [ConsistentView, ReadAtomic],
        "transactions that access individual keys appear to run one at a time";
    SnapshotIsolation = "snapshot-isolation" ["PL-SI"], [ConsistentView, ReadAtomic],
        "a transaction reads one snapshot, and concurrent writers of a key cannot both commit";
    Serializable = "serializable" ["PL-3", "1SR", "conflict-serializable"],
        [RepeatableRead, SnapshotIsolation],
        "transactions appear to run one at a time";
    StrongSessionReadUncommitted = "strong-session-read-uncommitted" ["strong-session-PL-1"],
        [ReadUncommitted],
        "read uncommitted, respecting the order within each session";
    StrongSessionReadCommitted = "strong-session-read-committed" ["strong-session-PL-2"],
        [ReadCommitted, StrongSessionReadUncommitted],
        "read committed, respecting the order within each session";
    StrongSessionSnapshotIsolation = "strong-session-snapshot-isolation" [],
        [SnapshotIsolation, StrongSessionReadCommitted],
        "snapshot isolation, respecting the order within each session";
    StrongSessionSerializable = "strong-session-serializable" ["session-serializable"],
        [Serializable, StrongSessionSnapshotIsolation],
        "serializable, respecting the order within each session";
    StrongReadUncommitted = "strong-read-uncommitted" ["strong-PL-1"],
        [StrongSessionReadUncommitted],
        "read uncommitted, respecting real-time order";
    StrongReadCommitted = "strong-read-committed" ["strong-PL-2"],
        [StrongSessionReadCommitted, StrongReadUncommitted],
        "read committed, respecting real-time order";
    StrongSnapshotIsolation = "strong-snapshot-isolation" [],
        [StrongSessionSnapshotIsolation, StrongReadCommitted],
        "snapshot isolation, respecting real-time order";
    StrictSerializable = "strict-serializable" ["strong-serializable", "PL-SS"],
        [StrongSessionSerializable, StrongSnapshotIsolation],
        "transactions appear to run one at a time, each between its request and response";
}

impl Isolation {
    /// Whether every history of this level is one of the other level too.
    ///
    /// ```
    /// use checker::Isolation;
    /// assert!(Isolation::Serializable.implies(Isolation::ReadCommitted));
    /// assert!(!Isolation::SnapshotIsolation.implies(Isolation::RepeatableRead));
    /// ```
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        self == other || self > other && self.below().iter().any(|below| below.implies(other))
    }

    /// The level with this name or alias.
    #[must_use]
    pub fn of(word: &str) -> Option<Self> {
        let is_called = |level: &Self| level.word() == word || level.aliases().contains(&word);
        Self::ALL.iter().copied().find(is_called)
    }
}
