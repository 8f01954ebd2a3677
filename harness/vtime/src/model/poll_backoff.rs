//! Charges virtual time for empty polls, so that busy-waiting advances the clock.
//!
//! An empty poll costs 1 µs. The cost doubles after every eight consecutive empty polls, up to 128
//! µs. This limits the number of polls that a busy-waiting program makes per virtual second, while
//! a program that yields or polls 1,000 times during real work loses only about 1/8 s. The clock
//! page implements the same calculation: see `page.S` in `arch`.

use std::collections::BTreeSet;

use super::clock::CLOCK_READ_COST_NS;
use crate::command::TimeNs;

const MAX_DOUBLINGS: u32 = 7;

/// The maximum number of paths tracked per process. Adding one more clears the set.
const MAX_TRACKED_PATHS: usize = 64;

/// The polling state of a process since its last successful poll.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PollBackoff {
    empty_polls: u32,
    /// The paths checked since the last successful poll.
    paths: BTreeSet<Vec<u8>>,
}

impl PollBackoff {
    /// Returns the number of consecutive empty polls.
    pub(crate) fn empty_polls(&self) -> u32 {
        self.empty_polls
    }

    /// Sets the count to that of the clock page, which counts the empty polls that the process
    /// makes without trapping. A lower count means that a poll has succeeded, and clears the
    /// tracked paths.
    pub(crate) fn set_empty_polls(&mut self, empty_polls: u32) {
        if empty_polls < self.empty_polls {
            self.paths.clear();
        }
        self.empty_polls = empty_polls;
    }

    /// Records a successful poll, which resets the cost.
    pub(crate) fn reset(&mut self) {
        self.set_empty_polls(0);
    }

    /// Records an empty poll and returns its cost in nanoseconds.
    pub(crate) fn record_empty_poll(&mut self) -> TimeNs {
        let doublings = (self.empty_polls / 8).min(MAX_DOUBLINGS);
        self.empty_polls = self.empty_polls.saturating_add(1);
        CLOCK_READ_COST_NS << doublings
    }

    /// Records a lookup of `path`, and returns whether it repeats a recent lookup.
    pub(crate) fn record_lookup(&mut self, path: &[u8]) -> bool {
        if self.paths.contains(path) {
            return true;
        }
        if self.paths.len() >= MAX_TRACKED_PATHS {
            self.paths.clear();
        }
        self.paths.insert(path.to_owned());
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn total_ns(polls: u32) -> TimeNs {
        let mut backoff = PollBackoff::default();
        (0..polls).map(|_| backoff.record_empty_poll()).sum()
    }

    #[test]
    fn cost_doubles_up_to_the_limit() {
        assert_eq!(total_ns(8), 8_000);
        assert_eq!(total_ns(64), 8 * 255_000);
        assert_eq!(total_ns(64 + 7_797), 8 * 255_000 + 7_797 * 128_000);
        assert!(total_ns(1_000) < 125_000_000);
    }

    #[test]
    fn successful_poll_resets_cost() {
        let mut backoff = PollBackoff::default();
        (0..100).for_each(|_| _ = backoff.record_empty_poll());
        assert!(!backoff.record_lookup(b"state"));
        assert!(backoff.record_lookup(b"state"));
        backoff.set_empty_polls(backoff.empty_polls() + 3);
        assert!(
            backoff.record_lookup(b"state"),
            "a higher count keeps the tracked paths"
        );
        backoff.reset();
        assert_eq!(backoff.record_empty_poll(), CLOCK_READ_COST_NS);
        assert!(!backoff.record_lookup(b"state"));
    }
}
