//! Reports on the consistency levels of recorded histories.

use super::*;
use crate::recorded::{read_json_lines, read_notation};

fn of(picture: &str) -> LevelReport {
    let (history, error) = read_notation(picture);
    assert_eq!(error, None);
    level_report(&history, &Settings::default(), None, &Budget::AMPLE)
        .expect("operations of a register")
}

#[test]
fn a_stale_read_can_be_sequentially_consistent() {
    let level_report = of("
        0: |- write 1 -|
        1:                |- read null -|  |- read 1 -|
    ");
    assert_eq!(level_report.unknown, None);
    let holds = |level| level_report.level(level).expect("a level").holds;
    assert_eq!(holds(Level::Linearizable), Some(false));
    assert_eq!(holds(Level::Regular), Some(false));
    assert_eq!(holds(Level::Sequential), Some(true));
    assert_eq!(holds(Level::Causal), Some(true));
    assert_eq!(level_report.strongest, [Level::Sequential]);
    let staleness = level_report.staleness.expect("reads");
    assert_eq!((staleness.reads, staleness.stale_reads), (2, 1));
}

#[test]
fn a_violated_level_is_explained_by_lines_of_the_history() {
    let lines = r#"
        {"process":7,"type":"invoke","f":"write","key":"x","value":1}
        {"process":7,"type":"ok","f":"write","key":"x","value":1}
        {"process":7,"type":"invoke","f":"write","key":"x","value":2}
        {"process":7,"type":"ok","f":"write","key":"x","value":2}
        {"process":8,"type":"invoke","f":"read","key":"x","value":null}
        {"process":8,"type":"ok","f":"read","key":"x","value":2}
        {"process":8,"type":"invoke","f":"read","key":"x","value":null}
        {"process":8,"type":"ok","f":"read","key":"x","value":1}
    "#;
    let (history, error) = read_json_lines(lines.as_bytes());
    assert_eq!(error, None);
    let level_report = level_report(&history, &Settings::default(), None, &Budget::AMPLE)
        .expect("operations of a register");
    let level = level_report.level(Level::MonotonicReads).expect("a level");
    let violation = level.violation.as_ref().expect("it does not hold");
    let sentences = [
        &violation.steps[..],
        std::slice::from_ref(&violation.summary),
    ]
    .concat();
    insta::assert_snapshot!(sentences.join("\n"), @r#"
    Op 2 wrote 1, and then op 4 wrote 2 in the same session.
    Op 4 wrote 2, and op 6 observed that write.
    Op 6 read 2, and then op 8 read 1 in the same session.
    Op 2 wrote 1, and op 8 observed that write.
    Stale read on key "x": op 8 read 1, although it comes after a newer write (op 4 wrote 2).
    "#);
    assert_eq!(violation.proof, [0, 1, 2, 3]);
}

#[test]
fn eventual_consistency_needs_reads_after_the_last_writes() {
    let level_report = of("
        0: |- write 1 -|  |- write 2 -|                                |- write 3 -|
        1:                               |- read 2 -|  |- read 1 -|
    ");
    let level = level_report.level(Level::Eventual).expect("a level");
    assert_eq!(level.holds, None, "{level:?}");
    let why = "there are not enough reads after the last writes";
    assert_eq!(level.unknown.as_deref(), Some(why));
}

#[test]
fn repeated_writes_leave_the_levels_unknown() {
    let level_report = of("
        0: |- write 1 -|  |- write 1 -|
        1: |- read 1 -|
    ");
    assert_eq!(
        (level_report.levels.len(), level_report.strongest.len()),
        (0, 0)
    );
    let why =
        "reads cannot be matched to writes, because 1 was written more than once (op 2 and op 2)";
    assert_eq!(level_report.unknown.as_deref(), Some(why));
}

#[test]
fn a_failed_compare_and_set_that_found_another_value_leaves_the_levels_unknown() {
    let (history, _) = read_notation("0: |- write 1 -|  |- cas [1,2] -x  |- read 1 -|");
    let unknown = |failed_cas| {
        let settings = Settings {
            failed_cas,
            ..Settings::default()
        };
        let level_report = level_report(&history, &settings, None, &Budget::AMPLE)
            .expect("operations of a register");
        level_report.unknown.is_some()
    };
    assert!(unknown(FailedCas::FoundAnother));
    assert!(!unknown(FailedCas::DidNothing));
}
