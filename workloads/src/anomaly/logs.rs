//! What can be found wrong with logs that are sent to and polled.

use super::AnomalyDef;

/// The anomalies of the workload `kafka`.
pub(super) const OF_LOGS: &[AnomalyDef] = &[
    AnomalyDef {
        name: "inconsistent-offsets",
        meaning: "One offset of a key has two messages. The usual causes are two nodes that both \
                  number messages, reading the next offset and writing it back without a \
                  compare-and-set, and a log in memory only when the node is killed.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 0
c2 -> n1  send k 42    n1 -> c2  send_ok 0   <- 17 is at offset 0",
    },
    AnomalyDef {
        name: "duplicate-message",
        meaning: "A message that was sent once has two offsets. The usual causes are a forwarded \
                  send that arrives twice and is appended twice, and a poll that numbers messages \
                  in another way than the send did.",
        example: "\
c1 -> n1  send k 17    n1 -> c1  send_ok 0
c1 -> n1  poll k 0     n1 -> c1  poll_ok [0,17] [1,17]   <- 17 was sent once",
    },
    AnomalyDef {
        name: "poll-skip",
        meaning: "A poll passes over a message, so that its client never gets it. Offsets may have \
                  gaps, but a gap must stay empty. The usual causes are `>` for `>=`, and a poll \
                  that goes on behind an offset which is given out but whose message has not \
                  arrived yet: stop there instead.",
        example: "\
c1 -> n0  send k 17    (gets offset 1, and is still being stored)
c2 -> n1  send k 42    n1 -> c2  send_ok 2
c2 -> n1  poll k 1     n1 -> c2  poll_ok [2,42]   <- passes over 17
n0 -> c1  send_ok 1",
    },
    AnomalyDef {
        name: "nonmonotonic-poll",
        meaning: "A poll returns an offset before the one that was asked for, or offsets that do \
                  not rise. The usual causes are ignoring the offset of the request, and \
                  returning messages in the order of a hash table or of their arrival.",
        example: "\
c1 -> n0  poll k 0    n0 -> c1  poll_ok [0,17]
c1 -> n0  poll k 1    n0 -> c1  poll_ok [0,17] [1,42]   <- 0 lies before 1",
    },
    AnomalyDef {
        name: "nonmonotonic-send",
        meaning: "A client's later message to a key got a smaller offset than its earlier one. The \
                  usual causes are offsets from a clock that jumps, and from blocks that are \
                  reserved in advance.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 7
c1 -> n0  send k 42    n0 -> c1  send_ok 3   <- before 17",
    },
    AnomalyDef {
        name: "lost-message",
        meaning: "An acknowledged message was never polled, although a later one of its key was \
                  (Maelstrom: `lost-write`). The usual causes are a poll that begins one offset \
                  late, and a log that is written back whole over another node's append.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 0
c1 -> n0  send k 42    n0 -> c1  send_ok 1
c1 -> n0  poll k 0     n0 -> c1  poll_ok [1,42]   <- no poll ever has 17",
    },
    AnomalyDef {
        name: "unseen-message",
        meaning: "An acknowledged message at the end of a log was never polled, although all \
                  faults were healed and clients kept asking (Maelstrom: `unseen`). The usual \
                  causes are a loop that ends one offset early, and a cache that is not refreshed.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 0
(everything is healed, and the nodes have time to talk)
c1 -> n0  poll k 0     n0 -> c1  poll_ok   <- 17 never comes",
    },
    AnomalyDef {
        name: "uncommitted-offset",
        meaning: "A node lists a committed offset beyond a message that no client has committed, \
                  so that a consumer which resumes there loses it. The usual cause is answering \
                  with the end of the log.",
        example: "\
c1 -> n0  send k 17                   n0 -> c1  send_ok 0
c1 -> n0  send k 42                   n0 -> c1  send_ok 1
c2 -> n0  list_committed_offsets k    n0 -> c2  k: 1   <- 17 is not processed",
    },
    AnomalyDef {
        name: "lost-offset",
        meaning: "The end of a log was committed after all faults were healed, and no node ever \
                  lists that offset. The usual causes are acknowledging commits without keeping \
                  them, and keeping them under another key than the one that is read.",
        example: "\
c1 -> n0  commit_offsets k 5          n0 -> c1  commit_offsets_ok
c1 -> n0  list_committed_offsets k    n0 -> c1  (nothing)   <- 5 was committed",
    },
];
