//! Makes work take about as long as it does on a slow real machine.
//!
//! A test may run a client as fast as it can until some seconds have passed. If work were free,
//! that would never end. CPU time differs between runs, so work is measured by what a replay
//! repeats exactly: wake-ups of threads, loopback traffic and the memory that Go allocates. Each
//! has a fixed price.
//!
//! A process pays from a token bucket that waiting refills. The work of a program that mostly waits
//! therefore takes no time, and an added print changes nothing.

use super::clock::RESOLUTION_NS;
use crate::command::TimeNs;

/// The price of blocking a thread and waking it again.
pub(crate) const WAKEUP_NS: TimeNs = 4_000;
/// The price of sending something over TCP within a host.
pub(crate) const LOOPBACK_NS: TimeNs = 20_000;
/// The price of creating a process.
pub(crate) const FORK_NS: TimeNs = 500_000;

/// The capacity of the bucket.
const MAX_FREE_NS: TimeNs = 10_000_000;
/// The idle time that pays for one nanosecond of work.
const IDLE_NS_PER_FREE_NS: TimeNs = 10;

/// The recent work of one process.
#[derive(Debug, Default)]
pub(crate) struct Load {
    /// The part of [`MAX_FREE_NS`] that has been used.
    spent_ns: TimeNs,
    /// The recent excess of the process's CPU time over its idle time.
    busy_ns: TimeNs,
    /// The CPU time at the last call of [`Self::update`].
    cpu_ns: TimeNs,
    /// Whether the process counts as busy-waiting. See [`crate::Settings::spin_after_ns`].
    pub(crate) is_spinning: bool,
    /// The time before which no thread of the process runs.
    pub(crate) busy_until_ns: TimeNs,
}

impl Load {
    /// Records that no thread of the process had anything to do for this long.
    pub(crate) fn on_idle(&mut self, idle_ns: TimeNs) {
        self.spent_ns = self.spent_ns.saturating_sub(idle_ns / IDLE_NS_PER_FREE_NS);
        self.busy_ns = self.busy_ns.saturating_sub(idle_ns);
        self.is_spinning &= self.busy_ns > 0;
    }

    /// Returns the part of `price_ns` that the bucket does not cover, in whole microseconds.
    pub(crate) fn charge(&mut self, price_ns: TimeNs) -> TimeNs {
        let free_ns = price_ns.min(MAX_FREE_NS - self.spent_ns);
        self.spent_ns += free_ns;
        (price_ns - free_ns).next_multiple_of(RESOLUTION_NS)
    }

    /// Decides whether the process is spinning, given its total virtual CPU time.
    pub(crate) fn update(&mut self, cpu_ns: TimeNs, spin_after_ns: TimeNs) {
        self.busy_ns = spin_after_ns.min(self.busy_ns + (cpu_ns - self.cpu_ns));
        self.cpu_ns = cpu_ns;
        self.is_spinning |= self.busy_ns == spin_after_ns;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: TimeNs = 1_000_000;

    #[test]
    fn work_between_long_waits_is_free() {
        let mut load = Load::default();
        for _ in 0..1_000 {
            assert_eq!(load.charge(10 * MS), 0);
            load.on_idle(100 * MS);
        }
    }

    #[test]
    fn price_never_grows() {
        let mut load = Load::default();
        load.charge(MAX_FREE_NS);
        for _ in 0..100_000 {
            assert_eq!(load.charge(WAKEUP_NS), WAKEUP_NS);
        }
    }

    #[test]
    fn short_sleep_pays_for_little_work() {
        let mut load = Load::default();
        load.charge(MAX_FREE_NS);
        load.on_idle(10 * MS);
        assert_eq!(load.charge(8 * MS), 7 * MS);
    }

    #[test]
    fn only_a_process_that_hardly_rests_is_spinning() {
        let mut load = Load::default();
        for round in 1..=100 {
            load.update(round * 40 * MS, 50 * MS);
            assert!(!load.is_spinning);
            load.on_idle(40 * MS);
        }

        load.update(5_000 * MS, 50 * MS);
        load.on_idle(MS);
        assert!(load.is_spinning);
        load.on_idle(50 * MS);
        assert!(!load.is_spinning);
    }
}
