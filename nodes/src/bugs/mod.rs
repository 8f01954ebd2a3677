//! The bugs that can be injected into the reference nodes to test the checkers.
//!
//! A reference node checks for a variant of `Bug` wherever the bug changes its behavior. The
//! `[bug.NAME]` tables of a workload file list the bugs of its node, describe them, and state how
//! to expose them.

use strum::{EnumString, IntoStaticStr, VariantNames};

/// An injectable bug. Its `--bug` name is the name of the variant in kebab case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, IntoStaticStr, VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum Bug {
    // Shared by several nodes.
    ForgetsOnKill,
    SkipsFsync,
    AcksBeforeFsync,
    #[strum(to_string = "no-gossip", serialize = "local-only")]
    #[strum(serialize = "own-copies", serialize = "own-counter")]
    #[strum(serialize = "own-keys", serialize = "own-logs")]
    NoGossip,
    NoRetry,
    NeedsPeers,
    AbortsTooLate,
    CountsOffered,
    // echo
    EchoesPrevious,
    CutsText,
    SkipsEveryTenth,
    // unique-ids
    NoNode,
    RestartsAtOne,
    Milliseconds,
    FourDigits,
    // broadcast
    ListNotSet,
    KeepsMsgId,
    InventsElement,
    FirstIsDeaf,
    AppendsRepeatedAdds,
    ShowsOnlyLast,
    // g-counter and pn-counter
    OneTotal,
    LastTotalWins,
    AddsTotals,
    OvershootsBriefly,
    CountsRefused,
    StopsReading,
    HidesLastAdd,
    HidesPeers,
    // lin-kv
    CachedReads,
    IgnoresFrom,
    #[strum(to_string = "executes-twice", serialize = "appends-twice")]
    ExecutesTwice,
    ReadsNull,
    MissesKeys,
    RefusesCas,
    // Nodes that forward requests to a built-in service.
    AsksLwwKv,
    DropsWrites,
    // raft
    VoteTwice,
    QuorumOffByOne,
    ForgetTermOnRestart,
    ApplyEntryTwice,
    VoteIgnoresLog,
    ReadWithoutBarrier,
    AcceptStaleLeader,
    SkipPrevLogTerm,
    CommitPreviousTerm,
    WinWithMinority,
    KeepLeading,
    AckBeforeCommit,
    UsesService,
    StuckTransfer,
    CompactPastSnapshot,
    NonvoterCanLead,
    TwoChangesInFlight,
    ChangeBeforeNoop,
    VoteBeforeSync,
    AckBeforeWrite,
    ReadBeforeOwnCommit,
    // kafka
    IgnoresCommits,
    ListsLogEnd,
    PollsBehind,
    PollsEverything,
    HidesLast,
    OneLog,
    OffsetIsMessage,
    // txn-list-append
    BuffersAppends,
    SharesLists,
    ReordersAppends,
    MixesSnapshots,
    SnapshotIsolation,
    StaleSnapshots,
    // bank
    CreditsLater,
    Overdraws,
    // txn-rw-register
    FirstWriteStays,
    MissingIsZero,
    AnswersReadsOnly,
    // lww-kv
    FirstArrival,
    LastArrival,
    TieKeepsMine,
    StampsMerges,
    TrustsClock,
    MissingIsNull,
    EmptyIsMissing,
    FoldsCase,
    TrimsValues,
    DigitsAreNumbers,
    CountsWrites,
    FirstWriteWins,
    // vector-kv
    LastWriteWins,
    AcceptsStale,
    KeepsDominated,
    CountsOthers,
    ComparesSums,
    ResolveKeeps,
    TicksClocks,
    RepeatsSiblings,
    // anti-entropy
    DigestOfOrder,
    DigestOfCount,
    AlwaysMatches,
    CountsWholeSet,
    OneWaySync,
    DigestOfSum,
    DigestIsList,
    AlwaysSends,
    SendsOnMatch,
    IgnoresPeers,
}

/// The bug that a node was built with, if any.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct InjectedBug(pub(crate) Option<Bug>);

impl InjectedBug {
    /// Returns whether the node has this bug.
    pub(crate) fn has(self, bug: Bug) -> bool {
        self.0 == Some(bug)
    }
}

/// Returns the name of every injectable bug, without aliases.
#[must_use]
pub fn bug_names() -> &'static [&'static str] {
    Bug::VARIANTS
}

#[cfg(test)]
mod tests;
