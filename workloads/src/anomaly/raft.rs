//! Anomalies that are detected by inspecting Raft messages.

use super::AnomalyDef;

/// Violations of Raft's rules for elections, log replication and commitment.
pub(super) const RAFT_ANOMALIES: &[AnomalyDef] = &[
    AnomalyDef {
        name: "double-vote",
        meaning: "A node voted for two candidates in the same term, so both could be elected. A \
                  candidate's vote for itself counts too. The node may be clearing its vote \
                  whenever it steps down, rather than only when the term changes, or responding \
                  before it has persisted the vote.",
        example: "\
n1 -> n0  request_vote_res term 3 granted
n1 -> n2  request_vote_res term 3 granted   <- already voted for n0 in term 3",
    },
    AnomalyDef {
        name: "unelected-leader",
        meaning: "A node sent `append_entries` in a term in which it had not won a majority of \
                  votes. Common causes include counting a duplicate response as a second vote, \
                  counting a late vote from an earlier term, and continuing to send entries after \
                  stepping down.",
        example: "\
n1 -> n0  request_vote_res term 3 granted   (arrives twice, in a five-node cluster)
n0 -> n2  append_entries term 3             <- only n0 and n1 voted for n0",
    },
    AnomalyDef {
        name: "stale-term",
        meaning: "A node accepted a request from a term older than its own, so a deposed leader \
                  could still commit entries. Reject requests from older terms before doing \
                  anything else, and never decrease the current term.",
        example: "\
n1 -> n2  request_vote_res term 4 granted
n0 -> n1  append_entries term 3
n1 -> n0  append_entries_res success   <- n1 is in term 4",
    },
    AnomalyDef {
        name: "forgotten-term",
        meaning: "After a restart, a node used an older term than before, so it could vote twice \
                  or follow a deposed leader. Persist the term and the vote to a file in the \
                  working directory before sending any message that depends on them.",
        example: "\
n1 -> n0  append_entries_res term 4 success
(n1 is killed and restarted)
n1 -> n2  request_vote term 1   <- it was in term 4",
    },
    AnomalyDef {
        name: "forgotten-entry",
        meaning: "A node lost a log entry that it had acknowledged, although no later leader \
                  replaced the entry. The node may be responding before it has persisted its log, \
                  or truncating the log when a delayed `append_entries` message arrives. Truncate \
                  the log only when an existing entry conflicts with one from the leader (same \
                  index, different term).",
        example: "\
n1 -> n0  append_entries_res success   (for entries up to 9)
n1 -> n2  request_vote last_log_index 7   <- 8 and 9 may be committed",
    },
    AnomalyDef {
        name: "outdated-candidate",
        meaning: "A node voted for a candidate whose log is less up to date than its own, so the \
                  new leader could be missing committed entries. Compare the terms of the last \
                  entries first, and compare their indexes only if the terms are equal. If your \
                  node already compares logs correctly, it may have lost log entries (see \
                  `forgotten-entry`).",
        example: "\
n1 -> n0  append_entries_res success   (for entry 9 from term 2)
n2 -> n1  request_vote last_log_term 2 last_log_index 7
n1 -> n2  request_vote_res granted     <- n2 lacks 8 and 9",
    },
    AnomalyDef {
        name: "unmatched-append",
        meaning: "A follower accepted new entries even though it was missing the entry that \
                  precedes them, so its log permanently diverged from the leader's. The usual \
                  cause is checking only the length of the log, without comparing the term at \
                  `prev_log_index` with `prev_log_term`.",
        example: "\
(n1's entry 5 is from term 2)
n0 -> n1  append_entries prev_log_index 5 prev_log_term 3
n1 -> n0  append_entries_res success   <- n1 has a different entry 5",
    },
    AnomalyDef {
        name: "log-mismatch",
        meaning: "Raft's Log Matching property is violated: two different entries have the same \
                  index and term, or the same entry has two different predecessors. Common causes \
                  include sending entries that do not start immediately after `prev_log_index`, \
                  appending the entries from a duplicate message again, and modifying an entry's \
                  operation while applying it.",
        example: "\
n0 -> n1  append_entries prev_log_index 4 [term 2: write 7]
n0 -> n2  append_entries prev_log_index 4 [term 2: write 8]   <- entry 5 is write 7",
    },
    AnomalyDef {
        name: "minority-commit",
        meaning: "A leader marked an entry as committed before a majority had acknowledged it. The \
                  leader may be computing the majority as `n / 2` instead of `n / 2 + 1`. The \
                  leader may also be setting a follower's match index to the end of the leader's \
                  log instead of to the last entry that the follower acknowledged.",
        example: "\
n1 -> n0  append_entries_res success      (for entry 5, in a five-node cluster)
n0 -> n2  append_entries leader_commit 5   <- only n0 and n1 have it",
    },
    AnomalyDef {
        name: "old-term-commit",
        meaning: "A leader committed an entry from an earlier term solely because a majority had \
                  stored it. A node whose last entry has a later term could still be elected and \
                  overwrite the committed entry (Figure 8 in the Raft paper). Commit an entry by \
                  counting replicas only if the entry is from the current term. Committing an \
                  entry from the current term also commits all earlier entries.",
        example: "\
n0 -> n1  append_entries term 4 [entry 2 of term 2]   (now a majority has it)
n0 -> n1  append_entries term 4 leader_commit 2       <- n4 may have entry 2 of term 3",
    },
    AnomalyDef {
        name: "ack-before-commit",
        meaning: "A node acknowledged a write or a compare-and-set before a majority had stored \
                  its log entry, so the next leader could lose the write. Respond to the client \
                  only after the log entry has been committed and applied.",
        example: "\
c1 -> n0  write x 7
n0 -> n1  append_entries [term 2: write x 7]
n0 -> c1  write_ok   <- no follower has responded yet",
    },
    AnomalyDef {
        name: "lost-commit",
        meaning: "Raft's Leader Completeness property is violated: a leader is missing a committed \
                  entry or has a different entry at that index. Common causes include losing the \
                  log on restart and granting votes without comparing logs.",
        example: "\
n0 -> n1  append_entries term 2 leader_commit 9
n2 -> n0  request_vote term 3 last_log_index 7
n2 -> n1  append_entries term 3   <- n2 is leader without entries 8 and 9",
    },
];
