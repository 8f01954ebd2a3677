//! A while in which a thread does nothing but run a world.

use crate::arch::faults::Faults;
use crate::raw::watch::coarse_time_ms;

const LENGTH_MS: u64 = 50;

/// Fifty milliseconds of the machine in which the stops of a [`World`](crate::World) on this thread
/// are cheap: in a virtual machine a fifth of what they cost otherwise.
///
/// Until it is dropped the thread must start no process except by
/// [`World::start`](crate::World::start), and each of its reads of a precise clock costs as much as
/// several stops.
#[derive(Debug)]
pub struct Stretch {
    until_ms: u64,
    _faults: Faults,
}

impl Stretch {
    /// Begins one.
    #[must_use]
    pub fn begin() -> Self {
        Self {
            until_ms: coarse_time_ms() + LENGTH_MS,
            _faults: Faults::begin(),
        }
    }

    /// Whether it is time to drop it, and to look at signals and limits.
    #[must_use]
    pub fn is_over(&self) -> bool {
        coarse_time_ms() >= self.until_ms
    }
}
