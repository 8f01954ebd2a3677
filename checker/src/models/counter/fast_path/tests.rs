//! Tests of the counter fast path, including differential tests against the brute-force oracle.

use rand::RngExt;

use super::check;
use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::counter::spec::{Counter, CounterOp};
use crate::report::AnomalyKind;
use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

fn op(call: u32, ret: u32, op: CounterOp) -> TimedOp<CounterOp> {
    TimedOp { call, ret, op }
}

/// Generates a history with adds in `min..=max` and reads that sometimes return a wrong result.
fn generate_history(random: &mut SeededRng, min: i64, max: i64) -> Vec<TimedOp<CounterOp>> {
    let shape = HistoryShape::generate(random).with_many_indeterminate(random);
    let mut sum = 0;
    let has_errors = one_in(random, 2);
    shape.build_history(random, |random, completes, has_effect| {
        if completes && !one_in(random, 3) {
            let is_wrong = has_errors && one_in(random, 4);
            let error: i64 = random.random_range(-2..=2);
            return CounterOp::Read(if is_wrong { sum + error } else { sum });
        }

        let number = random.random_range(min..=max);
        if has_effect {
            sum += number;
        }
        CounterOp::Add(number)
    })
}

const OUTCOMES: [&str; 4] = ["linearizable", "missed-add", "phantom-add", "stale-read"];

#[test]
fn unit_increments_are_always_decided() {
    let counts = compare_with_oracle(&Counter, |random| generate_history(random, 1, 1), check);
    assert_outcomes(&counts, &OUTCOMES);
}

#[test]
fn grow_only_counters_agree_with_oracle() {
    let counts = compare_with_oracle(&Counter, |random| generate_history(random, 0, 4), check);
    let mut expected = OUTCOMES.to_vec();
    expected.push("left to the search");
    assert_outcomes(&counts, &expected);
}

#[test]
fn counters_with_negative_adds_agree_with_oracle() {
    let counts = compare_with_oracle(&Counter, |random| generate_history(random, -3, 3), check);
    assert!(
        counts["missed-add"] > 100 && counts["phantom-add"] > 100,
        "{counts:?}"
    );
}

#[test]
fn detects_missed_add_between_two_reads() {
    use CounterOp::{Add, Read};
    let ops = [
        op(0, 20, Add(1)),
        op(2, 3, Read(1)),
        op(4, 6, Add(1)),
        op(8, 9, Read(1)),
    ];
    let witness = expect_witness(&ops);
    assert_eq!(witness.kind, AnomalyKind::MissedAdd);
    assert_eq!(witness.ops, [1, 3, 2]);
    assert_eq!(witness.subhistory, ops);
}

fn has_violation(ops: &[TimedOp<CounterOp>]) -> bool {
    matches!(check(ops, false), Some(FastPathResult::NotLinearizable(_)))
}

fn expect_witness(ops: &[TimedOp<CounterOp>]) -> Witness<CounterOp> {
    match check(ops, false) {
        Some(FastPathResult::NotLinearizable(witness)) => witness,
        other => panic!("{other:?}"),
    }
}

#[test]
fn detects_read_outside_bounds() {
    use CounterOp::{Add, Read};
    let adds = [op(0, 1, Add(2)), op(2, 9, Add(4)), op(10, NEVER, Add(8))];
    for (value, kind) in [
        (1, Some(AnomalyKind::MissedAdd)),
        (2, None),
        (6, None),
        (7, Some(AnomalyKind::PhantomAdd)),
    ] {
        let mut ops = adds.to_vec();
        ops.insert(2, op(3, 4, Read(value)));
        assert_eq!(has_violation(&ops), kind.is_some(), "{value}");

        let Some(kind) = kind else { continue };
        let witness = expect_witness(&ops);
        assert_eq!(witness.kind, kind);
        assert_eq!(witness.ops, [2]);
        // The witness has the adds that must have taken effect (too low) or that may have (too
        // high).
        let expected: &[_] = match kind {
            AnomalyKind::MissedAdd => &[ops[0], ops[2]],
            _ => &[ops[0], ops[1], ops[2]],
        };
        assert_eq!(witness.subhistory, expected);
    }
}

#[test]
fn negative_adds_lower_both_bounds() {
    use CounterOp::{Add, Read};
    let ops = |value| {
        [
            op(0, 1, Add(5)),
            op(2, 3, Add(-1)),
            op(4, 9, Add(-2)),
            op(5, 6, Read(value)),
        ]
    };
    assert!(!has_violation(&ops(2)));
    assert!(!has_violation(&ops(4)));

    let too_low = expect_witness(&ops(1));
    assert_eq!(too_low.kind, AnomalyKind::MissedAdd);
    assert_eq!(too_low.subhistory, ops(1));

    let too_high = expect_witness(&ops(5));
    let [increment, decrement, _, read] = ops(5);
    assert_eq!(too_high.kind, AnomalyKind::PhantomAdd);
    assert_eq!(too_high.subhistory, [increment, decrement, read]);
}

#[test]
fn two_read_witness_includes_all_observable_adds() {
    use CounterOp::{Add, Read};
    let ops = [
        op(0, 20, Add(1)),
        op(1, 21, Add(1)),
        op(2, 3, Read(2)),
        op(4, 5, Read(1)),
        op(6, 7, Add(1)),
    ];
    let witness = expect_witness(&ops);
    assert_eq!(witness.kind, AnomalyKind::StaleRead);
    assert_eq!(witness.ops, [2, 3]);
    assert_eq!(witness.subhistory, ops[..4]);

    let ops = [
        op(0, 1, Add(2)),
        op(2, 30, Add(3)),
        op(3, 4, Read(2)),
        op(5, 6, Read(5)),
        op(7, 8, Add(1)),
        op(9, 10, Read(6)),
        op(11, 12, Add(1)),
    ];
    assert!(!has_violation(&ops));

    let repeated_reads = [
        op(0, 30, Add(1)),
        op(1, 2, Add(5)),
        op(3, 4, Read(6)),
        op(5, 6, Read(6)),
        op(7, 8, Add(1)),
    ];
    assert!(!has_violation(&repeated_reads));
}

#[test]
fn read_is_compared_with_greatest_earlier_read() {
    use CounterOp::{Add, Read};
    let mut ops = [
        op(0, 50, Add(4)),
        op(1, 51, Add(1)),
        op(2, 3, Read(0)),
        op(4, 5, Read(4)),
        op(6, 9, Read(4)),
        op(8, 52, Read(5)),
        op(10, 11, Read(1)),
    ];
    let witness = expect_witness(&ops);
    assert_eq!(witness.kind, AnomalyKind::StaleRead);
    assert_eq!(witness.ops, [3, 6]);

    // A read that overlaps the read of 5 may be linearized before it.
    ops[6] = op(7, 11, Read(4));
    ops.swap(5, 6);
    assert!(!has_violation(&ops));
}
