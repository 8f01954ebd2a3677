//! A bounded map for pending requests and in-flight messages.

use std::hash::Hash;

use rustc_hash::FxHashMap;

/// The capacity of one generation. At least this many of the latest insertions are kept.
const GENERATION_CAPACITY: usize = 1 << 20;

/// A hash map with two generations. When the newer one is full, the older one is dropped.
pub(crate) struct BoundedMap<K, V>([FxHashMap<K, V>; 2]);

impl<K, V> Default for BoundedMap<K, V> {
    fn default() -> Self {
        Self(Default::default())
    }
}

impl<K: Hash + Eq, V> BoundedMap<K, V> {
    /// Inserts an entry, first dropping the older generation if the newer one is full.
    pub(crate) fn insert(&mut self, key: K, value: V) {
        if self.0[0].len() == GENERATION_CAPACITY {
            self.0[1] = std::mem::take(&mut self.0[0]);
        }
        self.0[0].insert(key, value);
    }

    /// Returns the newest value for `key`.
    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.0.iter().find_map(|all| all.get(key))
    }

    /// Removes and returns the newest value for `key`.
    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.0.iter_mut().find_map(|all| all.remove(key))
    }
}
