//! A bounded map for pending requests and in-flight messages.

use std::hash::Hash;

use rustc_hash::FxHashMap;

/// The capacity of one generation. At least this many of the latest insertions are kept.
const GENERATION_CAPACITY: usize = 1 << 20;

/// A hash map with two generations. When the newer one is full, the older one is dropped.
pub(crate) struct BoundedMap<K, V> {
    newer: FxHashMap<K, V>,
    older: FxHashMap<K, V>,
}

impl<K, V> Default for BoundedMap<K, V> {
    fn default() -> Self {
        Self {
            newer: FxHashMap::default(),
            older: FxHashMap::default(),
        }
    }
}

impl<K: Hash + Eq, V> BoundedMap<K, V> {
    /// Inserts an entry, first dropping the older generation if the newer one is full.
    pub(crate) fn insert(&mut self, key: K, value: V) {
        if self.newer.len() == GENERATION_CAPACITY {
            self.older = std::mem::take(&mut self.newer);
        }
        self.newer.insert(key, value);
    }

    /// Returns the newest value for `key`.
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.newer.get(key).or_else(|| self.older.get(key))
    }

    /// Removes and returns the newest value for `key`.
    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.newer.remove(key).or_else(|| self.older.remove(key))
    }
}
