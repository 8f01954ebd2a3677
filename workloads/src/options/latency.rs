//! Derives the default latency and the lateness of threads from the options of a run.

use super::{LatencyDist, RunOptions};

/// A shorter timeout is a limit on the latency, which late threads on a few nodes could exceed.
const MIN_TIMEOUT_FOR_LATE_WORK_MS: u64 = 500;

impl RunOptions {
    /// Returns whether a lenient run without `latency` keeps the usual random delays instead of
    /// Maelstrom's latency of 0. `--latency-dist uniform` asks for that.
    #[must_use]
    pub fn keeps_default_latency(&self) -> bool {
        self.lenient && self.latency_dist == LatencyDist::Uniform
    }

    /// Returns whether the run sets a limit that no pause excuses.
    #[must_use]
    pub fn limits_latency(&self) -> bool {
        self.availability.is_some()
            || self.max_latency_median.is_some()
            || self.max_latency_max.is_some()
    }

    /// Returns whether threads can be late in a run with a workload. Exploration has stalls of its
    /// own.
    #[must_use]
    pub fn allows_late_work(&self) -> bool {
        self.rate > 0.0
            && self.explore.is_none()
            && self.timeout >= MIN_TIMEOUT_FOR_LATE_WORK_MS
            && !self.limits_latency()
    }
}
