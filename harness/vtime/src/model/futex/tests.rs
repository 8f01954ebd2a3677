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
    (0..4).for_each(|thread| futexes.wait(private_key(1, 8), thread, ALL));
    futexes.wait(private_key(1, 16), 9, ALL);
    let requeued = futexes.requeue(private_key(1, 8), private_key(1, 16), 1, 2);
    assert_eq!((requeued.woken, requeued.moved), (vec![0], 2));
    assert!(futexes.cancel(1));
    assert!(!futexes.cancel(1));
    assert_eq!(futexes.wake(private_key(1, 16), ALL, ALL), [9, 2]);
    assert_eq!(futexes.wake(private_key(1, 8), ALL, ALL), [3]);
}

#[test]
fn requeue_to_same_futex_keeps_order() {
    let mut futexes = FutexTable::default();
    (0..3).for_each(|thread| futexes.wait(private_key(1, 8), thread, ALL));
    assert_eq!(
        futexes
            .requeue(private_key(1, 8), private_key(1, 8), 0, 2)
            .moved,
        2
    );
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
    assert!(!futexes.cancel(1) && !futexes.cancel(2));
    assert!(futexes.cancel(3) && futexes.cancel(4));
}

#[test]
fn cancel_and_wake_scale_to_many_waiters() {
    let mut futexes = FutexTable::default();
    (0..100_000).for_each(|thread| futexes.wait(private_key(1, 8), thread, ALL));
    // Cancel the newest waiters first, which would take minutes with a linear search.
    assert!((50_000..100_000).rev().all(|thread| futexes.cancel(thread)));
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

/// Reference model: a single list of all waiters as `(futex, thread, bitset)`, in the order they
/// joined their current queue.
#[derive(Default)]
struct ReferenceModel(Vec<(FutexKey, u8, u32)>);

impl ReferenceModel {
    fn take(
        &mut self,
        count: u32,
        predicate: impl Fn(&(FutexKey, u8, u32)) -> bool,
    ) -> Vec<(FutexKey, u8, u32)> {
        let mut taken = Vec::new();
        let mut at = 0;
        while at < self.0.len() {
            if taken.len() < count as usize && predicate(&self.0[at]) {
                taken.push(self.0.remove(at));
            } else {
                at += 1;
            }
        }
        taken
    }

    fn wake(&mut self, key: FutexKey, count: u32, bits: u32) -> Vec<u8> {
        let taken = self.take(count, |w| w.0 == key && w.2 & bits != 0);
        taken.into_iter().map(|w| w.1).collect()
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
        6 => (key(), 0u8..30, 1u32..8).prop_map(|(k, t, b)| Action::Wait(k, t, b)),
        2 => (key(), 0u32..5, 1u32..8).prop_map(|(k, n, b)| Action::Wake(k, n, b)),
        2 => (key(), key(), 0u32..3, 0u32..6).prop_map(|(f, t, w, n)| Action::Requeue(f, t, w, n)),
        2 => (0u8..30).prop_map(Action::Cancel),
        1 => (0u32..2).prop_map(Action::RemoveProcess),
    ];
    prop::collection::vec(action, 0..80)
}

proptest! {
    #[test]
    fn matches_reference_model(acts in arb_actions()) {
        let (mut futexes, mut naive) = (FutexTable::default(), ReferenceModel::default());
        for act in acts {
            match act {
                Action::Wait(key, thread, bits) => {
                    naive.0.retain(|w| w.1 != thread);
                    naive.0.push((key, thread, bits));
                    futexes.wait(key, thread, bits);
                }
                Action::Wake(key, count, bits) => {
                    prop_assert_eq!(futexes.wake(key, count, bits), naive.wake(key, count, bits));
                }
                Action::Requeue(from, to, wake, shift) => {
                    let found = futexes.requeue(from, to, wake, shift);
                    prop_assert_eq!(found.woken, naive.wake(from, wake, ALL));
                    if from == to {
                        let there = naive.0.iter().filter(|w| w.0 == from).count();
                        prop_assert_eq!(found.moved as usize, there.min(shift as usize));
                        continue;
                    }
                    let moved = naive.take(shift, |w| w.0 == from);
                    prop_assert_eq!(found.moved as usize, moved.len());
                    naive.0.extend(moved.into_iter().map(|w| (to, w.1, w.2)));
                }
                Action::Cancel(thread) => {
                    let was_there = naive.0.iter().any(|w| w.1 == thread);
                    naive.0.retain(|w| w.1 != thread);
                    prop_assert_eq!(futexes.cancel(thread), was_there);
                }
                Action::RemoveProcess(process) => {
                    naive.0.retain(|w| match w.0 {
                        FutexKey::Private { process: p, .. } => p != process,
                        _ => true,
                    });
                    futexes.remove_process(process);
                }
            }
            prop_assert_eq!(futexes.positions.len(), naive.0.len());
        }
    }
}
