//! Limits the real time of a whole submission, which could otherwise use up the limit of each of
//! its builds and runs.

use std::time::{Duration, Instant};

use workloads::suite::ItemKind;

use crate::grade::runs::has_both_latencies;
use crate::grade::{Deadline, GradeRequest};
use crate::prepare::{BuildOptions, PrepareError, PrepareErrorKind};
use crate::supervisor::cancellation::RunLimits;

/// The number of runs that may take all of `--wall-limit`.
const SLOW_RUN_COUNT: u32 = 6;

/// The time that is left for one submission.
pub(super) struct TimeBudget {
    pub(super) limit: Duration,
    /// The time of earlier workers.
    spent: Duration,
    started_at: Instant,
}

impl TimeBudget {
    #[expect(clippy::disallowed_methods, reason = "this limit is in real time")]
    pub(super) fn start(limits: RunLimits, build: &BuildOptions, spent: Duration) -> Self {
        let for_runs = limits.wall_limit(0.0).saturating_mul(SLOW_RUN_COUNT);
        Self {
            limit: for_runs.saturating_add(build.cpu_limit()),
            spent,
            started_at: Instant::now(),
        }
    }

    /// Adds the time that the runs of `request` would take in real time.
    pub(super) fn add_runs(&mut self, request: &GradeRequest) {
        for request in request.with_nested() {
            for item in &request.suite.items {
                if let ItemKind::Run(run) = &item.kind {
                    let rounds = f64::from(run.options.rounds.unwrap_or(1));
                    let mut count = rounds * run.seeds.expand(request.seed).len() as f64;
                    if has_both_latencies(&request.suite.name, run) {
                        count *= 2.0;
                    }
                    let length = Duration::from_secs_f64(count * run.options.time_limit);
                    self.limit = self.limit.saturating_add(length);
                }
            }
        }
    }

    pub(super) fn is_used_up(&self) -> bool {
        self.spent + self.started_at.elapsed() > self.limit
    }

    /// Returns the time at which the budget or the `turn` is used up, unless that is too far away
    /// to represent.
    pub(super) fn deadline(&self, turn: Option<Deadline>) -> Option<Instant> {
        let mut length = self.limit.saturating_sub(self.spent);
        if let Some(turn) = turn {
            length = length.min(self.started_at.elapsed() + turn.remaining());
        }
        self.started_at.checked_add(length)
    }

    /// Returns the reason for skipping the remaining work. A busy machine may be its cause.
    pub(super) fn to_error(&self) -> PrepareError {
        let message = format!(
            "not run: grading this program took more than {} s in total. To allow more, raise \
             --wall-limit",
            self.limit.as_secs()
        );
        PrepareError::new(PrepareErrorKind::MachineOrProgram, message)
    }
}
