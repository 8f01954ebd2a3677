//! A rotating pool of keys, as in Elle's generators. Each key is retired after a fixed number of
//! writes.

use std::collections::BTreeMap;

use super::conflict::{Conflict, MAX_COMPETITORS};
use crate::options::RunOptions;
use crate::random::RandomStream;

/// Number of active keys if `key_count` is not set.
const DEFAULT_KEY_COUNT: usize = 10;

/// The set of active keys.
///
/// Each slot is sampled half as often as the previous one, so that some keys are contended and
/// others are long-lived. A key that reaches its write limit is replaced, so that lists and logs
/// stay bounded in long runs.
#[derive(Debug)]
pub(crate) struct KeyPool {
    slots: Vec<Slot>,
    max_writes: u32,
    next_key: u64,
    /// The first key of each conflict, by its number.
    conflict_keys: BTreeMap<u64, u64>,
}

/// An active key, and its number of writes.
#[derive(Debug)]
struct Slot {
    key: u64,
    writes: u32,
}

impl KeyPool {
    pub(crate) fn new(options: &RunOptions) -> Self {
        let count = options.key_count.unwrap_or(DEFAULT_KEY_COUNT) as u64;
        // Slots beyond the 64th would be sampled with a probability below 2^-64.
        let keys = (0..count).rev().take(u64::BITS as usize);
        Self {
            slots: keys.map(|key| Slot { key, writes: 0 }).collect(),
            max_writes: options.max_writes_per_key,
            next_key: count,
            conflict_keys: BTreeMap::new(),
        }
    }

    /// Samples a slot from a truncated geometric distribution, by reducing a geometric variate
    /// modulo the number of slots.
    fn sample_slot(&self, random: &mut RandomStream) -> usize {
        random.next_u64().leading_zeros() as usize % self.slots.len()
    }

    /// Returns the number of active keys.
    pub(crate) fn key_count(&self) -> u64 {
        self.slots.len() as u64
    }

    /// Returns whether clients may still write `key`, once the current conflicts are over.
    pub(crate) fn is_active(&self, key: u64) -> bool {
        self.slots.iter().any(|slot| slot.key == key)
    }

    /// Returns the keys that only `conflict` uses, or `None` if its competitors would write a key
    /// too often.
    pub(crate) fn conflict_keys<const N: usize>(
        &mut self,
        conflict: &Conflict,
    ) -> Option<[u64; N]> {
        if (self.max_writes as usize) < MAX_COMPETITORS {
            return None;
        }
        let first = *self
            .conflict_keys
            .entry(conflict.number)
            .or_insert_with(|| {
                self.next_key += N as u64;
                self.next_key - N as u64
            });
        Some(std::array::from_fn(|offset| first + offset as u64))
    }

    /// Samples a key to read.
    pub(crate) fn sample_read_key(&self, random: &mut RandomStream) -> u64 {
        self.slots[self.sample_slot(random)].key
    }

    /// Samples a key to write, and counts the write. A key that has reached its limit is replaced
    /// first.
    pub(crate) fn sample_write_key(&mut self, random: &mut RandomStream) -> u64 {
        let index = self.sample_slot(random);
        let slot = &mut self.slots[index];
        if slot.writes == self.max_writes {
            slot.key = self.next_key;
            slot.writes = 0;
            self.next_key += 1;
        }

        slot.writes += 1;
        slot.key
    }
}
