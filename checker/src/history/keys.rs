//! Groups the operations of a history by key.

use std::borrow::Cow;

use rustc_hash::FxHashMap;

use super::Val;

/// An index of operations by key. Keys are numbered in order of first appearance.
#[derive(Debug, Clone, Default)]
pub(crate) struct KeyIndex {
    key_ids: FxHashMap<Val, u32>,
    /// The number of operations on each key.
    counts: Vec<u32>,
    /// The key ID of each operation. Empty while there is only one key.
    op_key_ids: Vec<u32>,
    /// The key and key ID of the previous operation, which saves a hash lookup if the key repeats.
    last: Option<(Val, u32)>,
    /// The cached grouping, set by `finish`.
    groups: Option<KeyGroups>,
}

/// Operation indices sorted by key, with the end offset of each key's range.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyGroups {
    pub(crate) op_indices: Vec<u32>,
    pub(crate) ends: Vec<u32>,
}

impl KeyIndex {
    /// Builds the index from the key of each operation, in history order.
    pub(crate) fn from_keys(keys: impl IntoIterator<Item = Val>) -> Self {
        let mut index = Self::default();
        for (op_index, key) in keys.into_iter().enumerate() {
            index.push(op_index, key);
        }
        index.finish();
        index
    }

    /// Records the key of the next operation, whose index is `op_index`.
    pub(super) fn push(&mut self, op_index: usize, key: Val) {
        let key_id = match self.last {
            Some((last, key_id)) if last == key => key_id,
            _ => self.intern(op_index, key),
        };
        self.counts[key_id as usize] += 1;
        if self.counts.len() > 1 {
            self.op_key_ids.push(key_id);
        }
    }

    fn intern(&mut self, op_index: usize, key: Val) -> u32 {
        let next_id = self.counts.len() as u32;
        let key_id = *self.key_ids.entry(key).or_insert(next_id);
        if key_id == next_id {
            self.counts.push(0);
            if next_id == 1 {
                // All earlier operations have the first key.
                self.op_key_ids.resize(op_index, 0);
            }
        }
        self.last = Some((key, key_id));
        key_id
    }

    /// Computes and caches the grouping. Call this after the last operation.
    pub(super) fn finish(&mut self) {
        self.groups = self.groups().map(Cow::into_owned);
    }

    /// Returns the operations grouped by key, or `None` if there is at most one key.
    pub(crate) fn groups(&self) -> Option<Cow<'_, KeyGroups>> {
        match &self.groups {
            Some(groups) => Some(Cow::Borrowed(groups)),
            None if self.counts.len() > 1 => Some(Cow::Owned(self.build_groups())),
            None => None,
        }
    }

    /// Groups the operations with a counting sort.
    fn build_groups(&self) -> KeyGroups {
        let mut cursors = Vec::with_capacity(self.counts.len());
        let mut start = 0;
        for count in &self.counts {
            cursors.push(start);
            start += count;
        }

        let mut op_indices = vec![0; self.op_key_ids.len()];
        for (op_index, key_id) in (0..).zip(&self.op_key_ids) {
            let cursor = &mut cursors[*key_id as usize];
            op_indices[*cursor as usize] = op_index;
            *cursor += 1;
        }

        // Each cursor is now at the end of its range.
        KeyGroups {
            op_indices,
            ends: cursors,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn incremental_grouping_matches_batch_grouping() {
        let keys =
            [7, 7, 4, 7, 9, 4].map(|key| Val::from_integer(key).expect("the key fits in 63 bits"));
        let mut growing = KeyIndex::default();
        assert_eq!(growing.groups(), None);
        for (number, key) in keys.into_iter().enumerate() {
            growing.push(number, key);
            let all = KeyIndex::from_keys(keys[..=number].iter().copied());
            assert_eq!(growing.groups(), all.groups());
            assert!(!matches!(growing.groups(), Some(Cow::Borrowed(_))));
        }
        growing.finish();
        let Some(Cow::Borrowed(sorted)) = growing.groups() else {
            panic!("`finish` should cache the grouping");
        };
        assert_eq!(sorted.op_indices, [0, 1, 3, 2, 5, 4]);
        assert_eq!(sorted.ends, [3, 5, 6]);
    }
}
