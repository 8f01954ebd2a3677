//! Example-based tests of the grow-only set checker.

use super::*;
use crate::level::Level;
use crate::models::kind::ModelKind;
use crate::report::{AnomalyKind, CheckResult, Verdict};
use crate::testing::TestHistory;

/// Checks a grow-only set history for eventual consistency.
pub(super) fn check_history(history: TestHistory) -> CheckResult {
    history.check(ModelKind::GSet, Level::Eventual)
}

fn anomaly_kinds(result: &CheckResult) -> Vec<AnomalyKind> {
    result
        .anomalies
        .iter()
        .map(|anomaly| anomaly.kind)
        .collect()
}

/// Returns a history in which n0 acknowledges element 1 and n1 acknowledges element 2.
fn two_adds() -> TestHistory {
    let mut history = TestHistory::new();
    history.ok("n0", "broadcast", 1, 1);
    history.ok("n1", "broadcast", 2, 2);
    history
}

/// Appends final reads that return `reads` on n0, n1 and so on, and checks the history.
fn check_with_final_reads(mut history: TestHistory, reads: &[&[i64]]) -> CheckResult {
    history.start_final_phase();
    for (node, read) in reads.iter().enumerate() {
        history.ok(&format!("n{node}"), "read", (), read.to_vec());
    }
    check_history(history)
}

#[test]
fn fully_replicated_set_is_valid() {
    let result = check_with_final_reads(two_adds(), &[&[1, 2], &[2, 1]]);
    assert_eq!(result.verdict(), Verdict::Valid, "{result:?}");
    assert_eq!(result.stats["acknowledged"], 2);
}

#[test]
fn element_missing_on_one_node_is_lost() {
    let result = check_with_final_reads(two_adds(), &[&[1], &[1, 2]]);
    assert_eq!(
        anomaly_kinds(&result),
        [AnomalyKind::LostElement, AnomalyKind::Diverged]
    );
    insta::assert_snapshot!(
        result.anomalies[0].summary,
        @"Lost element: 2 is missing from the final read on n0, although n1 acknowledged it (op \
          3). Only n1 has it."
    );
    assert_eq!(result.anomalies[0].ops, [2, 4]);
    insta::assert_snapshot!(
        result.anomalies[1].summary,
        @"Replicas diverged: in the final reads on n0 (op 5) and n1 (op 7), only n1 has 2."
    );
}

#[test]
fn only_last_final_read_must_converge() {
    let mut history = two_adds();
    history.start_final_phase();
    history.ok("n0", "read", (), [1]);
    assert_eq!(
        check_with_final_reads(history, &[&[1, 2], &[1, 2]]).verdict(),
        Verdict::Valid
    );
}

#[test]
fn last_invoked_final_read_is_used() {
    let mut history = two_adds();
    history.ok("n1", "read", (), [1, 2]);
    history.start_final_phase();
    let slow = history.invoke("n0", "read", ());
    history.ok("n0", "read", (), [1, 2]);
    history.complete_ok(slow, [1]);
    let result = check_history(history);
    assert_eq!(result.verdict(), Verdict::Valid, "{result:?}");
}

#[test]
fn observed_element_must_not_vanish() {
    let mut history = two_adds();
    history.ok("n0", "read", (), [1, 2]);
    history.ok("n1", "read", (), [2]);
    history.ok("n0", "read", (), [1]);
    let result = check_with_final_reads(history, &[&[1, 2], &[1, 2]]);
    assert_eq!(anomaly_kinds(&result), [AnomalyKind::LostElement]);
    insta::assert_snapshot!(
        result.summary,
        @"Lost element: op 9 on n0 did not return 2, although op 5 had returned it on the same \
          node. Its final read has it again."
    );
    assert_eq!(result.anomalies[0].ops, [4, 8]);
}

#[test]
fn concurrent_reads_may_differ() {
    let mut history = two_adds();
    let slow = history.invoke("n0", "read", ());
    history.ok("n0", "read", (), [1, 2]);
    history.complete_ok(slow, [1]);
    assert_eq!(
        check_with_final_reads(history, &[&[1, 2], &[1, 2]]).verdict(),
        Verdict::Valid
    );
}

#[test]
fn unadded_and_failed_elements_are_phantoms() {
    let mut history = two_adds();
    history.fail("n0", "broadcast", 3);
    let result = check_with_final_reads(history, &[&[1, 2, 3, 99], &[1, 2, 3, 99]]);
    assert_eq!(
        anomaly_kinds(&result),
        [AnomalyKind::PhantomElement, AnomalyKind::PhantomElement]
    );
    insta::assert_snapshot!(
        result.anomalies[0].summary,
        @"Unexpected element: op 7 on n0 returned 99, which had not been added."
    );
    assert!(
        result.anomalies[1]
            .summary
            .contains("returned 3, but n0 rejected")
    );
}

#[test]
fn element_may_be_visible_once_add_is_invoked() {
    let mut history = TestHistory::new();
    let add = history.invoke("n0", "broadcast", 1);
    history.ok("n1", "read", (), [1]);
    history.complete_ok(add, 1);
    assert_eq!(
        check_with_final_reads(history, &[&[1], &[1]]).verdict(),
        Verdict::Valid
    );

    let mut history = TestHistory::new();
    history.ok("n1", "read", (), [1]);
    history.ok("n0", "broadcast", 1, 1);
    assert_eq!(
        anomaly_kinds(&check_with_final_reads(history, &[&[1], &[1]])),
        [AnomalyKind::PhantomElement]
    );
}

#[test]
fn detects_duplicate_element_in_read() {
    let result = check_with_final_reads(two_adds(), &[&[1, 2, 1], &[1, 2]]);
    assert_eq!(anomaly_kinds(&result), [AnomalyKind::DuplicateElement]);
}

#[test]
fn nodes_must_agree_on_indeterminate_add() {
    let with_unknown = || {
        let mut history = two_adds();
        history.info("n0", "broadcast", 3);
        history
    };
    assert_eq!(
        check_with_final_reads(with_unknown(), &[&[1, 2], &[1, 2]]).verdict(),
        Verdict::Valid
    );
    assert_eq!(
        check_with_final_reads(with_unknown(), &[&[1, 2, 3], &[1, 2, 3]]).verdict(),
        Verdict::Valid
    );
    assert_eq!(
        anomaly_kinds(&check_with_final_reads(
            with_unknown(),
            &[&[1, 2, 3], &[1, 2]]
        )),
        [AnomalyKind::Diverged]
    );
}

#[test]
fn stable_latency_spans_ack_to_last_stale_read() {
    let mut history = TestHistory::new();
    history.ok("n0", "broadcast", 1, 1); // Acknowledged at 1 ms.
    history.ok("n1", "read", (), Vec::new()); // Missing at 2 ms.
    history.ok("n1", "read", (), Vec::new()); // Missing at 4 ms.
    let result = check_with_final_reads(history, &[&[1], &[1]]);
    assert_eq!(
        result.stats["stable_latency_ms"]["max"].as_f64(),
        Some(3.000_001)
    );
}

#[test]
fn phantom_anomalies_are_capped() {
    let mut history = TestHistory::new();
    history.ok("n0", "broadcast", 1, 1);
    let phantoms: Vec<i64> = (0..30_000).collect();
    let result = check_with_final_reads(history, &[&phantoms]);
    assert_eq!(result.verdict(), Verdict::Invalid);
    assert_eq!(result.stats["elements"], 1);
    assert_eq!(result.anomalies.len(), CheckResult::MAX_ANOMALIES);
}

#[test]
fn tracked_phantoms_are_capped() {
    let mut history = TestHistory::new();
    let phantoms: Vec<i64> = (0..2 * MAX_PHANTOMS as i64).collect();
    history.ok("n0", "read", (), phantoms);
    let history = history.into_history();
    let set = GrowSetChecker::from_history(&history).expect("operations of a set");
    assert_eq!(set.elements.len(), MAX_PHANTOMS);
    assert_eq!(set.phantoms.count(), 2 * MAX_PHANTOMS as u64);
}

#[test]
fn some_violations_need_no_final_read() {
    let is_invalid = |reads: &[&[i64]]| {
        let mut history = two_adds();
        for read in reads {
            history.ok("n0", "read", (), read.to_vec());
        }
        check_history(history).verdict() == Verdict::Invalid
    };
    assert!(!is_invalid(&[&[1], &[1, 2]]));
    assert!(is_invalid(&[&[1, 3]]), "a phantom");
    assert!(is_invalid(&[&[1, 1]]), "a duplicate");
    assert!(is_invalid(&[&[1, 2], &[1]]), "vanished");
}

#[test]
fn verdict_is_unknown_without_usable_reads() {
    let result = check_history(two_adds());
    assert_eq!(result.verdict(), Verdict::Unknown);
    assert!(result.summary.contains("No final read"), "{result:?}");

    let mut history = two_adds();
    history.ok("n0", "read", (), "all of them");
    let result = check_with_final_reads(history, &[&[1, 2], &[1, 2]]);
    assert_eq!(result.verdict(), Verdict::Unknown);
    insta::assert_snapshot!(
        result.summary,
        @"Some reads did not return a list, so their contents could not be checked."
    );

    let mut history = two_adds();
    history.ok("n0", "read", (), [1, 1]);
    assert_eq!(check_history(history).verdict(), Verdict::Invalid);
}

#[test]
fn history_without_an_acknowledged_add_is_untested() {
    let mut history = TestHistory::new();
    history.info("n0", "add", 1);
    let result = check_with_final_reads(history, &[&[1], &[1]]);
    assert_eq!(result.verdict(), Verdict::Unknown);
    assert!(result.is_untested, "{result:?}");
}

#[test]
fn latency_quantiles_cover_all_stable_elements() {
    let mut history = TestHistory::new();
    for element in 1..=100 {
        history.ok("n0", "broadcast", element, element);
    }
    // The read at 200 ms returns half of the elements, and the read at 202 ms returns all but one.
    history.ok("n1", "read", (), (51..=100).collect::<Vec<_>>());
    history.ok("n1", "read", (), (2..=100).collect::<Vec<_>>());
    let all: Vec<i64> = (1..=100).collect();
    let result = check_with_final_reads(history, &[&all]);

    let latency = &result.stats["stable_latency_ms"];
    let quantiles = ["p50", "p95", "p99", "max"].map(|name| latency[name].as_f64());
    // Element n is acknowledged at 2n - 1 ms. For example, 2 is known at 3 ms and missing at 200
    // ms.
    let expected = [101.000_001, 191.000_001, 201.000_001, 201.000_001];
    assert_eq!(quantiles, expected.map(Some));
}
