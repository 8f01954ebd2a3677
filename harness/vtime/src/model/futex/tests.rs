//! Checks the queues against a flat list, and `FUTEX_WAKE_OP` against the `FUTEX_OP` macro.

use proptest::prelude::*;

use super::*;

const ALL: u32 = u32::MAX;

fn private_key(process: u32, address: u64) -> FutexKey {
    FutexKey::Private { process, address }
}

#[test]
fn wakes_in_fifo_order() {
    let mut futexes = FutexTable::default();
    for thread in [5, 3, 9, 1] {
        futexes.wait(private_key(1, 8), thread, ALL);
    }
    assert_eq!(futexes.wake(private_key(1, 8), 2, ALL), [5, 3]);
    assert_eq!(futexes.wake(private_key(2, 8), 2, ALL), [0_u32; 0]);
    assert_eq!(futexes.wake(private_key(1, 8), ALL, ALL), [9, 1]);
    assert!(futexes.queues.is_empty() && futexes.positions.is_empty());
}

#[test]
fn wakes_only_matching_bitsets() {
    let mut futexes = FutexTable::default();
    for (thread, bits) in [(1, 0b01), (2, 0b10), (3, 0b11)] {
        futexes.wait(private_key(1, 8), thread, bits);
    }
    assert_eq!(futexes.wake(private_key(1, 8), ALL, 0b10), [2, 3]);
    assert_eq!(futexes.wake(private_key(1, 8), ALL, 0b01), [1]);
}

#[test]
fn cancels_requeued_waiter() {
    let mut futexes = FutexTable::default();
    for thread in 0..4 {
        futexes.wait(private_key(1, 8), thread, ALL);
    }
    futexes.wait(private_key(1, 16), 9, ALL);
    let requeued = futexes.requeue(private_key(1, 8), private_key(1, 16), 1, 2);
    assert_eq!(requeued.woken, [0]);
    assert_eq!(requeued.moved, 2);
    assert!(futexes.cancel(1));
    assert!(!futexes.cancel(1));
    assert_eq!(futexes.wake(private_key(1, 16), ALL, ALL), [9, 2]);
    assert_eq!(futexes.wake(private_key(1, 8), ALL, ALL), [3]);
}

#[test]
fn requeue_to_same_futex_keeps_order() {
    let mut futexes = FutexTable::default();
    for thread in 0..3 {
        futexes.wait(private_key(1, 8), thread, ALL);
    }
    let requeued = futexes.requeue(private_key(1, 8), private_key(1, 8), 0, 2);
    assert_eq!(requeued.moved, 2);
    assert_eq!(futexes.wake(private_key(1, 8), ALL, ALL), [0, 1, 2]);
}

#[test]
fn remove_process_drops_only_its_private_waiters() {
    let shared = FutexKey::Shared {
        device: 1,
        inode: 2,
        offset: 3,
    };
    let mut futexes = FutexTable::default();
    for (thread, key) in [
        (1, private_key(1, 0)),
        (2, private_key(1, u64::MAX)),
        (3, private_key(2, 0)),
        (4, shared),
    ] {
        futexes.wait(key, thread, ALL);
    }
    futexes.remove_process(1);
    assert!(!futexes.cancel(1));
    assert!(!futexes.cancel(2));
    assert!(futexes.cancel(3));
    assert!(futexes.cancel(4));
}

#[test]
fn cancel_and_wake_scale_to_many_waiters() {
    let mut futexes = FutexTable::default();
    for thread in 0..100_000 {
        futexes.wait(private_key(1, 8), thread, ALL);
    }
    // Cancel the newest waiters first, which would take minutes with a linear search.
    for thread in (50_000..100_000).rev() {
        assert!(futexes.cancel(thread));
    }
    for thread in 0..50_000 {
        assert_eq!(futexes.wake(private_key(1, 8), 1, ALL), [thread]);
    }
}

/// The `FUTEX_OP` macro from `linux/futex.h`.
fn encode(operation: u32, argument: u32, comparison: u32, comparand: u32) -> u32 {
    (operation & 15) << 28 | (comparison & 15) << 24 | (argument & 0xfff) << 12 | comparand & 0xfff
}

fn wake_op(operation: u32, argument: u32) -> WakeOp {
    WakeOp::decode(encode(operation, argument, 0, 0)).expect("the operation is valid")
}

#[test]
fn wake_op_applies_each_operation() {
    assert_eq!(wake_op(0, 7).apply(100), 7);
    assert_eq!(wake_op(1, 7).apply(100), 107);
    assert_eq!(wake_op(1, 0xfff).apply(100), 99);
    assert_eq!(wake_op(1, 1).apply(u32::MAX), 0);
    assert_eq!(wake_op(2, 0b011).apply(0b110), 0b111);
    assert_eq!(wake_op(3, 0b011).apply(0b110), 0b100);
    assert_eq!(wake_op(4, 0b011).apply(0b110), 0b101);
    assert_eq!(wake_op(0, 0x800).apply(0), 0xffff_f800);
}

#[test]
fn oparg_shift_selects_one_bit() {
    assert_eq!(wake_op(8, 31).apply(0), 1 << 31);
    assert_eq!(wake_op(8 | 2, 4).apply(1), 17);
    assert_eq!(wake_op(8, 33).apply(0), 2);
}

#[test]
fn comparisons_are_signed() {
    let holds = |comparison, compared: i32, old: i32| {
        let encoded = encode(0, 0, comparison, compared.cast_unsigned());
        let operation = WakeOp::decode(encoded).expect("the operation is valid");
        operation.should_wake_second(old.cast_unsigned())
    };
    for old in [-2, -1, 0, 1, i32::MIN, i32::MAX] {
        for compared in [-2048, -1, 0, 1, 2047] {
            let expected = [
                old == compared,
                old != compared,
                old < compared,
                old <= compared,
                old > compared,
                old >= compared,
            ];
            for (comparison, expected) in (0..).zip(expected) {
                let actual = holds(comparison, compared, old);
                assert_eq!(actual, expected, "{old} {comparison} {compared}");
            }
        }
    }
}

#[test]
fn rejects_unknown_operations_and_comparisons() {
    assert!((5..8).all(|operation| WakeOp::decode(encode(operation, 0, 0, 0)).is_none()));
    assert!((13..16).all(|operation| WakeOp::decode(encode(operation, 0, 0, 0)).is_none()));
    assert!((6..16).all(|comparison| WakeOp::decode(encode(0, 0, comparison, 0)).is_none()));
}

/// A waiter in the reference model.
struct ReferenceWaiter {
    key: FutexKey,
    thread: u8,
    bits: u32,
}

/// Reference model: a single list of all waiters, in the order they joined their current queue.
#[derive(Default)]
struct ReferenceModel {
    waiters: Vec<ReferenceWaiter>,
}

impl ReferenceModel {
    fn wait(&mut self, key: FutexKey, thread: u8, bits: u32) {
        self.cancel(thread);
        self.waiters.push(ReferenceWaiter { key, thread, bits });
    }

    /// Removes the first `count` waiters on `key` that match `bits`.
    fn take(&mut self, key: FutexKey, count: u32, bits: u32) -> Vec<ReferenceWaiter> {
        self.waiters
            .extract_if(.., |waiter| waiter.key == key && waiter.bits & bits != 0)
            .take(count as usize)
            .collect()
    }

    fn wake(&mut self, key: FutexKey, count: u32, bits: u32) -> Vec<u8> {
        let waiters = self.take(key, count, bits);
        waiters.iter().map(|waiter| waiter.thread).collect()
    }

    /// Moves up to `count` waiters, and returns their number.
    fn requeue(&mut self, from: FutexKey, to: FutexKey, count: u32) -> usize {
        if from == to {
            let queue = self.waiters.iter().filter(|waiter| waiter.key == from);
            return queue.count().min(count as usize);
        }

        let waiters = self.take(from, count, ALL);
        for waiter in &waiters {
            self.wait(to, waiter.thread, waiter.bits);
        }
        waiters.len()
    }

    fn cancel(&mut self, thread: u8) -> bool {
        let was_waiting = self.waiters.iter().any(|waiter| waiter.thread == thread);
        self.waiters.retain(|waiter| waiter.thread != thread);
        was_waiting
    }

    fn remove_process(&mut self, process: u32) {
        self.waiters.retain(|waiter| match waiter.key {
            FutexKey::Private { process: owner, .. } => owner != process,
            FutexKey::Shared { .. } => true,
        });
    }
}

#[derive(Debug, Clone)]
enum Action {
    Wait(FutexKey, u8, u32),
    Wake(FutexKey, u32, u32),
    Requeue(FutexKey, FutexKey, u32, u32),
    Cancel(u8),
    RemoveProcess(u32),
}

fn arb_actions() -> impl Strategy<Value = Vec<Action>> {
    let key = || (0u32..2, 0u64..3).prop_map(|(process, address)| private_key(process, address));
    let action = prop_oneof![
        6 => (key(), 0u8..30, 1u32..8)
            .prop_map(|(key, thread, bits)| Action::Wait(key, thread, bits)),
        2 => (key(), 0u32..5, 1u32..8)
            .prop_map(|(key, count, bits)| Action::Wake(key, count, bits)),
        2 => (key(), key(), 0u32..3, 0u32..6).prop_map(|(from, to, max_wake, max_requeue)| {
            Action::Requeue(from, to, max_wake, max_requeue)
        }),
        2 => (0u8..30).prop_map(Action::Cancel),
        1 => (0u32..2).prop_map(Action::RemoveProcess),
    ];
    prop::collection::vec(action, 0..80)
}

proptest! {
    #[test]
    fn matches_reference_model(actions in arb_actions()) {
        let mut futexes = FutexTable::default();
        let mut model = ReferenceModel::default();
        for action in actions {
            match action {
                Action::Wait(key, thread, bits) => {
                    futexes.wait(key, thread, bits);
                    model.wait(key, thread, bits);
                }
                Action::Wake(key, count, bits) => {
                    prop_assert_eq!(futexes.wake(key, count, bits), model.wake(key, count, bits));
                }
                Action::Requeue(from, to, max_wake, max_requeue) => {
                    let result = futexes.requeue(from, to, max_wake, max_requeue);
                    prop_assert_eq!(result.woken, model.wake(from, max_wake, ALL));
                    prop_assert_eq!(result.moved as usize, model.requeue(from, to, max_requeue));
                }
                Action::Cancel(thread) => {
                    prop_assert_eq!(futexes.cancel(thread), model.cancel(thread));
                }
                Action::RemoveProcess(process) => {
                    futexes.remove_process(process);
                    model.remove_process(process);
                }
            }
            prop_assert_eq!(futexes.positions.len(), model.waiters.len());
        }
    }
}
