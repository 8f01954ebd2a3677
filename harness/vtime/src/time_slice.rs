//! A short period of real time during which the calling thread only runs a `World`, which makes
//! ptrace stops cheaper.

use crate::arch::tracer_traps::TrapGuard;
use crate::sys::watchdog::coarse_time_ms;

const DURATION_MS: u64 = 50;

/// A guard that makes tracee stops of a [`World`](crate::World) on this thread cheaper, for a 50 ms
/// slice of real time. In a virtual machine, stops cost a fifth as much as usual.
///
/// Until the slice is dropped, the thread must spawn processes only through
/// [`World::start`](crate::World::start), and each read of a high-resolution clock costs as much as
/// several stops.
#[derive(Debug)]
pub struct TimeSlice {
    deadline_ms: u64,
    _trap_guard: TrapGuard,
}

impl TimeSlice {
    /// Starts a time slice.
    #[must_use]
    pub fn start() -> Self {
        Self {
            deadline_ms: coarse_time_ms() + DURATION_MS,
            _trap_guard: TrapGuard::new(),
        }
    }

    /// Returns whether the slice has expired. The caller should then drop it and check for signals
    /// and exceeded limits.
    #[must_use]
    pub fn is_expired(&self) -> bool {
        coarse_time_ms() >= self.deadline_ms
    }
}
