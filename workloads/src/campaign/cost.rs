//! Estimates the real time of a run from that of the earlier runs of its cell.

use std::collections::VecDeque;

use crate::options::RunOptions;

/// The number of recent runs on which an estimate is based.
const MAX_SAMPLES: usize = 32;

/// The two quantities to which the cost of a run is proportional.
#[derive(Debug, Clone, Copy)]
pub struct RunSize {
    seconds: f64,
    ops: f64,
}

impl RunSize {
    /// Measures a run with these options.
    #[must_use]
    pub fn new(options: &RunOptions) -> Self {
        let seconds = options.time_limit * f64::from(options.rounds.unwrap_or(1));
        Self {
            seconds,
            ops: (seconds * options.rate).max(1.0),
        }
    }
}

/// The sizes of finished runs, each with its real time in seconds.
#[derive(Debug, Clone, Default)]
pub struct RunCosts(VecDeque<(RunSize, f64)>);

impl RunCosts {
    /// Adds a run that has done all of its work.
    pub fn push(&mut self, size: RunSize, wall_s: f64) {
        if self.0.len() == MAX_SAMPLES {
            self.0.pop_front();
        }
        self.0.push_back((size, wall_s));
    }

    /// Returns the expected seconds, or 0 before the first run. A run that is `n` times as large as
    /// another takes at most `n` times as long, because both have to start their programs.
    #[must_use]
    pub fn estimate_s(&self, size: RunSize) -> f64 {
        let bounds = self.0.iter().map(|(known, wall_s)| {
            let ratio = (size.seconds / known.seconds).max(size.ops / known.ops);
            wall_s * ratio.max(1.0)
        });
        bounds.reduce(f64::min).unwrap_or(0.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn estimate_is_the_tightest_bound_of_any_earlier_run() {
        let size = |time_limit, rate| {
            RunSize::new(&RunOptions {
                time_limit,
                rate,
                ..RunOptions::default()
            })
        };
        let mut costs = RunCosts::default();
        assert_eq!(costs.estimate_s(size(100.0, 10.0)), 0.0);

        costs.push(size(1.0, 10.0), 2.0);
        assert_eq!(costs.estimate_s(size(100.0, 10.0)), 200.0);
        assert_eq!(costs.estimate_s(size(1.0, 50.0)), 10.0);
        assert_eq!(costs.estimate_s(size(0.5, 10.0)), 2.0);

        costs.push(size(50.0, 10.0), 8.0);
        assert_eq!(costs.estimate_s(size(100.0, 10.0)), 16.0);
    }
}
