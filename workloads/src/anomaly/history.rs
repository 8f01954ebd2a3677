//! Anomalies of recorded histories. The examples use the diagram notation that
//! [`checker::history::read_diagram`] parses.

use super::AnomalyDef;

/// The anomalies that `splitbrain check` can report, except those that are already defined for a
/// workload.
pub const HISTORY_ANOMALIES: &[AnomalyDef] = &[
    AnomalyDef {
        name: "thin-air-read",
        meaning: "A read returned a value that was never written. The read may have returned \
                  another key's value or combined parts of two writes (a torn read).",
        example: "\
0: |- write 1 -|
1:                |- read 7 -|   <- 7 was never written",
    },
    AnomalyDef {
        name: "aborted-read",
        meaning: "A read returned the value of a failed write (Adya's G1a). An operation that \
                  completes with `fail` must never take effect. If a node does not know the \
                  outcome of a write, it must either report the outcome as indeterminate (`info`) \
                  or not respond at all.",
        example: "\
0: |- write 1 -x
1:                |- read 1 -|   <- the write of 1 failed",
    },
    AnomalyDef {
        name: "future-read",
        meaning: "A read returned a value before the write of that value was invoked. This usually \
                  means that the history is wrong: events were recorded out of order or \
                  timestamped by different machines.",
        example: "\
0: |- read 1 -|
1:                |- write 1 -|   <- starts after 1 was read",
    },
    AnomalyDef {
        name: "stale-read",
        meaning: "A read returned a value that had been overwritten before the read started. \
                  Common causes include reading from a cache, a lagging replica, or a leader that \
                  does not know it has been replaced.",
        example: "\
0: |- write 1 -|  |- write 2 -|
1:                                 |- read 1 -|   <- already overwritten by 2",
    },
    AnomalyDef {
        name: "long-fork",
        meaning: "Two reads each observed a write that the other missed, so no single order of the \
                  writes explains both reads. The usual cause is that two replicas accept writes \
                  independently and serve reads before they synchronize.",
        example: "\
0: |- add 1 ---------------|
1: |- add 2 ---------------|
2:      |- read [1] -|
3:      |- read [2] -|         <- each read misses the other's element",
    },
    AnomalyDef {
        name: "double-cas",
        meaning: "Two compare-and-set operations succeeded with the same expected value, although \
                  that value was written only once. The comparison and the write may not be \
                  atomic, or two nodes may be deciding independently.",
        example: "\
0: |- write 1 -|  |- cas [1,2] -|
1:                |- cas [1,3] -|   <- only one can succeed",
    },
    AnomalyDef {
        name: "cas-cycle",
        meaning: "Several compare-and-set operations form a cycle: each one read a value that \
                  another one wrote, so none of them can be first. The usual cause is reporting \
                  success without performing the comparison.",
        example: "\
0: |- cas [1,2] -|
1: |- cas [2,1] -|   <- no other operation wrote 1 or 2",
    },
    AnomalyDef {
        name: "never-put",
        meaning: "Unexpected value: an operation returned a value that was never added. The value \
                  may belong to a different queue, or it may have been corrupted in transit.",
        example: "\
0: |- enqueue 1 -|
1:                  |- dequeue 7 -|   <- 7 was never enqueued",
    },
    AnomalyDef {
        name: "taken-twice",
        meaning: "Duplicate dequeue: a value that was added only once was removed twice. Common \
                  causes include redelivering a value when the first consumer is slow to \
                  acknowledge it, delivering the same value from two nodes, and executing a \
                  retried request twice.",
        example: "\
0: |- enqueue 1 -|  |- dequeue 1 -|
1:                                     |- dequeue 1 -|   <- already dequeued",
    },
    AnomalyDef {
        name: "taken-early",
        meaning: "A value was removed before the operation that added it was invoked. This usually \
                  means that the history is wrong: events were recorded out of order.",
        example: "\
0: |- dequeue 1 -|
1:                  |- enqueue 1 -|   <- starts after 1 was dequeued",
    },
    AnomalyDef {
        name: "out-of-order",
        meaning: "Values were returned or stored in an order that contradicts the order in which \
                  they were added. Common causes include splitting a queue across several \
                  partitions, processing messages out of order, and requeuing a value at the wrong \
                  end.",
        example: "\
0: |- enqueue 1 -|  |- enqueue 2 -|
1:                                     |- dequeue 2 -|  |- dequeue 1 -|",
    },
    AnomalyDef {
        name: "lost-value",
        meaning: "A value was skipped: a later value was returned, but the earlier one never was. \
                  The node may have deleted the value before the consumer received it, or lost its \
                  in-memory state when it was killed.",
        example: "\
0: |- enqueue 1 -|  |- enqueue 2 -|
1:                                     |- dequeue 2 -|   <- 1 was enqueued first",
    },
    AnomalyDef {
        name: "missed-value",
        meaning: "Either an operation returned an empty result while a value was known to be \
                  present, or a read missed a value that had been added before the read started. \
                  The usual cause is reading from a lagging replica.",
        example: "\
0: |- enqueue 1 -|
1:                  |- dequeue null -|   <- the queue contained 1",
    },
    AnomalyDef {
        name: "missed-add",
        meaning: "A read of a counter returned less than the sum of the adds that had already \
                  completed. The read may have been served by a lagging replica, or one add may \
                  have overwritten another (a lost update).",
        example: "\
0: |- add 5 -|
1:              |- read 0 -|   <- 5 had been added",
    },
    AnomalyDef {
        name: "not-greatest",
        meaning: "A priority queue returned a value while a greater value was known to be in the \
                  queue. The queue may be split across several partitions, or it may be comparing \
                  numbers as strings, so that \"10\" sorts before \"9\".",
        example: "\
0: |- insert 1 -|  |- insert 2 -|
1:                                   |- take 1 -|   <- the queue contained 2",
    },
    AnomalyDef {
        name: "too-many-holders",
        meaning: "Too many processes held a lock or semaphore at the same time. Common causes \
                  include letting a lease expire while its holder is still working, granting the \
                  lock from two different nodes, and miscounting a majority.",
        example: "\
0: |- acquire -|
1:                |- acquire -|   <- process 0 still holds the lock",
    },
    AnomalyDef {
        name: "released-unheld",
        meaning: "A process successfully released a lock that it did not hold. Only the process \
                  that holds a lock may release it.",
        example: "\
0: |- acquire -|
1:                |- release -|   <- process 0 holds the lock",
    },
    AnomalyDef {
        name: "token-backwards",
        meaning: "A lock was granted with a fencing token that is not greater than an earlier \
                  token. Common causes include keeping a separate counter on each node and \
                  resetting the counter on restart.",
        example: "\
0: |- acquire = 5 -|  |- release -|
1:                                     |- acquire = 4 -|   <- not greater than 5",
    },
    AnomalyDef {
        name: "same-place",
        meaning: "Duplicate offset: two values have the same offset in a log. The usual cause is \
                  that two nodes assign offsets independently.",
        example: "\
0: |- append 7 = 0 -|
1:                      |- append 8 = 0 -|   <- 7 is already at offset 0",
    },
    AnomalyDef {
        name: "two-places",
        meaning: "Duplicate append: a value that was appended only once appears at two offsets in \
                  a log. The usual cause is a request that is retried after a lost response and \
                  executed twice.",
        example: "\
0: |- append 7 = 0 -|  |- append 8 = 1 -|
1:                                           |- poll 1 = 7 -|   <- 7 is at offset 0",
    },
    AnomalyDef {
        name: "too-far",
        meaning: "Offset out of range: a value's offset is higher than the number of appends can \
                  account for. The usual cause is skipping offsets, for example by advancing the \
                  offset after a failed append or by counting bytes instead of entries.",
        example: "\
0: |- append 7 -|
1:                 |- poll 3 = 7 -|   <- the only append must be at offset 0",
    },
    AnomalyDef {
        name: "seen-after-removal",
        meaning: "An element was observed after its removal, although it was not added again. The \
                  read may have been served by a replica that had not received the removal, or the \
                  replicas may be merging their state by set union, which resurrects removed \
                  elements.",
        example: "\
0: |- add 1 -|  |- remove 1 -|
1:                               |- contains 1 = true -|   <- it was removed",
    },
    AnomalyDef {
        name: "no-order",
        meaning: "No valid ordering of the operations is consistent with their results. For \
                  linearizability, an order is valid if it respects real time. Splitbrain ruled \
                  out every possible order. No single operation is at fault, so look at all the \
                  operations in the counterexample. The usual cause is a response from a lagging \
                  replica.",
        example: "\
0: |- write 3 -| |- write 3 -| |- read 1 -| |- read 2 -| |- read 1 -|  <- 1 again
1:                  |-------------------- write 1 --------------------|
2:                  |-------------------- write 2 --------------------|",
    },
    AnomalyDef {
        name: "order-cycle",
        meaning: "The reads imply a dependency cycle, in which an operation would have to precede \
                  itself. The usual cause is that two replicas apply writes in different orders.",
        example: "\
0: |- write 1 -|  |- read 2 -|  |- read 1 -|
1: |- write 2 -|  |- read 1 -|  |- read 2 -|   <- opposite orders",
    },
    AnomalyDef {
        name: "disagreement",
        meaning: "The replicas did not converge: clients still read different values after all \
                  writes had stopped. Replicas may be keeping whichever value arrives last, or \
                  they might not be resending lost replication messages.",
        example: "\
0: |- write 1 -|  |- read 1 -|  |- read 1 -|
1: |- write 2 -|  |- read 2 -|  |- read 2 -|   <- replicas must agree on one value",
    },
];

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Budget;
    use checker::consistency::build_level_report;
    use checker::history::{History, read_diagram};
    use checker::models::{ModelKind, Settings};

    /// Returns the kinds of the violations that any model or consistency level finds in `history`.
    fn violation_kinds(history: &History) -> Vec<&'static str> {
        let check = |model: ModelKind| model.check(&Settings::default(), history, &Budget::DEFAULT);
        let reports = ModelKind::ALL
            .iter()
            .copied()
            .filter_map(|model| check(model).ok());
        let violations = reports.flat_map(|report| report.violations);
        let levels = build_level_report(history, &Settings::default(), None, &Budget::DEFAULT)
            .map(|level_report| level_report.levels);
        let levels = levels.unwrap_or_default().into_iter();
        let level_violations = levels.filter_map(|level| level.violation);
        violations
            .chain(level_violations)
            .map(|violation| violation.kind)
            .collect()
    }

    #[test]
    fn every_example_triggers_its_anomaly() {
        let mut undetected = Vec::new();
        for def in HISTORY_ANOMALIES {
            let (history, error) = read_diagram(def.example);
            assert_eq!(error, None, "{}", def.name);
            let kinds = violation_kinds(&history);
            if !kinds.contains(&def.name) {
                undetected.push((def.name, kinds));
            }
        }
        assert!(undetected.is_empty(), "{undetected:#?}");
    }
}
