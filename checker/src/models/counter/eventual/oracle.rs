//! Tests the checker against brute-force oracles on random histories. Each node returns the sum of
//! the adds it has received and never forgets an add.

use proptest::prelude::*;

use super::tests::check;
use crate::budget::Budget;
use crate::eventual::views;
use crate::eventual::views::LocalVisibility;
use crate::history::Operation;
use crate::report::Verdict;
use crate::testing::{TestEvent, TestHistory};

/// A set of adds, as a bit mask over their indices.
type AddSet = u32;

struct CompletedOps {
    adds: Vec<Operation>,
    /// The successful reads, in completion order.
    reads: Vec<Operation>,
}

impl CompletedOps {
    fn from_history(history: TestHistory) -> Self {
        let mut adds = Vec::new();
        let mut reads = Vec::new();
        for event in history.into_events() {
            match event {
                TestEvent::Complete(op) if op.invocation.f == "add" => adds.push(op),
                TestEvent::Complete(op) if op.is_ok() => reads.push(op),
                _ => {}
            }
        }
        Self { adds, reads }
    }

    fn adds_matching(&self, predicate: impl Fn(&Operation) -> bool) -> AddSet {
        let mut matching = 0;
        for (index, add) in self.adds.iter().enumerate() {
            if predicate(add) {
                matching |= 1 << index;
            }
        }
        matching
    }

    fn sum(&self, adds: AddSet) -> i64 {
        self.adds
            .iter()
            .enumerate()
            .filter(|(index, _)| adds & (1 << index) != 0)
            .filter_map(|(_, add)| add.invocation.value.as_i64())
            .sum()
    }

    /// Returns whether some choice of effective indeterminate adds explains every read.
    fn is_valid(&self) -> bool {
        let acknowledged = self.adds_matching(Operation::is_ok);
        let unknown = self.adds_matching(Operation::is_info);
        subsets(unknown)
            .any(|subset| self.can_explain_reads(acknowledged | subset, &mut Vec::new()))
    }

    /// Returns whether the remaining reads can be explained, by backtracking. `visible` holds the
    /// set of adds chosen for each read explained so far.
    fn can_explain_reads(&self, effective_adds: AddSet, visible: &mut Vec<AddSet>) -> bool {
        let Some(read) = self.reads.get(visible.len()) else {
            return true;
        };

        let mut required = self.adds_matching(|add| add.is_ok() && precedes_on_node(add, read));
        for (other_read, observed_adds) in self.reads.iter().zip(visible.iter()) {
            if precedes_on_node(other_read, read) {
                required |= observed_adds;
            }
        }
        if read.invocation.is_final {
            required |= effective_adds;
        }
        let allowed =
            effective_adds & self.adds_matching(|add| add.invocation.index < read.completion.index);
        if required & !allowed != 0 {
            return false;
        }

        for optional in subsets(allowed & !required) {
            let adds = required | optional;
            if read.completion.value.as_i64() != Some(self.sum(adds)) {
                continue;
            }
            visible.push(adds);
            let is_explained = self.can_explain_reads(effective_adds, visible);
            visible.pop();
            if is_explained {
                return true;
            }
        }
        false
    }
}

/// Returns all subsets of `set`, in descending order of their masks.
fn subsets(set: AddSet) -> impl Iterator<Item = AddSet> {
    std::iter::successors(Some(set), move |&subset| {
        (subset > 0).then(|| (subset - 1) & set)
    })
}

/// One step in the generation of a random history.
#[derive(Debug, Clone)]
enum Action {
    /// An add whose outcome is chosen by `outcome`: 0 fails, 1 or 2 is indeterminate, and 3 or more
    /// succeeds.
    Add {
        node: u8,
        delta: i64,
        outcome: u8,
    },
    Read {
        node: u8,
        value: i64,
    },
    InvokeRead {
        node: u8,
    },
    CompleteRead {
        value: i64,
    },
}

/// Returns a strategy that generates one action.
fn arb_action() -> impl Strategy<Value = Action> {
    prop_oneof![
        4 => (0..2u8, 0..4i64, 0..6u8)
            .prop_map(|(node, delta, outcome)| Action::Add { node, delta, outcome }),
        2 => (0..2u8, 0..5i64).prop_map(|(node, value)| Action::Read { node, value }),
        1 => (0..2u8).prop_map(|node| Action::InvokeRead { node }),
        1 => (0..8i64).prop_map(|value| Action::CompleteRead { value }),
    ]
}

/// Returns the sum of the acknowledged adds.
fn acknowledged_sum(actions: &[Action]) -> i64 {
    let deltas = actions.iter().map(|action| match action {
        Action::Add {
            delta,
            outcome: 3..,
            ..
        } => *delta,
        _ => 0,
    });
    deltas.sum()
}

/// Builds a history from `actions`, followed by final reads that return `final_values` on n0 and
/// n1.
fn build_history(actions: &[Action], final_values: [i64; 2]) -> TestHistory {
    let mut history = TestHistory::new();
    let mut pending_reads = Vec::new();
    for action in actions {
        match action {
            Action::Add {
                node,
                delta,
                outcome,
            } => {
                let node = format!("n{node}");
                match outcome {
                    0 => history.fail(&node, "add", *delta),
                    1 | 2 => history.info(&node, "add", *delta),
                    _ => history.ok(&node, "add", *delta, *delta),
                }
            }
            Action::Read { node, value } => history.ok(&format!("n{node}"), "read", (), *value),
            Action::InvokeRead { node } => {
                pending_reads.push(history.invoke(&format!("n{node}"), "read", ()));
            }
            Action::CompleteRead { value } => {
                if let Some(read) = pending_reads.pop() {
                    history.complete_ok(read, *value);
                }
            }
        }
    }
    history.start_final_phase();
    for (node, value) in final_values.into_iter().enumerate() {
        history.ok(&format!("n{node}"), "read", (), value);
    }
    history
}

/// Returns whether the history is eventually consistent, by enumerating all pairs of reads and all
/// subsets of indeterminate adds.
fn is_valid_by_brute_force(history: TestHistory) -> bool {
    let ops = CompletedOps::from_history(history);
    let final_values: Vec<i64> = ops
        .reads
        .iter()
        .filter(|read| read.invocation.is_final)
        .map(read_value)
        .collect();

    ops.reads.iter().all(|read| is_within_bounds(&ops, read))
        && are_reads_monotonic(&ops)
        && is_possible_total(&ops, final_values[0])
        && final_values[0] == final_values[1]
}

fn read_value(read: &Operation) -> i64 {
    read.completion.value.as_i64().expect("an integer")
}

/// Returns whether `first` completed before `second` started on the same node.
fn precedes_on_node(first: &Operation, second: &Operation) -> bool {
    first.invocation.node == second.invocation.node
        && first.completion.index < second.invocation.index
}

/// Returns whether `read` includes the adds that its node had acknowledged, and only adds that had
/// started and not yet failed.
fn is_within_bounds(ops: &CompletedOps, read: &Operation) -> bool {
    let required = ops.adds_matching(|add| add.is_ok() && precedes_on_node(add, read));
    let allowed = ops.adds_matching(|add| {
        let has_failed = add.is_fail() && add.completion.index < read.completion.index;
        add.invocation.index < read.completion.index && !has_failed
    });
    (ops.sum(required)..=ops.sum(allowed)).contains(&read_value(read))
}

/// Returns whether each read includes the earlier reads of its node, plus the adds in between.
fn are_reads_monotonic(ops: &CompletedOps) -> bool {
    for first in &ops.reads {
        for second in &ops.reads {
            if !precedes_on_node(first, second) {
                continue;
            }
            let adds_between = ops.adds_matching(|add| {
                add.is_ok() && precedes_on_node(first, add) && precedes_on_node(add, second)
            });
            if read_value(second) < read_value(first) + ops.sum(adds_between) {
                return false;
            }
        }
    }
    true
}

/// Returns whether some choice of indeterminate adds gives `total` and suffices for every read.
fn is_possible_total(ops: &CompletedOps, total: i64) -> bool {
    let acknowledged = ops.adds_matching(Operation::is_ok);
    let indeterminate = ops.adds_matching(Operation::is_info);
    subsets(indeterminate).any(|subset| {
        let effective = acknowledged | subset;
        let reads_are_possible = ops.reads.iter().all(|read| {
            let started = ops.adds_matching(|add| add.invocation.index < read.completion.index);
            read_value(read) <= ops.sum(effective & started)
        });
        reads_are_possible && ops.sum(effective) == total
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn matches_brute_force(
        actions in prop::collection::vec(arb_action(), 0..9),
        surplus in -1..4i64,
        divergence in prop_oneof![4 => Just(0i64), 1 => -2..3i64],
    ) {
        let total = acknowledged_sum(&actions) + surplus;
        let final_values = [total, total + divergence];

        let expected = is_valid_by_brute_force(build_history(&actions, final_values));
        let result = check(build_history(&actions, final_values));
        prop_assert_eq!(result.verdict() != Verdict::Invalid, expected, "{:?}", result);

        let is_tested = acknowledged_sum(&actions) > 0;
        prop_assert!(!is_tested || result.verdict() != Verdict::Unknown, "{:?}", result);
    }

    /// `check_node_views` serves as the oracle. It is stricter than the counter checker, because it
    /// also checks that each intermediate read is a possible subset sum.
    #[test]
    fn violations_are_confirmed_by_generic_oracle(
        actions in prop::collection::vec(arb_action(), 0..9),
        surplus in -1..4i64,
        divergence in prop_oneof![4 => Just(0i64), 1 => -2..3i64],
    ) {
        let total = acknowledged_sum(&actions) + surplus;
        let final_values = [total, total + divergence];
        let result = check(build_history(&actions, final_values));

        let history = build_history(&actions, final_values).into_history();
        let counters = crate::models::Counters::default();
        let visibility = LocalVisibility::Immediate;
        let report = views::check_node_views(&counters, visibility, &history, &Budget::DEFAULT)
            .expect("operations of a counter");
        let is_refuted = !report.violations.is_empty();
        prop_assert!(is_refuted || result.verdict() != Verdict::Invalid, "{:?}", result);
    }

    #[test]
    fn check_is_sound_and_exact_for_unit_adds(
        mut actions in prop::collection::vec(arb_action(), 0..9),
        surplus in 0..4i64,
        are_ones in any::<bool>(),
    ) {
        if are_ones {
            for action in &mut actions {
                if let Action::Add { delta, .. } = action {
                    *delta = 1;
                }
            }
        }
        let final_value = acknowledged_sum(&actions) + surplus;
        let history = || build_history(&actions, [final_value; 2]);

        let is_possible = CompletedOps::from_history(history()).is_valid();
        let result = check(history());
        if is_possible || are_ones {
            prop_assert_eq!(result.verdict() != Verdict::Invalid, is_possible, "{:?}", result);
        }
    }
}
