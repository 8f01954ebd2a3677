//! Clock skew.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The skew of a node's clocks. The default is no skew.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockSkew {
    /// Offset of the wall clock, in nanoseconds.
    pub offset_ns: i64,
    /// Drift of all clocks, in microseconds per second. When the fault is healed, the wall clock is
    /// corrected, but monotonic clocks keep the accumulated difference.
    pub drift_ppm: i64,
}

impl fmt::Display for ClockSkew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.drift_ppm == 0 {
            let direction = if self.offset_ns > 0 {
                "ahead"
            } else {
                "behind"
            };
            let offset_ms = self.offset_ns.unsigned_abs() / 1_000_000;
            match offset_ms / 60_000 {
                0 => write!(f, "wall clock {offset_ms} ms {direction}"),
                minutes => write!(f, "wall clock {minutes} min {direction}"),
            }
        } else {
            let speed = if self.drift_ppm > 0 { "fast" } else { "slow" };
            let percent = self.drift_ppm.unsigned_abs() as f64 / 10_000.0;
            write!(f, "all clocks run {percent}% {speed}")
        }
    }
}
