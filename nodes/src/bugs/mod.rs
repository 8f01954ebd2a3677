//! The catalog of bugs that can be injected into the reference nodes to test the checkers.
//!
//! Each bug is a variant of `Bug`. A reference node checks for the variant wherever the bug changes
//! its behavior. The node's workload file describes the bug and the tests that expose it.

mod injected;

pub(crate) use injected::{Bug, InjectedBug};

/// The bugs of the zoo, as tuples of node name, `--bug` name and variant.
const BUGS: &[(&str, &str, Bug)] = &[
    ("echo", "echoes-previous", Bug::EchoesPrevious),
    ("echo", "cuts-text", Bug::CutsText),
    ("echo", "skips-every-tenth", Bug::SkipsEveryTenth),
    ("unique-ids", "no-node", Bug::NoNode),
    ("unique-ids", "restarts-at-one", Bug::RestartsAtOne),
    ("unique-ids", "milliseconds", Bug::Milliseconds),
    ("unique-ids", "four-digits", Bug::FourDigits),
    ("unique-ids", "needs-peers", Bug::NeedsPeers),
    ("broadcast", "no-gossip", Bug::NoGossip),
    ("broadcast", "no-retry", Bug::NoRetry),
    ("broadcast", "forgets-on-kill", Bug::ForgetsOnKill),
    ("broadcast", "list-not-set", Bug::ListNotSet),
    ("broadcast", "keeps-msg-id", Bug::KeepsMsgId),
    ("broadcast", "invents-element", Bug::InventsElement),
    ("broadcast", "first-is-deaf", Bug::FirstIsDeaf),
    ("broadcast", "shows-only-last", Bug::ShowsOnlyLast),
    ("broadcast", "needs-peers", Bug::NeedsPeers),
    ("g-set", "no-gossip", Bug::NoGossip),
    ("g-set", "list-not-set", Bug::ListNotSet),
    ("g-set", "forgets-on-kill", Bug::ForgetsOnKill),
    ("g-set", "appends-repeated-adds", Bug::AppendsRepeatedAdds),
    ("g-set", "invents-element", Bug::InventsElement),
    ("g-set", "shows-only-last", Bug::ShowsOnlyLast),
    ("g-set", "needs-peers", Bug::NeedsPeers),
    ("g-counter", "local-only", Bug::NoGossip),
    ("g-counter", "one-total", Bug::OneTotal),
    ("g-counter", "last-total-wins", Bug::LastTotalWins),
    ("g-counter", "adds-totals", Bug::AddsTotals),
    ("g-counter", "forgets-on-kill", Bug::ForgetsOnKill),
    ("g-counter", "overshoots-briefly", Bug::OvershootsBriefly),
    ("g-counter", "counts-refused", Bug::CountsRefused),
    ("g-counter", "stops-reading", Bug::StopsReading),
    ("g-counter", "hides-last-add", Bug::HidesLastAdd),
    ("g-counter", "hides-peers", Bug::HidesPeers),
    ("g-counter", "needs-peers", Bug::NeedsPeers),
    ("pn-counter", "one-total", Bug::NetTotals),
    ("pn-counter", "local-only", Bug::NoGossip),
    ("pn-counter", "forgets-on-kill", Bug::ForgetsOnKill),
    ("pn-counter", "hides-last-add", Bug::HidesLastAdd),
    ("pn-counter", "counts-refused", Bug::CountsRefused),
    ("pn-counter", "needs-peers", Bug::NeedsPeers),
    ("lin-kv", "own-copies", Bug::NoGossip),
    ("lin-kv", "cached-reads", Bug::CachedReads),
    ("lin-kv", "ignores-from", Bug::IgnoresFrom),
    ("lin-kv", "executes-twice", Bug::ExecutesTwice),
    ("lin-kv", "forgets-on-kill", Bug::ForgetsOnKill),
    ("lin-kv", "skips-fsync", Bug::SkipsFsync),
    ("lin-kv", "acks-before-fsync", Bug::AcksBeforeFsync),
    ("lin-kv", "reads-null", Bug::ReadsNull),
    ("lin-kv", "misses-keys", Bug::MissesKeys),
    ("lin-kv", "refuses-cas", Bug::RefusesCas),
    ("raft", "vote-twice", Bug::VoteTwice),
    ("raft", "quorum-off-by-one", Bug::QuorumOffByOne),
    ("raft", "forget-term-on-restart", Bug::ForgetTermOnRestart),
    ("raft", "apply-entry-twice", Bug::ApplyEntryTwice),
    ("raft", "vote-ignores-log", Bug::VoteIgnoresLog),
    ("raft", "read-without-barrier", Bug::ReadWithoutBarrier),
    ("raft", "accept-stale-leader", Bug::AcceptStaleLeader),
    ("raft", "skip-prev-log-term", Bug::SkipPrevLogTerm),
    ("raft", "commit-previous-term", Bug::CommitPreviousTerm),
    ("raft", "win-with-minority", Bug::WinWithMinority),
    ("raft", "keep-leading", Bug::KeepLeading),
    ("raft", "ack-before-commit", Bug::AckBeforeCommit),
    ("raft", "uses-service", Bug::UsesService),
    ("kafka", "ignores-commits", Bug::IgnoresCommits),
    ("kafka", "lists-log-end", Bug::ListsLogEnd),
    ("kafka", "own-logs", Bug::NoGossip),
    ("kafka", "appends-twice", Bug::ExecutesTwice),
    ("kafka", "polls-behind", Bug::PollsBehind),
    ("kafka", "polls-everything", Bug::PollsEverything),
    ("kafka", "hides-last", Bug::HidesLast),
    ("kafka", "one-log", Bug::OneLog),
    ("kafka", "offset-is-message", Bug::OffsetIsMessage),
    ("kafka", "aborts-too-late", Bug::AbortsTooLate),
    ("kafka", "forgets-on-kill", Bug::ForgetsOnKill),
    ("txn-list-append", "own-copies", Bug::NoGossip),
    ("txn-list-append", "buffers-appends", Bug::BuffersAppends),
    ("txn-list-append", "shares-lists", Bug::SharesLists),
    ("txn-list-append", "aborts-too-late", Bug::AbortsTooLate),
    ("txn-list-append", "reorders-appends", Bug::ReordersAppends),
    ("txn-list-append", "mixes-snapshots", Bug::MixesSnapshots),
    (
        "txn-list-append",
        "snapshot-isolation",
        Bug::SnapshotIsolation,
    ),
    ("txn-list-append", "stale-snapshots", Bug::StaleSnapshots),
    ("txn-list-append", "executes-twice", Bug::ExecutesTwice),
    ("txn-list-append", "forgets-on-kill", Bug::ForgetsOnKill),
    ("txn-rw-register", "first-write-stays", Bug::FirstWriteStays),
    ("txn-rw-register", "aborts-too-late", Bug::AbortsTooLate),
    ("txn-rw-register", "no-gossip", Bug::NoGossip),
    ("txn-rw-register", "last-arrival", Bug::LastArrival),
    ("txn-rw-register", "missing-is-zero", Bug::MissingIsZero),
    (
        "txn-rw-register",
        "answers-reads-only",
        Bug::AnswersReadsOnly,
    ),
    ("bank", "credits-later", Bug::CreditsLater),
    ("bank", "overdraws", Bug::Overdraws),
    ("bank", "own-copies", Bug::NoGossip),
    ("lww-kv", "first-arrival", Bug::FirstArrival),
    ("lww-kv", "last-arrival", Bug::LastArrival),
    ("lww-kv", "tie-keeps-mine", Bug::TieKeepsMine),
    ("lww-kv", "stamps-merges", Bug::StampsMerges),
    ("lww-kv", "counts-offered", Bug::CountsOffered),
    ("lww-kv", "missing-is-null", Bug::MissingIsNull),
    ("lww-kv", "empty-is-missing", Bug::EmptyIsMissing),
    ("lww-kv", "folds-case", Bug::FoldsCase),
    ("lww-kv", "trims-values", Bug::TrimsValues),
    ("lww-kv", "digits-are-numbers", Bug::DigitsAreNumbers),
    ("lww-kv", "forgets-on-kill", Bug::ForgetsOnKill),
    ("lww-kv", "trusts-clock", Bug::TrustsClock),
    ("lww-kv", "first-write-wins", Bug::FirstWriteWins),
    ("lww-kv", "counts-writes", Bug::CountsWrites),
    ("lww-kv", "no-retry", Bug::NoRetry),
    ("lww-kv", "needs-peers", Bug::NeedsPeers),
    ("vector-kv", "last-write-wins", Bug::LastWriteWins),
    ("vector-kv", "accepts-stale", Bug::AcceptsStale),
    ("vector-kv", "keeps-dominated", Bug::KeepsDominated),
    ("vector-kv", "counts-others", Bug::CountsOthers),
    ("vector-kv", "compares-sums", Bug::ComparesSums),
    ("vector-kv", "resolve-keeps", Bug::ResolveKeeps),
    ("vector-kv", "ticks-clocks", Bug::TicksClocks),
    ("vector-kv", "repeats-siblings", Bug::RepeatsSiblings),
    ("vector-kv", "forgets-on-kill", Bug::ForgetsOnKill),
    ("vector-kv", "resolve-replaces-all", Bug::ResolveReplacesAll),
    ("vector-kv", "no-retry", Bug::NoRetry),
    ("vector-kv", "needs-peers", Bug::NeedsPeers),
    ("anti-entropy", "digest-of-order", Bug::DigestOfOrder),
    ("anti-entropy", "digest-of-count", Bug::DigestOfCount),
    ("anti-entropy", "always-matches", Bug::AlwaysMatches),
    ("anti-entropy", "counts-received", Bug::CountsReceived),
    ("anti-entropy", "one-way-sync", Bug::OneWaySync),
    ("anti-entropy", "counts-offered", Bug::CountsOffered),
    ("anti-entropy", "forgets-on-kill", Bug::ForgetsOnKill),
    ("anti-entropy", "digest-of-sum", Bug::DigestOfSum),
    ("anti-entropy", "sends-on-match", Bug::SendsOnMatch),
    ("anti-entropy", "ignores-peers", Bug::IgnoresPeers),
    ("anti-entropy", "needs-peers", Bug::NeedsPeers),
    ("seq-kv", "cached-reads", Bug::CachedReads),
    ("seq-kv", "asks-lww-kv", Bug::AsksLwwKv),
    ("seq-kv", "drops-writes", Bug::DropsWrites),
    ("seq-kv", "refuses-cas", Bug::RefusesCas),
    ("lww-kv-service", "own-keys", Bug::NoGossip),
    ("lww-kv-service", "cached-reads", Bug::CachedReads),
    ("lww-kv-service", "drops-writes", Bug::DropsWrites),
    ("lin-tso", "own-counter", Bug::NoGossip),
    ("lin-tso", "cached-reads", Bug::CachedReads),
    ("lin-tso", "trusts-clock", Bug::TrustsClock),
];

/// The Raft bugs that need a rare schedule or a check that the zoo does not run. The `raft` node
/// and its variants accept them, but the workload file does not list them.
const RARE_RAFT_BUGS: &[(&str, Bug, &str)] = &[
    (
        "stuck-transfer",
        Bug::StuckTransfer,
        "Never aborts a leadership transfer, and then refuses all updates.",
    ),
    (
        "compact-past-snapshot",
        Bug::CompactPastSnapshot,
        "Deletes the stored entries after a snapshot along with those that it covers.",
    ),
    (
        "nonvoter-can-lead",
        Bug::NonvoterCanLead,
        "Starts elections as a learner, and counts its own vote.",
    ),
    (
        "two-changes-in-flight",
        Bug::TwoChangesInFlight,
        "Changes the membership before the previous change is committed.",
    ),
    (
        "change-before-noop",
        Bug::ChangeBeforeNoop,
        "Changes the membership before it has committed an entry of its term.",
    ),
    (
        "vote-before-sync",
        Bug::VoteBeforeSync,
        "Sends a vote before it syncs it.",
    ),
    (
        "ack-before-write",
        Bug::AckBeforeWrite,
        "Acknowledges entries while they are still in a write buffer.",
    ),
    (
        "read-before-own-commit",
        Bug::ReadBeforeOwnCommit,
        "Serves reads before it has committed an entry of its term.",
    ),
];

/// Returns the name and the description of each Raft bug that only the benchmark uses.
pub fn rare_raft_bugs() -> impl Iterator<Item = (&'static str, &'static str)> {
    RARE_RAFT_BUGS.iter().map(|bug| (bug.0, bug.2))
}

/// Returns the node, the name and the value of each bug in [`BUGS`] and [`RARE_RAFT_BUGS`].
pub(crate) fn all_bugs() -> impl Iterator<Item = (&'static str, &'static str, Bug)> {
    let rare = RARE_RAFT_BUGS.iter().map(|bug| ("raft", bug.0, bug.1));
    BUGS.iter().copied().chain(rare)
}

impl InjectedBug {
    /// Returns the `--bug` name. For a bug that several nodes share, returns the first name.
    pub(crate) fn name(self) -> Option<&'static str> {
        all_bugs().find(|bug| self.has(bug.2)).map(|bug| bug.1)
    }
}

/// Returns the names of the bugs of the reference node `node` that its workload file lists.
pub fn bug_names(node: &str) -> impl Iterator<Item = &'static str> {
    BUGS.iter()
        .filter(move |bug| bug.0 == node)
        .map(|bug| bug.1)
}

#[cfg(test)]
mod tests;
