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
pub(super) fn compare_clocks(a: &[u64], b: &[u64], bugs: InjectedBug) -> Option<Ordering> {
    if bugs.has(Bug::ComparesSums) {
        let sum = |clock: &[u64]| clock.iter().map(|n| u128::from(*n)).sum::<u128>();
        return Some(sum(a).cmp(&sum(b)));
    }
    let at = |clock: &[u64], i| clock.get(i).copied().unwrap_or(0);
    let mut order = Ordering::Equal;
    for i in 0..a.len().max(b.len()) {
        match (order, at(a, i).cmp(&at(b, i))) {
            (_, Ordering::Equal) => {}
            (Ordering::Equal, entry) => order = entry,
            (order, entry) if order == entry => {}
            _ => return None,
        }
    }
    Some(order)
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
            self.0
                .retain(|old| compare_clocks(&old.clock, &new.clock, bugs) != Some(Ordering::Less));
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

    fn arb_siblings() -> impl Strategy<Value = Vec<Sibling>> {
        let offer = (0u64..3, prop::collection::vec(0u64..3, 0..4));
        prop::collection::vec(offer.prop_map(|(v, c)| sibling(v, &c)), 0..12)
    }

    proptest! {
        #[test]
        fn merge_keeps_maximal_clocks_in_any_order(
            (a, b) in arb_siblings().prop_flat_map(|o| (Just(o.clone()), Just(o).prop_shuffle()))
        ) {
            let merged = |offers: &[Sibling]| {
                let mut siblings = Siblings::default();
                for offer in offers {
                    siblings.merge(offer.clone(), NO_BUGS);
                }
                let mut left: Vec<_> = siblings.0.iter().map(|s| s.value.to_string()).collect();
                left.sort();
                (siblings, left)
            };
            let ((left, a_values), (_, b_values)) = (merged(&a), merged(&b));
            prop_assert_eq!(a_values, b_values);
            let maximal = |s: &&Sibling| {
                !a.iter().any(|o| compare_clocks(&s.clock,
                    &o.clock, NO_BUGS) == Some(Ordering::Less))
            };
            for sibling in a.iter().filter(maximal) {
                let same =
                    |o: &&Sibling| compare_clocks(&o.clock, &sibling.clock, NO_BUGS).is_some();
                prop_assert_eq!(left.0.iter().filter(same).count(), 1);
            }
        }
    }
}
