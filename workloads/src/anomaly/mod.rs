//! The catalogue of anomalies, used by `explain`, `list anomalies` and the generated documentation.
//!
//! Protocol violations are catalogued in [`crate::event::Problem`].

mod cluster;
mod history;
mod kafka;
mod raft;
mod transactions;

pub use cluster::CLUSTER_ANOMALIES;
pub use history::HISTORY_ANOMALIES;

/// The documentation for one type of anomaly.
#[derive(Debug, Clone, Copy)]
pub struct AnomalyDef {
    /// The name used in verdicts, such as `lost-add`.
    pub name: &'static str,
    /// An explanation of the anomaly and its usual causes.
    pub meaning: &'static str,
    /// An example history of two to five lines.
    pub example: &'static str,
}

/// Returns all anomaly definitions, grouped by topic.
pub fn all() -> impl Iterator<Item = &'static AnomalyDef> {
    let groups = [
        GENERAL_ANOMALIES,
        raft::RAFT_ANOMALIES,
        kafka::KAFKA_ANOMALIES,
        transactions::TRANSACTION_ANOMALIES,
        HISTORY_ANOMALIES,
        CLUSTER_ANOMALIES,
    ];
    groups.into_iter().flatten()
}

/// The anomalies of the basic workloads and of the general checks, such as availability and
/// latency.
pub const GENERAL_ANOMALIES: &[AnomalyDef] = &[
    AnomalyDef {
        name: "echo-mismatch",
        meaning: "The response does not contain the value that was sent in the request. Common \
                  causes include truncation, double escaping, using the wrong encoding, and \
                  reusing a variable from the previous request.",
        example: "\
c1 -> n0  echo \"Please echo 35\"
n0 -> c1  echo_ok \"Please echo 35\"
c1 -> n0  echo \"Please echo 7\"
n0 -> c1  echo_ok \"Please echo 35\"   <- value of the previous request",
    },
    AnomalyDef {
        name: "broken-rule",
        meaning: "A message violates one of the workload's rules. Rules define which messages a \
                  node may send, based on what it has received so far. The report \
                  names the rule and lists the messages that violate it.",
        example: "\
n1 -> n0  request_vote_ok term 3 granted     (n1 votes for n0)
n1 -> n2  request_vote_ok term 3 granted     <- second vote in the same term",
    },
    AnomalyDef {
        name: "refused-cas",
        meaning: "A compare-and-set was rejected even though the key held the expected value \
                  throughout the operation. The node may be comparing against a stale replica, or \
                  returning error 20 or 22 after a conflict or timeout. Use error 11 \
                  (`temporarily-unavailable`) for conflicts and timeouts.",
        example: "\
c1 -> n0  write x 7           n0 -> c1  write_ok
c1 -> n0  cas x from 7 to 8   n0 -> c1  error 22   <- x is 7
c1 -> n0  read x              n0 -> c1  read_ok 7",
    },
    AnomalyDef {
        name: "side-channel",
        meaning: "A node returned a value that it could not have learned from the messages it \
                  received. Nodes represent separate machines, so they must not share files, \
                  memory, sockets or locks. In counter workloads, applying an add twice can also \
                  trigger this anomaly.",
        example: "\
(n0 is isolated from all other nodes)
c1 -> n1  broadcast 4711
c2 -> n0  read    n0 -> c2  read_ok [4711]   <- no message has reached n0",
    },
    AnomalyDef {
        name: "duplicate-id",
        meaning: "The same ID was generated twice. Common causes include starting every node's \
                  counter at the same number, resetting the counter on restart, using the time of \
                  day as an ID, and using too few random digits.",
        example: "\
c1 -> n0  generate    n0 -> c1  generate_ok 1
c2 -> n1  generate    n1 -> c2  generate_ok 1   <- n0 already returned 1",
    },
    AnomalyDef {
        name: "timestamp-regress",
        meaning: "A request received a timestamp that is not greater than the timestamp of an \
                  earlier, completed request. Common causes include prefetching timestamps and \
                  using a separate counter or clock on each node.",
        example: "\
c1 -> n0  ts    n0 -> c1  ts_ok 100
c2 -> n1  ts    n1 -> c2  ts_ok 7   <- 100 was returned earlier",
    },
    AnomalyDef {
        name: "lost-element",
        meaning: "A value went missing after it had been acknowledged or returned by a read. \
                  Common causes include not retrying unacknowledged messages, not forwarding \
                  values to other nodes, and losing in-memory state when a node is killed.",
        example: "\
c1 -> n0  broadcast 17    n0 -> c1  broadcast_ok
(the link from n0 to n1 drops a message, then all faults are healed)
c1 -> n0  read            n0 -> c1  read_ok [17]
c2 -> n1  read            n1 -> c2  read_ok []      <- 17 is lost on n1",
    },
    AnomalyDef {
        name: "phantom-element",
        meaning: "A read returned a value that was never added, or that came from a rejected \
                  request. The node may be taking the value from the wrong message field or \
                  storing it before validating the request.",
        example: "\
c1 -> n0  broadcast 17 (msg_id 3)    n0 -> c1  broadcast_ok
c1 -> n0  read                       n0 -> c1  read_ok [3]   <- 3 was never broadcast",
    },
    AnomalyDef {
        name: "duplicate-element",
        meaning: "A response lists the same value twice. The usual cause is appending every \
                  incoming value to a list. Store values in a set because messages can be \
                  duplicated or arrive along several paths.",
        example: "\
c1 -> n0  broadcast 17    n0 -> c1  broadcast_ok
n0 -> n1  gossip [17]     (arrives twice)
c2 -> n1  read            n1 -> c2  read_ok [17, 17]",
    },
    AnomalyDef {
        name: "diverged",
        meaning: "The replicas did not converge: their final reads differ, although all faults \
                  were healed and the nodes had time to synchronize. The nodes might not be \
                  resending lost messages, or the result of a merge may depend on the order in \
                  which messages arrive.",
        example: "\
c1 -> n0  add 5           n0 -> c1  add_ok
(all faults are healed, and the nodes have time to synchronize)
c1 -> n0  read            n0 -> c1  read_ok 5
c2 -> n1  read            n1 -> c2  read_ok 0      <- n0 returned 5",
    },
    AnomalyDef {
        name: "lost-add",
        meaning: "An acknowledged add is missing from the counter (a lost update). The node might \
                  not be replicating adds to its peers. Another common cause is a \
                  read-modify-write race, in which two nodes read the same total and one \
                  overwrites the other's result.",
        example: "\
n0 has 5, n1 has 5
c1 -> n0  add 1 : n0 writes 6     c2 -> n1  add 1 : n1 writes 6
n0 -> n1  the counter is 6        n1 keeps 6
c1 -> n0  read                    n0 -> c1  read_ok 6   <- expected 7",
    },
    AnomalyDef {
        name: "phantom-add",
        meaning: "The counter is larger than the sum of all adds or has a value that no subset of \
                  the adds can produce. The usual cause is a merge that is not idempotent: a node \
                  adds up the counts it receives, so a duplicated or resent message is counted \
                  twice.",
        example: "\
c1 -> n0  add 5           n0 -> c1  add_ok
n0 -> n1  I counted 5     (arrives twice)
c2 -> n1  read            n1 -> c2  read_ok 10     <- expected 5",
    },
    AnomalyDef {
        name: "counter-regress",
        meaning: "A node's counter decreased, although the workload only increments it. A delayed \
                  message may have overwritten newer state, or the node may have lost its \
                  in-memory state when it was killed.",
        example: "\
c1 -> n0  read            n0 -> c1  read_ok 12
n1 -> n0  (an old total arrives late and overwrites the newer one)
c1 -> n0  read            n0 -> c1  read_ok 8      <- decreased from 12",
    },
    AnomalyDef {
        name: "phantom-value",
        meaning: "A read returned a value that was never written to that key. Common causes \
                  include using one variable for all keys and storing a value under the wrong key \
                  during a merge.",
        example: "\
c1 -> n0  write x \"a\"    n0 -> c1  write_ok ts 10
c1 -> n0  kv_read y      n0 -> c1  kv_read_ok \"a\"   <- \"a\" was written to x",
    },
    AnomalyDef {
        name: "wrong-timestamp",
        meaning: "A value was returned with a different timestamp from the one assigned when it \
                  was written. The node may be stamping merged entries with the time of the merge, \
                  or reading the clock once to store the value and again to build the response.",
        example: "\
c1 -> n0  write x \"a\"                      n0 -> c1  write_ok ts 10
c2 -> n1  kv_merge {x: \"a\", ts 10}         n1 -> c2  kv_merge_ok updated 1
c2 -> n1  kv_read x                        n1 -> c2  kv_read_ok \"a\" ts 12   <- was ts 10",
    },
    AnomalyDef {
        name: "backwards-merge",
        meaning: "A node replaced an entry with an older one. The usual cause is a merge that \
                  accepts every incoming entry without comparing timestamps.",
        example: "\
c1 -> n0  write x \"b\"                  n0 -> c1  write_ok ts 20
c1 -> n0  kv_merge {x: \"a\", ts 10}     (a delayed entry)
c1 -> n0  kv_read x                    n0 -> c1  kv_read_ok \"a\" ts 10   <- it had ts 20",
    },
    AnomalyDef {
        name: "lost-write",
        meaning: "An acknowledged write is missing, although no newer write replaced it. The \
                  node's merge function may be ignoring updates to existing keys, or the node may \
                  have lost its in-memory state when it was killed.",
        example: "\
c1 -> n0  write x \"a\"    n0 -> c1  write_ok ts 10
(n0 is killed and restarted)
c1 -> n0  kv_read x      n0 -> c1  error 20   <- x was written",
    },
    AnomalyDef {
        name: "lost-overwrite",
        meaning: "An earlier write took precedence over a later write to the same key, although no \
                  clock was skewed. The usual cause is a timestamp that is not the current time, \
                  such as a constant or a per-node counter.",
        example: "\
c1 -> n0  write x \"a\"    n0 -> c1  write_ok ts 20
c1 -> n0  write x \"b\"    n0 -> c1  write_ok ts 10   <- \"a\" wins, but \"b\" is later",
    },
    AnomalyDef {
        name: "missing-key",
        meaning: "A read of a key that was never written did not return error 20 (key does not \
                  exist). The usual cause is a lookup that returns null or 0 for a missing key.",
        example: "\
c1 -> n0  kv_read never-0
n0 -> c1  kv_read_ok null   <- expected error 20",
    },
    AnomalyDef {
        name: "wrong-updated",
        meaning: "A merge reported the wrong number of updated entries. Count an entry as updated \
                  only if its key is new or its timestamp is greater than the stored timestamp. \
                  Merging the same entry a second time must have no effect.",
        example: "\
c1 -> n0  kv_merge {x: \"a\", ts 10}    n0 -> c1  kv_merge_ok updated 1
c1 -> n0  kv_merge {x: \"a\", ts 10}    n0 -> c1  kv_merge_ok updated 1   <- expected 0",
    },
    AnomalyDef {
        name: "wrong-status",
        meaning: "A put returned a status or a sibling count that is inconsistent with every \
                  possible order of the concurrent operations. Compare vector clocks entry by \
                  entry: one dominates another if no entry is smaller and at least one is greater. \
                  The sibling count includes the new value.",
        example: "\
c1 -> n0  kv_put x \"a\" [1,0]    n0 -> c1  kv_put_ok written
c1 -> n0  kv_put x \"b\" [0,1]    n0 -> c1  kv_put_ok written   <- expected conflict",
    },
    AnomalyDef {
        name: "phantom-sibling",
        meaning: "A read returned either a value that was never written to the key or a value with \
                  the wrong vector clock. A value's vector clock must not change after the value \
                  is written.",
        example: "\
c1 -> n0  kv_put x \"a\" [1,0]    n0 -> c1  kv_put_ok written
c1 -> n0  kv_get x              n0 -> c1  kv_get_ok \"a\" [2,0]   <- the clock was [1,0]",
    },
    AnomalyDef {
        name: "duplicate-sibling",
        meaning: "A read returned two copies of the same value with the same vector clock. The \
                  usual cause is appending replicated values to a list without checking for \
                  duplicates.",
        example: "\
c1 -> n0  kv_put x \"a\" [1,0]    n0 -> c1  kv_put_ok written
n0 -> n1  x: \"a\" [1,0]          (arrives twice)
c2 -> n1  kv_get x              n1 -> c2  kv_get_ok \"a\" [1,0], \"a\" [1,0]",
    },
    AnomalyDef {
        name: "dominated-sibling",
        meaning: "A read returned a value whose vector clock is dominated by another value's \
                  clock. When you store a value, remove any siblings whose clocks are dominated by \
                  the new value's clock. Discard an incoming value if a stored value's clock \
                  dominates the incoming clock.",
        example: "\
c1 -> n0  kv_put x \"a\" [1,0]    n0 -> c1  kv_put_ok written
c1 -> n0  kv_put x \"b\" [2,0]    n0 -> c1  kv_put_ok written
c1 -> n0  kv_get x              n0 -> c1  kv_get_ok \"a\" [1,0], \"b\" [2,0]",
    },
    AnomalyDef {
        name: "lost-sibling",
        meaning: "The value of an acknowledged put is missing, although no value with a dominating \
                  vector clock has superseded it. Common causes include overwriting concurrent \
                  values, comparing clocks by their sum or by a single entry, and losing in-memory \
                  state when a node is killed.",
        example: "\
c1 -> n0  kv_put x \"a\" [1,0]    n0 -> c1  kv_put_ok written
c1 -> n0  kv_put x \"b\" [0,1]    n0 -> c1  kv_put_ok conflict 2
c1 -> n0  kv_get x              n0 -> c1  kv_get_ok \"b\" [0,1]   <- \"a\" is lost",
    },
    AnomalyDef {
        name: "unresolved",
        meaning: "More than one value remains after a resolve operation whose vector clock \
                  dominates all siblings. A resolve operation must replace every value whose \
                  vector clock is dominated by the operation's clock.",
        example: "\
(x has \"a\" [1,0] and \"b\" [0,1])
c1 -> n0  kv_resolve x \"ab\" [1,1]    n0 -> c1  kv_resolve_ok resolved
c1 -> n0  kv_get x    n0 -> c1  kv_get_ok \"a\" [1,0], \"b\" [0,1], \"ab\" [1,1]",
    },
    AnomalyDef {
        name: "digest-mismatch",
        meaning: "Equal sets have different digests, or different sets have the same digest. \
                  Common causes include hashing the elements in arrival order, using a hash \
                  function with a per-process seed, and hashing only the number of elements.",
        example: "\
(n0 received 1 then 2, and n1 received 2 then 1)
c1 -> n0  digest    n0 -> c1  digest_ok \"a0f1\" count 2
c2 -> n1  digest    n1 -> c2  digest_ok \"77c3\" count 2   <- the same set",
    },
    AnomalyDef {
        name: "wrong-count",
        meaning: "The `count` field of a digest response does not match the size of the node's \
                  set. The node may be counting duplicates or losing elements.",
        example: "\
c1 -> n0  broadcast 17    n0 -> c1  broadcast_ok
c1 -> n0  broadcast 17    n0 -> c1  broadcast_ok
c1 -> n0  digest          n0 -> c1  digest_ok \"a0f1\" count 2   <- expected 1",
    },
    AnomalyDef {
        name: "wrong-match",
        meaning: "A sync response reported a match when the two sets differed, or a mismatch when \
                  they were equal. To compute `match`, compare the digest in the request with the \
                  digest of the node's own set.",
        example: "\
c1 -> n0  digest                           n0 -> c1  digest_ok \"a0f1\" count 2
c1 -> n0  digest_sync \"xyz\" null           n0 -> c1  digest_sync_ok match true",
    },
    AnomalyDef {
        name: "wrong-transferred",
        meaning: "A sync reported the wrong number of transferred elements. Count the elements \
                  that the node had before the sync, excluding those in the request's \
                  `remote_messages` field.",
        example: "\
(n0 has 1, 2, 3)
c1 -> n0  digest_sync \"xyz\" [1, 9]
n0 -> c1  digest_sync_ok match false transferred 1   <- expected 2 (elements 2 and 3)",
    },
    AnomalyDef {
        name: "wrong-local-messages",
        meaning: "The `local_messages` list in a sync response either contains a duplicate or does \
                  not match the node's set. Return every element that the node has, including \
                  those that the other side already has.",
        example: "\
(n0 has 1, 2, 3)
c1 -> n0  digest_sync \"xyz\" [1]
n0 -> c1  digest_sync_ok match false local_messages [2, 3]   <- 1 is missing",
    },
    AnomalyDef {
        name: "missing-union",
        meaning: "A node did not store the elements that it received during a sync exchange. \
                  After a sync, both sides must hold the union of their sets.",
        example: "\
(n0 has 1 and 2)
c1 -> n0  digest_sync \"xyz\" [9]    n0 -> c1  digest_sync_ok match false
c1 -> n0  digest                   n0 -> c1  digest_ok \"a0f1\" count 2   <- 9 is missing",
    },
    AnomalyDef {
        name: "no-answer",
        meaning: "A running node failed to respond even though no fault was active. The node \
                  ignored either all requests of one type or all requests after some point. Common \
                  causes include not flushing stdout, waiting for another node without a timeout, \
                  and never releasing a lock.",
        example: "\
(all faults are healed)
c1 -> n0  read
(five seconds later) c1 times out   <- n0 was alive and reachable",
    },
    AnomalyDef {
        name: "stuck",
        meaning: "A node did not recover after all faults were healed. The node kept rejecting the \
                  final requests with a temporary error until the recovery period ended. The node \
                  may be waiting for a message that was lost, or a failed election may never have \
                  been retried.",
        example: "\
(all faults are healed)
c1 -> n0  read    n0 -> c1  error 11 \"no leader\"
(ten seconds later)
c1 -> n0  read    n0 -> c1  error 11 \"no leader\"   <- still no leader",
    },
    AnomalyDef {
        name: "unavailable",
        meaning: "Too many requests failed or timed out. Without faults, a node must complete \
                  nearly all requests of each type. Some workloads also require nodes to remain \
                  available during faults. Use `--availability` to set the minimum fraction of \
                  requests that must succeed. A handler may be returning an error or never \
                  responding, or the node may be waiting for an unreachable peer during a \
                  partition.",
        example: "\
(n0 is cut off from n1)
c1 -> n0  add 3
n0 -> n1  forward add 3   (dropped)
(five seconds later) c1 times out   <- every node must accept adds",
    },
    AnomalyDef {
        name: "too-many-messages",
        meaning: "The nodes exchanged more messages per client operation than `--max-msgs-per-op` \
                  allows. Messages to built-in services such as `lin-kv` also count toward the \
                  limit. Batch several values into one message, and do not send a value back to \
                  the node that it came from.",
        example: "\
--max-msgs-per-op 20
c1 -> n0  broadcast 17
n0 -> n1 n2 n3 n4, and each of these -> all others   <- 20 messages per value
(batching several values per message needs far fewer)",
    },
    AnomalyDef {
        name: "too-slow",
        meaning: "The median or maximum latency exceeds its limit. For broadcast, latency is the \
                  time it takes for a value to appear in every read. For other workloads, latency \
                  is the duration of an operation. To lower latency, reduce the number of hops \
                  between nodes.",
        example: "\
--latency 100 --max-latency-max 600 --topology line
n0 -> n1 -> n2 -> n3 -> n4 -> n5 -> n6 -> n7   <- 700 ms until n7 has it",
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::Problem;
    use std::collections::BTreeSet;

    #[test]
    fn names_are_unique() {
        let problem_names = Problem::ALL.iter().map(|problem| problem.def().name);
        let all: Vec<&str> = all().map(|def| def.name).chain(problem_names).collect();
        let distinct: BTreeSet<&str> = all.iter().copied().collect();
        assert_eq!(all.len(), distinct.len());
    }

    #[test]
    fn examples_fit_a_terminal() {
        for def in all() {
            let lines: Vec<&str> = def.example.lines().collect();
            assert!((2..=5).contains(&lines.len()), "{}", def.name);
            assert!(
                lines.iter().all(|line| line.chars().count() <= 88),
                "{}",
                def.name
            );
        }
    }
}
