//! Tests the lock fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use rand::RngExt;

use super::*;
use crate::linearizability::Model;
use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
use crate::report::AnomalyKind;
use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

type Op = LockOp<u8>;

/// Generates a history of acquisitions and releases. Some operations are illegal, and some tokens
/// are corrupted.
fn generate_history(random: &mut SeededRng, lock: Lock<u8>) -> Vec<TimedOp<Op>> {
    const LAST_PROCESS: u8 = 20;
    let mut state = lock.initial();
    let mut ops: Vec<TimedOp<Op>> = Vec::new();
    let has_tokens = one_in(random, 2);
    let mut last_token = 0;
    for (call, ret, has_effect) in HistoryShape::generate(random).iter_linearized() {
        let is_idle = |process: &u8| !is_busy(&ops, *process, call, ret);
        let is_full = state.holders.len() >= lock.permits as usize;
        let acquires = one_in(random, if is_full { 12 } else { 3 });

        // If no holder is idle, occasionally let a busy holder release.
        let mut holder = state.holders.iter().copied().find(is_idle);
        let allows_busy_holder = is_full && one_in(random, 20);
        if holder.is_none() && allows_busy_holder {
            holder = state.holders.first().copied();
        }
        if is_full && holder.is_none() && !one_in(random, 12) {
            continue;
        }

        let has_token = has_tokens && ret != NEVER && !one_in(random, 8);
        let op = match holder {
            Some(process) if !acquires => LockOp::Release { process },
            _ => {
                last_token += 1;
                LockOp::Acquire {
                    process: (0..LAST_PROCESS).find(is_idle).unwrap_or(LAST_PROCESS),
                    token: has_token.then_some(last_token),
                }
            }
        };
        if has_effect {
            state = lock.step(&state, &op).unwrap_or(state);
        }
        ops.push(TimedOp { call, ret, op });
    }

    if one_in(random, 3) && !ops.is_empty() {
        let index = random.random_range(0..ops.len());
        ops[index].op = corrupt(random, ops[index].op, last_token);
    }
    ops
}

/// Gives `op` a random token if it has one. Otherwise turns it into the opposite operation.
fn corrupt(random: &mut SeededRng, op: Op, last_token: u64) -> Op {
    let process = op.process();
    match op {
        LockOp::Acquire { token: None, .. } => LockOp::Release { process },
        LockOp::Acquire { .. } => LockOp::Acquire {
            process,
            token: Some(random.random_range(0..=last_token + 1)),
        },
        LockOp::Release { .. } => LockOp::Acquire {
            process,
            token: None,
        },
    }
}

/// Returns whether an operation of `process` overlaps the interval from `call` to `ret`.
fn is_busy(ops: &[TimedOp<Op>], process: u8, call: u32, ret: u32) -> bool {
    ops.iter()
        .any(|other| other.op.process() == process && other.ret >= call && other.call < ret)
}

#[test]
fn agrees_with_oracle() {
    for permits in 1..=3 {
        let lock = Lock::semaphore(permits);
        let check_lock = |ops: &[TimedOp<Op>], with_order| check(&lock, ops, with_order);
        let counts =
            compare_with_oracle(&lock, |random| generate_history(random, lock), check_lock);
        assert_outcomes(
            &counts,
            &[
                "left to the search",
                "linearizable",
                "released-unheld",
                "too-many-holders",
                "token-backwards",
            ],
        );
        assert!(
            counts["left to the search"] < counts["linearizable"],
            "{counts:?}"
        );
    }
}

#[test]
fn detects_decreasing_token_and_overlapping_holders() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let acquire = |process, token| LockOp::Acquire { process, token };
    let mut ops = [
        timed(0, 1, acquire(1, Some(7))),
        timed(2, 4, LockOp::Release { process: 1 }),
        timed(3, 5, acquire(2, Some(6))),
    ];
    let find_witness = |ops: &[TimedOp<Op>]| match check(&Lock::mutex(), ops, false) {
        Some(FastPathResult::NotLinearizable(witness)) => Some(witness),
        _ => None,
    };
    let witness = find_witness(&ops).expect("the token decreases");
    assert_eq!(witness.kind, AnomalyKind::NonMonotonicToken);
    assert_eq!(witness.ops, [0, 1, 2]);

    ops[2].op = acquire(2, Some(8));
    assert_eq!(find_witness(&ops), None);

    // The second acquisition completed before the first release was invoked.
    ops[1].call = 6;
    ops[1].ret = 7;
    ops.swap(1, 2);
    let witness = find_witness(&ops).expect("the holds overlap");
    assert_eq!(witness.kind, AnomalyKind::TooManyHolders);
    assert_eq!(witness.ops, [0, 1, 2]);
}
