//! Tests for violations of queues, stacks, sets, counters, locks, versioned registers and logs.

use super::*;

#[test]
fn queue_out_of_order() {
    let diagram = "0: |- enqueue 1 -|  |- enqueue 2 -|  |- dequeue 2 -|  |- dequeue 1 -|";
    insta::assert_snapshot!(explain(ModelKind::FifoQueue, diagram), @r"
    out-of-order: Wrong order: op 2 dequeued 2, but 1 was still ahead of it in the queue.
    - Op 0 enqueued 1 and completed before the enqueue of 2 (op 1) started.
    - Op 3 dequeued 1, but started after op 2 completed.
    ops [0, 1, 2, 3], proof [0, 1, 2, 3]
    ");
}

#[test]
fn queue_lost_value() {
    let diagram = "0: |- enqueue 1 -|  |- enqueue 2 -|  |- dequeue 2 -|";
    insta::assert_snapshot!(explain(ModelKind::FifoQueue, diagram), @r"
    lost-value: Lost value: op 2 dequeued 2, but 1 was ahead of it and was never dequeued.
    - Op 0 enqueued 1 and completed before the enqueue of 2 (op 1) started.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn deque_value_that_was_passed_over_is_not_lost() {
    // Only a long history is checked as a queue.
    let pushes: String = (1..=70)
        .map(|value| format!("|- push_back {value} -| "))
        .collect();
    let diagram = format!("0: {pushes} |- pop_front null = 2 -| |- peek_front null = 1 -|");
    let explanation = explain(ModelKind::Deque, &diagram);
    assert!(explanation.starts_with("out-of-order:"), "{explanation}");
}

#[test]
fn queue_missed_value() {
    insta::assert_snapshot!(explain(ModelKind::FifoQueue, "
        0: |- enqueue 1 -|                        |- dequeue 1 -|
        1:                 |- enqueue 2 -|                         |- dequeue 2 -|
        2:                                  |- dequeue null -|
    "), @r"
    missed-value: Missed value: op 2 found the queue empty, but it held at least one value 
      throughout that operation.
    - The value 2 was present from the completion of op 1 until the start of op 4.
    ops [1, 2, 4], proof [1, 2, 4]
    ");
}

#[test]
fn queue_duplicate_dequeue() {
    let diagram = "0: |- enqueue 1 -|  |- dequeue 1 -|  |- dequeue 1 -|";
    insta::assert_snapshot!(explain(ModelKind::FifoQueue, diagram), @r"
    taken-twice: Duplicate removal: op 1 dequeued 1 and op 2 dequeued 1, but that value was 
      enqueued only once (op 0).
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn queue_repeated_value_dequeued_too_often() {
    insta::assert_snapshot!(explain(ModelKind::Queue, "
        0: |- enqueue 1 -|  |- enqueue 1 -|  |- enqueue 2 -|
        1:    |- dequeue 1 -|  |- dequeue 2 -|  |- dequeue 1 -|  |- dequeue 1 -|
    "), @r"
    taken-twice: Duplicate removal: 1 was added twice but removed 3 times.
    - Op 0 enqueued 1.
    - Op 1 dequeued 1.
    - Op 2 enqueued 1.
    - Op 5 dequeued 1.
    - Op 6 dequeued 1.
    ops [0, 1, 2, 5, 6], proof [0, 1, 2, 5, 6]
    ");

    insta::assert_snapshot!(explain(ModelKind::Queue, "
        0: |- enqueue 1 -|  |- dequeue 1 -|  |- enqueue 1 -|  |- dequeue 1 -|  |- dequeue 1 -|
    "), @r"
    taken-twice: Duplicate removal: from op 2 to op 4, 1 was added once but removed twice.
    - Before op 2, 1 had been removed as many times as it had been added.
    - Op 2 enqueued 1.
    - Op 3 dequeued 1.
    - Op 4 dequeued 1.
    ops [2, 3, 4], proof [2, 3, 4]
    ");

    insta::assert_snapshot!(explain(ModelKind::Queue, "
        0: |- enqueue 1 -|  |- dequeue 1 -|  |- dequeue 1 -|  |- enqueue 1 -|
    "), @r"
    taken-twice: Duplicate removal: by the time op 2 completed, 1 was added once but removed 
      twice.
    - Op 0 enqueued 1.
    - Op 1 dequeued 1.
    - Op 2 dequeued 1.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn search_witness_omits_unrelated_values() {
    insta::assert_snapshot!(explain(ModelKind::FifoQueue, "
        0: |- enqueue 3 -| |- enqueue 3 -| |- dequeue 3 -| |- enqueue 1 -| |- enqueue 2 -|
        1:                   |- dequeue 3 -|                                 |- dequeue 2 -|
    "), @r"
    no-order: Impossible result: op 6 dequeued 2, but it could only have dequeued 1.
    - No valid ordering of these 3 operations is consistent with real time.
    - Initially, the queue was empty.
    ops [6], proof [4, 5, 6]
    ");
}

#[test]
fn queue_unexpected_value() {
    let diagram = "0: |- enqueue 1 -|  |- dequeue 7 -|";
    insta::assert_snapshot!(explain(ModelKind::FifoQueue, diagram), @r"
    never-put: Unexpected value: op 1 dequeued 7, but that value was never enqueued.
    ops [1], proof [1]
    ");
}

#[test]
fn stack_lost_value() {
    let diagram = "0: |- push 1 -|  |- push 2 -|  |- pop 1 -|";
    insta::assert_snapshot!(explain(ModelKind::Stack, diagram), @r"
    lost-value: Lost value: a value was never popped, although a value below it was.
    - Op 0 pushed 1 and completed before op 1 started.
    - Op 1 pushed 2 and completed before op 2 started.
    - Op 2 popped 1.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn set_long_fork() {
    insta::assert_snapshot!(explain(ModelKind::GSet, "
        0: |- add 1 ---------------|
        1: |- add 2 ---------------|
        2:      |- read [1] -|
        3:      |- read [2] -|
    "), @r"
    long-fork: Long fork: op 2 read [1] and op 3 read [2], but one result must be a subset of 
      the other.
    - Only op 2 contains 1, and only op 3 contains 2.
    ops [2, 3], proof [0, 1, 2, 3]
    ");
}

#[test]
fn set_stale_read() {
    let diagram = "0: |- add 1 -|  |- add 2 -|  |- read [2] -|";
    insta::assert_snapshot!(explain(ModelKind::GSet, diagram), @r"
    stale-read: Stale read: op 2 read [2], but the result should contain 1.
    - Op 0 added 1 and completed before op 2 started.
    ops [0, 2], proof [0, 2]
    ");
}

#[test]
fn counter_missed_add() {
    let diagram = "0: |- add 2 -|  |- add 3 -|  |- read 3 -|";
    insta::assert_snapshot!(explain(ModelKind::Counter, diagram), @r"
    missed-add: Missed updates: op 2 read 3, expected at least 5.
    - Before the read started, 2 acknowledged operations had added 5.
    ops [2], proof [0, 1, 2]
    ");
}

#[test]
fn counter_phantom_add() {
    insta::assert_snapshot!(explain(ModelKind::Counter, "
        0: |- add 2 -|  |- read 6 -|
        1:       |- add 3 --...
    "), @r"
    phantom-add: Unexpected total: op 2 read 6, expected at most 5.
    - Before the read completed, adds totaling 5 had started.
    ops [2], proof [0, 1, 2]
    ");
}

#[test]
fn counter_stale_read() {
    insta::assert_snapshot!(explain(ModelKind::Counter, "
        0: |- add 2 -----------------------------------|
        1:             |- read 2 -|  |- read 0 -|
    "), @r"
    stale-read: Stale read: op 2 read 0, expected at least 2.
    - Op 1 read 2 and completed before op 2 started.
    - No operation in this history decreases the counter.
    ops [1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn priority_queue_skips_greatest_value() {
    let diagram = "0: |- insert 9 -|  |- insert 3 -|  |- take 3 -|  |- take 9 -|";
    insta::assert_snapshot!(explain(ModelKind::PriorityQueue, diagram), @r"
    not-greatest: Wrong priority order: op 2 removed 3, but a greater value was present.
    - The value 9 was present from the completion of op 0 until the start of op 3.
    ops [0, 1, 2, 3], proof [0, 1, 2, 3]
    ");
}

#[test]
fn early_pop_among_repeated_values_is_not_blamed_on_the_order() {
    let diagram = "0: |- push 1 -|  |- push 1 -|  |- pop 2 -|  |- push 2 -|";
    insta::assert_snapshot!(explain(ModelKind::Stack, diagram), @r"
    taken-early: Premature removal: op 2 popped 2 before op 3 pushed it.
    - Op 2 completed before op 3 started.
    - No operation pushed that value earlier.
    ops [2, 3], proof [2, 3]
    ");
}

#[test]
fn stack_out_of_order() {
    let diagram = "0: |- push 1 -|  |- push 2 -|  |- pop 1 -|  |- pop 2 -|";
    insta::assert_snapshot!(explain(ModelKind::Stack, diagram), @r"
    out-of-order: Wrong order: values were not popped in last-in, first-out order.
    - Op 0 pushed 1 and completed before op 1 started.
    - Op 1 pushed 2 and completed before op 2 started.
    - Op 2 popped 1 and completed before op 3 started.
    - Op 3 popped 2.
    ops [0, 1, 2, 3], proof [0, 1, 2, 3]
    ");
}

#[test]
fn unordered_queue_missed_value() {
    let diagram = "0: |- enqueue 1 -|  |- dequeue null -|  |- dequeue 1 -|";
    insta::assert_snapshot!(explain(ModelKind::Queue, diagram), @r"
    missed-value: Missed value: op 1 found the unordered queue empty, but it held at least 
      one value throughout that operation.
    - The value 1 was present from the completion of op 0 until the start of op 2.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn mutex_with_two_holders() {
    insta::assert_snapshot!(explain(ModelKind::Mutex, "
        0: |- acquire -|                 |- release -|
        1:                |- acquire -|
    "), @r"
    too-many-holders: Too many lock holders: the mutex had more than 1 holder at the same 
      time.
    - Process 0 acquired the lock (op 0).
    - Process 1 acquired the lock (op 1).
    - Process 0 released the lock (op 2).
    - A process holds the lock from the completion of its acquire until the start of its 
      release.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn mutex_released_by_non_holder() {
    insta::assert_snapshot!(explain(ModelKind::Mutex, "
        0: |- acquire -| |- release -|
        1:                               |- release -|
    "), @r"
    released-unheld: Invalid release: process 1 released the mutex (op 2) without holding it.
    ops [2], proof [2]
    ");
}

#[test]
fn semaphore_released_twice() {
    insta::assert_snapshot!(explain(ModelKind::Semaphore, "
        0: |- acquire -| |- release -| |- release -|
    "), @r"
    released-unheld: Invalid release: process 0 released the semaphore (op 2) without holding 
      it.
    - It had acquired the lock in op 0 and already released it in op 1.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn set_contains_removed_element() {
    insta::assert_snapshot!(explain(ModelKind::Set, "
        0: |- add 5 -|  |- remove 5 -|  |- contains 5 = true -|  |- contains 6 = false -|
    "), @r"
    seen-after-removal: Read after removal (element 5): op 2 found the element after op 1 had 
      removed it.
    - Op 1 completed before op 2 started.
    - No operation added the element again.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn set_read_includes_removed_element() {
    let diagram = "0: |- add 5 -|  |- remove 5 -|  |- read [5] -|";
    insta::assert_snapshot!(explain(ModelKind::Set, diagram), @r"
    seen-after-removal: Read after removal: op 2 read [5], but 5 had already been removed.
    - Op 0 added 5 and completed before op 1 started.
    - Op 1 removed 5 and completed before op 2 started.
    - Op 2 read [5].
    - Only one operation added 5.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn lww_register_stale_read() {
    let diagram = "0: |- write [\"a\",5] -|  |- write [\"b\",3] -|  |- read [\"b\",3] -|";
    insta::assert_snapshot!(explain(ModelKind::LwwRegister, diagram), @r#"
    stale-read: Stale read: op 2 read "b" with timestamp 3, expected timestamp 5 or newer.
    - Op 0 wrote "a" with timestamp 5 and completed before op 2 started.
    ops [0, 2], proof [0, 1, 2]
    "#);
}

#[test]
fn lww_register_read_of_superseded_write() {
    insta::assert_snapshot!(explain(ModelKind::LwwRegister, "
        0: |- write [1,9] -|  |- write [2,5] -|
        1:   |--------------- read [2,5] --------------|
    "), @r"
    stale-read: Stale read: op 1 read 2 with timestamp 5, a version that was already outdated 
      when it was written.
    - Op 0 wrote 1 with timestamp 9 and completed before op 2 started.
    - Op 2 wrote 2 with timestamp 5, so that write should have been ignored.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn mv_register_lost_sibling() {
    let diagram = "0: |- write [1,[1,0]] -|  |- write [2,[0,1]] -|  |- read [[2,[0,1]]] -|";
    insta::assert_snapshot!(explain(ModelKind::MvRegister, diagram), @r"
    stale-read: Stale read: op 2 read 2 with clock [0, 1], expected 1 with clock [1, 0] or a 
      version that supersedes it.
    - Op 0 wrote 1 with clock [1, 0] and completed before op 2 started.
    ops [0, 2], proof [0, 1, 2]
    ");
}

#[test]
fn log_with_one_based_offsets() {
    let diagram = "0: |- append 5 = 1 -|  |- append 6 = 2 -|";
    insta::assert_snapshot!(explain(ModelKind::Log, diagram), @r"
    too-far: Offset out of range: op 1 appended 6 at offset 2, but too few values were 
      appended to reach that offset.
    - Offsets start at 0, but the lowest offset in this history is 1. Check whether it was 
      recorded with 1-based offsets.
    ops [1], proof [0, 1]
    ");
}

#[test]
fn log_long_fork() {
    insta::assert_snapshot!(explain(ModelKind::Log, "
        0: |- append 1 = null -|  |- read [1,2] -|
        1: |- append 2 = null -|  |- read [2,1] -|
    "), @r"
    long-fork: Long fork: op 2 read [1, 2] and op 3 read [2, 1], but one result must be a 
      prefix of the other.
    ops [2, 3], proof [0, 1, 2, 3]
    ");
}

#[test]
fn report_lists_all_affected_values() {
    let enqueues: String = (0..20)
        .map(|value| format!("|- enqueue {value} -|  "))
        .collect();
    let diagram = format!("0: {enqueues}|- drain = [1,2,4,5,7,8,10,11,13,14,16,17,19,4,5] -|");
    insta::assert_snapshot!(explain(ModelKind::Queue, &diagram), @r"
    taken-twice: Duplicate removal: op 20 dequeued 4 twice, but that value was enqueued only 
      once (op 4).
    - In total, 7 values were never removed: 0, 3, 6, 9, 12, 15 and 18.
    - In total, 2 values were removed more times than they were added: 4 and 5.
    ops [4, 20], proof [4, 20]
    ");

    let diagram = "0: |- add 1 -|  |- add 2 -|  |- add 3 -|  |- read [3] -|";
    insta::assert_snapshot!(explain(ModelKind::GSet, diagram), @r"
    stale-read: Stale read: op 3 read [3], but the result should contain 1.
    - Op 0 added 1 and completed before op 3 started.
    - In total, 2 values are missing from the read: 1 and 2.
    ops [0, 3], proof [0, 3]
    ");

    let diagram = "0: |- append 1 -|  |- append 2 -|  |- append 3 -|  |- read [3] -|";
    insta::assert_snapshot!(explain(ModelKind::Log, diagram), @r"
    missed-value: Missed value: op 3 read [3], but a value that was appended earlier is 
      missing.
    - Op 0 appended 1.
    - In total, 2 values are missing from the read: 1 and 2.
    ops [0, 3], proof [0, 3]
    ");
}

#[test]
fn reentrant_acquire_suggests_reentrant_mutex() {
    let diagram = "0: |- acquire -|  |- acquire -|  |- release -|  |- release -|";
    insta::assert_snapshot!(explain(ModelKind::Mutex, diagram), @r"
    too-many-holders: Too many lock holders: process 0 acquired the mutex while already 
      holding it.
    - Process 0 acquired the lock (op 0).
    - Process 0 acquired the lock (op 1).
    - Process 0 released the lock (op 2).
    - Process 0 released the lock (op 3).
    - If the lock is reentrant, use the reentrant-mutex model.
    ops [0, 1, 2, 3], proof [0, 1, 2, 3]
    ");
}
