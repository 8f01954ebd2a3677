//! Makes time pass for a process whose threads keep each other busy.
//!
//! A test may run a client as fast as it can until some seconds have passed. If computation were
//! free, that would never end. Work is measured by what a replay repeats exactly: wake-ups of
//! threads, and reads of the clock. It fills a leaky bucket, which waiting drains. The cost of work
//! grows with the level of that bucket, so a short computation stays about as fast as on a real
//! machine, and an endless one needs few steps per second.

use super::clock::RESOLUTION_NS;
use super::poll_backoff::MAX_POLL_COST_NS;
use crate::command::TimeNs;

/// The work of one wake-up. The unit is a read of the clock.
pub(crate) const WAKEUP_WORK: u64 = 4;
/// The level up to which work is free.
const FREE_LEVEL: u64 = 10_000;
/// The rise of the level that makes each unit one microsecond more expensive.
const LEVEL_PER_US: u64 = 1_000;
const MAX_UNIT_COST_US: u64 = 128;
/// The idle time that drains one unit.
const DRAIN_NS: TimeNs = 5_000;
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
    /// The sum of the charges that the program itself has caused.
    pub(crate) total_ns: TimeNs,
    /// The time before which no thread of the process runs.
    pub(crate) busy_until_ns: TimeNs,
}

impl Load {
    /// Records that no thread of the process had anything to do for this long.
    pub(crate) fn on_idle(&mut self, idle_ns: TimeNs) {
        let halvings = (idle_ns / HALF_LIFE_NS).min(63);
        self.level = (self.level >> halvings).saturating_sub(idle_ns / DRAIN_NS);
    }

    fn unit_cost_us(&self) -> u64 {
        self.level.saturating_sub(FREE_LEVEL).div_ceil(LEVEL_PER_US)
    }

    /// Returns a lower bound on the clock reads since the last call, given the process's state.
    ///
    /// A read adds a nanosecond, or leads into the next microsecond. See `read_cost_ns`.
    pub(crate) fn take_reads(&mut self, local_ns: TimeNs, empty_polls: u32) -> u64 {
        let start_ns = local_ns.saturating_sub(std::mem::take(&mut self.page_ns));
        let cheap_reads = (local_ns % RESOLUTION_NS).saturating_sub(start_ns % RESOLUTION_NS);
        let steps = local_ns / RESOLUTION_NS - start_ns / RESOLUTION_NS;

        // Polls have a cost of their own.
        let polls = u64::from(empty_polls.abs_diff(self.empty_polls));
        self.empty_polls = empty_polls;
        cheap_reads + steps.saturating_sub(polls * MAX_POLL_COST_NS / RESOLUTION_NS)
    }

    /// Adds `work`, and returns its cost, up to `max_ns`.
    pub(crate) fn charge(&mut self, work: u64, max_ns: TimeNs) -> TimeNs {
        // The process can overwrite its clock page.
        let work = work.min(FREE_LEVEL);
        let cost_ns = max_ns.min(work * self.unit_cost_us() * RESOLUTION_NS);
        self.level = (self.level + work).min(FREE_LEVEL + MAX_UNIT_COST_US * LEVEL_PER_US);
        cost_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wake(load: &mut Load, count: u32) -> TimeNs {
        (0..count)
            .map(|_| load.charge(WAKEUP_WORK, TimeNs::MAX))
            .sum()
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
        assert_eq!(load.unit_cost_us(), MAX_UNIT_COST_US);
        load.on_idle(20_000_000);
        assert_eq!(wake(&mut load, 1_000), 0);
    }
}
