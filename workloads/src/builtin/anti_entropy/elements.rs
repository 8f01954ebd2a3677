//! Compact sets of elements. Each element is interned as a small ID, and a set is a bit set of IDs.

use std::collections::BTreeMap;

/// Assigns consecutive IDs to elements, in order of first appearance.
#[derive(Debug, Default)]
pub(super) struct ElementInterner {
    ids: BTreeMap<u64, usize>,
    elements: Vec<u64>,
}

impl ElementInterner {
    /// Returns the ID of `element`, assigning a new one if necessary.
    pub(super) fn intern(&mut self, element: u64) -> usize {
        *self.ids.entry(element).or_insert_with(|| {
            self.elements.push(element);
            self.elements.len() - 1
        })
    }

    /// Returns the ID of `element`, or `None` if it has not been interned.
    pub(super) fn get(&self, element: u64) -> Option<usize> {
        self.ids.get(&element).copied()
    }

    /// Iterates over the elements of `set`, in the order of their IDs.
    pub(super) fn elements(&self, set: &BitSet) -> impl Iterator<Item = u64> {
        set.iter().filter_map(|n| self.elements.get(n).copied())
    }

    /// Formats a set for a message, such as `{1, 2, 3}`. Only the 12 smallest elements are listed.
    pub(super) fn format_set(&self, set: &BitSet) -> String {
        const MAX_SHOWN: usize = 12;
        let mut elements: Vec<u64> = self.elements(set).collect();
        elements.sort_unstable();
        let shown: Vec<String> = elements
            .iter()
            .take(MAX_SHOWN)
            .map(u64::to_string)
            .collect();
        match elements.len() {
            n if n > MAX_SHOWN => format!("{{{}, ... ({n} in total)}}", shown.join(", ")),
            _ => format!("{{{}}}", shown.join(", ")),
        }
    }

    /// Returns the size in bytes of the set when it is encoded as a compact JSON array.
    pub(super) fn json_bytes(&self, set: &BitSet) -> u64 {
        // Each element is followed by a comma or the closing bracket. Add one for the opening
        // bracket.
        self.elements(set)
            .map(|e| e.to_string().len() as u64 + 1)
            .sum::<u64>()
            + 1
    }
}

/// A set of elements, stored as one bit per interned ID.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct BitSet {
    /// Has no trailing zero words, so that equal sets have equal representations.
    words: Vec<u64>,
}

impl BitSet {
    pub(super) fn insert(&mut self, n: usize) {
        if self.words.len() <= n / 64 {
            self.words.resize(n / 64 + 1, 0);
        }
        self.words[n / 64] |= 1 << (n % 64);
    }

    pub(super) fn remove(&mut self, n: usize) {
        if let Some(word) = self.words.get_mut(n / 64) {
            *word &= !(1 << (n % 64));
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
        let theirs = other.words.iter().copied().chain(std::iter::repeat(0));
        let words = self
            .words
            .iter()
            .zip(theirs)
            .map(|(mine, theirs)| mine & !theirs);
        let mut difference = Self {
            words: words.collect(),
        };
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
        let words = self.words.iter().enumerate();
        words.flat_map(|(i, word)| {
            (0..64)
                .filter(move |bit| word & (1 << bit) != 0)
                .map(move |bit| i * 64 + bit)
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
        for n in ids {
            set.insert(n);
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn bit_set_agrees_with_btree_set(
            a in prop::collection::btree_set(0usize..300, 0..40),
            b in prop::collection::btree_set(0usize..300, 0..40),
        ) {
            let set = |s: &BTreeSet<usize>| s.iter().copied().collect::<BitSet>();
            let difference: BTreeSet<usize> = a.difference(&b).copied().collect();
            prop_assert_eq!(set(&a).difference(&set(&b)), set(&difference));
            prop_assert_eq!(set(&a).is_subset(&set(&b)), a.is_subset(&b));
            prop_assert_eq!(set(&a).len(), a.len() as u64);
            let mut union = set(&a);
            union.union_with(&set(&b));
            prop_assert_eq!(union, set(&a.union(&b).copied().collect()));
            prop_assert_eq!(set(&a).iter().collect::<BTreeSet<_>>(), a);
        }
    }
}
