//! Makes time pass for a process whose threads keep each other busy.
//!
//! A test may run a client as fast as it can until some seconds have passed. If computation were
//! free, that would never end. Work is measured by what a replay repeats exactly, and what a print
//! does not add: wake-ups of threads, and the time of clock reads. It fills a leaky bucket, which
//! waiting drains. The cost of work grows with the level of that bucket, so a short computation
//! stays about as fast as on a real machine, and an endless one needs few steps per second.

use crate::command::TimeNs;

/// The work of one wake-up. One nanosecond of clock reads is one unit.
pub(crate) const WAKEUP_WORK: u64 = 4_000;
/// The level up to which work is free.
const FREE_LEVEL: u64 = 2_000 * WAKEUP_WORK;
/// The rise of the level that makes each unit of work one nanosecond more expensive.
const LEVEL_PER_NS: u64 = 2_000 * WAKEUP_WORK;
const MAX_NS_PER_UNIT: u64 = 64;
/// The idle time that drains one unit.
const DRAIN_NS: TimeNs = 5;
/// The length of a single wait that halves the level.
const HALF_LIFE_NS: TimeNs = 1_000_000;

/// The recent work of one process.
#[derive(Debug, Default)]
pub(crate) struct Load {
    level: u64,
    /// The time of the clock reads and polls in the clock page since the last charge.
    pub(crate) page_ns: TimeNs,
    /// The process's number of empty polls at the last charge.
    empty_polls: u32,
    /// The sum of all charges.
    pub(crate) total_ns: TimeNs,
}

impl Load {
    /// Records that no thread of the process had anything to do for this long.
    pub(crate) fn on_idle(&mut self, idle_ns: TimeNs) {
        let halvings = (idle_ns / HALF_LIFE_NS).min(63);
        self.level = (self.level >> halvings).saturating_sub(idle_ns / DRAIN_NS);
    }

    /// Returns the cost of one unit of work.
    pub(crate) fn ns_per_unit(&self) -> u64 {
        self.level.saturating_sub(FREE_LEVEL).div_ceil(LEVEL_PER_NS)
    }

    /// Returns the cost of `work` and of the clock reads since the last call.
    pub(crate) fn charge(&mut self, mut work: u64, empty_polls: u32) -> TimeNs {
        // Polls have a cost of their own.
        if empty_polls == self.empty_polls {
            work += self.page_ns;
        }
        self.page_ns = 0;
        self.empty_polls = empty_polls;

        let cost_ns = work.min(FREE_LEVEL) * self.ns_per_unit();
        self.level = (self.level + work).min(FREE_LEVEL + MAX_NS_PER_UNIT * LEVEL_PER_NS);
        self.total_ns += cost_ns;
        cost_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wake(load: &mut Load, count: u32) -> TimeNs {
        (0..count).map(|_| load.charge(WAKEUP_WORK, 0)).sum()
    }

    #[test]
    fn work_between_waits_is_free() {
        let mut load = Load::default();
        for _ in 0..1_000 {
            assert_eq!(wake(&mut load, 500), 0);
            load.on_idle(1_000_000);
        }
    }

    #[test]
    fn cost_grows_up_to_a_limit_and_ends_with_a_wait() {
        let mut load = Load::default();
        let first_ns = wake(&mut load, 10_000);
        assert!(first_ns > 0 && wake(&mut load, 10_000) > 2 * first_ns);

        wake(&mut load, 1_000_000);
        assert_eq!(load.ns_per_unit(), MAX_NS_PER_UNIT);
        load.on_idle(20_000_000);
        assert_eq!(wake(&mut load, 1_000), 0);
    }
}
