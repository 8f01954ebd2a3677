//! Differential testing: compares fast paths with the brute-force oracle, and verifies their
//! linearizations and witnesses.

use std::collections::BTreeMap;
use std::fmt::Debug;

use rand::RngExt;

use super::{FastPathResult, Witness};
use crate::budget::Budget;
use crate::history::TimedOp;
use crate::linearizability::model::Model;
use crate::linearizability::search::guided::{Guide, find_linearization};
use crate::linearizability::search::{SearchResult, search, verify};
use crate::models::{Container, ContainerOp, Discipline};
use crate::testing::oracle::{
    HistoryShape, SeededRng, choose, for_each_case, for_every_nth_case, is_linearizable, one_in,
};

/// The number of histories per outcome, such as `linearizable` or the name of an anomaly.
pub(crate) type OutcomeCounts = BTreeMap<&'static str, u64>;

/// Asserts that a fast path agrees with the oracle on random histories, and returns how often each
/// outcome occurred.
pub(crate) fn compare_with_oracle<M: Model>(
    model: &M,
    generate_history: impl Fn(&mut SeededRng) -> Vec<TimedOp<M::Op>>,
    fast_path: impl Fn(&[TimedOp<M::Op>], bool) -> Option<FastPathResult<M::Op>>,
) -> OutcomeCounts
where
    M::Op: Debug,
{
    compare_sample_with_oracle(1, model, generate_history, fast_path)
}

/// Like [`compare_with_oracle`], for one of every `step` cases.
pub(crate) fn compare_sample_with_oracle<M: Model<Op: Debug>>(
    step: usize,
    model: &M,
    generate_history: impl Fn(&mut SeededRng) -> Vec<TimedOp<M::Op>>,
    fast_path: impl Fn(&[TimedOp<M::Op>], bool) -> Option<FastPathResult<M::Op>>,
) -> OutcomeCounts {
    let mut counts = OutcomeCounts::new();
    for_every_nth_case(step, |seed, random| {
        let mut ops = generate_history(random);
        ops.sort_by_key(|timed| timed.call);
        let outcome = check_case(model, &ops, &fast_path, seed);
        *counts.entry(outcome).or_insert(0) += 1;
    });
    counts
}

fn check_case<M: Model>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    fast_path: impl Fn(&[TimedOp<M::Op>], bool) -> Option<FastPathResult<M::Op>>,
    seed: u64,
) -> &'static str
where
    M::Op: Debug,
{
    let expected = is_linearizable(model, ops);
    let without_order = fast_path(ops, false);
    match fast_path(ops, true) {
        None => {
            assert_eq!(without_order, None);
            "left to the search"
        }
        Some(FastPathResult::Linearizable(order)) => {
            assert!(expected, "seed {seed}: {ops:#?}");
            let verified = verify(model, ops, &order);
            assert_eq!(verified, Ok(()), "seed {seed}: {order:?} {ops:#?}");
            assert_eq!(
                without_order,
                Some(FastPathResult::Linearizable(Vec::new()))
            );
            "linearizable"
        }
        Some(FastPathResult::NotLinearizable(witness)) => {
            assert!(!expected, "seed {seed}: {witness:?} of {ops:#?}");
            let subhistory = &witness.subhistory;
            assert!(
                subhistory.is_sorted_by_key(|timed| timed.call)
                    && !is_linearizable(model, subhistory),
                "seed {seed}: {witness:#?}, {ops:#?}"
            );
            assert!(witness.ops.iter().all(|op| (*op as usize) < ops.len()));
            assert!(subhistory.len() <= ops.len());
            let outcome = witness.kind.listed_id();
            assert_eq!(
                without_order,
                Some(FastPathResult::NotLinearizable(witness)),
                "seed {seed}"
            );
            outcome
        }
    }
}

/// Asserts that a specialized search agrees with the oracle on random histories, and that it blames
/// the same operation as the general search.
pub(crate) fn compare_search_with_oracle<M: Model>(
    model: &M,
    generate_history: impl Fn(&mut SeededRng) -> Vec<TimedOp<M::Op>>,
    specialized_search: impl Fn(&[TimedOp<M::Op>]) -> SearchResult,
) where
    M::Op: Debug,
{
    let mut valid_count = 0;
    let mut invalid_count = 0;
    for_each_case(|seed, random| {
        let ops = generate_history(random);
        let result = specialized_search(&ops);
        if let SearchResult::Linearizable(order) = result {
            assert_eq!(verify(model, &ops, &order), Ok(()), "seed {seed}: {ops:#?}");
            valid_count += 1;
        } else {
            assert!(!is_linearizable(model, &ops), "seed {seed}: {ops:#?}");
            let expected = search(model, &ops, &Budget::DEFAULT, false);
            assert_eq!(result, expected, "seed {seed}: {ops:#?}");
            invalid_count += 1;
        }
    });
    assert!(valid_count > 0 && invalid_count > 0);
}

/// Combines the `violation` that a precheck has found with a guided search, like a fast path.
pub(crate) fn check_with_guide<O>(
    guide: &impl Guide,
    violation: Option<Witness<O>>,
    ops: &[TimedOp<O>],
    with_order: bool,
) -> Option<FastPathResult<O>> {
    match find_linearization(guide, ops, &Budget::DEFAULT) {
        Some(order) => {
            assert!(violation.is_none());
            Some(FastPathResult::Linearizable(if with_order {
                order
            } else {
                Vec::new()
            }))
        }
        None => violation.map(FastPathResult::NotLinearizable),
    }
}

/// Asserts that exactly the `expected` outcomes occurred.
pub(crate) fn assert_outcomes(counts: &OutcomeCounts, expected: &[&str]) {
    let mut expected = expected.to_vec();
    expected.sort_unstable();
    let actual: Vec<&str> = counts.keys().copied().collect();
    assert_eq!(actual, expected, "{counts:?}");
}

/// Generates a container history that puts distinct values in random order and takes them. In about
/// half of the histories, a result is corrupted.
pub(crate) fn generate_container_history(
    random: &mut SeededRng,
    discipline: Discipline,
) -> Vec<TimedOp<ContainerOp<u8>>> {
    let container = Container::new(discipline);
    let mut unused: Vec<u8> = (1..=9).collect();
    let mut contents = container.initial();
    let has_indeterminate_takes = one_in(random, 2);
    let put_odds = random.random_range(2..=3);
    let shape = HistoryShape::generate(random).with_many_indeterminate(random);

    let mut ops = shape.build_history(random, |random, completes, has_effect| {
        let may_take = completes || has_indeterminate_takes;
        if one_in(random, put_odds) || !may_take {
            let value = unused.swap_remove(random.random_range(0..unused.len()));
            if has_effect {
                contents = container
                    .step(&contents, &ContainerOp::Put(value))
                    .remove(0);
            }
            return ContainerOp::Put(value);
        }

        let mut next = container.step(&contents, &ContainerOp::TakeUnknown);
        let remaining = next.swap_remove(random.random_range(0..next.len()));
        let taken = contents
            .iter()
            .find(|value| !remaining.contains(value))
            .copied();
        if has_effect {
            contents = remaining;
        }
        match taken {
            _ if !completes => ContainerOp::TakeUnknown,
            Some(taken) => ContainerOp::Take(taken),
            None => ContainerOp::ObserveEmpty,
        }
    });
    if one_in(random, 2) {
        corrupt_take(random, &mut ops);
    }
    ops
}

/// Swaps the results of two takes, or replaces one result with a random one.
fn corrupt_take(random: &mut SeededRng, ops: &mut [TimedOp<ContainerOp<u8>>]) {
    const NEVER_PUT: u8 = 10;

    let is_take = |op| matches!(op, ContainerOp::Take(_) | ContainerOp::ObserveEmpty);
    let takes: Vec<usize> = (0..ops.len())
        .filter(|&index| !ops[index].is_indeterminate() && is_take(ops[index].op))
        .collect();
    let first = choose(random, &takes);
    let second = choose(random, &takes);
    let Some(&first) = first else { return };
    let Some(&second) = second else { return };

    if first != second && !one_in(random, 3) {
        let first_op = ops[first].op;
        ops[first].op = ops[second].op;
        ops[second].op = first_op;
        return;
    }

    let mut candidates = Vec::new();
    for timed in ops.iter() {
        if let ContainerOp::Put(value) = timed.op {
            candidates.push(value);
        }
    }
    candidates.push(NEVER_PUT);
    ops[first].op = match choose(random, &candidates) {
        Some(value) if !one_in(random, 4) => ContainerOp::Take(*value),
        _ => ContainerOp::ObserveEmpty,
    };
}

/// Asserts that a witness contains only unmodified operations and omits no put of a value that it
/// takes. Returns `result` unchanged.
pub(crate) fn assert_witness_is_subhistory(
    ops: &[TimedOp<ContainerOp<u8>>],
    result: Option<FastPathResult<ContainerOp<u8>>>,
) -> Option<FastPathResult<ContainerOp<u8>>> {
    if let Some(FastPathResult::NotLinearizable(witness)) = &result {
        let has_put = |ops: &[TimedOp<_>], value| {
            let put = ContainerOp::Put(value);
            ops.iter().any(|timed| timed.op == put)
        };
        for timed in &witness.subhistory {
            assert!(ops.contains(timed), "{timed:?} of {ops:#?}");
            if let ContainerOp::Take(value) = timed.op {
                let includes_put = !has_put(ops, value) || has_put(&witness.subhistory, value);
                assert!(includes_put, "{timed:?} in {witness:#?} of {ops:#?}");
            }
        }
    }
    result
}
