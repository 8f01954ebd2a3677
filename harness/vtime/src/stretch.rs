//! A time slice during which a thread does nothing but run a world.

use crate::arch::faults::Faults;
use crate::raw::watch::coarse_time_ms;

const LENGTH_MS: u64 = 50;

/// A 50 ms slice of real time during which tracee stops of a [`World`](crate::World) on this thread
/// are cheaper. In a virtual machine, they cost a fifth as much as usual.
///
/// Until the slice is dropped, the thread must spawn processes only through
/// [`World::start`](crate::World::start), and each read of a high-resolution clock costs as much as
/// several stops.
#[derive(Debug)]
pub struct Stretch {
    until_ms: u64,
    _faults: Faults,
}

impl Stretch {
    /// Starts a time slice.
    #[must_use]
    pub fn begin() -> Self {
        Self {
            until_ms: coarse_time_ms() + LENGTH_MS,
            _faults: Faults::begin(),
        }
    }

    /// Returns whether the slice has expired. The caller should then drop it and check for signals
    /// and exceeded limits.
    #[must_use]
    pub fn is_over(&self) -> bool {
        coarse_time_ms() >= self.until_ms
    }
}
