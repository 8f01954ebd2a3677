//! The failed run under analysis, from which continuations are planned and judged.

use checker::Verdict;
use checker::report::CheckResult;
use engine::Milestones;
use engine::plan::{Fork, Plan, PlanError, PlannedFault};
use serde::{Deserialize, Serialize};
use workloads::random::Seed;

use crate::rerun::shrink::FailureSignature;

/// The shortest default horizon.
const MIN_HORIZON_NS: u64 = 1_000_000_000;

/// The result of executing a plan.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Trial {
    /// The verdict of the run.
    pub verdict: Verdict,
    /// The one-line summary of the verdict.
    pub summary: String,
    /// The result of each check.
    pub checks: Vec<CheckResult>,
    /// Whether the run was free of signals, resource limits and errors of the harness.
    pub is_complete: bool,
    /// The hash of the journal.
    pub journal_hash: String,
    /// The times at which the main phase started and a violation stopped the run.
    pub milestones: Milestones,
    /// The time at which each message was sent, by message ID.
    pub send_times_ns: Vec<u64>,
    /// The time of the last event.
    pub end_ns: u64,
}

impl Trial {
    /// Returns the time at which a failure of this run was detected.
    fn failure_ns(&self) -> u64 {
        self.milestones.violation_ns.unwrap_or(self.end_ns)
    }
}

/// The outcome of a continuation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The continuation failed like the baseline, this many nanoseconds earlier or later.
    SameFailure(u64),
    /// The continuation failed in another way.
    OtherFailure,
    /// No check failed.
    NoFailure,
    /// The continuation hit a limit, or diverged from the baseline before its fork.
    Discarded,
}

/// A failed run, stopped at its first violation.
#[derive(Debug)]
pub struct Baseline {
    plan: Plan,
    trial: Trial,
    /// The failure that continuations are tested for.
    pub failure: FailureSignature,
    /// The time after the violation for which continuations run.
    pub horizon_ns: u64,
}

impl Baseline {
    /// Creates the baseline from the result of `plan`. Returns `None` if no check failed.
    ///
    /// Continuations stop `horizon_ns` after the time of the violation, so that they measure this
    /// failure and not every later chance to hit the same bug. The default is the mean duration of
    /// a fault, which lets the current faults heal, but at least a second.
    #[must_use]
    pub fn new(plan: Plan, trial: Trial, horizon_ns: Option<u64>) -> Option<Self> {
        let total_ms: u64 = plan.faults.iter().map(PlannedFault::duration_ms).sum();
        let mean_ns = total_ms / plan.faults.len().max(1) as u64 * 1_000_000;
        Some(Self {
            failure: FailureSignature::from_checks(&trial.checks)?,
            horizon_ns: horizon_ns.unwrap_or(mean_ns.max(MIN_HORIZON_NS)),
            plan,
            trial,
        })
    }

    /// Returns the number of messages, which as a point stands for the end of the run.
    #[must_use]
    pub fn end(&self) -> u64 {
        self.trial.send_times_ns.len() as u64
    }

    /// Returns the time of the violation, unless it showed only at the end of the run.
    #[must_use]
    pub fn violation_ns(&self) -> Option<u64> {
        self.trial.milestones.violation_ns
    }

    /// Returns the time at which continuations stop, unless the failure shows only at the end of a
    /// run. `tolerance_ns` replaces the horizon.
    #[must_use]
    pub fn deadline_ns(&self, tolerance_ns: Option<u64>) -> Option<u64> {
        let horizon_ns = tolerance_ns.unwrap_or(self.horizon_ns);
        Some(self.violation_ns()?.saturating_add(horizon_ns))
    }

    /// Returns the first point at or after the time of the violation.
    #[must_use]
    pub fn violation_point(&self) -> u64 {
        let violation_ns = self.violation_ns().unwrap_or(u64::MAX);
        let times_ns = &self.trial.send_times_ns;
        times_ns.partition_point(|sent_ns| *sent_ns < violation_ns) as u64
    }

    /// Returns the time of a point since the start of the run.
    #[must_use]
    pub fn time_ns(&self, point: u64) -> u64 {
        let sent_ns = self.trial.send_times_ns.get(point as usize);
        sent_ns.copied().unwrap_or(self.trial.end_ns)
    }

    /// Returns the plan of a continuation from `point` that runs until `stop_ns`. Each `number`
    /// gives another seed.
    ///
    /// # Errors
    ///
    /// Fails if the options of the plan are invalid.
    pub fn continuation(
        &self,
        point: u64,
        number: u32,
        stop_ns: Option<u64>,
    ) -> Result<Plan, PlanError> {
        let mut random = self.plan.seed.stream(&format!("continuation/{number}"));
        let fork = Fork {
            message: point,
            seed: Seed(random.next_u64()),
            stop_ns,
        };

        let start_ns = self.trial.milestones.main_phase_ns.unwrap_or(u64::MAX);
        let fork_ns = self.time_ns(point);
        let at_ns = fork_ns.saturating_sub(start_ns);
        let triggered_ns = &self.trial.milestones.triggered_ns;
        let was_triggered = |index| {
            triggered_ns
                .get(&index)
                .is_some_and(|time_ns| *time_ns <= fork_ns)
        };
        self.plan.continuation(fork, at_ns, was_triggered)
    }

    /// Classifies the result of a continuation from `point`.
    #[must_use]
    pub fn outcome(&self, point: u64, trial: &Trial) -> Outcome {
        let shared = self.end().min(point + 1) as usize;
        let prefix = &self.trial.send_times_ns[..shared];
        if !trial.is_complete || !trial.send_times_ns.starts_with(prefix) {
            Outcome::Discarded
        } else if self.failure.matches(&trial.checks) {
            Outcome::SameFailure(trial.failure_ns().abs_diff(self.trial.failure_ns()))
        } else if FailureSignature::from_checks(&trial.checks).is_some() {
            Outcome::OtherFailure
        } else {
            Outcome::NoFailure
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::report::{Anomaly, AnomalyKind};

    use super::*;

    fn trial(send_times_ns: &[u64], anomaly: Option<AnomalyKind>) -> Trial {
        let mut checks = Vec::new();
        if let Some(kind) = anomaly {
            let anomalies = vec![Anomaly::new(kind, "")];
            checks.push(CheckResult::invalid("counter", "", anomalies));
        }
        Trial {
            checks,
            is_complete: true,
            send_times_ns: send_times_ns.to_vec(),
            ..Trial::default()
        }
    }

    #[test]
    fn counts_only_the_same_failure_after_the_same_prefix() {
        let options = workloads::RunOptions {
            workload: "echo".to_owned(),
            ..Default::default()
        };
        let plan = Plan::generate(Vec::new(), Seed(1), options).expect("a plan");
        let lost = Some(AnomalyKind::LostAdd);
        let phantom = Some(AnomalyKind::PhantomAdd);
        let baseline = Baseline::new(plan, trial(&[1, 2, 3], lost), None).expect("a failure");
        let mut stopped = trial(&[1, 2, 3], None);
        stopped.is_complete = false;

        for (trial, expected) in [
            (trial(&[1, 2, 9], lost), Outcome::SameFailure(0)),
            (trial(&[1, 2, 9], phantom), Outcome::OtherFailure),
            (trial(&[1, 2], None), Outcome::NoFailure),
            (trial(&[1, 9, 9], lost), Outcome::Discarded),
            (stopped, Outcome::Discarded),
        ] {
            assert_eq!(baseline.outcome(1, &trial), expected);
        }
    }
}
