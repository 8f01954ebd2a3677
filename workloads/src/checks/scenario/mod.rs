//! The results of a scenario's `[[check]]` tables, and its explanations of anomalies.

mod describe;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::formatting::{format_list, format_seconds};
use checker::report::{Anomaly, CheckResult, Score, Step};

use crate::event::{CheckEvent, CheckFailure, Event, NodeEventKind};

use crate::workload::scenario::{Check, CheckTarget, Scenario, TaskPhase};

/// Collects the outcomes that the engine reports for the checks of a scenario.
pub(super) struct ScenarioResults<'a> {
    scenario: &'a Scenario,
    /// Each outcome, with the process that the check is about.
    outcomes: Vec<(CheckEvent, Arc<str>)>,
    /// A sentence for each word that `randomize` has replaced.
    replacements: Vec<String>,
    /// The number of starts of each process, and the number of faults before it last exited.
    runs: BTreeMap<Arc<str>, (u32, usize)>,
    /// A description of each fault that has started, if the scenario has tests.
    faults: Vec<String>,
}

impl<'a> ScenarioResults<'a> {
    pub(super) fn new(scenario: &'a Scenario) -> Self {
        Self {
            scenario,
            outcomes: Vec::new(),
            replacements: Vec::new(),
            runs: BTreeMap::new(),
            faults: Vec::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        if let Event::Fault(it) = event
            && it.is_start
            && self.scenario.has_phase(TaskPhase::Test)
        {
            self.faults
                .push(format!("\"{}\" at {}", it.spec, format_seconds(it.time_ns)));
        }
        let Event::Node(event) = event else { return };
        match &event.kind {
            NodeEventKind::Starting(count) => {
                self.runs
                    .insert(event.node.clone(), (*count, self.faults.len()));
            }
            NodeEventKind::Exited(_) | NodeEventKind::Problem(_) => {
                self.runs.entry(event.node.clone()).or_default().1 = self.faults.len();
            }
            NodeEventKind::Checked(outcome) => self
                .outcomes
                .push(((**outcome).clone(), event.node.clone())),
            NodeEventKind::Randomized { .. } => {
                self.replacements
                    .push(format!("{} {}.", event.node, event.describe()));
            }
            _ => {}
        }
    }

    /// Returns the results of the `[[check]]` tables.
    pub(super) fn results(&self) -> impl Iterator<Item = CheckResult> {
        let outcome = |index| {
            self.outcomes
                .iter()
                .find(|outcome| outcome.0.index == index)
        };
        let checks = self.scenario.checks.iter().enumerate();
        checks.map(move |(index, check)| {
            let mut result = to_result(self.scenario, check, outcome(index));
            if let (Some(anomaly), Some((_, task)), CheckTarget::Exit(_)) =
                (result.anomalies.first_mut(), outcome(index), &check.target)
            {
                anomaly.steps.extend(
                    self.describe_task(task)
                        .map(|text| Step { text, edge: None }),
                );
            }
            result
        })
    }

    /// Describes the circumstances in which a task failed.
    fn describe_task(&self, task: &str) -> impl Iterator<Item = String> {
        const MAX_FAULTS: usize = 4;
        let (starts, count) = self.runs.get(task).copied().unwrap_or_default();
        let faults = format_list(&self.faults[count.saturating_sub(MAX_FAULTS)..count]);
        [
            (starts > 1)
                .then(|| format!("This was the last of {starts} attempts within `recovery`.")),
            (1..=MAX_FAULTS)
                .contains(&count)
                .then(|| format!("Earlier faults: {faults}.")),
            (count > MAX_FAULTS).then(|| format!("The last of {count} earlier faults: {faults}.")),
            (starts > 0)
                .then(|| format!("Its output is in nodes/{task}.stdout.log and .stderr.log.")),
        ]
        .into_iter()
        .flatten()
    }

    /// Adds the replaced words and the texts of `[explain]` to the anomalies in `results`.
    pub(super) fn explain(&self, results: &mut [CheckResult]) {
        for anomaly in results.iter_mut().flat_map(|check| &mut check.anomalies) {
            let mut explanations = self.scenario.explanations.iter();
            let text = explanations.find(|(kind, _)| *kind == anomaly.kind);
            let note = text.map(|(_, text)| format!("Note from the scenario: {text}"));
            let texts = self.replacements.iter().cloned().chain(note);
            anomaly
                .steps
                .extend(texts.map(|text| Step { text, edge: None }));
        }
    }
}

fn to_result(
    scenario: &Scenario,
    check: &Check,
    outcome: Option<&(CheckEvent, Arc<str>)>,
) -> CheckResult {
    let result = match outcome.map(|(outcome, subject)| (&outcome.failure, subject)) {
        None => CheckResult::unknown(&check.name, "The run was stopped before this check ran."),
        Some((None, _)) => CheckResult::valid(&check.name, "Passed."),
        Some((Some(CheckFailure::NoFile), _)) if check.is_negated => CheckResult::untested(
            &check.name,
            "Not tested: the file of this check does not exist. Correct its path, or set \
             `may_be_missing = true`.",
        ),
        Some((Some(CheckFailure::WrongStatus(404)), _)) if check.is_negated => {
            CheckResult::untested(
                &check.name,
                "Not tested: the server responded with 404. Correct the path of this check.",
            )
        }
        Some((Some(failure), subject)) => {
            let summary = &describe::describe_failure(scenario, check, subject, failure);
            let anomaly = Anomaly::new(failure.kind(), summary);
            CheckResult::invalid(&check.name, summary, vec![anomaly])
        }
    };
    let score = Score {
        max_points: check.points,
        is_required: check.is_required || check.points == 0,
    };
    CheckResult {
        score: Some(score),
        ..result
    }
}

#[cfg(test)]
mod tests;
