//! Tests the register fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use rand::RngExt;

use super::reads_and_writes::{expected_value, read_value, written_value};
use super::*;
use crate::history::NEVER;
use crate::linearizability::Model;
use crate::linearizability::search::verify;
use crate::report::AnomalyKind;
use crate::testing::oracle::{HistoryShape, SeededRng, for_each_case, is_linearizable, one_in};

const REGISTER: Register<u8> = Register { initial: 0 };

/// Generates a history in which every value is written at most once. One result may be corrupted.
fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<RegisterOp<u8>>> {
    let mut value = 0;
    let mut last_value = 0;
    let mut ops =
        HistoryShape::generate(random).build_history(random, |random, is_known, has_effect| {
            let op = match random.random_range(0..10) {
                0..4 => return RegisterOp::Read(value),
                4..7 => {
                    last_value += 1;
                    RegisterOp::Write(last_value)
                }
                _ => {
                    last_value += 1;
                    let from = if is_known || one_in(random, 2) {
                        value
                    } else {
                        random.random_range(0..=last_value)
                    };
                    RegisterOp::Cas {
                        from,
                        to: last_value,
                        succeeded: is_known.then_some(true),
                    }
                }
            };
            if has_effect {
                value = REGISTER.step(&value, &op).unwrap_or(value);
            }
            op
        });

    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        match &mut ops[index].op {
            RegisterOp::Read(result) => *result = random.random_range(0..=last_value + 1),
            RegisterOp::Cas { from, .. } => *from = random.random_range(0..=last_value),
            RegisterOp::Write(_) => {}
        }
    }
    ops.sort_by_key(|timed| timed.call);
    ops
}

/// Asserts that a witness contains the write of every value that it reads, and alters no times or
/// results.
fn assert_self_contained(
    ops: &[TimedOp<RegisterOp<u8>>],
    subhistory: &[TimedOp<RegisterOp<u8>>],
    seed: u64,
) {
    let has_write = |ops: &[TimedOp<_>], value| {
        ops.iter()
            .any(|timed| written_value(&timed.op) == Some(value))
    };
    for timed in subhistory {
        let original = ops
            .iter()
            .find(|op| op.call == timed.call)
            .expect("the witness operation is in the history");
        let as_write = written_value(&original.op).map(RegisterOp::Write);
        let is_known = timed.op == original.op || Some(timed.op) == as_write;
        assert!(
            is_known && timed.ret == original.ret,
            "seed {seed}: {timed:?}"
        );

        let dependency = read_value(&timed.op).or_else(|| expected_value(&timed.op));
        let has_dependency =
            dependency.is_none_or(|value| !has_write(ops, value) || has_write(subhistory, value));
        assert!(
            has_dependency,
            "seed {seed}: {timed:?} in {subhistory:#?} of {ops:#?}"
        );
    }
}

#[test]
fn agrees_with_oracle() {
    let counts = std::cell::RefCell::new(std::collections::BTreeMap::new());
    for_each_case(|seed, random| {
        let ops = generate_history(random);
        let expected = is_linearizable(&REGISTER, &ops);
        let result = check(&REGISTER, &ops, true).expect("the values are distinct");
        let kind = match &result {
            FastPathResult::Linearizable(order) => {
                assert!(expected, "seed {seed}: {ops:#?}");
                assert_eq!(
                    verify(&REGISTER, &ops, order),
                    Ok(()),
                    "seed {seed}: {order:?}, {ops:#?}"
                );
                "linearizable"
            }
            FastPathResult::NotLinearizable(witness) => {
                assert!(!expected, "seed {seed}: {witness:?} of {ops:#?}");
                let subhistory = &witness.subhistory;
                assert!(
                    !is_linearizable(&REGISTER, subhistory),
                    "seed {seed}: {witness:#?}, {ops:#?}"
                );
                assert!(subhistory.len() <= ops.len());
                assert_self_contained(&ops, subhistory, seed);
                witness.kind.listed_id()
            }
        };
        *counts.borrow_mut().entry(kind).or_insert(0) += 1;
    });

    // All six outcomes occurred: linearizable, and five kinds of anomaly.
    assert_eq!(counts.borrow().len(), 6, "{:?}", counts.borrow());
}

#[test]
fn duplicate_writes_fall_back_to_search() {
    let write = |call, ret| TimedOp {
        call,
        ret,
        op: RegisterOp::Write(1),
    };
    assert_eq!(check(&REGISTER, &[write(0, 1), write(2, 3)], false), None);

    let initial = TimedOp {
        call: 0,
        ret: 1,
        op: RegisterOp::Write(0),
    };
    assert_eq!(check(&REGISTER, &[initial], false), None);
}

#[test]
fn failed_cas_writes_nothing() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let failed = RegisterOp::Cas {
        from: 0,
        to: 1,
        succeeded: Some(false),
    };
    let ops = [
        timed(0, NEVER, failed),
        timed(1, 2, RegisterOp::Read(1)),
        timed(3, 4, RegisterOp::Write(2)),
    ];
    assert!(!is_linearizable(&REGISTER, &ops));
    let Some(FastPathResult::NotLinearizable(witness)) = check(&REGISTER, &ops, false) else {
        panic!("1 was never written");
    };
    assert_eq!(witness.kind, AnomalyKind::ThinAirRead);
    assert_eq!(witness.ops, [1]);

    // A compare-and-set that definitely failed forces a fallback to the search.
    let ops = [timed(0, 2, failed), timed(3, 4, RegisterOp::Write(1))];
    assert_eq!(check(&REGISTER, &ops, false), None);
}
