//! Tests the set element fast path against a brute-force linearizability check, and verifies its
//! witnesses.

use rand::RngExt;

use super::*;
use crate::history::NEVER;
use crate::linearizability::Model;
use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
use crate::models::set::spec::SetElement;
use crate::report::AnomalyKind;
use crate::testing::oracle::{HistoryShape, SeededRng, is_linearizable, one_in};

/// Generates a history that usually has at most one add. Results may be missing, and one may be
/// corrupted.
fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<SetOp>> {
    let (mut is_present, mut is_added) = (false, false);
    let has_results = !one_in(random, 3);
    let mut ops =
        HistoryShape::generate(random).build_history(random, |random, is_known, has_effect| {
            let answer = |answer: bool| (is_known && has_results).then_some(answer);
            let op = match random.random_range(0..6) {
                0..2 if !is_added || one_in(random, 20) => SetOp::Add {
                    was_new: answer(!is_present),
                },
                0..3 => SetOp::Remove {
                    was_present: answer(is_present),
                },
                _ => SetOp::Contains(is_present),
            };
            is_added |= matches!(op, SetOp::Add { .. });
            if has_effect {
                is_present = SetElement.step(&is_present, &op).unwrap_or(is_present);
            }
            op
        });
    if one_in(random, 2) {
        let at = random.random_range(0..ops.len());
        match &mut ops[at].op {
            SetOp::Add { was_new: answer }
            | SetOp::Remove {
                was_present: answer,
            } => {
                *answer = answer.map(|answer| !answer);
            }
            SetOp::Contains(found) => *found = !*found,
        }
    }
    ops
}

#[test]
fn agrees_with_oracle() {
    let counts = compare_with_oracle(&SetElement, generate_history, check);
    assert_outcomes(
        &counts,
        &[
            "left to the search",
            "linearizable",
            "thin-air-read",
            "future-read",
            "taken-early",
            "taken-twice",
            "seen-after-removal",
            "missed-value",
        ],
    );
    assert!(
        counts["left to the search"] * 5 < counts["linearizable"],
        "{counts:?}"
    );
}

fn timed(call: u32, ret: u32, op: SetOp) -> TimedOp<SetOp> {
    TimedOp { call, ret, op }
}

#[test]
fn detects_read_that_misses_present_element() {
    let add = SetOp::Add {
        was_new: Some(true),
    };
    let mut ops = vec![
        timed(0, 1, add),
        timed(2, 3, SetOp::Contains(true)),
        timed(4, 5, SetOp::Contains(false)),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("the last read missed the element");
    };
    assert_eq!(
        (witness.kind, &witness.ops[..]),
        (AnomalyKind::MissedValue, &[2, 0][..])
    );
    // An indeterminate removal explains the missing element.
    ops.insert(2, timed(3, NEVER, SetOp::Remove { was_present: None }));
    assert_eq!(
        check(&ops, true),
        Some(FastPathResult::Linearizable(vec![0, 1, 2, 3]))
    );
}

#[test]
fn witness_includes_last_read_after_removal() {
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let remove = |was_there| SetOp::Remove {
        was_present: was_there,
    };
    let add = SetOp::Add {
        was_new: Some(true),
    };
    let ops = [
        timed(0, NEVER, remove(None)),
        timed(1, 9, remove(Some(true))),
        timed(2, 3, add),
        timed(4, 6, remove(Some(false))),
        timed(7, 11, remove(Some(false))),
        timed(8, 13, SetOp::Contains(true)),
        timed(10, 12, remove(Some(false))),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("the element was found after it was reported absent");
    };
    assert!(
        !is_linearizable(&SetElement, &witness.subhistory),
        "{witness:?}"
    );
}

#[test]
fn indeterminate_op_with_result_falls_back_to_search() {
    let ops = [true, false].map(|result| {
        [
            SetOp::Add {
                was_new: Some(result),
            },
            SetOp::Remove {
                was_present: Some(result),
            },
        ]
    });
    for op in ops.concat() {
        let timed = TimedOp {
            call: 0,
            ret: NEVER,
            op,
        };
        assert_eq!(check(&[timed], false), None, "{op:?}");
    }
}
