//! The bugs that can be injected into reference nodes.

/// An injectable bug. The reference nodes check for these values to decide when to misbehave.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bug {
    // Shared by several nodes.
    ForgetsOnKill,
    SkipsFsync,
    AcksBeforeFsync,
    NoGossip,
    NoRetry,
    NeedsPeers,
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
    // g-counter
    OneTotal,
    LastTotalWins,
    AddsTotals,
    OvershootsBriefly,
    CountsRefused,
    StopsReading,
    HidesLastAdd,
    HidesPeers,
    // pn-counter
    NetTotals,
    // lin-kv
    CachedReads,
    IgnoresFrom,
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
    /// Never aborts a leadership transfer, and then refuses all updates.
    StuckTransfer,
    /// Deletes the stored entries after a snapshot along with those that it covers.
    CompactPastSnapshot,
    /// Starts elections as a learner, and counts its own vote.
    NonvoterCanLead,
    /// Changes the membership before the previous change is committed.
    TwoChangesInFlight,
    /// Changes the membership before it has committed an entry of its term.
    ChangeBeforeNoop,
    /// Sends a vote before it syncs it.
    VoteBeforeSync,
    /// Acknowledges entries while they are still in a write buffer.
    AckBeforeWrite,
    /// Serves reads before it has committed an entry of its term.
    ReadBeforeOwnCommit,
    // kafka
    IgnoresCommits,
    ListsLogEnd,
    PollsBehind,
    PollsEverything,
    HidesLast,
    OneLog,
    OffsetIsMessage,
    /// Reports an abort for a request that has already taken effect. Used by kafka and the
    /// transaction nodes.
    AbortsTooLate,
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
    /// Reports how many entries were received instead of how many were accepted. Used by lww-kv and
    /// anti-entropy.
    CountsOffered,
    // vector-kv
    LastWriteWins,
    AcceptsStale,
    KeepsDominated,
    CountsOthers,
    ComparesSums,
    ResolveKeeps,
    TicksClocks,
    RepeatsSiblings,
    ResolveReplacesAll,
    // anti-entropy
    DigestOfOrder,
    DigestOfCount,
    AlwaysMatches,
    CountsReceived,
    OneWaySync,
    DigestOfSum,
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
