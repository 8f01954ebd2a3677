//! Tests the log fast path against a brute-force linearizability check, and verifies its witnesses.

use rand::RngExt;

use super::*;
use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
use crate::models::log::spec::Log;
use crate::report::AnomalyKind;
use crate::testing::oracle::{HistoryShape, SeededRng, is_linearizable, one_in};

type Op = LogOp<u8>;

/// Generates a history in which either most appends return their offset or none do. One result may
/// be corrupted.
fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<Op>> {
    let (mut log, mut appended) = (Vec::new(), 0);
    let has_offsets = one_in(random, 2);
    let shape = HistoryShape::generate(random).with_many_indeterminate(random);
    let mut ops = shape.build_history(random, |random, is_known, has_effect| {
        match random.random_range(0..6) {
            0..3 => {
                appended += 1;
                let returns_offset = is_known && has_offsets && !one_in(random, 4);
                let offset = returns_offset.then_some(log.len() as u32);
                log.extend(has_effect.then_some(appended));
                let value = appended;
                LogOp::Append { value, offset }
            }
            3..5 if !has_offsets || one_in(random, 3) => LogOp::Read(log.clone().into()),
            _ => {
                let offset = random.random_range(0..=log.len());
                let found = log.get(offset).copied();
                let offset = offset as u32;
                LogOp::Poll {
                    offset,
                    value: found,
                }
            }
        }
    });
    if one_in(random, 2) {
        let at = random.random_range(0..ops.len());
        match &mut ops[at].op {
            LogOp::Append { offset, .. } => {
                *offset = offset.map(|_| random.random_range(0..=u32::from(appended)));
            }
            LogOp::Read(found) => {
                let count = random.random_range(0..=3);
                let values = (0..count).map(|_| random.random_range(1..=appended + 1));
                *found = values.collect();
            }
            LogOp::Poll {
                offset,
                value: found,
            } => {
                *offset = random.random_range(0..=u32::from(appended));
                let value = random.random_range(0..=appended + 1);
                *found = (value > 0).then_some(value);
            }
        }
    }
    ops
}

#[test]
fn agrees_with_oracle() {
    let counts = compare_with_oracle(&Log::default(), generate_history, check);
    assert_outcomes(
        &counts,
        &[
            "linearizable",
            "thin-air-read",
            "long-fork",
            "same-place",
            "two-places",
            "too-far",
            "future-read",
            "out-of-order",
            "missed-value",
            "lost-value",
        ],
    );
}

#[test]
fn detects_acknowledged_append_missing_from_read() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let append = |value, offset| LogOp::Append { value, offset };
    let ops = [
        timed(0, 1, append(7, Some(0))),
        timed(2, 3, append(8, Some(1))),
        timed(4, 5, LogOp::Read(Box::new([7]))),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("8 is missing");
    };
    assert_eq!(
        (witness.kind, &witness.ops[..]),
        (AnomalyKind::MissedValue, &[1, 2][..])
    );
    let missing = timed(4, 5, LogOp::Read(Box::new([])));
    assert_eq!(
        witness.subhistory,
        [timed(2, 3, append(8, Some(0))), missing]
    );
}

#[test]
fn witness_for_value_at_two_offsets_is_not_linearizable() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let append = |value, offset| LogOp::Append {
        value,
        offset: Some(offset),
    };
    let poll = LogOp::Poll {
        offset: 0,
        value: Some(8),
    };
    let ops = [
        timed(0, 3, append(7, 0)),
        timed(1, 2, append(8, 1)),
        timed(4, 5, poll),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("8 was observed at offsets 0 and 1");
    };
    assert_eq!(witness.kind, AnomalyKind::ValueAtTwoOffsets);
    assert!(
        !is_linearizable(&Log::default(), &witness.subhistory),
        "{witness:?}"
    );
}
