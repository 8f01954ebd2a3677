//! Charges virtual time for empty polls, so that busy-waiting advances the clock.
//!
//! An empty poll costs 1 µs. The cost doubles after every eight consecutive empty polls, up to 128
//! µs. This limits the number of polls that a busy-waiting program makes per virtual second. The
//! clock page implements the same calculation: see `page.S` in `arch`.
//!
//! An event loop also polls and yields between its tasks. Those calls count only once its process
//! is spinning (see `load`).

use super::clock::RESOLUTION_NS;
use crate::command::TimeNs;

const POLLS_PER_DOUBLING: u32 = 8;
const MAX_DOUBLINGS: u32 = 7;

/// The polling state of a process since its last successful poll.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PollBackoff {
    /// The number of consecutive empty polls, which the clock page also changes.
    pub(crate) empty_polls: u32,
}

impl PollBackoff {
    /// Records a successful poll, which resets the cost.
    pub(crate) fn reset(&mut self) {
        self.empty_polls = 0;
    }

    /// Records an empty poll and returns its cost in nanoseconds.
    pub(crate) fn record_empty_poll(&mut self) -> TimeNs {
        let doublings = (self.empty_polls / POLLS_PER_DOUBLING).min(MAX_DOUBLINGS);
        self.empty_polls = self.empty_polls.saturating_add(1);
        RESOLUTION_NS << doublings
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
        for _ in 0..100 {
            backoff.record_empty_poll();
        }
        backoff.reset();
        assert_eq!(backoff.record_empty_poll(), RESOLUTION_NS);
    }
}
