//! Transaction isolation levels and the implications between them.
//!
//! The definitions follow Adya (1999). The `strong-session-` and `strong-` variants follow Daudjee
//! and Salem (2004, 2006). The names match those in Elle (Kingsbury and Alvaro, 2020).

/// Defines `Isolation` from a table. Each row has a level's name, its aliases, the levels it
/// directly implies, and its description.
macro_rules! isolation {
    ($($level:ident = $name:literal $aliases:expr, [$($directly_implied:ident),*], $description:literal;)+) => {
        /// A transaction isolation level.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Isolation {
            $(#[doc = $description] $level,)+
        }

        impl Isolation {
            /// All levels, ordered so that each comes after the levels it implies.
            pub const ALL: &'static [Self] = &[$(Self::$level,)+];

            /// Returns the name used in reports, such as `read-committed`.
            #[must_use]
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$level => $name,)+ }
            }

            /// Returns the alternative names of the level, such as `PL-2`.
            #[must_use]
            pub fn aliases(self) -> &'static [&'static str] {
                match self { $(Self::$level => &$aliases,)+ }
            }

            /// Returns a one-line description of the guarantee.
            #[must_use]
            pub fn description(self) -> &'static str {
                match self { $(Self::$level => $description,)+ }
            }

            fn directly_implied(self) -> &'static [Self] {
                match self { $(Self::$level => &[$(Self::$directly_implied),*],)+ }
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
    /// Returns whether every history that satisfies this level also satisfies `other`.
    ///
    /// ```
    /// use splitbrain_checker::Isolation;
    /// assert!(Isolation::Serializable.implies(Isolation::ReadCommitted));
    /// assert!(!Isolation::SnapshotIsolation.implies(Isolation::RepeatableRead));
    /// ```
    #[must_use]
    pub fn implies(self, other: Self) -> bool {
        self == other
            || self > other
                && self
                    .directly_implied()
                    .iter()
                    .any(|below| below.implies(other))
    }

    /// Returns the level with this name or alias.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        let has_name = |level: &Self| level.as_str() == name || level.aliases().contains(&name);
        Self::ALL.iter().copied().find(has_name)
    }
}
