//! Tests the queue fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use super::*;
use crate::linearizability::fast_path::differential::{
    assert_outcomes, assert_witness_is_subhistory, compare_with_oracle, generate_container_history,
};
use crate::linearizability::search::verify;
use crate::models::container::spec::{Container, Discipline};
use crate::testing::oracle::SeededRng;

const DISCIPLINE: Discipline = Discipline::Fifo;

fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<ContainerOp<u8>>> {
    generate_container_history(random, DISCIPLINE)
}

#[test]
fn agrees_with_oracle() {
    let counts = compare_with_oracle(
        &Container::new(DISCIPLINE),
        generate_history,
        |ops, with_order| assert_witness_is_subhistory(ops, check(ops, with_order)),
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

#[test]
fn empty_take_is_linearized_after_queue_is_drained() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let ops = [
        timed(0, 1, ContainerOp::Put(1)),
        timed(2, 20, ContainerOp::ObserveEmpty),
        timed(3, 4, ContainerOp::Put(2)),
        timed(5, 21, ContainerOp::Take(1)),
        timed(6, 22, ContainerOp::Take(2)),
    ];
    let order = vec![0, 2, 3, 4, 1];
    assert_eq!(
        verify(&Container::new(Discipline::Fifo), &ops, &order),
        Ok(())
    );
    assert_eq!(check(&ops, true), Some(FastPathResult::Linearizable(order)));
}
