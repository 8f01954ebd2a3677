//! Estimates the work of a Go program from the memory that it allocates.
//!
//! Goroutines hand over to each other without system calls, so the tracer sees no other sign of
//! their work. Programs that encode and decode data take 2 to 3 ns per allocated byte.

use crate::command::TimeNs;

const NS_PER_BYTE: TimeNs = 2;
/// The factor by which the race detector slows a program down.
const RACE_DETECTOR_SLOWDOWN: TimeNs = 5;

/// The growth of the counter after which the next clock read traps. Time thus passes in small
/// steps, and heartbeats are not late.
const SAMPLE_BYTES: u64 = 256 << 10;
/// The most bytes that count in one sample. A huge buffer is cheap, because its pages start empty.
const MAX_SAMPLE_BYTES: u64 = 4 << 20;

/// The runtime's count of all bytes that a process has allocated.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HeapCounter {
    /// The address of the count.
    pub(crate) address: u64,
    ns_per_byte: TimeNs,
    sampled_bytes: u64,
}

impl HeapCounter {
    pub(crate) fn new(address: u64, has_race_detector: bool) -> Self {
        let slowdown = if has_race_detector {
            RACE_DETECTOR_SLOWDOWN
        } else {
            1
        };
        Self {
            address,
            ns_per_byte: NS_PER_BYTE * slowdown,
            sampled_bytes: 0,
        }
    }

    /// Records the current count, which is untrusted. Returns the price of its growth.
    pub(crate) fn sample(&mut self, total_bytes: u64) -> TimeNs {
        let new_bytes = total_bytes.saturating_sub(self.sampled_bytes);
        self.sampled_bytes = total_bytes;
        new_bytes.min(MAX_SAMPLE_BYTES) * self.ns_per_byte
    }

    /// Returns the count above which the next sample is due.
    pub(crate) fn limit_bytes(self) -> u64 {
        self.sampled_bytes.saturating_add(SAMPLE_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn huge_buffer_costs_milliseconds() {
        let mut counter = HeapCounter::new(0, false);
        assert_eq!(counter.sample(1_000), 2_000);
        assert_eq!(counter.sample(1_500), 1_000);
        assert!(counter.sample(u64::MAX) < 10_000_000);
        assert_eq!(counter.sample(0), 0);
    }
}
