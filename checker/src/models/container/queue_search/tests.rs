//! Compares the search over takes with the brute-force oracle and the general search.

use rand::RngExt;

use super::*;
use crate::linearizability::fast_path::differential::{
    compare_search_with_oracle, generate_container_history,
};
use crate::models::container::spec::{Container, Discipline};
use crate::testing::oracle::SeededRng;

/// Generates a history with one to four distinct values.
fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<ContainerOp<u8>>> {
    let value_count = random.random_range(1..=4);
    let mut ops = generate_container_history(random, Discipline::Fifo);
    for timed in &mut ops {
        if let ContainerOp::Put(value) | ContainerOp::Take(value) = &mut timed.op {
            *value %= value_count;
        }
    }
    ops.sort_by_key(|timed| timed.call);
    ops
}

#[test]
fn agrees_with_oracle_and_blames_the_same_take_as_the_general_search() {
    let queue = Container::new(Discipline::Fifo);
    compare_search_with_oracle(&queue, generate_history, |ops| {
        search_takes(ops, &Budget::DEFAULT, true).expect("no operation is a peek")
    });
}

#[test]
fn peek_is_left_to_the_general_search() {
    let peek = TimedOp {
        call: 0,
        ret: 1,
        op: ContainerOp::Peek(1),
    };
    assert_eq!(search_takes(&[peek], &Budget::DEFAULT, false), None);
}

#[test]
fn repeated_value_is_decided_within_the_step_limit() {
    let steps = [
        ContainerOp::Put(1),
        ContainerOp::Put(1),
        ContainerOp::Take(1),
    ];
    let ops = Vec::from_iter((0..).zip(steps).map(|(index, op)| TimedOp {
        call: 2 * index,
        ret: 2 * index + 1,
        op,
    }));

    let result = try_search(&ops, &Budget::DEFAULT, true);

    assert_eq!(result, Some(SearchResult::Linearizable(vec![0, 1, 2])));
}
