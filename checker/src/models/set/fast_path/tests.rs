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
    let mut is_present = false;
    let mut is_added = false;
    let has_results = !one_in(random, 3);
    let mut ops =
        HistoryShape::generate(random).build_history(random, |random, is_known, has_effect| {
            let has_result = is_known && has_results;
            let op = match random.random_range(0..6) {
                0..2 if !is_added || one_in(random, 20) => SetOp::Add {
                    was_new: has_result.then_some(!is_present),
                },
                0..3 => SetOp::Remove {
                    was_present: has_result.then_some(is_present),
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
        let index = random.random_range(0..ops.len());
        match &mut ops[index].op {
            SetOp::Add { was_new } => *was_new = was_new.map(|result| !result),
            SetOp::Remove { was_present } => *was_present = was_present.map(|result| !result),
            SetOp::Contains(result) => *result = !*result,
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
    assert_eq!(witness.kind, AnomalyKind::MissedValue);
    assert_eq!(witness.ops, [2, 0]);

    // An indeterminate removal explains the missing element.
    ops.insert(2, timed(3, NEVER, SetOp::Remove { was_present: None }));
    assert_eq!(
        check(&ops, true),
        Some(FastPathResult::Linearizable(vec![0, 1, 2, 3]))
    );
}

#[test]
fn witness_includes_last_read_after_removal() {
    let remove = |was_present| SetOp::Remove { was_present };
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
    for result in [Some(true), Some(false)] {
        let add = SetOp::Add { was_new: result };
        let remove = SetOp::Remove {
            was_present: result,
        };
        for op in [add, remove] {
            assert_eq!(check(&[timed(0, NEVER, op)], false), None, "{op:?}");
        }
    }
}
