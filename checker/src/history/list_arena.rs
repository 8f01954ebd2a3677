//! Storage for interned lists. A list that extends an earlier one shares its elements.
//!
//! The reads of an append-only list return longer and longer prefixes of one sequence. Storing each
//! of them separately would take memory quadratic in the length of the list.

use std::ops::Range;

use rustc_hash::FxHashMap;

use super::handle::{Decoded, Val};

/// The length of the shortest prefix that is worth sharing.
const MIN_SHARED_LEN: usize = 3;
/// The largest number of elements by which a list can extend another and still share its storage.
const MAX_GROWTH: usize = 8;

/// A set of distinct lists, stored in one vector.
#[derive(Debug, Clone, Default)]
pub(super) struct ListArena {
    /// The elements of all lists. Slots that are reserved for a list to grow are [`Val::VACANT`].
    items: Vec<Val>,
    /// The lists by the hash of their elements. After a collision, a list takes the next free hash.
    by_hash: FxHashMap<u64, Val>,
}

/// Returns the hash of a list, given its last element and the hash of the elements before it.
fn extend_hash(hash: u64, item: &Val) -> u64 {
    (hash.rotate_left(26) ^ item.bits()).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

impl ListArena {
    pub(super) fn items(&self, range: Range<usize>) -> Option<&[Val]> {
        self.items.get(range)
    }

    /// Returns the handle of the list with these elements, in `O(n)` expected time.
    pub(super) fn intern(&mut self, items: &[Val]) -> Val {
        // Hash the list, and keep the hashes of its longest proper prefixes.
        let (head, tail) = items.split_at(items.len().saturating_sub(MAX_GROWTH));
        let mut hash = head.iter().fold(1, extend_hash);
        let mut prefix_hashes = [0; MAX_GROWTH];
        for (prefix_hash, item) in prefix_hashes.iter_mut().zip(tail) {
            *prefix_hash = hash;
            hash = extend_hash(hash, item);
        }

        while let Some(&candidate) = self.by_hash.get(&hash) {
            if let Decoded::List(range) = candidate.decode()
                && self.items[range] == *items
            {
                return candidate;
            }
            hash = hash.wrapping_add(1);
        }

        let prefix_lengths = head.len()..items.len();
        let longest_prefix = prefix_lengths
            .zip(prefix_hashes)
            .rev()
            .take_while(|(length, _)| *length >= MIN_SHARED_LEN)
            .find_map(|(_, prefix_hash)| self.by_hash.get(&prefix_hash).copied());
        let start = self.store(items, longest_prefix);
        let list = Val::list(start..start + items.len());
        self.by_hash.insert(hash, list);
        list
    }

    /// Stores `items` and returns their offset. `prefix` is a stored list that they probably
    /// extend.
    fn store(&mut self, items: &[Val], prefix: Option<Val>) -> usize {
        let mut spare = 0;
        if let Some(Decoded::List(Range { start, .. })) = prefix.map(Val::decode) {
            let fits = |(slot, item): (&Val, &Val)| slot == item || *slot == Val::VACANT;
            if let Some(slots) = self.items.get_mut(start..start + items.len())
                && slots.iter().zip(items).all(fits)
            {
                slots.copy_from_slice(items);
                return start;
            }
            spare = items.len() / 2 + MAX_GROWTH;
        }

        let start = self.items.len();
        self.items.extend_from_slice(items);
        self.items.resize(self.items.len() + spare, Val::VACANT);
        start
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn integers(all: impl IntoIterator<Item = i64>) -> Vec<Val> {
        all.into_iter().filter_map(Val::from_integer).collect()
    }

    #[test]
    fn growing_lists_take_linear_space() {
        let mut arena = ListArena::default();
        for len in 0..1_000 {
            arena.intern(&integers(0..len));
            arena.intern(&integers(5_000..5_000 + len));
        }
        assert!(arena.items.len() < 8_000, "{}", arena.items.len());
    }

    proptest! {
        #[test]
        fn handles_are_equal_exactly_if_lists_are(
            steps in prop::collection::vec((0..3_usize, 0..3_i64), 0..60),
        ) {
            let mut arena = ListArena::default();
            let mut list = Vec::new();
            let mut interned_lists = Vec::new();
            for (removed, added) in steps {
                list.truncate(list.len().saturating_sub(removed));
                list.extend(integers(0..added + 1).iter().rev());
                interned_lists.push((arena.intern(&list), list.clone()));
            }

            for (handle, list) in &interned_lists {
                let Decoded::List(range) = handle.decode() else { panic!("not a list") };
                prop_assert_eq!(arena.items(range), Some(&list[..]));
                prop_assert_eq!(arena.intern(list), *handle);
            }
        }
    }
}
