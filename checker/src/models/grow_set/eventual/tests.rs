//! Example-based tests of the grow-only set checker, and comparisons with brute force.

use std::collections::BTreeSet;

use proptest::prelude::*;

use serde_json::Value;

use super::*;
use crate::budget::Budget;
use crate::eventual::views;
use crate::history::Operation;
use crate::level::Level;
use crate::models::kind::ModelKind;
use crate::report::{AnomalyKind, CheckResult, Verdict};
use crate::testing::{TestEvent, TestHistory};

fn check_history(history: TestHistory) -> CheckResult {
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
    assert_eq!(result.verdict, Verdict::Valid, "{result:?}");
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
        check_with_final_reads(history, &[&[1, 2], &[1, 2]]).verdict,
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
    assert_eq!(result.verdict, Verdict::Valid, "{result:?}");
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
          node."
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
        check_with_final_reads(history, &[&[1, 2], &[1, 2]]).verdict,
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
        check_with_final_reads(history, &[&[1], &[1]]).verdict,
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
        check_with_final_reads(with_unknown(), &[&[1, 2], &[1, 2]]).verdict,
        Verdict::Valid
    );
    assert_eq!(
        check_with_final_reads(with_unknown(), &[&[1, 2, 3], &[1, 2, 3]]).verdict,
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
    assert_eq!(result.verdict, Verdict::Invalid);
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
        check_history(history).verdict == Verdict::Invalid
    };
    assert!(!is_invalid(&[&[1], &[1, 2]]));
    assert!(is_invalid(&[&[1, 3]]), "a phantom");
    assert!(is_invalid(&[&[1, 1]]), "a duplicate");
    assert!(is_invalid(&[&[1, 2], &[1]]), "vanished");
}

#[test]
fn verdict_is_unknown_without_usable_reads() {
    let result = check_history(two_adds());
    assert_eq!(result.verdict, Verdict::Unknown);
    assert!(result.summary.contains("No final read"), "{result:?}");

    let mut history = two_adds();
    history.ok("n0", "read", (), "all of them");
    let result = check_with_final_reads(history, &[&[1, 2], &[1, 2]]);
    assert_eq!(result.verdict, Verdict::Unknown);
    insta::assert_snapshot!(
        result.summary,
        @"Some reads did not return a list, so their contents could not be checked."
    );

    let mut history = two_adds();
    history.ok("n0", "read", (), [1, 1]);
    assert_eq!(check_history(history).verdict, Verdict::Invalid);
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

#[derive(Debug, Clone)]
enum Action {
    /// An add whose outcome is chosen by `outcome`: 0 fails, 1 or 2 is indeterminate, and 3 or more
    /// succeeds.
    Add {
        node: u8,
        outcome: u8,
    },
    Read {
        node: u8,
        mask: u8,
    },
    InvokeRead {
        node: u8,
    },
    CompleteRead {
        mask: u8,
    },
}

fn arb_action() -> impl Strategy<Value = Action> {
    prop_oneof![
        4 => (0..2u8, 0..6u8).prop_map(|(node, outcome)| Action::Add { node, outcome }),
        2 => (0..2u8, arb_mask()).prop_map(|(node, mask)| Action::Read { node, mask }),
        1 => (0..2u8).prop_map(|node| Action::InvokeRead { node }),
        1 => arb_mask().prop_map(|mask| Action::CompleteRead { mask }),
    ]
}

/// Returns a strategy for the bit mask that `read_result` uses to corrupt a read.
fn arb_mask() -> impl Strategy<Value = u8> {
    prop_oneof![3 => Just(0u8), 2 => 0..64u8]
}

/// Returns the elements `0..added`, omitting those selected by bits 0 to 4 of `mask`. Bit 5 adds a
/// phantom element.
fn read_result(added: i64, mask: u8) -> Vec<i64> {
    const PHANTOM: i64 = 77;
    const PHANTOM_BIT: i64 = 5;
    let has_bit = |bit: i64| mask & (1 << bit) != 0;

    let mut read: Vec<i64> = (0..added)
        .filter(|&element| !has_bit(element.min(PHANTOM_BIT - 1)))
        .collect();
    if has_bit(PHANTOM_BIT) {
        read.push(PHANTOM);
    }
    read
}

fn build_history(actions: &[Action], final_masks: [u8; 2]) -> TestHistory {
    let mut history = TestHistory::new();
    let mut pending_reads = Vec::new();
    let mut added = 0;
    for action in actions {
        match action {
            Action::Add { node, outcome } => {
                let node = format!("n{node}");
                match outcome {
                    0 => history.fail(&node, "broadcast", added),
                    1 | 2 => history.info(&node, "broadcast", added),
                    _ => history.ok(&node, "broadcast", added, added),
                }
                added += 1;
            }
            Action::Read { node, mask } => {
                history.ok(&format!("n{node}"), "read", (), read_result(added, *mask));
            }
            Action::InvokeRead { node } => {
                pending_reads.push(history.invoke(&format!("n{node}"), "read", ()));
            }
            Action::CompleteRead { mask } => {
                if let Some(pending) = pending_reads.pop() {
                    history.complete_ok(pending, read_result(added, *mask));
                }
            }
        }
    }
    history.start_final_phase();
    for (node, mask) in final_masks.into_iter().enumerate() {
        history.ok(&format!("n{node}"), "read", (), read_result(added, mask));
    }
    history
}

fn completed_ops(history: TestHistory) -> Vec<Operation> {
    history
        .into_events()
        .into_iter()
        .filter_map(|event| match event {
            TestEvent::Complete(op) => Some(op),
            TestEvent::Invoke(_) => None,
        })
        .collect()
}

fn contents(read: &Operation) -> BTreeSet<i64> {
    let items = read.completion.value.as_array().expect("a list");
    items.iter().filter_map(Value::as_i64).collect()
}

/// Returns whether the history is eventually consistent, by comparing all reads and adds.
fn is_valid_by_brute_force(ops: &[Operation]) -> bool {
    let adds = all_adds(ops);
    let reads = successful_reads(ops);
    if reads.iter().any(|read| has_phantom(read, &adds)) {
        return false;
    }

    for first in &reads {
        for second in &reads {
            let precedes_on_node = first.invocation.node == second.invocation.node
                && first.completion.index < second.invocation.index;
            if precedes_on_node && !contents(first).is_subset(&contents(second)) {
                return false;
            }
        }
    }

    let final_sets: Vec<_> = reads
        .iter()
        .filter(|read| read.invocation.is_final)
        .map(|read| contents(read))
        .collect();
    let acknowledged: BTreeSet<i64> = adds
        .iter()
        .filter(|add| add.is_ok())
        .map(|add| added_element(add))
        .collect();
    let are_complete = final_sets.iter().all(|set| acknowledged.is_subset(set));
    are_complete && final_sets[0] == final_sets[1]
}

/// Returns whether `read` contains an element whose add failed or had not started.
fn has_phantom(read: &Operation, adds: &[&Operation]) -> bool {
    let allowed: BTreeSet<i64> = adds
        .iter()
        .filter(|add| add.invocation.index < read.completion.index && !add.is_fail())
        .map(|add| added_element(add))
        .collect();
    !contents(read).is_subset(&allowed)
}

fn all_adds(ops: &[Operation]) -> Vec<&Operation> {
    ops.iter()
        .filter(|op| op.invocation.f == "broadcast")
        .collect()
}

fn successful_reads(ops: &[Operation]) -> Vec<&Operation> {
    ops.iter()
        .filter(|op| op.invocation.f == "read" && op.is_ok())
        .collect()
}

fn added_element(add: &Operation) -> i64 {
    add.invocation.value.as_i64().expect("an integer")
}

/// Computes the maximum stable latency in milliseconds directly from its definition.
fn brute_force_max_latency_ms(ops: &[Operation]) -> Option<f64> {
    let reads = successful_reads(ops);
    let max_ns = all_adds(ops)
        .into_iter()
        .filter_map(|add| brute_force_latency_ns(add, &reads))
        .max()?;
    Some(max_ns as f64 / 1e6)
}

/// Returns the stable latency of the element of `add`, or `None` if it is not stable.
fn brute_force_latency_ns(add: &Operation, reads: &[&Operation]) -> Option<u64> {
    let element = added_element(add);
    let (hits, misses): (Vec<&Operation>, Vec<&Operation>) = reads
        .iter()
        .filter(|read| add.invocation.index < read.completion.index)
        .partition(|read| contents(read).contains(&element));

    let mut known_ns = hits.iter().map(|read| read.completion.time_ns).min()?;
    if add.is_ok() {
        known_ns = known_ns.min(add.completion.time_ns);
    }

    let last_hit = hits.iter().map(|read| read.invocation.index).max()?;
    match misses.iter().max_by_key(|read| read.invocation.index) {
        None => Some(0),
        Some(last_miss) if last_miss.invocation.index > last_hit => None,
        Some(last_miss) => Some((last_miss.invocation.time_ns + 1).saturating_sub(known_ns)),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn matches_brute_force(
        actions in prop::collection::vec(arb_action(), 0..9),
        n0_mask in arb_mask(),
        n1_mask in arb_mask(),
    ) {
        // The phantom 77 is only reported on its first appearance. It must not hide other
        // violations.
        let history = || build_history(&actions, [n0_mask, n1_mask]);
        let ops = completed_ops(history());
        let result = check_history(history());
        let expected = is_valid_by_brute_force(&ops);
        // Without an acknowledged element the verdict is unknown, so only `Invalid` is compared.
        prop_assert_eq!(result.verdict != Verdict::Invalid, expected, "{:?}", result);

        let latency = result.stats.get("stable_latency_ms");
        let max_latency = latency.and_then(|quantiles| quantiles["max"].as_f64());
        prop_assert_eq!(max_latency, brute_force_max_latency_ms(&ops));
    }

    /// Compares the checker with `check_node_views`. Concurrent reads are excluded, because the
    /// checker lets them miss different elements, but `check_node_views` requires a single sequence
    /// of states per node.
    #[test]
    fn matches_generic_oracle(
        mut actions in prop::collection::vec(arb_action(), 0..9),
        n0_mask in arb_mask(),
        n1_mask in arb_mask(),
    ) {
        actions.retain(|action| matches!(action, Action::Add { .. } | Action::Read { .. }));
        let result = check_history(build_history(&actions, [n0_mask, n1_mask]));

        let history = build_history(&actions, [n0_mask, n1_mask]).into_history();
        let sets = crate::models::GrowOnlySets::default();
        let visibility = views::LocalVisibility::Eventual;
        let report = views::check_node_views(&sets, visibility, &history, &Budget::DEFAULT)
            .expect("operations of a set");
        let is_valid = report.violations.is_empty();
        prop_assert_eq!(is_valid, result.verdict != Verdict::Invalid, "{:?}", result);
    }
}
