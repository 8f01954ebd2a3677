//! What can be found wrong with transactions.

use super::AnomalyDef;

/// The anomalies of the models `list-append` and `rw-register` that no other model has.
pub(super) const OF_TRANSACTIONS: &[AnomalyDef] = &[
    AnomalyDef {
        name: "altered-txn",
        meaning: "The answer to a transaction does not repeat its micro-operations. It must have \
                  all of them, in their order and with their keys and written values; only the \
                  values of reads are filled in. The usual causes are answering reads only, and \
                  keys that have become texts.",
        example: "\
c1 -> n0  txn [w 1 17] [r 2 null]
n0 -> c1  txn_ok [r 2 42]   <- the write is left out",
    },
    AnomalyDef {
        name: "own-future-read",
        meaning: "A read shows what its own transaction writes only later (Elle: `future-read`). \
                  The usual cause is an answer that holds the stored list itself and not a copy, \
                  so that later appends change it.",
        example: "\
c1 -> n0  txn [r 1 null] [append 1 17]
n0 -> c1  txn_ok [r 1 [17]] [append 1 17]   <- 17 is appended after the read",
    },
    AnomalyDef {
        name: "internal",
        meaning: "A read contradicts its own transaction: it misses an earlier write of that \
                  transaction, or differs from an earlier read. The usual causes are reading the \
                  store while writes wait in a buffer, and locks that are held for one \
                  micro-operation only. Read committed allows this; read atomic does not.",
        example: "\
c1 -> n0  txn [append 1 17] [r 1 null]
n0 -> c1  txn_ok [append 1 17] [r 1 null]   <- 17 has just been appended",
    },
    AnomalyDef {
        name: "intermediate-read",
        meaning: "A read shows a state from the middle of another transaction, which wrote to the \
                  key again (Adya: G1b). The usual cause is applying or replicating writes one by \
                  one, and not those of a transaction together. Read committed forbids this.",
        example: "\
c1 -> n0  txn [w 1 17] [w 1 42]    n0 -> c1  txn_ok
c2 -> n1  txn [r 1 null]           n1 -> c2  txn_ok [r 1 17]   <- 17 was never final",
    },
    AnomalyDef {
        name: "dirty-update",
        meaning: "A committed transaction has built on a write of one that failed. The usual cause \
                  is a write that is not undone when its transaction aborts.",
        example: "\
c1 -> n0  txn [append 1 17]    n0 -> c1  error 30
c2 -> n0  txn [append 1 42]    n0 -> c2  txn_ok
c2 -> n0  txn [r 1 null]       n0 -> c2  txn_ok [r 1 [17,42]]   <- 42 follows 17",
    },
    AnomalyDef {
        name: "incompatible-order",
        meaning: "Two reads of a list do not fit one order of appends: neither begins with the \
                  other. The usual causes are nodes that each append to a copy of their own, a \
                  list that is written back whole over another append, and a store in memory only \
                  when the node is killed.",
        example: "\
c1 -> n0  txn [r 1 null]    n0 -> c1  txn_ok [r 1 [17]]
c2 -> n1  txn [r 1 null]    n1 -> c2  txn_ok [r 1 [42]]   <- 17 was the first",
    },
    AnomalyDef {
        name: "lost-update",
        meaning: "Two transactions read the same version of a key, both wrote to it, and both were \
                  committed. Read committed allows this, and no totally available store can \
                  prevent it; snapshot isolation and all stronger levels must abort one of them.",
        example: "\
c1 -> n0  txn [r 1 null] [w 1 17]    n0 -> c1  txn_ok [r 1 3] [w 1 17]
c2 -> n1  txn [r 1 null] [w 1 42]    n1 -> c2  txn_ok [r 1 3] [w 1 42]   <- 3 again",
    },
];
