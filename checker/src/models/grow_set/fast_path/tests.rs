//! Tests the grow-only set fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use rand::RngExt;

use super::*;
use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
use crate::linearizability::search::verify;
use crate::models::grow_set::spec::GrowOnlySet;
use crate::testing::oracle::{HistoryShape, SeededRng, for_each_case, is_linearizable, one_in};

/// Generates a history in which every value is added at most once. One read may be corrupted.
fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<GrowOnlySetOp<u8>>> {
    let mut set = Vec::new();
    let mut added = 0;
    let mut ops = HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
        if one_in(random, 2) {
            return GrowOnlySetOp::Read(set.clone().into());
        }
        added += 1;
        if has_effect {
            set.push(added);
        }
        GrowOnlySetOp::Add(added)
    });

    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        if let GrowOnlySetOp::Read(values) = &mut ops[index].op {
            *values = (1..=added + 1).filter(|_| one_in(random, 2)).collect();
        }
    }
    ops.sort_by_key(|timed| timed.call);
    ops
}

#[test]
fn agrees_with_oracle() {
    let set = GrowOnlySet::default();
    let counts = std::cell::RefCell::new(std::collections::BTreeMap::new());
    for_each_case(|seed, random| {
        let ops = generate_history(random);
        let expected = is_linearizable(&set, &ops);
        let kind = match check(&ops, true).expect("the values are distinct") {
            FastPathResult::Linearizable(order) => {
                assert!(expected, "seed {seed}: {ops:#?}");
                let verified = verify(&set, &ops, &order);
                assert_eq!(verified, Ok(()), "seed {seed}: {order:?} {ops:#?}");
                "linearizable"
            }
            FastPathResult::NotLinearizable(witness) => {
                assert!(!expected, "seed {seed}: {witness:?} of {ops:#?}");
                let subhistory = &witness.subhistory;
                assert!(
                    !is_linearizable(&set, subhistory),
                    "seed {seed}: {witness:#?}, {ops:#?}"
                );
                assert!(subhistory.len() <= 5, "{subhistory:?}");
                witness.kind.listed_id()
            }
        };
        *counts.borrow_mut().entry(kind).or_insert(0u64) += 1;
    });

    // All five outcomes occurred: linearizable, and four kinds of anomaly.
    assert_eq!(counts.borrow().len(), 5, "{:?}", counts.borrow());
}

/// Generates a history in which a few values are added repeatedly. One read may be corrupted.
fn generate_history_with_duplicates(random: &mut SeededRng) -> Vec<TimedOp<GrowOnlySetOp<u8>>> {
    let mut set: Vec<u8> = Vec::new();
    let mut ops = HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
        if one_in(random, 2) {
            return GrowOnlySetOp::Read(set.clone().into());
        }
        let value = random.random_range(1..4);
        if has_effect && !set.contains(&value) {
            set.push(value);
            set.sort_unstable();
        }
        GrowOnlySetOp::Add(value)
    });

    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        if let GrowOnlySetOp::Read(values) = &mut ops[index].op {
            *values = (1..5).filter(|_| one_in(random, 2)).collect();
        }
    }
    ops
}

#[test]
fn agrees_with_oracle_on_duplicate_adds() {
    let set = GrowOnlySet::default();
    let counts = compare_with_oracle(&set, generate_history_with_duplicates, check);
    let expected = [
        "linearizable",
        "thin-air-read",
        "future-read",
        "stale-read",
        "long-fork",
    ];
    assert_outcomes(&counts, &expected);
}

#[test]
fn witness_includes_read_between_two_adds() {
    use GrowOnlySetOp::{Add, Read};
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let ops = [
        timed(1, 6, Read([].into())),
        timed(2, 3, Add(1)),
        timed(4, 8, Read([3].into())),
        timed(7, 10, Add(3)),
        timed(9, 11, Read([1, 3].into())),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("1 was added before 3, but a read returned only 3");
    };
    assert_eq!(witness.subhistory, ops[1..4]);

    // An indeterminate read has no result, so it cannot cause a violation.
    let mut ops = ops.to_vec();
    ops[2].ret = NEVER;
    assert!(matches!(
        check(&ops, false),
        Some(FastPathResult::Linearizable(_))
    ));
}
