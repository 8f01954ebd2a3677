//! A point in real time that several processes share.

use std::time::{Duration, Instant, SystemTime};

use serde::{Deserialize, Serialize};

/// The real time at which some work must end. It holds for all workers of a command.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Deadline {
    end: SystemTime,
    /// The time that the work had at first.
    pub(crate) length: Duration,
}

#[expect(clippy::disallowed_methods, reason = "this limit is in real time")]
impl Deadline {
    pub(crate) fn after(length: Duration) -> Self {
        const NEVER: Duration = Duration::from_secs(u32::MAX as u64);
        Self {
            end: SystemTime::now() + length.min(NEVER),
            length,
        }
    }

    pub(crate) fn remaining(self) -> Duration {
        self.end
            .duration_since(SystemTime::now())
            .unwrap_or_default()
    }

    pub(crate) fn to_instant(self) -> Instant {
        Instant::now() + self.remaining()
    }

    pub(crate) fn has_passed(self) -> bool {
        self.remaining().is_zero()
    }
}
