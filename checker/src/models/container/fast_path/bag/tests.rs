//! Differential tests of the bag fast path against the brute-force oracle.

use super::*;
use crate::linearizability::fast_path::differential::{
    assert_outcomes, assert_witness_is_subhistory, compare_with_oracle, generate_container_history,
};
use crate::models::container::spec::{Container, Discipline};
use crate::testing::oracle::SeededRng;

const DISCIPLINE: Discipline = Discipline::Unordered;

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
            "missed-value",
        ],
    );
}
