//! A check that runs out of steps may give up, but must not change its verdict.

use super::store::{small_history, to_history};
use super::textbook::history;
use super::{check, check_with_step_limit};
use crate::level::Level;
use crate::models::ModelKind;
use crate::report::Verdict;
use crate::testing::oracle::for_every_nth_case;

#[test]
fn few_steps_give_the_same_verdict_or_none() {
    let model = ModelKind::ListAppend;
    for_every_nth_case(16, |seed, random| {
        let history = to_history(model, &small_history(false, random));
        for level in [Level::SnapshotIsolation, Level::StrictSerializable] {
            let expected = check(model, level, &history).verdict();
            for steps in [0, 4, 32] {
                let actual = check_with_step_limit(model, level, &history, steps).verdict();
                let agrees = actual == expected || actual == Verdict::Unknown;
                assert!(agrees, "seed {seed}, {level:?}, {steps} steps");
            }
        }
    });
}

#[test]
fn too_many_matchings_leave_a_weak_level_undecided() {
    let appends = Vec::from_iter((0..14).map(|process| format!("{process}: append x 1")));
    // The last read is stale, so the history is not strictly serializable.
    let text = format!(
        "{} | 0: r x [{}] | 1: r x [1]",
        appends.join("; "),
        "1 ".repeat(14)
    );
    let (model, history) = history(&text);

    let report = check_with_step_limit(model, Level::StrongSnapshotIsolation, &history, 10_000);

    assert_eq!(report.verdict(), Verdict::Unknown, "{report}");
    assert!(report.summary().contains("one of 14 appends"), "{report}");
}

#[test]
fn search_pays_for_every_transaction_before_it_starts() {
    let (model, history) = history("0: w x 1; 1: w x 2 | 2: r x 1 | 3: w y 1 | 4: r y nil");
    let verdict =
        |steps| check_with_step_limit(model, Level::Serializable, &history, steps).verdict();

    assert_eq!(verdict(100), Verdict::Unknown);
    assert_eq!(verdict(1000), Verdict::Valid);
}
