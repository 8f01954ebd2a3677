//! Tests of the consistency level report for register histories.

use super::*;
use crate::history::{read_diagram, read_json_lines};
use crate::models::FailedCas;

fn check_timeline(timeline: &str) -> LevelReport {
    let (history, error) = read_diagram(timeline);
    assert_eq!(error, None);
    build_level_report(&history, &Settings::default(), None, &Budget::DEFAULT)
        .expect("the history has only register operations")
}

#[test]
fn stale_read_can_be_sequentially_consistent() {
    let level_report = check_timeline(
        "
        0: |- write 1 -|
        1:                |- read null -|  |- read 1 -|
    ",
    );
    assert_eq!(level_report.unknown_reason, None);
    let holds = |level| {
        level_report
            .level(level)
            .expect("the level was checked")
            .holds
    };
    assert_eq!(holds(Level::Linearizable), Some(false));
    assert_eq!(holds(Level::Regular), Some(false));
    assert_eq!(holds(Level::Sequential), Some(true));
    assert_eq!(holds(Level::Causal), Some(true));
    assert_eq!(level_report.strongest, [Level::Sequential]);
    let staleness = level_report.staleness.expect("the history has reads");
    assert_eq!(staleness.reads, 2);
    assert_eq!(staleness.stale_reads, 1);
}

#[test]
fn violated_level_is_explained_step_by_step() {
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
    let level_report = build_level_report(&history, &Settings::default(), None, &Budget::DEFAULT)
        .expect("the history has only register operations");
    let level = level_report
        .level(Level::MonotonicReads)
        .expect("the level was checked");
    let violation = level.violation.as_ref().expect("the level is violated");
    let steps = violation.steps.iter().map(|step| &*step.text);
    let messages: Vec<&str> = steps.chain([&*violation.summary]).collect();
    insta::assert_snapshot!(messages.join("\n"), @r#"
    Op 2 wrote 1, and then op 4 wrote 2 in the same session.
    Op 4 wrote 2, and op 6 observed that write.
    Op 6 read 2, and then op 8 read 1 in the same session.
    Op 2 wrote 1, and op 8 observed that write.
    Stale read on key "x": op 8 read 1, although it comes after a newer write (op 4 wrote 2).
    "#);
    assert_eq!(violation.witness, [0, 1, 2, 3]);
}

#[test]
fn eventual_consistency_needs_reads_after_the_last_writes() {
    let level_report = check_timeline(
        "
        0: |- write 1 -|  |- write 2 -|                                |- write 3 -|
        1:                               |- read 2 -|  |- read 1 -|
    ",
    );
    let level = level_report
        .level(Level::Eventual)
        .expect("the level was checked");
    assert_eq!(level.holds, None, "{level:?}");
    insta::assert_snapshot!(
        level.unknown_reason.as_deref().unwrap(),
        @"there are not enough reads after the last writes"
    );
}

#[test]
fn duplicate_writes_make_levels_unknown() {
    let level_report = check_timeline(
        "
        0: |- write 1 -|  |- write 1 -|
        1: |- read 1 -|
    ",
    );
    assert!(level_report.levels.is_empty());
    assert!(level_report.strongest.is_empty());
    insta::assert_snapshot!(
        level_report.unknown_reason.as_deref().unwrap(),
        @"reads cannot be matched to writes, because 1 was written more than once (op 2 and op 2)"
    );
}

#[test]
fn cas_mismatch_makes_levels_unknown() {
    let (history, _) = read_diagram("0: |- write 1 -|  |- cas [1,2] -x  |- read 1 -|");
    let is_unknown = |failed_cas| {
        let settings = Settings {
            failed_cas,
            ..Settings::default()
        };
        let level_report = build_level_report(&history, &settings, None, &Budget::DEFAULT)
            .expect("the history has only register operations");
        level_report.strongest.is_empty()
    };
    assert!(is_unknown(FailedCas::Mismatch));
    assert!(!is_unknown(FailedCas::NoEffect));
}
