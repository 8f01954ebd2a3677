//! Valid ranges of numeric options in flags, suites, scenarios and recorded plans. Values outside
//! these ranges would exhaust memory or overflow clocks.

use super::RunOptions;
use super::flags::argument_name;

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
/// The maximum number of points for a suite item.
pub const MAX_POINTS: u32 = 1_000_000;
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

/// Checks `(key, value, minimum, maximum)` tuples, and reports the first value out of range.
fn check_ranges(
    ranges: impl IntoIterator<Item = (&'static str, f64, f64, f64)>,
) -> Result<(), OutOfRangeError> {
    let invalid = ranges
        .into_iter()
        // NaN fails every range check.
        .find(|(_, got, low, high)| !(*low..=*high).contains(got));
    invalid.map_or(Ok(()), |(key, got, low, high)| {
        Err(OutOfRangeError {
            key,
            low,
            high,
            got,
        })
    })
}

impl RunOptions {
    /// Checks that every numeric option is within its valid range.
    ///
    /// # Errors
    ///
    /// Returns the first option that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRangeError> {
        const MIN_DURATION_S: f64 = 1e-3;
        let max_ms = MAX_DURATION_MS as f64;
        let min_period = match self.nemesis.is_empty() {
            true => MIN_DURATION_S,
            false => (self.time_limit / MAX_FAULTS).max(MIN_DURATION_S),
        };
        let or = |value: Option<f64>, default| value.unwrap_or(default);
        let max_writes = f64::from(self.max_writes_per_key);
        let fault_s = or(self.nemesis_duration, 1.0);
        let ranges = [
            ("node_count", self.node_count as f64, 1.0, 1000.0),
            ("concurrency", self.client_count() as f64, 1.0, 10_000.0),
            ("rate", self.rate, 0.0, 1e6),
            (
                "time_limit",
                self.time_limit,
                MIN_DURATION_S,
                MAX_DURATION_S,
            ),
            ("latency", or(self.latency, 0.0), 0.0, max_ms),
            (
                "nemesis_interval",
                self.nemesis_interval,
                min_period,
                MAX_DURATION_S,
            ),
            ("nemesis_duration", fault_s, MIN_DURATION_S, MAX_DURATION_S),
            ("nemesis_delay", or(self.nemesis_delay, 1.0), 1.0, max_ms),
            ("key_count", self.key_count.unwrap_or(1) as f64, 1.0, 1e6),
            ("max_writes_per_key", max_writes, 1.0, 1e6),
            ("max_txn_length", f64::from(self.max_txn_length), 1.0, 1e3),
            ("loss", self.loss, 0.0, 1.0),
            ("duplicate", self.duplicate, 0.0, 1.0),
            ("service_failure", self.service_failure, 0.0, 1.0),
            ("timeout", self.timeout as f64, 1.0, max_ms),
            ("init_timeout", self.init_timeout as f64, 1.0, max_ms),
            ("recovery", self.recovery, 0.0, MAX_DURATION_S),
            (
                "max_msgs_per_op",
                or(self.max_msgs_per_op, 0.0),
                0.0,
                MAX_RATE,
            ),
            (
                "max_latency_median",
                or(self.max_latency_median, 0.0),
                0.0,
                max_ms,
            ),
            (
                "max_latency_max",
                or(self.max_latency_max, 0.0),
                0.0,
                max_ms,
            ),
            (
                "explore",
                f64::from(self.explore.unwrap_or(8)),
                1.0,
                MAX_RATE,
            ),
            (
                "availability",
                self.availability.map_or(1.0, |share| share.0),
                0.0,
                1.0,
            ),
        ];
        check_ranges(ranges)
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
                "--node-count must be from 1 to 1000, not 1000000000",
            ),
            (
                RunOptions {
                    node_count: 0,
                    ..default()
                },
                "--node-count must be from 1 to 1000, not 0",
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
