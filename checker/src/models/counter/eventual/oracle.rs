//! Tests the checker against a brute-force oracle, in which each node returns the sum of the adds
//! it has received and never forgets an add.

use proptest::prelude::*;

use super::tests::{Action, acknowledged_sum, arb_action, build_history, check};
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
        let completed = history
            .into_events()
            .into_iter()
            .filter_map(|step| match step {
                TestEvent::Complete(op) => Some(op),
                TestEvent::Invoke(_) => None,
            });
        let (adds, reads): (Vec<_>, Vec<_>) = completed.partition(|op| op.invocation.f == "add");
        let reads = reads.into_iter().filter(Operation::is_ok).collect();
        Self { adds, reads }
    }

    fn adds_matching(&self, predicate: impl Fn(&Operation) -> bool) -> AddSet {
        let indices = (0..).zip(&self.adds).filter(|(_, add)| predicate(add));
        indices.fold(0, |all, (index, _)| all | 1 << index)
    }

    fn sum(&self, adds: AddSet) -> i64 {
        let chosen = (0..)
            .zip(&self.adds)
            .filter(|(index, _)| adds >> index & 1 == 1);
        chosen
            .filter_map(|(_, add)| add.invocation.value.as_i64())
            .sum()
    }

    /// Returns whether some choice of effective indeterminate adds explains every read.
    fn is_valid(&self) -> bool {
        let acknowledged = self.adds_matching(Operation::is_ok);
        let unknown = self.adds_matching(Operation::is_info);
        let mut applied_sets = subsets(unknown).map(|subset| acknowledged | subset);
        applied_sets.any(|happened| self.can_explain_reads(happened, &mut Vec::new()))
    }

    /// Returns whether the remaining reads can be explained, by backtracking. `visible` holds the
    /// set of adds chosen for each read explained so far.
    fn can_explain_reads(&self, happened: AddSet, visible: &mut Vec<AddSet>) -> bool {
        let Some(read) = self.reads.get(visible.len()) else {
            return true;
        };
        let (node, invoked_at) = (&read.invocation.node, read.invocation.index);
        let mut required = self.adds_matching(|add| {
            add.is_ok() && add.invocation.node == *node && add.completion.index < invoked_at
        });
        for (before, seen) in self.reads.iter().zip(&*visible) {
            if before.invocation.node == *node && before.completion.index < invoked_at {
                required |= seen;
            }
        }
        let allowed =
            happened & self.adds_matching(|add| add.invocation.index < read.completion.index);
        if read.invocation.is_final {
            required |= happened;
        }
        if required & !allowed != 0 {
            return false;
        }
        let value = read.completion.value.as_i64();
        subsets(allowed & !required).any(|optional| {
            if Some(self.sum(required | optional)) != value {
                return false;
            }
            visible.push(required | optional);
            let is_explained = self.can_explain_reads(happened, visible);
            visible.pop();
            is_explained
        })
    }
}

fn subsets(set: AddSet) -> impl Iterator<Item = AddSet> {
    let mut next = Some(set);
    std::iter::from_fn(move || {
        let subset = next?;
        next = (subset > 0).then(|| (subset - 1) & set);
        Some(subset)
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn check_is_sound_and_exact_for_unit_adds(
        mut moves in prop::collection::vec(arb_action(), 0..9),
        end in 0..4i64,
        are_ones in any::<bool>(),
    ) {
        if are_ones {
            for step in &mut moves {
                if let Action::Add { delta, .. } = step {
                    *delta = 1;
                }
            }
        }
        let end = acknowledged_sum(&moves) + end;
        let is_possible = CompletedOps::from_history(build_history(&moves, [end; 2])).is_valid();
        let result = check(build_history(&moves, [end; 2]));
        if is_possible || are_ones {
            prop_assert_eq!(result.verdict != Verdict::Invalid, is_possible, "{:?}", result);
        }
    }
}
