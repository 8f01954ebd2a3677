//! The `assertions` and `sanitizer` checks. A run has them only if a program reports something.

use std::collections::BTreeMap;

use checker::formatting::{format_list, pluralize};
use checker::report::{
    Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult, Evidence, FailureSite,
};

use crate::event::{AssertionState, Event, NodeEventKind, SelfReport};

const ASSERTIONS: &str = "assertions";
const SANITIZER: &str = "sanitizer";
/// Limit on the unsatisfied assertions that a summary names.
const MAX_LISTED: usize = 5;

/// Collects the reports of all programs.
#[derive(Default)]
pub(super) struct SelfReports {
    /// The state of each assertion, which the SDKs identify by its message.
    states: BTreeMap<String, AssertionState>,
    violations: AnomalyCollector,
    defects: AnomalyCollector,
    unreadable: Option<String>,
}

impl SelfReports {
    pub(super) fn on_event(&mut self, event: &Event) {
        let Event::Node(event) = event else { return };
        let NodeEventKind::Reported(report) = &event.kind else {
            return;
        };

        let node = &event.node;
        let anomaly = |kind, summary: String, name: &str, location: Option<&str>| {
            let mut anomaly = Anomaly::new(kind, summary);
            anomaly.site = Some(Box::new(FailureSite {
                name: name.to_owned(),
                location: location.map(str::to_owned),
            }));
            anomaly.nodes.push(node.to_string());
            anomaly
        };

        match &**report {
            SelfReport::Assertion {
                message,
                state,
                location,
                ..
            } => {
                let known_state = self
                    .states
                    .entry(message.clone())
                    .or_insert(AssertionState::Unsatisfied);
                if *state == AssertionState::Violated && *known_state != AssertionState::Violated {
                    let summary = format!("Failed assertion: {node} {report}.");
                    let kind = AnomalyKind::FailedAssertion;
                    self.violations
                        .push(anomaly(kind, summary, message, location.as_deref()));
                }
                *known_state = (*known_state).max(*state);
            }
            SelfReport::Unreadable(_) => {
                self.unreadable
                    .get_or_insert_with(|| format!("{node} {report}."));
            }
            // These belong to the check of their task.
            SelfReport::Test(_) | SelfReport::Runner(_) => {}
            SelfReport::Sanitizer { defect, accesses } => {
                let kind = if defect.starts_with("data race") {
                    AnomalyKind::DataRace
                } else {
                    AnomalyKind::SanitizerReport
                };
                let summary = format!(
                    "Sanitizer report: {node} {report}. The stacks are in {node}.stderr.log."
                );
                // Either access of a race can come first.
                let places = accesses
                    .iter()
                    .filter_map(|access| access.rsplit_once(" in "));
                let location = places.map(|(_, place)| place).min();
                self.defects.push(anomaly(kind, summary, defect, location));
            }
        }
    }

    /// A failed assertion stops neither its program nor the run, or it would hide all later ones.
    pub(super) fn is_violated(&self) -> bool {
        !self.defects.is_empty()
    }

    /// Adds the results to `checks`. A failure comes first, because it is close to the cause of the
    /// others.
    pub(super) fn finish(self, checks: &mut Vec<CheckResult>) {
        let summary = self.pass_summary();
        let satisfied = self
            .states
            .iter()
            .map(|(message, state)| (message.clone(), *state != AssertionState::Unsatisfied))
            .collect();

        let has_violations = !self.violations.is_empty();
        if !has_violations && let Some(reason) = self.unreadable {
            let mut result = CheckResult::unknown(ASSERTIONS, reason);
            result.satisfied = satisfied;
            checks.push(result);
        } else if !self.states.is_empty() {
            // Assertions must be satisfied within a campaign, and not within each run.
            let evidence = Evidence::new(self.states.len() as u64, "assertion")
                .ok_or("no assertion was declared");
            let mut result = self.violations.into_result(ASSERTIONS, &summary, evidence);
            result.satisfied = satisfied;
            let position = if has_violations { 0 } else { checks.len() };
            checks.insert(position, result);
        }

        if let Some(result) = self.defects.into_failure(SANITIZER) {
            checks.insert(0, result.with_category(CheckCategory::Crash));
        }
    }

    /// Returns the summary of the `assertions` check for a run without violations.
    fn pass_summary(&self) -> String {
        let missing: Vec<String> = self
            .states
            .iter()
            .filter(|(_, state)| **state == AssertionState::Unsatisfied)
            .map(|(message, _)| format!("{message:?}"))
            .collect();

        let assertions = pluralize(self.states.len(), "assertion");
        let mut summary = format!("No violation of {assertions}.");
        match missing.len() {
            0 => {}
            1..=MAX_LISTED => summary += &format!(" Never satisfied: {}.", format_list(&missing)),
            count => summary += &format!(" {count} were never satisfied."),
        }
        summary
    }
}

/// Returns the assertions of a run by their messages, and whether each has been satisfied or
/// violated.
#[must_use]
pub fn satisfied_assertions(checks: &[CheckResult]) -> BTreeMap<String, bool> {
    checks
        .iter()
        .flat_map(|check| check.satisfied.clone())
        .collect()
}

/// Returns the worse of the `assertions` and `sanitizer` checks, if the run has any.
#[must_use]
pub fn worst_self_report(checks: Vec<CheckResult>) -> Option<CheckResult> {
    checks
        .into_iter()
        .filter(|check| check.name == ASSERTIONS || check.name == SANITIZER)
        .max_by_key(|check| check.verdict())
}
