//! A queue of one-shot and periodic timers, with at most one timer per key.

use std::collections::{BTreeMap, BTreeSet};

use crate::command::TimeNs;

/// An armed timer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Timer {
    /// The next expiration time, in nanoseconds.
    pub(crate) next_ns: TimeNs,
    /// The period in nanoseconds, or 0 for a one-shot timer.
    pub(crate) interval_ns: u64,
}

/// The set of armed timers.
#[derive(Debug)]
pub(crate) struct TimerQueue<K> {
    by_key: BTreeMap<K, Timer>,
    /// The same timers, ordered by expiration time.
    by_time: BTreeSet<(TimeNs, K)>,
}

/// A timer that has expired.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ExpiredTimer<K> {
    /// The timer's key.
    pub(crate) key: K,
    /// The number of expirations, at least 1.
    pub(crate) expirations: u64,
}

impl<K> Default for TimerQueue<K> {
    fn default() -> Self {
        Self {
            by_key: BTreeMap::new(),
            by_time: BTreeSet::new(),
        }
    }
}

impl<K: Copy + Ord> TimerQueue<K> {
    /// Arms a timer, replacing its previous setting.
    pub(crate) fn set(&mut self, key: K, timer: Timer) {
        self.clear(key);
        self.by_key.insert(key, timer);
        self.by_time.insert((timer.next_ns, key));
    }

    /// Disarms a timer and returns its previous setting.
    pub(crate) fn clear(&mut self, key: K) -> Option<Timer> {
        let timer = self.by_key.remove(&key)?;
        self.by_time.remove(&(timer.next_ns, key));
        Some(timer)
    }

    /// Returns the current setting of a timer.
    pub(crate) fn get(&self, key: K) -> Option<Timer> {
        self.by_key.get(&key).copied()
    }

    /// Returns the earliest expiration time.
    pub(crate) fn next_expiration_ns(&self) -> Option<TimeNs> {
        self.by_time.first().map(|(next_ns, _)| *next_ns)
    }

    /// Expires and returns the timers that are due by `now_ns`, ordered by time and then by key.
    /// Periodic timers are rearmed on their original schedule, even if periods were missed.
    pub(crate) fn expire(&mut self, now_ns: TimeNs) -> Vec<ExpiredTimer<K>> {
        let mut expired = Vec::new();
        let mut rearmed = Vec::new();
        while let Some((next_ns, key)) = self.by_time.first().copied() {
            if next_ns > now_ns {
                break;
            }

            let interval_ns = self.clear(key).map_or(0, |timer| timer.interval_ns);
            let missed_periods = (now_ns - next_ns).checked_div(interval_ns).unwrap_or(0);
            let expirations = 1 + missed_periods;
            if interval_ns > 0 {
                let timer = Timer {
                    next_ns: next_ns.saturating_add(expirations.saturating_mul(interval_ns)),
                    interval_ns,
                };
                rearmed.push((key, timer));
            }
            expired.push(ExpiredTimer { key, expirations });
        }

        for (key, timer) in rearmed {
            self.set(key, timer);
        }
        expired
    }

    /// Disarms all timers whose key does not satisfy `predicate`.
    pub(crate) fn retain(&mut self, predicate: impl Fn(&K) -> bool) {
        self.by_key.retain(|key, _| predicate(key));
        self.by_time.retain(|(_, key)| predicate(key));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn timer(next_ns: TimeNs, interval_ns: u64) -> Timer {
        Timer {
            next_ns,
            interval_ns,
        }
    }

    fn expire(timers: &mut TimerQueue<u8>, now_ns: TimeNs) -> Vec<(u8, u64)> {
        timers
            .expire(now_ns)
            .into_iter()
            .map(|timer| (timer.key, timer.expirations))
            .collect()
    }

    #[test]
    fn expires_in_order_of_time_and_key() {
        let mut timers = TimerQueue::default();
        for (key, next_ns) in [(3, 10), (1, 20), (2, 10), (4, 21)] {
            timers.set(key, timer(next_ns, 0));
        }
        assert_eq!(timers.next_expiration_ns(), Some(10));
        assert_eq!(expire(&mut timers, 9), []);
        assert_eq!(expire(&mut timers, 20), [(2, 1), (3, 1), (1, 1)]);
        assert_eq!(timers.next_expiration_ns(), Some(21));
    }

    #[test]
    fn counts_missed_periods_and_keeps_phase() {
        let mut timers = TimerQueue::default();
        timers.set(1, timer(100, 10));
        assert_eq!(expire(&mut timers, 100), [(1, 1)]);
        assert_eq!(expire(&mut timers, 135), [(1, 3)]);
        assert_eq!(timers.get(1), Some(timer(140, 10)));
        assert_eq!(expire(&mut timers, 139), []);
        assert_eq!(expire(&mut timers, 140), [(1, 1)]);
    }

    #[test]
    fn set_replaces_and_clear_disarms() {
        let mut timers = TimerQueue::default();
        timers.set(1, timer(10, 5));
        timers.set(1, timer(30, 0));
        assert_eq!(expire(&mut timers, 20), []);
        assert_eq!(timers.clear(1), Some(timer(30, 0)));
        assert_eq!(timers.clear(1), None);
        assert_eq!(timers.get(1), None);
        assert_eq!(timers.next_expiration_ns(), None);
    }

    #[test]
    fn saturates_at_maximum_time() {
        let mut timers = TimerQueue::default();
        timers.set(1, timer(u64::MAX, 0));
        timers.set(2, timer(1, u64::MAX));
        assert_eq!(expire(&mut timers, u64::MAX - 1), [(2, 1)]);
        assert_eq!(expire(&mut timers, u64::MAX), [(1, 1), (2, 1)]);
        assert_eq!(timers.get(2), Some(timer(u64::MAX, u64::MAX)));
    }

    #[derive(Debug, Clone)]
    enum Action {
        Set(u8, u64, u64),
        Clear(u8),
        Advance(u64),
        Retain(u8),
    }

    fn arb_actions() -> impl Strategy<Value = Vec<Action>> {
        let action = prop_oneof![
            4 => (0u8..8, 0u64..50, 0u64..9)
                .prop_map(|(key, later_ns, interval_ns)| Action::Set(key, later_ns, interval_ns)),
            1 => (0u8..8).prop_map(Action::Clear),
            3 => (0u64..30).prop_map(Action::Advance),
            1 => (0u8..8).prop_map(Action::Retain),
        ];
        prop::collection::vec(action, 0..60)
    }

    /// Reference model: checks every timer at every nanosecond. Returns `(key, expirations)` pairs
    /// in order of first expiration.
    fn step_through(list: &mut BTreeMap<u8, Timer>, from_ns: u64, to_ns: u64) -> Vec<(u8, u64)> {
        let mut expired: Vec<(u8, u64)> = Vec::new();
        for now_ns in from_ns..=to_ns {
            for key in 0..8 {
                let Some(timer) = list.get_mut(&key) else {
                    continue;
                };
                if timer.next_ns != now_ns {
                    continue;
                }

                match expired.iter_mut().find(|(other_key, _)| *other_key == key) {
                    Some((_, times)) => *times += 1,
                    None => expired.push((key, 1)),
                }
                if timer.interval_ns == 0 {
                    list.remove(&key);
                } else {
                    timer.next_ns += timer.interval_ns;
                }
            }
        }
        expired
    }

    proptest! {
        #[test]
        fn matches_reference_model(actions in arb_actions()) {
            let mut timers = TimerQueue::default();
            let mut list = BTreeMap::new();
            let mut now_ns = 0;
            for action in actions {
                match action {
                    Action::Set(key, later_ns, interval_ns) => {
                        let timer = timer(now_ns + 1 + later_ns, interval_ns);
                        timers.set(key, timer);
                        list.insert(key, timer);
                    }
                    Action::Clear(key) => prop_assert_eq!(timers.clear(key), list.remove(&key)),
                    Action::Advance(ns) => {
                        let expected = step_through(&mut list, now_ns + 1, now_ns + ns);
                        now_ns += ns;
                        prop_assert_eq!(expire(&mut timers, now_ns), expected);
                    }
                    Action::Retain(below) => {
                        timers.retain(|key| *key < below);
                        list.retain(|key, _| *key < below);
                    }
                }

                let earliest_ns = list.values().map(|timer| timer.next_ns).min();
                prop_assert_eq!(timers.next_expiration_ns(), earliest_ns);
                for key in 0..8 {
                    prop_assert_eq!(timers.get(key), list.get(&key).copied());
                }
            }
        }
    }
}
