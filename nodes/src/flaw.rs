//! Bugs as the code of nodes tests for them.

/// A bug, as tested for in the code of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Flaw {
    // Any node.
    ForgetsOnKill,
    NoGossip,
    NoRetry,
    NeedsPeers,
    // echo
    EchoesPrevious,
    CutsText,
    SkipsEveryTenth,
    // unique-ids
    IdWithoutNode,
    IdWithoutIncarnation,
    IdIsTime,
    IdIsRandom,
    // broadcast
    ListNotSet,
    KeepsMsgId,
    InventsElement,
    FirstIsDeaf,
    AppendsRepeatedAdds,
    ShowsOnlyLastAdd,
    // g-counter
    OneTotalForAll,
    LastTotalWins,
    AddsTotals,
    OvershootsBriefly,
    CountsRefused,
    StopsReading,
    HidesLastAdd,
    HidesPeerUpdates,
    // pn-counter
    NetTotals,
    // lin-kv
    CachesReads,
    IgnoresFrom,
    ExecutesTwice,
    ReadsNull,
    MissesKeys,
    RefusesCas,
    // Proxies of services.
    AsksLwwKv,
    DropsWrites,
    // raft
    VotesTwice,
    QuorumOffByOne,
    ForgetsTerm,
    AppliesTwice,
    VoteIgnoresLog,
    ReadsWithoutBarrier,
    AcceptsStaleLeader,
    SkipsPrevLogTerm,
    CommitsPreviousTerm,
    WinsWithMinority,
    KeepsLeading,
    AcksBeforeCommit,
    UsesService,
    // kafka
    IgnoresCommits,
    ListsLogEnd,
    PollsBehind,
    PollsEverything,
    HidesLast,
    OneLog,
    OffsetIsMessage,
    /// Also transactions.
    AbortsTooLate,
    // txn-list-append
    BuffersAppends,
    SharesLists,
    // txn-rw-register
    FirstWriteStays,
    MissingIsZero,
    AnswersReadsOnly,
    // lww-kv
    FirstArrivalStays,
    LastArrivalWins,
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
    /// Also anti-entropy.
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
    IgnoresPeerState,
}

/// The bug that a node was built with, if any.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Flaws(pub(crate) Option<Flaw>);

impl Flaws {
    /// Whether the node has this bug.
    pub(crate) fn has(self, flaw: Flaw) -> bool {
        self.0 == Some(flaw)
    }
}
