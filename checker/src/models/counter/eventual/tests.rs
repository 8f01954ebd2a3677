//! Example-based tests of the replicated counter checker.

use crate::level::Level;
use crate::models::kind::ModelKind;
use crate::report::{AnomalyKind, CheckResult, Verdict};
use crate::testing::TestHistory;

/// Checks a counter history for eventual consistency.
pub(super) fn check(history: TestHistory) -> CheckResult {
    history.check(ModelKind::Counter, Level::Eventual)
}

fn anomaly_kinds(result: &CheckResult) -> Vec<AnomalyKind> {
    result
        .anomalies
        .iter()
        .map(|anomaly| anomaly.kind)
        .collect()
}

/// Returns a history that adds 5 on n0, then 3 and 4 on n1.
fn three_adds() -> TestHistory {
    let mut history = TestHistory::new();
    history.ok("n0", "add", 5, 5);
    history.ok("n1", "add", 3, 3);
    history.ok("n1", "add", 4, 4);
    history
}

/// Appends final reads that return `values` on n0, n1 and so on, and checks the history.
fn check_with_final_reads(mut history: TestHistory, values: &[i64]) -> CheckResult {
    history.start_final_phase();
    for (node, value) in values.iter().enumerate() {
        history.ok(&format!("n{node}"), "read", (), *value);
    }
    check(history)
}

#[test]
fn sum_of_all_adds_is_valid() {
    let result = check_with_final_reads(three_adds(), &[12, 12]);
    assert_eq!(result.verdict(), Verdict::Valid);
    assert_eq!(result.stats["acknowledged_sum"], 12);
    assert_eq!(result.stats["reads"], 2);
    assert_eq!(result.stats["final_values"]["n1"], 12);
}

#[test]
fn unreplicated_adds_are_reported_as_lost() {
    let result = check_with_final_reads(three_adds(), &[5, 12]);
    assert_eq!(
        anomaly_kinds(&result),
        [AnomalyKind::LostAdd, AnomalyKind::Diverged]
    );
    insta::assert_snapshot!(
        result.anomalies[0].summary,
        @"Lost updates: n0's final read (op 7) returned 5, expected 12 (the sum of acknowledged \
          adds)."
    );
    assert_eq!(result.anomalies[0].ops, [6]);
    insta::assert_snapshot!(
        result.anomalies[1].summary,
        @"Replicas diverged: the final reads returned 5 on n0, and 12 on n1."
    );
}

#[test]
fn wrong_total_blames_only_final_reads() {
    for (value, kind) in [(9, AnomalyKind::LostAdd), (16, AnomalyKind::PhantomAdd)] {
        let result = check_with_final_reads(three_adds(), &[value, value]);
        assert_eq!(anomaly_kinds(&result)[0], kind);
        assert_eq!(result.anomalies[0].ops, [6, 8], "only the final reads");
    }
}

#[test]
fn indeterminate_adds_are_all_or_nothing() {
    for (value, expected) in [
        (12, Verdict::Valid),
        (15, Verdict::Valid),
        (18, Verdict::Valid),
        (13, Verdict::Invalid),
        (19, Verdict::Invalid),
    ] {
        let mut history = three_adds();
        history.info("n0", "add", 3);
        history.info("n1", "add", 3);
        history.fail("n1", "add", 1);
        assert_eq!(
            check_with_final_reads(history, &[value, value]).verdict(),
            expected,
            "{value}"
        );
    }
}

#[test]
fn only_last_final_read_must_converge() {
    let mut history = three_adds();
    history.start_final_phase();
    history.ok("n0", "read", (), 5);
    history.ok("n1", "read", (), 7);
    assert_eq!(
        check_with_final_reads(history, &[12, 12]).verdict(),
        Verdict::Valid
    );
}

#[test]
fn read_may_miss_remote_adds_but_not_local_ones() {
    let mut history = three_adds();
    history.ok("n0", "read", (), 5);
    let result = check_with_final_reads(history, &[12, 12]);
    assert_eq!(result.verdict(), Verdict::Valid);
    assert_eq!(result.stats["stale_reads"], 1);
    assert_eq!(result.stats["stale_worst"], 7);

    let mut history = three_adds();
    history.ok("n1", "read", (), 6);
    assert_eq!(
        anomaly_kinds(&check_with_final_reads(history, &[12, 12])),
        [AnomalyKind::LostAdd]
    );
}

#[test]
fn read_cannot_exceed_invoked_adds() {
    let mut history = TestHistory::new();
    let add = history.invoke("n0", "add", 2);
    history.ok("n1", "read", (), 2);
    history.ok("n2", "read", (), 3);
    history.complete_ok(add, 2);
    let result = check_with_final_reads(history, &[2, 2]);
    assert_eq!(anomaly_kinds(&result), [AnomalyKind::PhantomAdd]);
    assert_eq!(result.anomalies[0].nodes, ["n2"]);
}

#[test]
fn reads_are_monotonic_unless_concurrent() {
    let mut history = three_adds();
    let slow = history.invoke("n0", "read", ());
    history.ok("n0", "read", (), 12);
    history.complete_ok(slow, 5);
    assert_eq!(
        check_with_final_reads(history, &[12, 12]).verdict(),
        Verdict::Valid
    );

    let mut history = three_adds();
    history.ok("n0", "read", (), 12);
    history.ok("n0", "read", (), 8);
    let result = check_with_final_reads(history, &[12, 12]);
    assert_eq!(anomaly_kinds(&result), [AnomalyKind::CounterRegress]);
    assert_eq!(result.anomalies[0].ops, [6, 8]);
}

#[test]
fn some_violations_need_no_final_read() {
    let is_invalid = |values: &[i64]| {
        let mut history = three_adds();
        for value in values {
            history.ok("n0", "read", (), *value);
        }
        check(history).verdict() == Verdict::Invalid
    };
    assert!(!is_invalid(&[5, 12]));
    assert!(is_invalid(&[13]), "the read exceeds the total");
    assert!(is_invalid(&[12, 8]), "the reads decrease");
}

#[test]
fn regression_cites_first_higher_read() {
    let mut history = three_adds();
    history.ok("n0", "read", (), 12);
    history.ok("n0", "read", (), 12);
    history.ok("n0", "read", (), 8);
    let result = check_with_final_reads(history, &[12, 12]);
    assert_eq!(result.anomalies[0].ops, [6, 10]);
}

#[test]
fn subtractions_allow_decreasing_reads() {
    let mut history = three_adds();
    history.ok("n0", "read", (), 12);
    history.ok("n0", "add", -2, -2);
    history.ok("n0", "read", (), 10);
    assert_eq!(
        check_with_final_reads(history, &[10, 10]).verdict(),
        Verdict::Valid
    );
}

#[test]
fn verdict_is_unknown_without_final_reads() {
    assert_eq!(check(three_adds()).verdict(), Verdict::Unknown);
}

#[test]
fn non_integer_values_make_verdict_unknown() {
    let mut history = three_adds();
    history.ok("n0", "add", "many", "many");
    assert_eq!(
        check_with_final_reads(history, &[12, 12]).verdict(),
        Verdict::Unknown
    );

    let mut history = three_adds();
    history.ok("n0", "read", (), "many");
    assert_eq!(
        check_with_final_reads(history, &[12, 12]).verdict(),
        Verdict::Unknown
    );

    let mut history = three_adds();
    history.ok("n0", "read", (), "many");
    assert_eq!(
        check_with_final_reads(history, &[11, 12]).verdict(),
        Verdict::Invalid
    );
}

#[test]
fn approximate_sums_still_enforce_bounds() {
    let many_indeterminate_adds = || {
        let mut history = TestHistory::new();
        for exponent in 0..30 {
            history.info("n0", "add", 2 * 3_i64.pow(exponent));
        }
        history
    };
    assert_eq!(
        check_with_final_reads(many_indeterminate_adds(), &[12, 12]).verdict(),
        Verdict::Unknown
    );
    assert_eq!(
        check_with_final_reads(many_indeterminate_adds(), &[3_i64.pow(30)]).verdict(),
        Verdict::Invalid
    );
    assert_eq!(
        check_with_final_reads(many_indeterminate_adds(), &[12, 13]).verdict(),
        Verdict::Invalid
    );
}

#[test]
fn add_equal_to_discrepancy_is_not_blamed() {
    for value in [3, 21] {
        let mut history = TestHistory::new();
        history.ok("n1", "add", 3, 3);
        history.ok("n2", "add", 9, 9);
        assert_eq!(
            check_with_final_reads(history, &[value]).anomalies[0].ops,
            [4]
        );
    }
}

#[test]
fn summary_reports_range_of_possible_totals() {
    let summary = |deltas: &[i64], value| {
        let mut history = three_adds();
        for delta in deltas {
            history.info("n0", "add", *delta);
        }
        let result = check_with_final_reads(history, &[value]);
        result.anomalies[0].summary.clone()
    };
    insta::assert_snapshot!(
        summary(&[6], 19),
        @"Unexpected total: n0's final read (op 9) returned 19, expected 12 to 18 (12 from \
          acknowledged adds, plus 0 to 6 from indeterminate adds)."
    );
    insta::assert_snapshot!(
        summary(&[6, -2], 9),
        @"Unexplained total: n0's final read (op 11) returned 9, expected 10 to 18 (12 from \
          acknowledged adds, plus -2 to 6 from indeterminate adds)."
    );
    insta::assert_snapshot!(
        summary(&[6], 15),
        @"Unexplained total: n0's final read (op 9) returned 15, expected 12 to 18 (12 from \
          acknowledged adds, plus 0 to 6 from indeterminate adds). No subset of the indeterminate \
          adds gives that total."
    );
}

#[test]
fn observed_indeterminate_add_must_persist() {
    // One add times out and two are acknowledged. The read proves that the first one took effect.
    let check_with_final = |last: i64| {
        let mut history = TestHistory::new();
        history.info("n0", "add", 1);
        history.ok("n0", "add", 1, 1);
        history.ok("n0", "read", (), 2);
        history.ok("n0", "add", 1, 1);
        check_with_final_reads(history, &[last])
    };
    assert_eq!(check_with_final(3).verdict(), Verdict::Valid);
    let result = check_with_final(2);
    assert_eq!(
        anomaly_kinds(&result),
        [AnomalyKind::LostAdd, AnomalyKind::LostAdd]
    );
    insta::assert_snapshot!(
        result.full_summary(),
        @"Lost updates: n0's final read (op 9) returned 2, expected at least 3. Acknowledged adds \
          total 2, and op 5 read 2, which proves that indeterminate adds contributed at least 1. \
          (1 more anomaly)"
    );
    insta::assert_snapshot!(
        result.anomalies[1].summary,
        @"Lost updates: op 9 read 2 on n0, expected at least 3. The node had returned 2 (op 5) and \
          then acknowledged adds totaling 1."
    );
}

#[test]
fn observed_add_must_reach_all_nodes() {
    let verdict_for = |last: i64| {
        let mut history = TestHistory::new();
        history.info("n0", "add", 3);
        history.ok("n0", "read", (), 3);
        history.info("n0", "add", 2);
        history.ok("n1", "add", 5, 5);
        check_with_final_reads(history, &[last, last]).verdict()
    };
    let valid: Vec<i64> = (0..12)
        .filter(|last| verdict_for(*last) == Verdict::Valid)
        .collect();
    assert_eq!(valid, [8, 10]);
}

#[test]
fn failed_add_must_not_be_visible() {
    let mut history = TestHistory::new();
    let add = history.invoke("n0", "add", 4);
    history.ok("n1", "read", (), 4);
    history.complete_fail(add);
    let result = check_with_final_reads(history, &[0, 0]);
    assert_eq!(
        anomaly_kinds(&result),
        [AnomalyKind::PhantomAdd, AnomalyKind::CounterRegress]
    );
    insta::assert_snapshot!(
        result.anomalies[0].summary,
        @"Unexpected total: op 2 read 4 on n1, which is 4 more than the highest total possible at \
          that time (excluding failed adds)."
    );
}
