//! What can be found wrong in the messages of Raft.

use super::AnomalyDef;

/// The broken rules of Raft: terms and votes, logs, commitment.
pub(super) const OF_RAFT: &[AnomalyDef] = &[
    AnomalyDef {
        name: "double-vote",
        meaning: "A node voted for two candidates in one term, so both can win. A candidate has \
                  voted for itself. The usual causes are a vote that is cleared on every step down \
                  instead of only with a new term, and one that is not on disk before the reply.",
        example: "\
n1 -> n0  request_vote_res term 3 granted
n1 -> n2  request_vote_res term 3 granted   <- its vote of term 3 belongs to n0",
    },
    AnomalyDef {
        name: "unelected-leader",
        meaning: "A node sent append_entries in a term in which no majority had voted for it. The \
                  usual causes are counting a duplicated reply twice, counting a late vote of an \
                  earlier term, and reading the term after the node has stepped down.",
        example: "\
n1 -> n0  request_vote_res term 3 granted   (arrives twice; there are five nodes)
n0 -> n2  append_entries term 3             <- with the votes of n0 and n1",
    },
    AnomalyDef {
        name: "stale-term",
        meaning: "A node said yes to a request of an older term than its own, so a deposed leader \
                  can still commit. Refuse such a request before anything else, and never lower \
                  the term.",
        example: "\
n1 -> n2  request_vote_res term 4 granted
n0 -> n1  append_entries term 3
n1 -> n0  append_entries_res success   <- n1 is in term 4",
    },
    AnomalyDef {
        name: "forgotten-term",
        meaning: "After a restart a node acted in an older term than before, so it can vote twice \
                  or follow a deposed leader. Write term and vote to a file in the working \
                  directory before sending anything that depends on them.",
        example: "\
n1 -> n0  append_entries_res term 4 success
(n1 is killed and started again)
n1 -> n2  request_vote term 1   <- it was in term 4",
    },
    AnomalyDef {
        name: "forgotten-entry",
        meaning: "A node no longer has an entry that it acknowledged, although no later leader \
                  replaced it. The usual causes are a log that is not on disk before the reply, \
                  and cutting the log at a late append_entries: cut only where terms conflict.",
        example: "\
n1 -> n0  append_entries_res success   (for entries up to 9)
n1 -> n2  request_vote last_log_index 7   <- 8 and 9 may be committed",
    },
    AnomalyDef {
        name: "outdated-candidate",
        meaning: "A node voted for a candidate whose log is behind its own, so a leader can lack \
                  committed entries. Compare the terms of the last entries, and their indexes only \
                  if the terms are equal. If the node does, it has lost entries: see \
                  forgotten-entry.",
        example: "\
n1 -> n0  append_entries_res success   (for entry 9 of term 2)
n2 -> n1  request_vote last_log_term 2 last_log_index 7
n1 -> n2  request_vote_res granted     <- n2 lacks 8 and 9",
    },
    AnomalyDef {
        name: "unmatched-append",
        meaning: "A follower accepted entries without having the one before them, so its log \
                  differs from the leader's for ever. The usual cause is a check that the log is \
                  long enough, without comparing the term at prev_log_index with prev_log_term.",
        example: "\
(entry 5 of n1 is of term 2)
n0 -> n1  append_entries prev_log_index 5 prev_log_term 3
n1 -> n0  append_entries_res success   <- it has another entry 5",
    },
    AnomalyDef {
        name: "log-mismatch",
        meaning: "Two different entries have the same index and term, or one entry follows two \
                  different ones. The usual causes are entries that do not begin right after \
                  prev_log_index, a follower that appends a repeated message again, and an op \
                  that is changed when it is applied.",
        example: "\
n0 -> n1  append_entries prev_log_index 4 [term 2: write 7]
n0 -> n2  append_entries prev_log_index 4 [term 2: write 8]   <- entry 5 is write 7",
    },
    AnomalyDef {
        name: "minority-commit",
        meaning: "A leader announced an entry as committed that no majority had acknowledged. The \
                  usual causes are n / 2 instead of n / 2 + 1, and taking a follower's match index \
                  from the leader's present log instead of from the request that was answered.",
        example: "\
n1 -> n0  append_entries_res success      (for entry 5; there are five nodes)
n0 -> n2  append_entries leader_commit 5   <- only n0 and n1 have it",
    },
    AnomalyDef {
        name: "old-term-commit",
        meaning: "A leader committed an entry of an earlier term because a majority has it. A node \
                  with a later last term can still be elected and replace it (figure 8 of the Raft \
                  paper). Count copies only of entries of the current term; older ones are \
                  committed with them.",
        example: "\
n0 -> n1  append_entries term 4 [entry 2 of term 2]   (now a majority has it)
n0 -> n1  append_entries term 4 leader_commit 2       <- n4 may have entry 2 of term 3",
    },
    AnomalyDef {
        name: "ack-before-commit",
        meaning: "A node acknowledged a write or a cas before a majority had stored a log entry \
                  for it, so the next leader can lose it. Respond when the entry is committed and \
                  applied, not when it is appended.",
        example: "\
c1 -> n0  write x 7
n0 -> n1  append_entries [term 2: write x 7]
n0 -> c1  write_ok   <- no follower has responded yet",
    },
    AnomalyDef {
        name: "lost-commit",
        meaning: "A leader lacks an entry that was committed, or has another one in its place. \
                  The usual causes are votes that do not compare logs, and logs that do not \
                  survive a restart.",
        example: "\
n0 -> n1  append_entries term 2 leader_commit 9
n2 -> n0  request_vote term 3 last_log_index 7
n2 -> n1  append_entries term 3   <- it leads without 8 and 9",
    },
];
