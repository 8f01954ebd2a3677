//! The `assertions`, `sanitizer` and `tests-ran` checks. A run has them only if a program reports
//! something.

use std::collections::BTreeMap;

use checker::formatting::{format_list, pluralize};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult};

use crate::event::{AssertionState, Event, NodeEventKind, SelfReport};

const ASSERTIONS: &str = "assertions";
const SANITIZER: &str = "sanitizer";
/// The statistic that tells for each assertion whether it has been satisfied.
const SATISFIED_STAT: &str = "satisfied";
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
    no_tests: Option<String>,
}

impl SelfReports {
    pub(super) fn on_event(&mut self, event: &Event) {
        let Event::Node(event) = event else { return };
        let NodeEventKind::Reported(report) = &event.kind else {
            return;
        };
        let node = &event.node;
        let anomaly = |kind, label, rest: &str| {
            let mut anomaly = Anomaly::new(kind, format!("{label}: {node} {report}.{rest}"));
            anomaly.nodes.push(node.to_string());
            anomaly
        };
        match &**report {
            SelfReport::Assertion { message, state, .. } => {
                let known = self
                    .states
                    .entry(message.clone())
                    .or_insert(AssertionState::Unsatisfied);
                if *state == AssertionState::Violated && known != state {
                    self.violations.push(anomaly(
                        AnomalyKind::FailedAssertion,
                        "Failed assertion",
                        "",
                    ));
                }
                *known = (*known).max(*state);
            }
            SelfReport::Unreadable(_) => {
                self.unreadable
                    .get_or_insert_with(|| format!("{node} {report}."));
            }
            SelfReport::NoTests(_) => {
                let advice = "Check the filter in its command, and why tests are skipped.";
                self.no_tests
                    .get_or_insert_with(|| format!("{node} {report}. {advice}"));
            }
            SelfReport::Sanitizer { defect, .. } => {
                let kind = if defect.starts_with("data race") {
                    AnomalyKind::DataRace
                } else {
                    AnomalyKind::SanitizerReport
                };
                let rest = format!(" The stacks are in {node}.stderr.log.");
                self.defects.push(anomaly(kind, "Sanitizer report", &rest));
            }
        }
    }

    pub(super) fn is_violated(&self) -> bool {
        !(self.violations.is_empty() && self.defects.is_empty())
    }

    /// Adds the results to `checks`. A failure comes first, because it is close to the cause of the
    /// others.
    pub(super) fn finish(self, checks: &mut Vec<CheckResult>) {
        let satisfied = self
            .states
            .iter()
            .map(|(name, it)| (name, *it != AssertionState::Unsatisfied));
        let missing = Vec::from_iter(
            satisfied
                .clone()
                .filter(|it| !it.1)
                .map(|it| format!("{:?}", it.0)),
        );
        let mut summary = format!(
            "No violation of {}.",
            pluralize(self.states.len(), "assertion")
        );
        match missing.len() {
            0 => {}
            1..=MAX_LISTED => summary += &format!(" Never satisfied: {}.", format_list(&missing)),
            count => summary += &format!(" {count} were never satisfied."),
        }
        let at = if self.violations.is_empty() {
            checks.len()
        } else {
            0
        };
        let result = match self.unreadable {
            Some(reason) if self.violations.is_empty() => {
                Some(CheckResult::unknown(ASSERTIONS, reason))
            }
            _ if self.states.is_empty() => None,
            _ => Some(self.violations.into_result(ASSERTIONS, &summary)),
        };
        checks.splice(
            at..at,
            result.map(|it| it.with_stat(SATISFIED_STAT, serde_json::Value::from_iter(satisfied))),
        );
        checks.extend(
            self.no_tests
                .map(|it| CheckResult::unknown("tests-ran", it)),
        );
        if !self.defects.is_empty() {
            checks.insert(
                0,
                self.defects
                    .into_result(SANITIZER, "")
                    .with_category(CheckCategory::Crash),
            );
        }
    }
}

/// Returns the assertions of a run by their messages, and whether each has been satisfied or
/// violated.
#[must_use]
pub fn satisfied_assertions(checks: &[CheckResult]) -> BTreeMap<String, bool> {
    let stats = checks
        .iter()
        .filter_map(|it| it.stats.get(SATISFIED_STAT)?.as_object());
    stats
        .flatten()
        .map(|(name, it)| (name.clone(), it == true))
        .collect()
}

/// Returns the worse of the `assertions` and `sanitizer` checks, if the run has any.
#[must_use]
pub fn worst_self_report(checks: Vec<CheckResult>) -> Option<CheckResult> {
    checks
        .into_iter()
        .filter(|it| [ASSERTIONS, SANITIZER].contains(&&*it.name))
        .max_by_key(|it| it.verdict)
}
