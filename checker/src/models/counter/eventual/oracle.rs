//! Tests the checker against a brute-force oracle, in which each node returns the sum of the adds
//! it has received and never forgets an add.

use proptest::prelude::*;

use super::tests::{Action, acknowledged_sum, arb_action, build_history, check, precedes_on_node};
use crate::history::Operation;
use crate::report::Verdict;
use crate::testing::{TestEvent, TestHistory};

/// A set of adds, as a bit mask over their indices.
type AddSet = u32;

pub(super) struct CompletedOps {
    adds: Vec<Operation>,
    /// The successful reads, in completion order.
    pub(super) reads: Vec<Operation>,
}

impl CompletedOps {
    pub(super) fn from_history(history: TestHistory) -> Self {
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

    pub(super) fn adds_matching(&self, predicate: impl Fn(&Operation) -> bool) -> AddSet {
        let mut matching = 0;
        for (index, add) in self.adds.iter().enumerate() {
            if predicate(add) {
                matching |= 1 << index;
            }
        }
        matching
    }

    pub(super) fn sum(&self, adds: AddSet) -> i64 {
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
pub(super) fn subsets(set: AddSet) -> impl Iterator<Item = AddSet> {
    std::iter::successors(Some(set), move |&subset| {
        (subset > 0).then(|| (subset - 1) & set)
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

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
            prop_assert_eq!(result.verdict != Verdict::Invalid, is_possible, "{:?}", result);
        }
    }
}
