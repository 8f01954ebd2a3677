//! Turns the decision about the tests of a task into the result of its check.

use checker::Verdict;
use checker::report::{Anomaly, AnomalyKind, CheckResult, Evidence, Step, TestResult};

use super::decision::{Assignment, Decision, decide};
use super::tasks::{Attempt, describe_faults, script_site, test_site};
use super::{describe, outage};
use crate::event::{CheckFailure, ExitStatus, TaskOutcome};
use crate::timeline::FaultTimeline;
use crate::workload::scenario::{Check, CheckTarget, Scenario, TaskPhase};

/// Maximum number of failed tests of one task that become anomalies.
const MAX_FAILED_TESTS: usize = 100;

/// Returns whether `check` requires a task to succeed, and therefore its tests to pass.
pub(super) fn demands_success(check: &Check) -> bool {
    check.target == CheckTarget::Exit(0) && !check.is_negated
}

/// A check on the exit code of a task that has ended.
pub(super) struct TaskCheck<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) check: &'a Check,
    pub(super) task: &'a str,
    pub(super) attempt: &'a Attempt,
    /// The engine's objection to the way in which the task has ended, if it has one.
    pub(super) failure: Option<&'a CheckFailure>,
    pub(super) faults: &'a FaultTimeline,
}

impl TaskCheck<'_> {
    /// Returns the result of a check that [`demands_success`].
    pub(super) fn result(&self, assignment: &Assignment<'_>) -> CheckResult {
        let name = &self.check.name;
        let run = self.attempt.to_test_run(self.exit_code());
        let decision = decide(&run, assignment);
        let summary = describe::describe_decision(self.check, self.task, &decision);

        let mut result = match decision.verdict(assignment.is_graded) {
            Verdict::Valid => {
                let evidence = Evidence::new(1, "observation").ok_or("nothing was observed");
                CheckResult::from_evidence(name, &summary, evidence)
            }
            Verdict::Unknown => CheckResult::unknown(name, format!("Not tested: {summary}")),
            Verdict::Invalid => {
                let anomalies = self.anomalies(&decision, summary);
                let mut result =
                    CheckResult::invalid(name, anomalies[0].summary.clone(), anomalies);
                result.more_anomalies = result.anomalies.len() as u64 - 1;
                result
            }
        };
        result.test_run = Some(Box::new(run));
        result
    }

    fn exit_code(&self) -> Option<i32> {
        match self.failure {
            None => Some(0),
            Some(CheckFailure::WrongExit(TaskOutcome::Exited(exit)))
                if let ExitStatus::Code(code) = exit.status =>
            {
                Some(code)
            }
            Some(_) => None,
        }
    }

    /// Returns an anomaly for each failed test, and one for the task if none explains its end.
    fn anomalies(&self, decision: &Decision<'_>, summary: String) -> Vec<Anomaly> {
        let mut ending = match self.failure {
            Some(failure) => self.exit_anomaly(failure),
            None => self.anomaly(AnomalyKind::WrongExit, summary, self.attempt.earlier_faults),
        };
        let Decision::Failed { failed, unfinished } = decision else {
            if let Decision::Skipped(test) = decision {
                ending.site = Some(Box::new(test_site(test)));
            }
            return vec![ending];
        };

        let listed = failed.iter().take(MAX_FAILED_TESTS);
        let mut anomalies = Vec::from_iter(listed.map(|test| self.test_anomaly(test)));
        anomalies.sort_by_key(|anomaly| anomaly.kind == AnomalyKind::OutageError);

        if let Some(test) = unfinished {
            ending.site = Some(Box::new(test_site(test)));
            ending.summary += &format!(" {}", describe::describe_unfinished_test(test));
        }
        if anomalies.is_empty() || unfinished.is_some() || ending.kind == AnomalyKind::TimedOut {
            anomalies.push(ending);
        }
        anomalies
    }

    fn test_anomaly(&self, result: &TestResult) -> Anomaly {
        let test = self.attempt.test(result);
        let kind = outage::classify(test.is_cut_off);
        let summary = describe::describe_failed_test(self.check, self.task, result, self.failure);
        Anomaly {
            site: Some(Box::new(test_site(result))),
            ..self.anomaly(kind, summary, test.earlier_faults)
        }
    }

    /// Returns the anomaly of the whole task.
    pub(super) fn exit_anomaly(&self, failure: &CheckFailure) -> Anomaly {
        let summary = describe::describe_failure(self.scenario, self.check, self.task, failure);
        let mut anomaly = self.anomaly(failure.kind(), summary, self.attempt.earlier_faults);
        if let CheckFailure::WrongExit(TaskOutcome::Exited(exit)) = failure {
            let is_cut_off = self.attempt.is_cut_off && self.scenario.has_phase(TaskPhase::Test);
            anomaly.kind = outage::classify(is_cut_off);
            anomaly.site = Some(Box::new(script_site(&self.check.name, exit)));
        }
        anomaly
    }

    /// Returns an anomaly that describes the circumstances of the task.
    fn anomaly(&self, kind: AnomalyKind, summary: String, earlier_faults: usize) -> Anomaly {
        let task = self.task;
        let number = self.attempt.number;

        let mut sentences = Vec::new();
        if number > 1 {
            sentences.push(format!(
                "This was the last of {number} attempts within `recovery`."
            ));
        }
        if self.scenario.has_phase(TaskPhase::Test) {
            sentences.extend(describe_faults(self.faults, earlier_faults));
        }
        if number > 0 {
            sentences.push(format!(
                "Its output is in nodes/{task}.stdout.log and .stderr.log."
            ));
        }

        Anomaly {
            nodes: vec![task.to_owned()],
            steps: sentences.into_iter().map(Step::from).collect(),
            ..Anomaly::new(kind, summary)
        }
    }
}
