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
    assert_eq!(witness.kind, AnomalyKind::OutOfOrder);
    assert_eq!(witness.ops, [0, 2, 1, 3]);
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

    // An earlier pop can have removed it.
    ops.pop();
    ops.insert(2, timed(4, NEVER, TakeUnknown));
    let order = vec![0, 1, 2, 3];
    assert_eq!(check(&ops, true), Some(FastPathResult::Linearizable(order)));
}

#[test]
fn deep_stack_does_not_overflow_call_stack() {
    let count = 20_000;
    let pushes = (0..count).map(Put);
    let pops = (0..count).map(Take);

    let lifo = sequential(pushes.clone().chain(pops.clone().rev()));
    let order: Vec<u32> = (0..2 * count).collect();
    assert_eq!(
        check(&lifo, true),
        Some(FastPathResult::Linearizable(order))
    );

    let fifo = sequential(pushes.chain(pops));
    let Some(FastPathResult::NotLinearizable(witness)) = check(&fifo, true) else {
        panic!("the values were popped in FIFO order");
    };
    assert_eq!(witness.subhistory.len(), 4);
}

/// Returns a history in which each operation completes before the next one starts.
fn sequential(ops: impl Iterator<Item = ContainerOp<u32>>) -> Vec<TimedOp<ContainerOp<u32>>> {
    (0..)
        .zip(ops)
        .map(|(index, op)| TimedOp {
            call: 2 * index,
            ret: 2 * index + 1,
            op,
        })
        .collect()
}
