//! Which numbers options may have: for flags, suites, scenarios and recorded plans alike. Beyond
//! them nothing sensible is asked for, and memory or clocks would run over.

use super::RunOptions;

/// No run, wait or fault is longer, in seconds: some four months.
pub const LONGEST_S: f64 = 1e7;
/// The same in milliseconds.
pub const LONGEST_MS: u64 = 10_000_000_000;
/// Nothing that happens again and again does so more often, in a second or for an operation.
pub const MOST_OFTEN: f64 = 1e9;
/// What has to be above 0 is at least this.
pub const LEAST: f64 = 1e-6;
/// No run has more faults of a kind.
const MOST_FAULTS: f64 = 1e5;
/// The most points that an item of a suite can be worth.
pub const MOST_POINTS: u32 = 1_000_000;
/// The most runs, each with its own seed, that an item of a suite can have.
pub const MOST_SEEDS: u32 = 10_000;

/// A number that no run can have.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{} must be from {low} to {high}, not {got}", self.flag())]
pub struct OutOfRange {
    /// The option, as it is written in suites: `node_count`.
    pub key: &'static str,
    /// The least that it can be.
    pub low: f64,
    /// The most that it can be.
    pub high: f64,
    /// What was given.
    pub got: f64,
}

impl OutOfRange {
    /// As it is written on the command line: `--node-count`.
    #[must_use]
    pub fn flag(&self) -> String {
        format!("--{}", self.key.replace('_', "-"))
    }
}

impl RunOptions {
    /// Whether a run can have these numbers.
    ///
    /// # Errors
    /// The first one that it cannot have.
    pub fn check(&self) -> Result<(), OutOfRange> {
        const SHORT: f64 = 1e-3;
        let longest_ms = LONGEST_MS as f64;
        let rare = match self.nemesis.is_empty() {
            true => SHORT,
            false => (self.time_limit / MOST_FAULTS).max(SHORT),
        };
        let or = |value: Option<f64>, default| value.unwrap_or(default);
        let max_writes = f64::from(self.max_writes_per_key);
        let ranges = [
            ("node_count", self.node_count as f64, 1.0, 1000.0),
            ("concurrency", self.client_count() as f64, 1.0, 10_000.0),
            ("rate", self.rate, 0.0, 1e6),
            ("time_limit", self.time_limit, SHORT, LONGEST_S),
            ("latency", or(self.latency, 0.0), 0.0, longest_ms),
            ("nemesis_interval", self.nemesis_interval, rare, LONGEST_S),
            ("key_count", self.key_count.unwrap_or(1) as f64, 1.0, 1e6),
            ("max_writes_per_key", max_writes, 1.0, 1e6),
            ("max_txn_length", f64::from(self.max_txn_length), 1.0, 1e3),
            ("loss", self.loss, 0.0, 1.0),
            ("duplicate", self.duplicate, 0.0, 1.0),
            ("service_failure", self.service_failure, 0.0, 1.0),
            ("timeout", self.timeout as f64, 1.0, longest_ms),
            ("init_timeout", self.init_timeout as f64, 1.0, longest_ms),
            ("recovery", self.recovery, 0.0, LONGEST_S),
            (
                "max_msgs_per_op",
                or(self.max_msgs_per_op, 0.0),
                0.0,
                MOST_OFTEN,
            ),
            (
                "max_latency_median",
                or(self.max_latency_median, 0.0),
                0.0,
                longest_ms,
            ),
            (
                "max_latency_max",
                or(self.max_latency_max, 0.0),
                0.0,
                longest_ms,
            ),
            (
                "explore",
                f64::from(self.explore.unwrap_or(8)),
                1.0,
                MOST_OFTEN,
            ),
            (
                "availability",
                self.availability.map_or(1.0, |share| share.0),
                0.0,
                1.0,
            ),
        ];
        let wrong = ranges
            .into_iter()
            // What is no number is in no range.
            .find(|(_, got, low, high)| !(*low..=*high).contains(got));
        wrong.map_or(Ok(()), |(key, got, low, high)| {
            Err(OutOfRange {
                key,
                low,
                high,
                got,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::{Concurrency, Fault};

    #[test]
    fn absurd_numbers_are_named_with_what_is_possible() {
        let default = RunOptions::default;
        let wrong = [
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
        for (options, expected) in wrong {
            let error = options.check().expect_err("absurd").to_string();
            assert!(error.contains(expected), "{error}");
        }
        assert_eq!(default().check(), Ok(()));
    }
}
