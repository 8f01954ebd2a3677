//! A map from register values to cluster ids, optimized for dense integers.
//!
//! Recorded values are usually consecutive integers. These are stored in a direct-address table,
//! which is half the size of a hash map and is accessed sequentially. All other values go in a hash
//! map.

use std::hash::{Hash, Hasher};

use rustc_hash::FxHashMap;

use super::NONE;

/// A map from values to ids. Different values can share a table slot, and the table does not store
/// values. The caller therefore supplies a predicate that confirms each match.
#[derive(Debug)]
pub(super) struct ValueIndex<V> {
    table: Vec<u32>,
    /// The integer key of slot 0.
    min_key: u64,
    /// The base-2 logarithm of the difference between the keys of adjacent slots.
    shift: u32,
    /// The values that have no slot, or whose slot is occupied by another value.
    overflow: FxHashMap<V, u32>,
}

impl<V: Copy + Eq + Hash> ValueIndex<V> {
    /// Creates an empty index that is sized for `values`. `max_len` is an upper bound on their
    /// number, and limits the size of the table.
    pub(super) fn for_values(values: impl Iterator<Item = V>, max_len: usize) -> Self {
        match Self::with_table(values, max_len) {
            Some(index) => index,
            None => Self {
                table: Vec::new(),
                min_key: 0,
                shift: 0,
                overflow: FxHashMap::default(),
            },
        }
    }

    /// Creates an empty index with a table for `values`. Returns `None` if there are no values,
    /// they are too sparse, or one does not hash as a single integer.
    fn with_table(mut values: impl Iterator<Item = V>, max_len: usize) -> Option<Self> {
        let first_key = integer_key(&values.next()?)?;
        let mut min_key = first_key;
        let mut max_key = first_key;
        let mut differing_bits = 0_u64;
        let mut shift = 0;
        for value in values {
            let key = integer_key(&value)?;
            min_key = min_key.min(key);
            max_key = max_key.max(key);
            differing_bits |= key ^ first_key;
            // The remainder makes the shift 0 as long as all keys are equal.
            shift = differing_bits.trailing_zeros() % u64::BITS;

            // Give up early, because further values can only make the table larger.
            let last_slot = (max_key - min_key) >> shift;
            if last_slot > 2 * max_len as u64 {
                return None;
            }
        }

        let slot_count = ((max_key - min_key) >> shift) as usize + 1;
        Some(Self {
            table: vec![NONE; slot_count],
            min_key,
            shift,
            overflow: FxHashMap::default(),
        })
    }

    /// Reserves hash map capacity for the given number of values, unless the table is in use.
    pub(super) fn reserve(&mut self, values: usize) {
        if self.table.is_empty() {
            self.overflow.reserve(values);
        }
    }

    /// Maps `value` to `id`, and returns whether the value is new. `is_match` must return whether a
    /// stored id belongs to `value`.
    pub(super) fn insert(&mut self, value: V, id: u32, is_match: impl Fn(u32) -> bool) -> bool {
        if let Some(slot) = self.slot(value) {
            if self.table[slot] == NONE {
                self.table[slot] = id;
                return true;
            }
            if is_match(self.table[slot]) {
                return false;
            }
        }
        self.overflow.insert(value, id).is_none()
    }

    /// Returns the id of `value`. `is_match` must return whether a stored id belongs to `value`.
    pub(super) fn get(&self, value: V, is_match: impl Fn(u32) -> bool) -> Option<u32> {
        if let Some(slot) = self.slot(value) {
            let id = self.table[slot];
            if id == NONE {
                return None;
            }
            if is_match(id) {
                return Some(id);
            }
        }
        self.overflow.get(&value).copied()
    }

    /// Returns the table slot of `value`, if it has one.
    fn slot(&self, value: V) -> Option<usize> {
        if self.table.is_empty() {
            return None;
        }
        let offset = integer_key(&value)?.checked_sub(self.min_key)?;
        let slot = offset >> self.shift;
        let is_aligned = (slot << self.shift) == offset;
        let is_in_range = slot < self.table.len() as u64;
        (is_aligned && is_in_range).then_some(slot as usize)
    }
}

/// Returns the integer that the `Hash` implementation of `value` writes, if it writes exactly one.
fn integer_key<V: Hash>(value: &V) -> Option<u64> {
    let mut hasher = KeyExtractor::default();
    value.hash(&mut hasher);
    (hasher.parts == 1).then_some(hasher.last)
}

/// A hasher that records the last integer written to it and counts the writes.
#[derive(Default)]
struct KeyExtractor {
    last: u64,
    parts: u32,
}

impl KeyExtractor {
    fn record(&mut self, part: u64) {
        self.last = part;
        self.parts += 1;
    }
}

impl Hasher for KeyExtractor {
    fn write(&mut self, _: &[u8]) {
        // Bytes count as several parts, so that they never pass for a single integer.
        self.parts += 2;
    }

    fn write_u8(&mut self, part: u8) {
        self.record(part.into());
    }

    fn write_u16(&mut self, part: u16) {
        self.record(part.into());
    }

    fn write_u32(&mut self, part: u32) {
        self.record(part.into());
    }

    fn write_u64(&mut self, part: u64) {
        self.record(part);
    }

    fn write_usize(&mut self, part: usize) {
        self.record(part as u64);
    }

    fn finish(&self) -> u64 {
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Indexes `values` by position. Asserts that all of them are found and that none of the
    /// `absent` values are.
    fn build_and_verify<V: Copy + Eq + Hash>(values: &[V], absent: &[V]) -> ValueIndex<V> {
        let mut index = ValueIndex::for_values(values.iter().copied(), values.len());
        for (id, value) in (0..).zip(values) {
            let is_match = |id: u32| values[id as usize] == *value;
            assert!(index.insert(*value, id, is_match));
            assert!(!index.insert(*value, id, is_match), "duplicate value");
        }
        for (id, value) in (0..).zip(values) {
            let is_match = |id: u32| values[id as usize] == *value;
            assert_eq!(index.get(*value, is_match), Some(id));
        }
        for other in absent {
            let is_match = |id: u32| values[id as usize] == *other;
            assert_eq!(index.get(*other, is_match), None);
        }
        index
    }

    #[test]
    fn dense_integers_use_table() {
        assert_eq!(build_and_verify(&[7_u32, 5, 6], &[4, 8]).table, [1, 2, 0]);
        let sparse = build_and_verify(&[40_u64, 8, 24], &[16, 9, 12, 0, 56]);
        assert_eq!(sparse.table, [1, 2, 0]);
        assert_eq!(sparse.overflow.len(), 0);
        assert_eq!(build_and_verify(&[3_u8], &[2, 4]).table, [0]);
    }

    #[test]
    fn sparse_and_non_integer_values_use_hash_map() {
        let sparse = build_and_verify(&[1_u64, 1 << 40, 7], &[2, 0]);
        assert_eq!(sparse.overflow.len(), 3);
        let strings = build_and_verify(&["a", "b"], &["c"]);
        assert_eq!(strings.overflow.len(), 2);
        let pairs = build_and_verify(&[(1, 2), (1, 3)], &[(2, 2)]);
        assert_eq!(pairs.overflow.len(), 2);
        let empty = build_and_verify::<u32>(&[], &[1]);
        assert_eq!(empty.overflow.len(), 0);
    }

    #[test]
    fn values_that_share_a_slot_are_distinguished() {
        /// A value whose hash ignores its second field.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        struct Colour(u8, char);
        impl Hash for Colour {
            fn hash<H: Hasher>(&self, state: &mut H) {
                state.write_u8(self.0);
            }
        }

        let values = [Colour(1, 'a'), Colour(1, 'b'), Colour(2, 'a')];
        let index = build_and_verify(&values, &[Colour(1, 'c'), Colour(2, 'b'), Colour(3, 'a')]);
        assert_eq!(index.table.len(), 2);
        assert_eq!(index.overflow.len(), 1);
    }
}
