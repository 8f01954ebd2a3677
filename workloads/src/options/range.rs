//! Valid ranges of numeric options in flags, suites, scenarios and recorded plans. Values outside
//! these ranges would exhaust memory or overflow clocks.

use std::ops::RangeInclusive;

use super::flags::argument_name;
use super::{DECLARATIONS, RunOptions};

/// The maximum duration of a run, wait or fault, in seconds (about four months).
pub const MAX_DURATION_S: f64 = 1e7;
/// The maximum duration of a run, wait or fault, in milliseconds.
pub const MAX_DURATION_MS: u64 = 10_000_000_000;
/// The upper bound for rates (per second or per operation).
pub const MAX_RATE: f64 = 1e9;
/// The lower bound for values that must be positive.
pub const MIN_POSITIVE: f64 = 1e-6;
/// The maximum number of nemesis intervals in a run.
const MAX_FAULTS: f64 = 1e5;
/// The minimum of a duration that must be positive, in seconds.
pub(super) const MIN_DURATION_S: f64 = 1e-3;
/// The maximum number of clients in a run.
const MAX_CLIENTS: f64 = 10_000.0;
/// The maximum number of points for a suite item.
pub const MAX_POINTS: u32 = 1_000_000;

/// Maximum number of nodes in a run.
pub const MAX_NODES: usize = 2000;
/// The maximum number of rounds in a run.
pub const MAX_ROUNDS: u32 = 1000;
/// The maximum number of seeds, and therefore runs, for a suite item.
pub const MAX_SEEDS: u32 = 10_000;

/// The error for a numeric option that is outside its valid range.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{} must be from {low} to {high}, not {got}", self.flag())]
pub struct OutOfRangeError {
    /// The option's key in a suite file, such as `node_count`.
    pub key: &'static str,
    /// The minimum value, inclusive.
    pub low: f64,
    /// The maximum value, inclusive.
    pub high: f64,
    /// The actual value.
    pub got: f64,
}

impl OutOfRangeError {
    /// Returns the option's command-line flag, such as `--node-count` or `--option nemesis_delay`.
    #[must_use]
    pub fn flag(&self) -> String {
        argument_name(self.key)
    }
}

/// Checks that the value of the option `key` is within `range`. NaN fails every range check.
fn check(key: &'static str, got: f64, range: RangeInclusive<f64>) -> Result<(), OutOfRangeError> {
    if range.contains(&got) {
        return Ok(());
    }
    Err(OutOfRangeError {
        key,
        low: *range.start(),
        high: *range.end(),
        got,
    })
}

impl RunOptions {
    /// Checks that every numeric option is within its valid range.
    ///
    /// # Errors
    ///
    /// Returns the first option that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRangeError> {
        for option in DECLARATIONS {
            if let Some(limits) = &option.limits
                && let Some(value) = (limits.value)(self)
            {
                check(option.key, value, limits.range.clone())?;
            }
        }

        // These limits depend on other options.
        check("concurrency", self.client_count() as f64, 1.0..=MAX_CLIENTS)?;
        if !self.nemesis.is_empty() {
            let intervals_s = self.time_limit / MAX_FAULTS..=MAX_DURATION_S;
            check("nemesis_interval", self.nemesis_interval, intervals_s)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::Fault;
    use crate::options::Concurrency;

    #[test]
    fn out_of_range_error_names_flag_and_range() {
        let default = RunOptions::default;
        let cases = [
            (
                RunOptions {
                    node_count: 1_000_000_000,
                    ..default()
                },
                "--node-count must be from 1 to 2000, not 1000000000",
            ),
            (
                RunOptions {
                    node_count: 0,
                    ..default()
                },
                "--node-count must be from 1 to 2000, not 0",
            ),
            (
                RunOptions {
                    concurrency: Concurrency::PerNode(usize::MAX),
                    ..default()
                },
                "--concurrency must be from 1 to 10000",
            ),
            (
                RunOptions {
                    rate: -1.0,
                    ..default()
                },
                "--rate must be from 0 to 1000000, not -1",
            ),
            (
                RunOptions {
                    rate: f64::NAN,
                    ..default()
                },
                "not NaN",
            ),
            (
                RunOptions {
                    time_limit: f64::INFINITY,
                    ..default()
                },
                "--time-limit",
            ),
            (
                RunOptions {
                    timeout: u64::MAX,
                    ..default()
                },
                "--timeout",
            ),
            (
                RunOptions {
                    nemesis: vec![Fault::Kill],
                    nemesis_interval: 0.001,
                    time_limit: 1e6,
                    ..default()
                },
                "--nemesis-interval must be from 10 to",
            ),
        ];
        for (options, expected) in cases {
            let error = options
                .validate()
                .expect_err("an option is out of range")
                .to_string();
            assert!(error.contains(expected), "{error}");
        }
        assert_eq!(default().validate(), Ok(()));
    }
}
