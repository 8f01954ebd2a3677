//! Tests the grow-only set checker against brute-force oracles on random histories.

use std::collections::BTreeSet;

use proptest::prelude::*;
use serde_json::Value;

use super::tests::check_history;
use crate::budget::Budget;
use crate::eventual::views;
use crate::history::Operation;
use crate::report::Verdict;
use crate::testing::{TestEvent, TestHistory};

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
    #![proptest_config(ProptestConfig::with_cases(1000))]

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
        prop_assert_eq!(result.verdict() != Verdict::Invalid, expected, "{:?}", result);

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
        prop_assert_eq!(is_valid, result.verdict() != Verdict::Invalid, "{:?}", result);
    }
}
