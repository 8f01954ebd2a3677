//! The zoo: bugs that can be built into the reference nodes, to test the checks.
//!
//! In a node, a bug is one `Flaw`, tested for in the line that it breaks. The file of the node's
//! workload says what is wrong with it, and what exposes it.

pub(crate) use crate::flaw::{Flaw, Flaws};

/// All bugs: the node, the name for `--bug`, and the flaw.
pub(crate) const BUGS: &[(&str, &str, Flaw)] = &[
    ("echo", "echoes-previous", Flaw::EchoesPrevious),
    ("echo", "cuts-text", Flaw::CutsText),
    ("echo", "skips-every-tenth", Flaw::SkipsEveryTenth),
    ("unique-ids", "no-node", Flaw::IdWithoutNode),
    ("unique-ids", "restarts-at-one", Flaw::IdWithoutIncarnation),
    ("unique-ids", "milliseconds", Flaw::IdIsTime),
    ("unique-ids", "four-digits", Flaw::IdIsRandom),
    ("broadcast", "no-gossip", Flaw::NoGossip),
    ("broadcast", "no-retry", Flaw::NoRetry),
    ("broadcast", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("broadcast", "list-not-set", Flaw::ListNotSet),
    ("broadcast", "keeps-msg-id", Flaw::KeepsMsgId),
    ("broadcast", "invents-element", Flaw::InventsElement),
    ("broadcast", "first-is-deaf", Flaw::FirstIsDeaf),
    ("g-set", "no-gossip", Flaw::NoGossip),
    ("g-set", "list-not-set", Flaw::ListNotSet),
    ("g-set", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("g-counter", "local-only", Flaw::NoGossip),
    ("g-counter", "one-total", Flaw::OneTotalForAll),
    ("g-counter", "last-total-wins", Flaw::LastTotalWins),
    ("g-counter", "adds-totals", Flaw::AddsTotals),
    ("g-counter", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("g-counter", "overshoots-briefly", Flaw::OvershootsBriefly),
    ("g-counter", "counts-refused", Flaw::CountsRefused),
    ("g-counter", "stops-reading", Flaw::StopsReading),
    ("pn-counter", "one-total", Flaw::NetTotals),
    ("pn-counter", "local-only", Flaw::NoGossip),
    ("pn-counter", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("lin-kv", "own-copies", Flaw::NoGossip),
    ("lin-kv", "cached-reads", Flaw::CachesReads),
    ("lin-kv", "ignores-from", Flaw::IgnoresFrom),
    ("lin-kv", "executes-twice", Flaw::ExecutesTwice),
    ("lin-kv", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("lin-kv", "reads-null", Flaw::ReadsNull),
    ("lin-kv", "misses-keys", Flaw::MissesKeys),
    ("raft", "vote-twice", Flaw::VotesTwice),
    ("raft", "quorum-off-by-one", Flaw::QuorumOffByOne),
    ("raft", "forget-term-on-restart", Flaw::ForgetsTerm),
    ("raft", "apply-entry-twice", Flaw::AppliesTwice),
    ("raft", "vote-ignores-log", Flaw::VoteIgnoresLog),
    ("raft", "read-without-barrier", Flaw::ReadsWithoutBarrier),
    ("raft", "accept-stale-leader", Flaw::AcceptsStaleLeader),
    ("raft", "skip-prev-log-term", Flaw::SkipsPrevLogTerm),
    ("raft", "commit-previous-term", Flaw::CommitsPreviousTerm),
    ("lww-kv", "first-arrival", Flaw::FirstArrivalStays),
    ("lww-kv", "last-arrival", Flaw::LastArrivalWins),
    ("lww-kv", "tie-keeps-mine", Flaw::TieKeepsMine),
    ("lww-kv", "stamps-merges", Flaw::StampsMerges),
    ("lww-kv", "counts-offered", Flaw::CountsOffered),
    ("lww-kv", "missing-is-null", Flaw::MissingIsNull),
    ("lww-kv", "empty-is-missing", Flaw::EmptyIsMissing),
    ("lww-kv", "folds-case", Flaw::FoldsCase),
    ("lww-kv", "trims-values", Flaw::TrimsValues),
    ("lww-kv", "digits-are-numbers", Flaw::DigitsAreNumbers),
    ("lww-kv", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("lww-kv", "trusts-clock", Flaw::TrustsClock),
    ("vector-kv", "last-write-wins", Flaw::LastWriteWins),
    ("vector-kv", "accepts-stale", Flaw::AcceptsStale),
    ("vector-kv", "keeps-dominated", Flaw::KeepsDominated),
    ("vector-kv", "counts-others", Flaw::CountsOthers),
    ("vector-kv", "compares-sums", Flaw::ComparesSums),
    ("vector-kv", "resolve-keeps", Flaw::ResolveKeeps),
    ("vector-kv", "ticks-clocks", Flaw::TicksClocks),
    ("vector-kv", "repeats-siblings", Flaw::RepeatsSiblings),
    ("vector-kv", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("anti-entropy", "digest-of-order", Flaw::DigestOfOrder),
    ("anti-entropy", "digest-of-count", Flaw::DigestOfCount),
    ("anti-entropy", "always-matches", Flaw::AlwaysMatches),
    ("anti-entropy", "counts-received", Flaw::CountsReceived),
    ("anti-entropy", "one-way-sync", Flaw::OneWaySync),
    ("anti-entropy", "counts-offered", Flaw::CountsOffered),
    ("anti-entropy", "forgets-on-kill", Flaw::ForgetsOnKill),
    ("seq-kv", "cached-reads", Flaw::CachesReads),
    ("seq-kv", "asks-lww-kv", Flaw::AsksLwwKv),
    ("seq-kv", "drops-writes", Flaw::DropsWrites),
    ("lww-kv-service", "own-keys", Flaw::NoGossip),
    ("lww-kv-service", "cached-reads", Flaw::CachesReads),
    ("lww-kv-service", "drops-writes", Flaw::DropsWrites),
    ("lin-tso", "own-counter", Flaw::NoGossip),
    ("lin-tso", "cached-reads", Flaw::CachesReads),
    ("lin-tso", "trusts-clock", Flaw::TrustsClock),
];

/// The names of the bugs of a reference node.
pub fn bugs_of(node: &str) -> impl Iterator<Item = &'static str> {
    BUGS.iter()
        .filter(move |bug| bug.0 == node)
        .map(|bug| bug.1)
}

#[cfg(test)]
mod tests;
