//! Tests the priority queue fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use super::*;
use crate::linearizability::fast_path::differential::{
    assert_outcomes, assert_witness_is_subhistory, compare_with_oracle, generate_container_history,
};
use crate::models::container::spec::{Container, Discipline};
use crate::report::AnomalyKind;
use crate::testing::oracle::SeededRng;

const DISCIPLINE: Discipline = Discipline::Priority;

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
    // Indeterminate takes can force a fallback to the search, but this must be rare.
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
            "not-greatest",
            "missed-value",
        ],
    );
}

#[test]
fn detects_take_while_greater_value_is_present() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let mut ops = [
        timed(0, 1, ContainerOp::Put(1)),
        timed(2, 3, ContainerOp::Put(2)),
        timed(4, 5, ContainerOp::Take(1)),
        timed(6, 7, ContainerOp::Take(2)),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("1 was taken while 2 was present");
    };
    assert_eq!(witness.kind, AnomalyKind::PriorityViolation);
    assert_eq!(witness.ops, [2, 1, 3, 0]);

    // If the takes overlap, 2 may have been taken first.
    ops[2].ret = 6;
    ops[3].call = 5;
    assert_eq!(
        check(&ops, true),
        Some(FastPathResult::Linearizable(vec![0, 1, 3, 2]))
    );
}
