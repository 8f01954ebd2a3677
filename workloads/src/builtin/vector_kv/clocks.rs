//! Generates unique vector clocks that dominate, are dominated by, or are concurrent with the
//! stored ones.
//!
//! Each client owns one entry. In the client's clocks that entry is odd and never repeats, while
//! the other entries are even. If there are more clients than entries, the clients that share an
//! entry use disjoint sets of odd numbers.

use checker::models::VectorClock;

use super::keys::KeyState;
use crate::client::conflict::{Conflict, MAX_COMPETITORS};
use crate::random::RandomStream;

/// Maximum number of entries in a clock.
const MAX_ENTRIES: usize = 8;
/// Number of siblings at which the next clock dominates them all.
const MAX_SIBLINGS: usize = 5;
/// Maximum number of candidates that are tried in the search for an unused number below a limit.
const MAX_SEARCH_DISTANCE: u64 = 32;
/// Upper bound for an entry of a clock. No run reaches it, and arithmetic near it cannot overflow.
const MAX_ENTRY_VALUE: u64 = 1 << 53;

/// Two entries of the clocks that compete in a conflict. Their digits, sums or sets are equal, or
/// their order as strings is wrong.
const TWINS: [[[u64; 2]; MAX_COMPETITORS]; 6] = [
    [[1, 11], [11, 1], [6, 6]],
    [[1, 23], [12, 3], [123, 0]],
    [[9, 1], [10, 1], [100, 1]],
    [[2, 10], [10, 2], [9, 9]],
    [[0, 1], [1, 0], [1, 1]],
    [[1 << 24, 1], [(1 << 24) + 1, 0], [(1 << 24) + 1, 1]],
];

/// Generates the clocks of one client.
#[derive(Debug, Clone, Copy)]
pub(super) struct ClockGenerator {
    slot: usize,
    entries: usize,
    /// The number of clients that share an entry.
    clients_per_entry: u64,
    /// This client's index among those that share its entry.
    index_in_entry: u64,
}

impl ClockGenerator {
    pub(super) fn new(slot: usize, clients: usize) -> Self {
        let entries = clients.clamp(2, MAX_ENTRIES);
        Self {
            slot,
            entries,
            clients_per_entry: clients.div_ceil(entries).max(1) as u64,
            index_in_entry: (slot / entries) as u64,
        }
    }

    /// Returns whether `clock` has the length and range of a generated clock. New clocks can be
    /// derived only from such clocks.
    pub(super) fn is_well_formed(&self, clock: &VectorClock) -> bool {
        clock.0.len() == self.entries && clock.0.iter().all(|entry| *entry <= MAX_ENTRY_VALUE)
    }

    /// Generates a clock for a put to `key`. Dominating, dominated and concurrent clocks are about
    /// equally frequent.
    pub(super) fn generate(&self, key: &mut KeyState, random: &mut RandomStream) -> VectorClock {
        let relation = random.below(20);
        let base = random.choose(&key.stored).cloned();
        let clock = match base {
            Some(base) if key.stored.len() < MAX_SIBLINGS => match relation {
                0..6 => self.dominated_by(key, &base, random),
                6..14 => self.concurrent_with(key, &base, random),
                _ => None,
            },
            _ => None,
        };
        clock.unwrap_or_else(|| self.dominate_stored(key, random))
    }

    /// Returns the clock of a competitor in `conflict`.
    pub(super) fn twin(&self, conflict: &Conflict) -> VectorClock {
        let random = &mut conflict.shared("clocks");
        let twins = *random.choose(&TWINS).expect("there are some");
        let mut positions = Vec::from_iter(0..self.entries);
        random.shuffle(&mut positions);

        let mut clock = vec![0; self.entries];
        for (position, entry) in positions.into_iter().zip(conflict.deal(twins)) {
            clock[position] = entry;
        }
        VectorClock(clock)
    }

    /// Returns a clock that dominates all clocks believed to be stored.
    fn dominate_stored(&self, key: &mut KeyState, random: &mut RandomStream) -> VectorClock {
        let mut clock = VectorClock(vec![0; self.entries]);
        for stored in &key.stored {
            clock.join(stored);
        }
        self.raise_own_entry(key, round_up_to_even(clock), random)
    }

    /// Returns a clock that dominates every attempted write, for use in a resolve.
    pub(super) fn dominate_all(
        &self,
        key: &mut KeyState,
        random: &mut RandomStream,
    ) -> VectorClock {
        let mut clock = VectorClock(vec![0; self.entries]);
        if let Some(upper_bound) = &key.upper_bound {
            clock.join(upper_bound);
        }
        self.raise_own_entry(key, round_up_to_even(clock), random)
    }

    /// Returns a clock that `base` dominates, or `None` if there is no smaller unused number for
    /// the client's own entry.
    fn dominated_by(
        &self,
        key: &mut KeyState,
        base: &VectorClock,
        random: &mut RandomStream,
    ) -> Option<VectorClock> {
        let own = self.reserve_below(key, base.0[self.own_index()])?;
        let mut clock = round_down_to_even(base);
        for entry in &mut clock.0 {
            if *entry >= 2 && random.random_ratio(1, 3) {
                *entry -= 2;
            }
        }
        clock.0[self.own_index()] = own;
        Some(clock)
    }

    /// Returns a clock that is concurrent with `base`: greater in the client's own entry and less
    /// in another, or vice versa.
    fn concurrent_with(
        &self,
        key: &mut KeyState,
        base: &VectorClock,
        random: &mut RandomStream,
    ) -> Option<VectorClock> {
        let distance = 1 + random.below(self.entries as u64 - 1) as usize;
        let other = (self.own_index() + distance) % self.entries;
        let mut clock = round_down_to_even(base);
        let can_decrease_other = base.0[other] >= 1;
        let prefers_decrease = can_decrease_other && random.random_ratio(1, 2);

        if !prefers_decrease {
            let lower_own_entry = self.reserve_below(key, base.0[self.own_index()]);
            if let Some(own_entry) = lower_own_entry {
                clock.0[other] = (base.0[other] + 1).next_multiple_of(2);
                clock.0[self.own_index()] = own_entry;
                return Some(clock);
            }
        }

        if !can_decrease_other {
            return None;
        }
        clock.0[other] = even_floor(base.0[other] - 1);
        Some(self.raise_own_entry(key, clock, random))
    }

    fn own_index(&self) -> usize {
        self.slot % self.entries
    }

    /// Raises the client's own entry to an unused number. Leaves random gaps, which later dominated
    /// clocks can use.
    fn raise_own_entry(
        &self,
        key: &mut KeyState,
        mut clock: VectorClock,
        random: &mut RandomStream,
    ) -> VectorClock {
        let used = key.used.entry(self.slot).or_default();
        let own_entry = &mut clock.0[self.own_index()];
        let gap = random.below(3);
        let mut index = self.first_index_at_least(*own_entry + 1) + gap;
        while used.contains(&self.nth_value(index)) {
            index += 1;
        }

        *own_entry = self.nth_value(index);
        used.insert(*own_entry);
        clock
    }

    /// Reserves and returns the greatest unused number below `limit` for the client's own entry.
    fn reserve_below(&self, key: &mut KeyState, limit: u64) -> Option<u64> {
        let used = key.used.entry(self.slot).or_default();
        let end = self.first_index_at_least(limit);
        let start = end.saturating_sub(MAX_SEARCH_DISTANCE);
        let own = (start..end)
            .rev()
            .map(|index| self.nth_value(index))
            .find(|own| !used.contains(own))?;
        used.insert(own);
        Some(own)
    }

    /// Returns the `n`th of the odd numbers that this client may use for its own entry.
    fn nth_value(&self, n: u64) -> u64 {
        2 * (n * self.clients_per_entry + self.index_in_entry) + 1
    }

    /// Returns the smallest `n` for which `nth_value(n)` is at least `min`.
    fn first_index_at_least(&self, min: u64) -> u64 {
        let step = 2 * self.clients_per_entry;
        min.saturating_sub(2 * self.index_in_entry + 1)
            .div_ceil(step)
    }
}

fn round_up_to_even(clock: VectorClock) -> VectorClock {
    let even = |entry: u64| entry.next_multiple_of(2);
    VectorClock(clock.0.into_iter().map(even).collect())
}

fn round_down_to_even(clock: &VectorClock) -> VectorClock {
    VectorClock(clock.0.iter().copied().map(even_floor).collect())
}

/// Returns the greatest even number that is at most `entry`.
fn even_floor(entry: u64) -> u64 {
    entry & !1
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;
    use crate::random::Seed;

    proptest! {
        #[test]
        fn clocks_are_unique(seed: u64, clients in 1usize..20) {
            let mut random = Seed(seed).stream("clocks");
            let mut key = KeyState::default();
            let mut seen = BTreeSet::new();
            for _ in 0..200 {
                let slot = random.below(clients as u64) as usize;
                let clock = ClockGenerator::new(slot, clients).generate(&mut key, &mut random);
                prop_assert!(seen.insert(clock.clone()), "duplicate clock {:?}", clock);
                key.record_stored(&clock);
            }
        }

        #[test]
        fn clocks_have_the_requested_relation(seed: u64, clients in 1usize..6) {
            let mut random = Seed(seed).stream("clocks");
            let mut key = KeyState::default();
            for turn in 0..60 {
                let clocks = ClockGenerator::new(turn % clients, clients);
                if let Some(base) = random.choose(&key.stored.clone()) {
                    if let Some(below) = clocks.dominated_by(&mut key, base, &mut random) {
                        prop_assert!(base.dominates(&below));
                    }
                    if let Some(beside) = clocks.concurrent_with(&mut key, base, &mut random) {
                        prop_assert_eq!(base.compare(&beside), None);
                        key.record_stored(&beside);
                    }
                }
                let above = clocks.dominate_stored(&mut key, &mut random);
                prop_assert!(key.stored.iter().all(|old| above.dominates(old)));
                key.record_stored(&above);
            }
        }
    }
}
