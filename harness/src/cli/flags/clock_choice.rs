//! The value of `--time`.

use clap::ValueEnum;

use crate::run::ClockMode;

/// The value of `--time`, which selects virtual or real time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ClockChoice {
    /// Virtual time if this machine supports it, otherwise real time.
    Auto,
    /// Simulated clock: deterministic, skips idle time.
    Virtual,
    /// The system clock.
    Real,
}

impl ClockChoice {
    /// Converts the flag value to the corresponding `ClockMode`.
    pub(crate) fn to_clock_mode(self) -> ClockMode {
        match self {
            Self::Auto => ClockMode::Auto,
            Self::Virtual => ClockMode::Virtual,
            Self::Real => ClockMode::Real,
        }
    }
}
