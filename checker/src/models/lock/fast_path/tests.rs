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
    let mut held = lock.initial();
    let mut ops: Vec<TimedOp<Op>> = Vec::new();
    let (has_tokens, mut last_token) = (one_in(random, 2), 0);
    for (call, ret, has_effect) in HistoryShape::generate(random).iter_linearized() {
        let timed = |op| TimedOp { call, ret, op };
        let is_busy = |by: u8, ops: &[TimedOp<Op>]| {
            let others = ops.iter().filter(|other| process_id(&other.op) == by);
            others
                .into_iter()
                .any(|other| !other.precedes(&timed(other.op)) && other.call < ret)
        };
        let is_full = held.holders.len() >= lock.permits as usize;
        let acquires = one_in(random, if is_full { 12 } else { 3 });
        let idle = held.holders.iter().copied().find(|by| !is_busy(*by, &ops));
        // If no holder is idle, occasionally let a busy holder release.
        let busy = held
            .holders
            .first()
            .copied()
            .filter(|_| is_full && one_in(random, 20));
        let holder = idle.or(busy);
        if is_full && holder.is_none() && !one_in(random, 12) {
            continue;
        }
        let token = has_tokens && ret != NEVER && !one_in(random, 8);
        let op = match holder.filter(|_| !acquires) {
            Some(by) => LockOp::Release { process: by },
            None => {
                last_token += 1;
                let by = (0..20).find(|by| !is_busy(*by, &ops)).unwrap_or(20);
                let token = token.then_some(last_token);
                LockOp::Acquire { process: by, token }
            }
        };
        if has_effect {
            held = lock.step(&held, &op).unwrap_or(held);
        }
        ops.push(timed(op));
    }
    if one_in(random, 3) && !ops.is_empty() {
        let at = random.random_range(0..ops.len());
        ops[at].op = match ops[at].op {
            LockOp::Acquire { process: by, token } if token.is_none() => {
                LockOp::Release { process: by }
            }
            LockOp::Acquire { process: by, .. } => LockOp::Acquire {
                process: by,
                token: Some(random.random_range(0..=last_token + 1)),
            },
            LockOp::Release { process: by } => LockOp::Acquire {
                process: by,
                token: None,
            },
        };
    }
    ops
}

fn process_id(op: &Op) -> u8 {
    match *op {
        LockOp::Acquire { process: by, .. } | LockOp::Release { process: by } => by,
    }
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
    let acquire = |by, token| LockOp::Acquire { process: by, token };
    let mut ops = [
        timed(0, 1, acquire(1, Some(7))),
        timed(2, 4, LockOp::Release { process: 1 }),
        timed(3, 5, acquire(2, Some(6))),
    ];
    let kind = |ops: &[TimedOp<Op>]| match check(&Lock::mutex(), ops, false) {
        Some(FastPathResult::NotLinearizable(witness)) => Some((witness.kind, witness.ops)),
        _ => None,
    };
    assert_eq!(
        kind(&ops),
        Some((AnomalyKind::NonMonotonicToken, vec![0, 1, 2]))
    );
    ops[2].op = acquire(2, Some(8));
    assert_eq!(kind(&ops), None);
    // The second acquisition completed before the first release was invoked.
    (ops[1].call, ops[2].call, ops[2].ret) = (6, 3, 5);
    ops[1].ret = 7;
    ops.swap(1, 2);
    assert_eq!(
        kind(&ops),
        Some((AnomalyKind::TooManyHolders, vec![0, 1, 2]))
    );
}
