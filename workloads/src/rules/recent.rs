//! A table of bounded size, for requests that may still be answered and messages in flight.

use std::hash::Hash;

use rustc_hash::FxHashMap;

/// Minimum number of entries that are remembered.
const REMEMBERED: usize = 1 << 20;

/// A hash table in two generations, which forgets the older one when the newer one is full.
pub(crate) struct Recent<K, V>([FxHashMap<K, V>; 2]);

impl<K, V> Default for Recent<K, V> {
    fn default() -> Self {
        Self(Default::default())
    }
}

impl<K: Hash + Eq, V> Recent<K, V> {
    pub(crate) fn insert(&mut self, key: K, value: V) {
        if self.0[0].len() == REMEMBERED {
            self.0[1] = std::mem::take(&mut self.0[0]);
        }
        self.0[0].insert(key, value);
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.0.iter().find_map(|all| all.get(key))
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        self.0.iter_mut().find_map(|all| all.remove(key))
    }
}
