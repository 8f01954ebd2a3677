//! Compact sets of elements. Each element is interned as a small ID, and a set is a bit set of IDs.

use std::collections::BTreeMap;

/// The number of elements that one word of a [`BitSet`] holds.
const WORD_BITS: usize = u64::BITS as usize;

/// Assigns consecutive IDs to elements, in order of first appearance.
#[derive(Debug, Default)]
pub(super) struct ElementInterner {
    ids: BTreeMap<i64, usize>,
    elements: Vec<i64>,
}

impl ElementInterner {
    /// Returns the ID of `element`, assigning a new one if necessary.
    pub(super) fn intern(&mut self, element: i64) -> usize {
        *self.ids.entry(element).or_insert_with(|| {
            self.elements.push(element);
            self.elements.len() - 1
        })
    }

    /// Returns the ID of `element`, or `None` if it has not been interned.
    pub(super) fn get(&self, element: i64) -> Option<usize> {
        self.ids.get(&element).copied()
    }

    /// Iterates over the elements of `set`, in the order of their IDs.
    pub(super) fn elements(&self, set: &BitSet) -> impl Iterator<Item = i64> {
        set.iter().filter_map(|id| self.elements.get(id).copied())
    }

    /// Formats a set for a message, such as `{1, 2, 3}`. Only the 12 smallest elements are listed.
    pub(super) fn format_set(&self, set: &BitSet) -> String {
        const MAX_SHOWN: usize = 12;
        let mut elements: Vec<i64> = self.elements(set).collect();
        elements.sort_unstable();
        let shown: Vec<String> = elements
            .iter()
            .take(MAX_SHOWN)
            .map(i64::to_string)
            .collect();

        let list = shown.join(", ");
        let total = elements.len();
        if total > MAX_SHOWN {
            format!("{{{list}, ... ({total} in total)}}")
        } else {
            format!("{{{list}}}")
        }
    }

    /// Returns the size in bytes of the set when it is encoded as a compact JSON array.
    pub(super) fn json_bytes(&self, set: &BitSet) -> u64 {
        // Each element is followed by a comma or the closing bracket. Add one for the opening
        // bracket.
        let element_bytes: u64 = self
            .elements(set)
            .map(|element| element.to_string().len() as u64 + 1)
            .sum();
        element_bytes + 1
    }
}

/// A set of elements, stored as one bit per interned ID.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct BitSet {
    /// Has no trailing zero words, so that equal sets have equal representations.
    words: Vec<u64>,
}

impl BitSet {
    pub(super) fn insert(&mut self, id: usize) {
        let word_index = id / WORD_BITS;
        if self.words.len() <= word_index {
            self.words.resize(word_index + 1, 0);
        }
        self.words[word_index] |= 1 << (id % WORD_BITS);
    }

    pub(super) fn remove(&mut self, id: usize) {
        if let Some(word) = self.words.get_mut(id / WORD_BITS) {
            *word &= !(1 << (id % WORD_BITS));
        }
        self.trim();
    }

    pub(super) fn union_with(&mut self, other: &Self) {
        if self.words.len() < other.words.len() {
            self.words.resize(other.words.len(), 0);
        }
        for (mine, theirs) in self.words.iter_mut().zip(&other.words) {
            *mine |= theirs;
        }
    }

    /// Returns the elements that are in `self` but not in `other`.
    pub(super) fn difference(&self, other: &Self) -> Self {
        let mut difference = self.clone();
        for (mine, theirs) in difference.words.iter_mut().zip(&other.words) {
            *mine &= !theirs;
        }
        difference.trim();
        difference
    }

    pub(super) fn is_subset(&self, other: &Self) -> bool {
        self.difference(other).is_empty()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    pub(super) fn len(&self) -> u64 {
        self.words
            .iter()
            .map(|word| u64::from(word.count_ones()))
            .sum()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = usize> {
        self.words.iter().enumerate().flat_map(|(index, word)| {
            (0..WORD_BITS)
                .filter(move |bit| word & (1 << bit) != 0)
                .map(move |bit| index * WORD_BITS + bit)
        })
    }

    fn trim(&mut self) {
        while self.words.last() == Some(&0) {
            self.words.pop();
        }
    }
}

impl FromIterator<usize> for BitSet {
    fn from_iter<I: IntoIterator<Item = usize>>(ids: I) -> Self {
        let mut set = Self::default();
        for id in ids {
            set.insert(id);
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    fn bit_set(ids: &BTreeSet<usize>) -> BitSet {
        ids.iter().copied().collect()
    }

    proptest! {
        #[test]
        fn bit_set_agrees_with_btree_set(
            left in prop::collection::btree_set(0usize..300, 0..40),
            right in prop::collection::btree_set(0usize..300, 0..40),
        ) {
            let left_bits = bit_set(&left);
            let right_bits = bit_set(&right);
            let mut union = left_bits.clone();
            union.union_with(&right_bits);

            prop_assert_eq!(union, bit_set(&(&left | &right)));
            prop_assert_eq!(left_bits.difference(&right_bits), bit_set(&(&left - &right)));
            prop_assert_eq!(left_bits.is_subset(&right_bits), left.is_subset(&right));
            prop_assert_eq!(left_bits.len(), left.len() as u64);
            prop_assert_eq!(left_bits.iter().collect::<BTreeSet<_>>(), left);
        }
    }
}
