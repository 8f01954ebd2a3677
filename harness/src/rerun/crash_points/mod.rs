//! A crash-point sweep: the choice of the syncs at which to lose power, and the combined result.

pub(crate) mod runner;

use std::collections::BTreeMap;

use checker::Verdict;
use checker::formatting::pluralize;
use checker::report::{CheckResult, Evidence};

use crate::run::CRASH_POINTS_CHECK_NAME;

/// The progress of a sweep over the syncs of one seed. Syncs are numbered from 1.
#[derive(Debug)]
pub struct CrashPointSweep {
    sync_count: u64,
    point_count: u64,
    started: u64,
    /// The result of each finished run, by sync.
    results: BTreeMap<u64, RunResult>,
}

/// The result of losing power at one sync.
#[derive(Debug)]
struct RunResult {
    verdict: Verdict,
    summary: String,
}

impl CrashPointSweep {
    /// Plans a sweep over at most `max_points` of `sync_count` syncs, spread evenly.
    #[must_use]
    pub fn new(sync_count: u64, max_points: u64) -> Self {
        Self {
            sync_count,
            point_count: sync_count.min(max_points),
            started: 0,
            results: BTreeMap::new(),
        }
    }

    /// Returns the number of runs in a complete sweep.
    #[must_use]
    pub fn point_count(&self) -> u64 {
        self.point_count
    }

    /// Takes the next sync to test. Returns `None` after the last one, or once a run is invalid.
    pub fn start_next(&mut self) -> Option<u64> {
        let has_failed = self.first_with(Verdict::Invalid).is_some();
        if has_failed || self.started >= self.point_count {
            return None;
        }

        let sync = 1 + self.started * self.sync_count / self.point_count;
        self.started += 1;
        Some(sync)
    }

    /// Records the result of losing power during `sync`.
    pub fn record(&mut self, sync: u64, verdict: Verdict, summary: String) {
        self.results.insert(sync, RunResult { verdict, summary });
    }

    /// Returns the earliest sync whose run was invalid, or else the earliest with an unknown
    /// verdict, and the summary of that run. Syncs start in order, so the result does not depend on
    /// the number of parallel runs.
    #[must_use]
    pub fn first_failure(&self) -> Option<(u64, &str)> {
        self.first_with(Verdict::Invalid)
            .or_else(|| self.first_with(Verdict::Unknown))
    }

    /// Returns the earliest sync whose run has this verdict, and the summary of that run.
    fn first_with(&self, verdict: Verdict) -> Option<(u64, &str)> {
        self.results
            .iter()
            .find(|(_, result)| result.verdict == verdict)
            .map(|(sync, result)| (*sync, result.summary.as_str()))
    }

    /// Returns the check that summarizes the sweep. It passes only if there were crash points and
    /// all of them passed. It is never invalid, because the run that fails has its own checks.
    #[must_use]
    pub fn to_check(&self) -> CheckResult {
        let name = CRASH_POINTS_CHECK_NAME;
        let done = self.results.len();
        let syncs = pluralize(self.sync_count, "sync");

        let check = match self.first_failure() {
            Some((sync, summary)) => CheckResult::unknown(
                name,
                format!("Losing power at sync {sync} did not pass in the sweep: {summary}"),
            ),
            None if self.sync_count == 0 => CheckResult::unknown(
                name,
                "No crash points: the nodes never called fsync or a similar function in the main \
                 phase. Use --nemesis power to lose power at random times instead.",
            ),
            None if (done as u64) < self.point_count => CheckResult::unknown(
                name,
                format!("Stopped after {done} of {} runs.", self.point_count),
            ),
            None => {
                let summary = format!("Survived power loss at {done} of {syncs}.");
                let evidence = Evidence::new(done as u64, "run").ok_or("no sync was tried");
                CheckResult::from_evidence(name, &summary, evidence)
            }
        };
        check
            .with_stat("syncs", self.sync_count)
            .with_stat("crash_points", done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(sync_count: u64, max_points: u64) -> Vec<u64> {
        let mut sweep = CrashPointSweep::new(sync_count, max_points);
        std::iter::from_fn(|| sweep.start_next()).collect()
    }

    #[test]
    fn points_are_spread_evenly() {
        assert_eq!(points(3, u64::MAX), [1, 2, 3]);
        assert_eq!(points(100, 4), [1, 26, 51, 76]);
    }

    #[test]
    fn only_a_complete_sweep_passes() {
        assert_eq!(
            CrashPointSweep::new(0, 5).to_check().verdict(),
            Verdict::Unknown
        );
        let mut sweep = CrashPointSweep::new(2, 5);
        for (sync, expected) in [(1, Verdict::Unknown), (2, Verdict::Valid)] {
            sweep.record(sync, Verdict::Valid, String::new());
            assert_eq!(sweep.to_check().verdict(), expected);
        }
    }

    #[test]
    fn invalid_run_ends_the_sweep_and_outranks_unknown() {
        let mut sweep = CrashPointSweep::new(9, 9);
        sweep.record(1, Verdict::Unknown, String::new());
        assert!(sweep.start_next().is_some());
        sweep.record(3, Verdict::Invalid, String::new());
        sweep.record(2, Verdict::Invalid, String::new());
        assert_eq!(sweep.start_next(), None);
        assert_eq!(sweep.first_failure(), Some((2, "")));
    }
}
