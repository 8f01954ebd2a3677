//! Siblings: the concurrent values of a key, compared by vector clocks.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::bugs::{Bug, InjectedBug};
use crate::reference::element::compare_by_json;

/// A value and the vector clock of its write.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Sibling {
    pub(super) value: Value,
    pub(super) clock: Vec<u64>,
}

/// The siblings of a key, in order of arrival. No clock dominates or equals another.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Siblings(pub(super) Vec<Sibling>);

/// The result of adding a value to the siblings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InsertOutcome {
    /// The value was added.
    Inserted,
    /// The same value with the same clock was already present.
    Duplicate,
    /// The value was rejected, because a sibling has a dominating clock, or the same clock and a
    /// different value.
    Stale,
}

/// Compares two vector clocks, treating missing entries as 0. Returns `None` if they are
/// concurrent.
pub(super) fn compare_clocks(left: &[u64], right: &[u64], bugs: InjectedBug) -> Option<Ordering> {
    if bugs.has(Bug::ComparesSums) {
        return Some(clock_sum(left).cmp(&clock_sum(right)));
    }

    let mut order = Ordering::Equal;
    for index in 0..left.len().max(right.len()) {
        let left_entry = left.get(index).unwrap_or(&0);
        let right_entry = right.get(index).unwrap_or(&0);
        let entry_order = left_entry.cmp(right_entry);
        if order.is_eq() {
            order = entry_order;
        } else if entry_order == order.reverse() {
            // Each clock is ahead of the other in some entry.
            return None;
        }
    }
    Some(order)
}

/// Adds up the entries of a vector clock.
fn clock_sum(clock: &[u64]) -> u128 {
    clock.iter().copied().map(u128::from).sum()
}

impl Sibling {
    /// Returns whether this value's clock is strictly less than that of `other`.
    fn is_dominated_by(&self, other: &Self, bugs: InjectedBug) -> bool {
        compare_clocks(&self.clock, &other.clock, bugs) == Some(Ordering::Less)
    }
}

impl Siblings {
    /// Adds a client's value unless it is stale, and removes the siblings that it dominates.
    pub(super) fn insert(&mut self, new: Sibling, bugs: InjectedBug) -> InsertOutcome {
        if bugs.has(Bug::LastWriteWins) {
            self.0 = vec![new];
            return InsertOutcome::Inserted;
        }

        for old in &self.0 {
            match compare_clocks(&new.clock, &old.clock, bugs) {
                Some(Ordering::Equal) if old.value == new.value => return InsertOutcome::Duplicate,
                Some(Ordering::Less | Ordering::Equal) if !bugs.has(Bug::AcceptsStale) => {
                    return InsertOutcome::Stale;
                }
                _ => {}
            }
        }

        if !bugs.has(Bug::KeepsDominated) {
            self.0.retain(|old| !old.is_dominated_by(&new, bugs));
        }
        self.0.push(new);
        InsertOutcome::Inserted
    }

    /// Merges a sibling from another node. Returns whether anything changed.
    ///
    /// If two different values have the same clock, the one with the greater JSON encoding wins, so
    /// that all nodes converge.
    pub(super) fn merge(&mut self, new: Sibling, bugs: InjectedBug) -> bool {
        let tied = self.0.iter_mut().find(|old| {
            let order = compare_clocks(&old.clock, &new.clock, bugs);
            order == Some(Ordering::Equal) && old.value != new.value
        });
        match tied {
            Some(old) if compare_by_json(&new.value, &old.value).is_gt() => {
                *old = new;
                true
            }
            Some(_) => false,
            None => self.insert(new, bugs) == InsertOutcome::Inserted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const NO_BUGS: InjectedBug = InjectedBug(None);

    fn sibling(value: u64, clock: &[u64]) -> Sibling {
        Sibling {
            value: value.into(),
            clock: clock.to_vec(),
        }
    }

    #[test]
    fn clocks_compare_entry_by_entry() {
        assert_eq!(compare_clocks(&[1, 0], &[0, 1], NO_BUGS), None);
        assert_eq!(
            compare_clocks(&[1], &[1, 0, 0], NO_BUGS),
            Some(Ordering::Equal)
        );
        assert_eq!(
            compare_clocks(&[1], &[1, 0, 2], NO_BUGS),
            Some(Ordering::Less)
        );
        assert_eq!(
            compare_clocks(&[3, 2], &[1, 2], NO_BUGS),
            Some(Ordering::Greater)
        );
    }

    #[test]
    fn insert_removes_only_dominated_siblings() {
        let mut siblings = Siblings::default();
        assert_eq!(
            siblings.insert(sibling(1, &[1, 0]), NO_BUGS),
            InsertOutcome::Inserted
        );
        assert_eq!(
            siblings.insert(sibling(2, &[0, 1]), NO_BUGS),
            InsertOutcome::Inserted
        );
        assert_eq!(
            siblings.insert(sibling(2, &[0, 1]), NO_BUGS),
            InsertOutcome::Duplicate
        );
        assert_eq!(
            siblings.insert(sibling(3, &[0, 1]), NO_BUGS),
            InsertOutcome::Stale
        );
        assert_eq!(
            siblings.insert(sibling(4, &[2, 0]), NO_BUGS),
            InsertOutcome::Inserted
        );
        assert_eq!(
            siblings.insert(sibling(5, &[1, 0]), NO_BUGS),
            InsertOutcome::Stale
        );
        assert_eq!(siblings.0, [sibling(2, &[0, 1]), sibling(4, &[2, 0])]);
    }

    /// Generates a list of writes, and a shuffled copy of it.
    fn writes_in_two_orders() -> impl Strategy<Value = (Vec<Sibling>, Vec<Sibling>)> {
        let values = 0u64..3;
        let clocks = prop::collection::vec(0u64..3, 0..4);
        let write = (values, clocks).prop_map(|(value, clock)| sibling(value, &clock));
        prop::collection::vec(write, 0..12)
            .prop_flat_map(|writes| (Just(writes.clone()), Just(writes).prop_shuffle()))
    }

    /// Merges `writes` in order, and returns the siblings that remain.
    fn merge_all(writes: &[Sibling]) -> Vec<Sibling> {
        let mut siblings = Siblings::default();
        for write in writes {
            siblings.merge(write.clone(), NO_BUGS);
        }
        siblings.0
    }

    /// Returns the JSON encodings of the values in ascending order.
    fn sorted_values(siblings: &[Sibling]) -> Vec<String> {
        let mut values: Vec<String> = siblings
            .iter()
            .map(|sibling| sibling.value.to_string())
            .collect();
        values.sort();
        values
    }

    proptest! {
        #[test]
        fn merge_keeps_maximal_clocks_in_any_order((writes, shuffled) in writes_in_two_orders()) {
            let siblings = merge_all(&writes);
            prop_assert_eq!(sorted_values(&siblings), sorted_values(&merge_all(&shuffled)));

            for write in &writes {
                if writes.iter().any(|other| write.is_dominated_by(other, NO_BUGS)) {
                    continue;
                }
                let comparable_count = siblings
                    .iter()
                    .filter_map(|sibling| compare_clocks(&sibling.clock, &write.clock, NO_BUGS))
                    .count();
                prop_assert_eq!(comparable_count, 1);
            }
        }
    }
}
