//! Anomalies of transactional workloads.

use super::AnomalyDef;

/// The anomalies that are specific to the `list-append` and `rw-register` models.
pub(super) const TRANSACTION_ANOMALIES: &[AnomalyDef] = &[
    AnomalyDef {
        name: "altered-txn",
        meaning: "The response to a transaction does not match the requested micro-operations. The \
                  response must repeat every micro-operation in order, changing nothing except the \
                  results of reads. Common causes include converting keys to strings and omitting \
                  writes from the response.",
        example: "\
c1 -> n0  txn [w 1 17] [r 2 null]
n0 -> c1  txn_ok [r 2 42]   <- the write is missing",
    },
    AnomalyDef {
        name: "own-future-read",
        meaning: "A read returned a value that its own transaction writes later (Elle's \
                  `future-read`). The usual cause is that the response holds a reference to the \
                  stored list instead of a copy, so later appends modify the response.",
        example: "\
c1 -> n0  txn [r 1 null] [append 1 17]
n0 -> c1  txn_ok [r 1 [17]] [append 1 17]   <- 17 is appended after the read",
    },
    AnomalyDef {
        name: "internal",
        meaning: "Internal inconsistency: a read contradicts an earlier write or read in the same \
                  transaction. The node may be reading from the store while writes are still \
                  buffered, or releasing locks after each micro-operation. Read committed allows \
                  this anomaly, but read atomic does not.",
        example: "\
c1 -> n0  txn [append 1 17] [r 1 null]
n0 -> c1  txn_ok [append 1 17] [r 1 null]   <- expected [17]",
    },
    AnomalyDef {
        name: "intermediate-read",
        meaning: "A transaction read an intermediate value, which another transaction wrote and \
                  then overwrote before committing (Adya's G1b). The usual cause is applying or \
                  replicating a transaction's writes one at a time instead of atomically. Read \
                  committed prohibits this anomaly.",
        example: "\
c1 -> n0  txn [w 1 17] [w 1 42]    n0 -> c1  txn_ok
c2 -> n1  txn [r 1 null]           n1 -> c2  txn_ok [r 1 17]   <- 17 is intermediate",
    },
    AnomalyDef {
        name: "dirty-update",
        meaning: "A committed transaction updated a value that was written by an aborted \
                  transaction. The usual cause is not rolling back writes when a transaction \
                  aborts.",
        example: "\
c1 -> n0  txn [append 1 17]    n0 -> c1  error 30
c2 -> n0  txn [append 1 42]    n0 -> c2  txn_ok
c2 -> n0  txn [r 1 null]       n0 -> c2  txn_ok [r 1 [17,42]]   <- 42 follows 17",
    },
    AnomalyDef {
        name: "incompatible-order",
        meaning: "Two reads of a list disagree on the order of appends: neither result is a prefix \
                  of the other. Common causes include appending to each replica independently, \
                  overwriting a concurrent append by writing back the whole list, and losing \
                  in-memory state when a node is killed.",
        example: "\
c1 -> n0  txn [r 1 null]    n0 -> c1  txn_ok [r 1 [17]]
c2 -> n1  txn [r 1 null]    n1 -> c2  txn_ok [r 1 [42]]   <- conflicts with [17]",
    },
    AnomalyDef {
        name: "lost-update",
        meaning: "Two transactions read the same version of a key, and then both wrote to that key \
                  and committed (P4). Read committed allows this anomaly, and no totally available \
                  store can prevent it. Under snapshot isolation or any stronger level, one of the \
                  transactions must abort.",
        example: "\
c1 -> n0  txn [r 1 null] [w 1 17]    n0 -> c1  txn_ok [r 1 3] [w 1 17]
c2 -> n1  txn [r 1 null] [w 1 42]    n1 -> c2  txn_ok [r 1 3] [w 1 42]   <- also read 3",
    },
];
