//! Tests the stack fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use ContainerOp::{Put, Take, TakeUnknown};

use super::*;
use crate::history::NEVER;
use crate::linearizability::fast_path::differential::{
    assert_outcomes, assert_witness_is_subhistory, compare_with_oracle, generate_container_history,
};
use crate::models::container::spec::{Container, Discipline};
use crate::report::AnomalyKind;
use crate::testing::oracle::SeededRng;

const DISCIPLINE: Discipline = Discipline::Lifo;

fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<ContainerOp<u8>>> {
    generate_container_history(random, DISCIPLINE)
}

#[test]
fn agrees_with_oracle() {
    let mut counts = compare_with_oracle(
        &Container::new(DISCIPLINE),
        generate_history,
        |ops, with_order| assert_witness_is_subhistory(ops, check(ops, with_order)),
    );
    // Indeterminate pops can force a fallback to the search, but this must be rare.
    let fallbacks = counts.remove("left to the search").unwrap_or(0);
    assert!(
        fallbacks * 100 < counts["linearizable"],
        "{fallbacks} of {counts:?}"
    );
    assert_outcomes(
        &counts,
        &[
            "linearizable",
            "never-put",
            "taken-twice",
            "taken-early",
            "out-of-order",
            "lost-value",
            "missed-value",
        ],
    );
}

fn timed(call: u32, ret: u32, op: ContainerOp<u8>) -> TimedOp<ContainerOp<u8>> {
    TimedOp { call, ret, op }
}

#[test]
fn detects_fifo_pop_order() {
    let ops = [
        timed(0, 1, Put(1)),
        timed(2, 3, Put(2)),
        timed(4, 5, Take(1)),
        timed(6, 7, Take(2)),
        timed(8, 9, Put(3)),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("1 was popped while 2 was above it");
    };
    assert_eq!(
        (witness.kind, &witness.ops[..]),
        (AnomalyKind::OutOfOrder, &[0, 2, 1, 3][..])
    );
}

#[test]
fn indeterminate_pop_can_explain_lost_value() {
    let mut ops = vec![
        timed(0, 1, Put(1)),
        timed(2, 3, Put(2)),
        timed(6, 7, Take(1)),
    ];
    assert!(matches!(
        check(&ops, false),
        Some(FastPathResult::NotLinearizable(_))
    ));
    // This pop is invoked too late to have removed 2.
    ops.push(timed(8, NEVER, TakeUnknown));
    assert!(matches!(
        check(&ops, false),
        Some(FastPathResult::NotLinearizable(_))
    ));
    ops[3] = ops[2];
    ops[2] = timed(4, NEVER, TakeUnknown);
    let order = vec![0, 1, 2, 3];
    assert_eq!(check(&ops, true), Some(FastPathResult::Linearizable(order)));
}

#[test]
fn deep_stack_does_not_overflow_call_stack() {
    let count = 20_000;
    let put = |n: u32| TimedOp {
        call: 2 * n,
        ret: 2 * n + 1,
        op: Put(n),
    };
    let take = |n: u32| {
        let call = 2 * (count + n);
        TimedOp {
            call,
            ret: call + 1,
            op: Take(n),
        }
    };
    let take_reversed = |n: u32| TimedOp {
        op: Take(count - 1 - n),
        ..take(n)
    };
    let good: Vec<_> = (0..count)
        .map(put)
        .chain((0..count).map(take_reversed))
        .collect();
    let order: Vec<u32> = (0..2 * count).collect();
    assert_eq!(
        check(&good, true),
        Some(FastPathResult::Linearizable(order))
    );
    let bad: Vec<_> = (0..count).map(put).chain((0..count).map(take)).collect();
    let Some(FastPathResult::NotLinearizable(witness)) = check(&bad, true) else {
        panic!("the values were popped in FIFO order");
    };
    assert_eq!(witness.subhistory.len(), 4);
}
