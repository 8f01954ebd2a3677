//! Fixed-size bit sets of slots. Each pending operation occupies one slot.

use std::fmt::Debug;
use std::hash::Hash;

/// A bit set of slots. A search uses the narrowest type that can hold all pending operations,
/// because it compares and hashes millions of these sets.
pub(crate) trait SlotSet: Copy + Debug + Eq + Ord + Hash + Default + Send {
    /// Maximum number of slots.
    const CAPACITY: usize;

    /// Returns the set that contains only `slot`.
    fn singleton(slot: usize) -> Self;

    /// Returns the slots that are in either set.
    fn union(self, other: Self) -> Self;

    /// Returns the slots that are in `self` but not in `other`.
    fn difference(self, other: Self) -> Self;

    /// Returns the lowest slot, or `None` if the set is empty.
    fn first(self) -> Option<usize>;

    /// Returns whether the set contains `slot`.
    fn contains(self, slot: usize) -> bool {
        self.intersects(Self::singleton(slot))
    }

    /// Returns whether the sets have a slot in common.
    fn intersects(self, other: Self) -> bool {
        self.difference(other) != self
    }

    /// Returns whether every slot in `self` is also in `other`.
    fn is_subset(self, other: Self) -> bool {
        self.difference(other) == Self::default()
    }

    /// Iterates over the slots in ascending order.
    fn slots(mut self) -> impl Iterator<Item = usize> {
        std::iter::from_fn(move || {
            let slot = self.first()?;
            self = self.difference(Self::singleton(slot));
            Some(slot)
        })
    }
}

macro_rules! impl_slot_set {
    ($word:ty) => {
        impl SlotSet for $word {
            const CAPACITY: usize = <$word>::BITS as usize;

            fn singleton(slot: usize) -> Self {
                1 << slot
            }

            fn union(self, other: Self) -> Self {
                self | other
            }

            fn difference(self, other: Self) -> Self {
                self & !other
            }

            fn first(self) -> Option<usize> {
                (self != 0).then(|| self.trailing_zeros() as usize)
            }
        }
    };
}

impl_slot_set!(u64);
impl_slot_set!(u128);

/// A set of 2,048 slots, for histories with more than 128 operations pending at once.
pub(crate) type WideSlotSet = [u128; 16];

impl SlotSet for WideSlotSet {
    const CAPACITY: usize = 16 * u128::CAPACITY;

    fn singleton(slot: usize) -> Self {
        let mut bits = Self::default();
        bits[slot / u128::CAPACITY] = 1 << (slot % u128::CAPACITY);
        bits
    }

    fn union(self, other: Self) -> Self {
        std::array::from_fn(|i| self[i] | other[i])
    }

    fn difference(self, other: Self) -> Self {
        std::array::from_fn(|i| self[i] & !other[i])
    }

    fn first(self) -> Option<usize> {
        let index = self.iter().position(|word| *word != 0)?;
        Some(index * u128::CAPACITY + self[index].trailing_zeros() as usize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn to_slot_set<B: SlotSet>(slots: &BTreeSet<usize>) -> B {
        slots
            .iter()
            .fold(B::default(), |set, slot| set.union(B::singleton(*slot)))
    }

    fn assert_matches_btree_set<B: SlotSet>(left: &BTreeSet<usize>, right: &BTreeSet<usize>) {
        let left_bits: B = to_slot_set(left);
        let right_bits: B = to_slot_set(right);
        assert_eq!(left_bits.slots().collect::<BTreeSet<_>>(), *left);
        assert_eq!(left_bits.union(right_bits), to_slot_set(&(left | right)));
        assert_eq!(
            left_bits.difference(right_bits),
            to_slot_set(&(left - right))
        );
        assert_eq!(left_bits.intersects(right_bits), !left.is_disjoint(right));
        assert_eq!(left_bits.is_subset(right_bits), left.is_subset(right));
        assert_eq!(left_bits.first(), left.first().copied());
        assert!((0..B::CAPACITY).all(|slot| left_bits.contains(slot) == left.contains(&slot)));
    }

    fn any_slots(capacity: usize) -> impl Strategy<Value = BTreeSet<usize>> {
        proptest::collection::btree_set(0..capacity, 0..12)
    }

    proptest! {
        #[test]
        fn integer_sets_match_btree_set(left in any_slots(64), right in any_slots(64)) {
            assert_matches_btree_set::<u64>(&left, &right);
            assert_matches_btree_set::<u128>(&left, &right);
        }

        #[test]
        fn wide_sets_match_btree_set(
            left in any_slots(WideSlotSet::CAPACITY),
            right in any_slots(WideSlotSet::CAPACITY),
        ) {
            assert_matches_btree_set::<WideSlotSet>(&left, &right);
        }
    }
}
