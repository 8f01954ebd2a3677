//! The results of a scenario's `[[check]]` tables, and the points of a cluster run.

mod describe;

use checker::Verdict;
use checker::report::{Anomaly, CheckResult};

use crate::event::{CheckEvent, Event, NodeEventKind};
use crate::workload::scenario::{Check, Scenario};

/// Name of the check that is added when a planned fault never started.
const FAULTS_CHECK: &str = "faults";

/// Key of the statistic that marks a check as required.
const REQUIRED_KEY: &str = "required";

/// Collects the outcomes that the engine reports for the checks of a scenario.
pub(super) struct ScenarioResults {
    scenario: &'static Scenario,
    outcomes: Vec<CheckEvent>,
    /// The description of the faults that never started, if there are any.
    unstarted_faults: Option<String>,
}

impl ScenarioResults {
    pub(super) fn new(scenario: &'static Scenario) -> Self {
        Self {
            scenario,
            outcomes: Vec::new(),
            unstarted_faults: None,
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        let Event::Node(event) = event else { return };
        match &event.kind {
            NodeEventKind::Checked(outcome) => self.outcomes.push((**outcome).clone()),
            NodeEventKind::FaultsNotStarted { .. } => {
                self.unstarted_faults = Some(event.describe());
            }
            _ => {}
        }
    }

    /// Awards the workload's points, and inserts the scenario's checks. `results` starts with
    /// `start` and `crash`, unless they were skipped, followed by the checks of the workload.
    pub(super) fn complete(self, results: &mut Vec<CheckResult>) {
        let is_first = |it: &&CheckResult| ["start", "crash"].contains(&it.name.as_str());
        let first_own = results.iter().take_while(is_first).count();
        if let Some(settings) = &self.scenario.workload {
            // A store that rarely responds is trivially consistent, so every check must pass.
            let has_passed = results[first_own..]
                .iter()
                .all(|it| it.verdict == Verdict::Valid);
            let is_generic =
                |name: &str| ["side-channel", "availability", "limits"].contains(&name);
            if let Some(last) = results.iter_mut().rfind(|it| !is_generic(&it.name)) {
                *last = with_points(last.clone(), settings.points, has_passed);
            }
        }
        let outcome = |index| self.outcomes.iter().find(|outcome| outcome.index == index);
        let faults = self
            .unstarted_faults
            .as_ref()
            .map(|it| CheckResult::unknown(FAULTS_CHECK, it));
        let checks = self.scenario.checks.iter().enumerate();
        let checks = checks.map(|(index, check)| to_result(check, outcome(index)));
        results.splice(first_own..first_own, faults.into_iter().chain(checks));
    }
}

fn to_result(check: &Check, outcome: Option<&CheckEvent>) -> CheckResult {
    let result = match outcome.map(|outcome| &outcome.failure) {
        None => CheckResult::unknown(&check.name, "The run was stopped before this check ran."),
        Some(None) => CheckResult::valid(&check.name, "Passed."),
        Some(Some(failure)) => {
            let summary = &describe::describe_failure(check, failure);
            let anomaly = Anomaly::new(failure.kind(), summary);
            CheckResult::invalid(&check.name, summary, vec![anomaly])
        }
    };
    let has_passed = result.verdict == Verdict::Valid;
    let result = with_points(result, check.points, has_passed);
    match check.is_required {
        true => result.with_stat(REQUIRED_KEY, true),
        false => result,
    }
}

fn with_points(result: CheckResult, points: u32, has_passed: bool) -> CheckResult {
    result
        .with_stat("points", if has_passed { points } else { 0 })
        .with_stat("max_points", points)
}

/// Returns the points that a cluster run with these checks earned, and the maximum possible.
///
/// The run earns no points if a planned fault never started or a required check did not pass.
#[must_use]
pub fn cluster_score(checks: &[CheckResult]) -> (u32, u32) {
    let sum = |name: &str| {
        let values = checks.iter().filter_map(|it| it.stats.get(name)?.as_u64());
        u32::try_from(values.sum::<u64>()).unwrap_or(u32::MAX)
    };
    let is_void = checks.iter().any(|check| {
        let is_required = check.stats.contains_key(REQUIRED_KEY);
        // A `[[check]]` may have the same name, but it has points.
        let is_faults = check.name == FAULTS_CHECK && !check.stats.contains_key("points");
        is_faults || (is_required && check.verdict != Verdict::Valid)
    });
    (if is_void { 0 } else { sum("points") }, sum("max_points"))
}

#[cfg(test)]
mod tests;
