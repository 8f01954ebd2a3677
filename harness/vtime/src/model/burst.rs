//! Decides when the system calls of a thread cost virtual time.
//!
//! Ordinary work is free, so that one more `stat` or log line moves nothing. Time must pass only
//! for a thread that waits for something without blocking.

use std::collections::BTreeSet;

use super::footprint::{Footprint, total_bytes};
use crate::command::TimeNs;

/// The number of system calls that are free. Starting an interpreter takes a few thousand.
const FREE_CALLS: u64 = 10_000;
/// The length of a time slice, in futex calls or in other calls that are not free.
const SLICE_CALLS: u64 = 200;
/// The cost of a call that is not free.
const CALL_COST_NS: TimeNs = 500;
/// The same cost in a process that is busy-waiting.
const SPINNING_CALL_COST_NS: TimeNs = 5_000;
/// The number of consecutive lookups of known paths after which a thread is polling for a file.
const FREE_REPEATS: u32 = 100;
/// The maximum number of known paths. Adding one more clears the set.
const MAX_PATHS: usize = 64;

/// The work of a thread since it last blocked while time passed.
#[derive(Debug, Default)]
pub(crate) struct Burst {
    /// The number of system calls.
    pub(crate) calls: u64,
    /// The number of futex calls in the current time slice. Another thread may need the lock.
    pub(crate) futex_calls: u64,
    /// The CPU time of long computations, in ticks of 10 ms.
    pub(crate) compute_ticks: u64,
    /// The time for which the thread was suspended in spin loops.
    pub(crate) suspended_ns: TimeNs,
    /// The number of times that the current call was woken and blocked again.
    pub(crate) futile_retries: u32,
    /// The number of times that clock reads have used up the lookahead since any other call
    /// trapped.
    pub(crate) clock_slices: u64,
    /// The number of those slices since the process last allocated memory.
    pub(crate) idle_slices: u64,
    /// The time that has passed since the other threads of the process last got a turn.
    pub(crate) held_ns: TimeNs,
    charged_calls: u64,
    paths: BTreeSet<Vec<u8>>,
    repeats: u32,
}

impl Burst {
    /// Returns the cost of the current time slice if it is used up, and starts another.
    pub(crate) fn end_slice(&mut self, is_spinning: bool) -> Option<TimeNs> {
        let uncharged_calls = self.calls.saturating_sub(FREE_CALLS + self.charged_calls);
        let calls = uncharged_calls.max(self.futex_calls);
        if calls < SLICE_CALLS {
            return None;
        }

        self.charged_calls += uncharged_calls;
        self.futex_calls = 0;
        let cost_ns = if is_spinning {
            SPINNING_CALL_COST_NS
        } else {
            CALL_COST_NS
        };
        Some(calls * cost_ns)
    }

    /// Returns whether the thread has spent a whole time slice on nothing but clock reads.
    pub(crate) fn is_in_clock_loop(&self) -> bool {
        self.clock_slices > 1
    }

    /// Returns whether the thread has done so without allocating, and thus is likely to be waiting.
    pub(crate) fn is_waiting_in_clock_loop(&self) -> bool {
        self.clock_slices.min(self.idle_slices) > 1
    }

    /// Records a lookup of `path`, and returns whether it counts as an empty poll.
    pub(crate) fn record_lookup(&mut self, path: &[u8]) -> bool {
        if self.paths.contains(path) {
            self.repeats = self.repeats.saturating_add(1);
        } else {
            if self.paths.len() >= MAX_PATHS {
                self.paths.clear();
            }
            self.paths.insert(path.to_owned());
            self.repeats = 0;
        }
        self.repeats > FREE_REPEATS
    }
}

impl Footprint for Burst {
    fn footprint_bytes(&self) -> usize {
        total_bytes(&self.paths)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_endless_work_costs_time() {
        let mut burst = Burst {
            calls: FREE_CALLS,
            ..Burst::default()
        };
        assert_eq!(burst.end_slice(false), None);
        burst.calls += SLICE_CALLS;
        assert_eq!(burst.end_slice(false), Some(100_000));
        assert_eq!(burst.end_slice(false), None);

        for module in 0..1000_u32 {
            assert!(!burst.record_lookup(b"lib"));
            assert!(!burst.record_lookup(&module.to_le_bytes()));
        }

        for _ in 0..101 {
            assert!(!burst.record_lookup(b"done"));
        }
        assert!(burst.record_lookup(b"done"));
    }
}
