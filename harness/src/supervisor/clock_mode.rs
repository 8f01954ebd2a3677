//! The choice between virtual and real time.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// The requested clock for a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, Serialize, Deserialize)]
pub enum ClockMode {
    /// Virtual time if this machine supports it, and real time otherwise.
    #[default]
    Auto,
    /// Simulated clock: deterministic, skips idle time. The run fails if it is not supported.
    Virtual,
    /// The system clock.
    Real,
}

impl ClockMode {
    /// Returns whether runs on this machine use virtual time. With `Auto`, this starts a probe.
    pub(crate) fn is_virtual(self) -> bool {
        match self {
            Self::Auto => vtime::probe().is_ok(),
            Self::Virtual => true,
            Self::Real => false,
        }
    }
}
