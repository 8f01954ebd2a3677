//! Delta debugging, which minimizes a failing list of items.
//!
//! Fast paths and searches only decide whether a history is linearizable, and may blame more
//! operations than necessary. This module shrinks their witnesses. It needs only a predicate that
//! tests whether a subset still fails, so no kind of anomaly needs its own minimization algorithm.

use crate::budget::Budget;

/// The budget steps charged for each item of a tested list.
const STEPS_PER_ITEM: u64 = 16;

/// Removes items from `kept` for as long as the rest still `fails`. Unless the budget runs out
/// first, the result is 1-minimal: removing any single item makes it pass.
///
/// Tries the empty list first, then removes halves, quarters and so on, down to single items
/// (Zeller and Hildebrandt, *Simplifying and isolating failure-inducing input*, 2002). Removal
/// starts at the end of the list. This keeps the earliest failure, and removes a read before the
/// write that it depends on.
pub fn delta_debug<T: Clone>(
    kept: Vec<T>,
    budget: &Budget<'_>,
    mut fails: impl FnMut(&[T]) -> bool,
) -> Vec<T> {
    remove_chunks(kept, budget, &mut fails)
}

/// Implements [`delta_debug`]. It takes a trait object, so that it is not compiled for each caller.
fn remove_chunks<T: Clone>(
    mut kept: Vec<T>,
    budget: &Budget<'_>,
    fails: &mut dyn FnMut(&[T]) -> bool,
) -> Vec<T> {
    let mut chunk_len = kept.len();
    while chunk_len > 0 {
        let len_before_pass = kept.len();
        let mut end = kept.len();
        while end > 0 {
            let start = end.saturating_sub(chunk_len);
            let candidate = [&kept[..start], &kept[end..]].concat();
            if !budget.try_spend(STEPS_PER_ITEM * candidate.len() as u64) {
                return kept;
            }
            if fails(&candidate) {
                kept = candidate;
            }
            end = start;
        }

        chunk_len = match chunk_len {
            // Removing one item may have made others unnecessary, so make another pass.
            1 if kept.len() < len_before_pass => 1,
            1 => 0,
            _ => chunk_len.min(kept.len()).div_ceil(2),
        };
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn stops_when_budget_is_exhausted() {
        let all: Vec<u32> = (0..1000).collect();
        let needed = [3, 500, 501, 999];
        let has_all = |kept: &[u32]| needed.iter().all(|item| kept.contains(item));
        let mut trials = 0;
        let rest = Budget::DEFAULT.with_step_limit(7 * STEPS_PER_ITEM * 1000, |budget| {
            delta_debug(all, budget, |kept| {
                trials += 1;
                has_all(kept)
            })
        });
        assert!((7..20).contains(&trials), "{trials}");
        assert!(rest.len() > needed.len() && has_all(&rest));
    }

    #[test]
    fn tries_empty_list_first() {
        let mut trials = 0;
        let mut always_fails = |_: &[u32]| {
            trials += 1;
            true
        };
        assert!(delta_debug(vec![], &Budget::DEFAULT, &mut always_fails).is_empty());
        assert!(delta_debug((0..100).collect(), &Budget::DEFAULT, always_fails).is_empty());
        assert_eq!(trials, 1);
    }

    proptest! {
        #[test]
        fn finds_exactly_the_planted_items(
            n in 1..400u32,
            planted in prop::collection::btree_set(0..400u32, 0..5),
        ) {
            let planted: Vec<u32> = planted.into_iter().filter(|item| *item < n).collect();
            let mut trials = 0;
            let found = delta_debug((0..n).collect(), &Budget::DEFAULT, |kept| {
                trials += 1;
                planted.iter().all(|item| kept.contains(item))
            });
            prop_assert_eq!(&found, &planted);
            // About 2 k log n trials for k items, plus a final pass that confirms that all are
            // needed.
            let k = planted.len().max(1);
            let bound = 2 * k * (n.ilog2() as usize + 2) + k;
            prop_assert!(trials <= bound, "{} trials, at most {}", trials, bound);
        }

        /// The result is 1-minimal even if the predicate is not monotonic.
        #[test]
        fn result_is_one_minimal(n in 1..12u32, table in any::<u64>()) {
            let fails = |kept: &[u32]| {
                let subset: u64 = kept.iter().map(|item| 1_u64 << item).sum();
                let fails_by_table = table.rotate_left((subset % 64) as u32) & 1 == 1;
                kept.len() as u32 == n || fails_by_table
            };

            let minimal = delta_debug((0..n).collect(), &Budget::DEFAULT, fails);
            prop_assert!(fails(&minimal));
            for index in 0..minimal.len() {
                let mut smaller = minimal.clone();
                smaller.remove(index);
                prop_assert!(!fails(&smaller), "{:?} without {}", minimal, index);
            }
        }
    }
}
