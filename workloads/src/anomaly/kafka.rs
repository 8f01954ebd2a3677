//! Anomalies of Kafka-style append-only logs.

use super::AnomalyDef;

/// The anomalies that the `kafka` workload can report.
pub(super) const KAFKA_ANOMALIES: &[AnomalyDef] = &[
    AnomalyDef {
        name: "inconsistent-offsets",
        meaning: "Two messages have the same offset in one key's log. Common causes include \
                  assigning offsets on more than one node, incrementing the next offset without a \
                  compare-and-set, and losing an in-memory log when a node is killed.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 0
c2 -> n1  send k 42    n1 -> c2  send_ok 0   <- 17 is at offset 0",
    },
    AnomalyDef {
        name: "duplicate-message",
        meaning: "A message that was sent only once appears at two offsets. A forwarded `send` \
                  request may have been delivered and appended twice, or the `send` and `poll` \
                  handlers may compute offsets differently.",
        example: "\
c1 -> n1  send k 17    n1 -> c1  send_ok 0
c1 -> n1  poll k 0     n1 -> c1  poll_ok [0,17] [1,17]   <- 17 was sent once",
    },
    AnomalyDef {
        name: "poll-skip",
        meaning: "A poll skipped a message, so the client never received it. Offsets may have \
                  gaps, but a gap must never be filled later. The node may be using `>` instead of \
                  `>=`, or reading past an offset whose message has not arrived yet. A poll must \
                  stop when it reaches an offset that has been assigned to a message that is not \
                  yet stored.",
        example: "\
c1 -> n0  send k 17    (assigned offset 1, but not stored yet)
c2 -> n1  send k 42    n1 -> c2  send_ok 2
c2 -> n1  poll k 1     n1 -> c2  poll_ok [2,42]   <- skips 17
n0 -> c1  send_ok 1",
    },
    AnomalyDef {
        name: "nonmonotonic-poll",
        meaning: "A poll returned offsets that are out of order, repeated, or lower than the \
                  requested offset. The node may be ignoring the requested offset or returning \
                  messages without sorting them by offset.",
        example: "\
c1 -> n0  poll k 0    n0 -> c1  poll_ok [0,17]
c1 -> n0  poll k 1    n0 -> c1  poll_ok [0,17] [1,42]   <- requested offset 1, got 0",
    },
    AnomalyDef {
        name: "nonmonotonic-send",
        meaning: "A client sent two messages to the same key, and the later one received the lower \
                  offset. Common causes include reserving blocks of offsets in advance and \
                  deriving offsets from a clock that can jump.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 7
c1 -> n0  send k 42    n0 -> c1  send_ok 3   <- lower than offset 7",
    },
    AnomalyDef {
        name: "lost-message",
        meaning: "An acknowledged message never appeared in a poll, although a later message with \
                  the same key did (Maelstrom's `lost-write`). Polls may be skipping the message \
                  at the requested offset, or a node may have overwritten another node's append by \
                  writing back the whole log.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 0
c1 -> n0  send k 42    n0 -> c1  send_ok 1
c1 -> n0  poll k 0     n0 -> c1  poll_ok [1,42]   <- no poll ever returns 17",
    },
    AnomalyDef {
        name: "unseen-message",
        meaning: "An acknowledged message at the end of a log never appeared in a poll, although \
                  all faults were healed and clients kept polling (Maelstrom's `unseen`). Common \
                  causes include a stale cache and an off-by-one error that omits the last \
                  message.",
        example: "\
c1 -> n0  send k 17    n0 -> c1  send_ok 0
(all faults are healed, and the nodes have time to synchronize)
c1 -> n0  poll k 0     n0 -> c1  poll_ok   <- 17 is never returned",
    },
    AnomalyDef {
        name: "uncommitted-offset",
        meaning: "A node reported a committed offset that is higher than any offset that a client \
                  had committed. A consumer that resumes from this offset would miss a message. \
                  The usual cause is returning the end of the log instead of the committed \
                  offset.",
        example: "\
c1 -> n0  send k 17                   n0 -> c1  send_ok 0
c1 -> n0  send k 42                   n0 -> c1  send_ok 1
c2 -> n0  list_committed_offsets k    n0 -> c2  k: 1   <- nothing was committed",
    },
    AnomalyDef {
        name: "lost-offset",
        meaning: "A client committed the last offset of a log after all faults were healed, but no \
                  node ever reported that offset as committed. The node may be acknowledging \
                  commits without storing them, or storing them under the wrong key.",
        example: "\
c1 -> n0  commit_offsets k 5          n0 -> c1  commit_offsets_ok
c1 -> n0  list_committed_offsets k    n0 -> c1  (nothing)   <- 5 was committed",
    },
];
