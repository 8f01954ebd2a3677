//! The results of a scenario's `[[check]]` tables, and its explanations of anomalies.

mod describe;

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::formatting::{format_list, format_seconds};
use checker::report::{Anomaly, CheckResult, Evidence, Score, Step};

use crate::event::{CheckEvent, CheckOutcome, Event, NodeEvent, NodeEventKind};
use crate::timeline::{FaultTimeline, FaultWindow};
use crate::workload::scenario::{Check, CheckTarget, Scenario, TaskPhase};

/// Maximum number of faults that the failure of a task lists.
const MAX_LISTED_FAULTS: usize = 4;

/// Collects the outcomes that the engine reports for the checks of a scenario.
pub(super) struct ScenarioResults<'a> {
    scenario: &'a Scenario,
    outcomes: Vec<Outcome>,
    /// A sentence for each word that `randomize` has replaced.
    replacements: Vec<String>,
    runs: BTreeMap<Arc<str>, ProcessRuns>,
}

/// The outcome of a check, with the process that the check is about.
struct Outcome {
    event: CheckEvent,
    process: Arc<str>,
}

/// The starts and exits of a process.
#[derive(Clone, Copy, Default)]
struct ProcessRuns {
    starts: u32,
    /// The number of faults before the process last started or exited.
    earlier_faults: usize,
}

impl<'a> ScenarioResults<'a> {
    pub(super) fn new(scenario: &'a Scenario) -> Self {
        Self {
            scenario,
            outcomes: Vec::new(),
            replacements: Vec::new(),
            runs: BTreeMap::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        if let Event::Node(event) = event {
            self.on_node_event(event, faults);
        }
    }

    /// Records the starts, exits, checks and replaced words of a process.
    fn on_node_event(&mut self, event: &NodeEvent, faults: &FaultTimeline) {
        match &event.kind {
            NodeEventKind::Starting(count) => {
                let runs = ProcessRuns {
                    starts: *count,
                    earlier_faults: faults.windows().len(),
                };
                self.runs.insert(event.node.clone(), runs);
            }
            NodeEventKind::Exited(_) | NodeEventKind::Problem(_) => {
                let runs = self.runs.entry(event.node.clone()).or_default();
                runs.earlier_faults = faults.windows().len();
            }
            NodeEventKind::Checked(check) => self.outcomes.push(Outcome {
                event: CheckEvent::clone(check),
                process: event.node.clone(),
            }),
            NodeEventKind::Randomized { .. } => {
                self.replacements
                    .push(format!("{} {}.", event.node, event.describe()));
            }
            _ => {}
        }
    }

    /// Returns the results of the `[[check]]` tables.
    pub(super) fn results(&self, faults: &FaultTimeline) -> Vec<CheckResult> {
        let mut results = Vec::new();
        for (index, check) in self.scenario.checks.iter().enumerate() {
            let outcome = self
                .outcomes
                .iter()
                .find(|outcome| outcome.event.index == index);
            let mut result = match outcome {
                Some(outcome) => self.to_result(check, outcome, faults),
                None => {
                    CheckResult::unknown(&check.name, "The run was stopped before this check ran.")
                }
            };

            result.score = Some(Score {
                max_points: check.points,
                is_required: check.is_required || check.points == 0,
            });
            results.push(result);
        }
        results
    }

    /// Returns the result of a check that has run, without its score.
    fn to_result(&self, check: &Check, outcome: &Outcome, faults: &FaultTimeline) -> CheckResult {
        let process = &outcome.process;
        match &outcome.event.outcome {
            CheckOutcome::Passed(count) => {
                let evidence = Evidence::new(*count, "observation").ok_or("nothing was observed");
                let summary = describe::describe_pass(check, process);
                CheckResult::from_evidence(&check.name, &summary, evidence)
            }
            CheckOutcome::Unobserved(obstacle) => {
                let reason = describe::describe_obstacle(check, process, obstacle);
                CheckResult::unknown(&check.name, format!("Not tested: {reason}"))
            }
            CheckOutcome::Failed(failure) => {
                let summary = &describe::describe_failure(self.scenario, check, process, failure);
                let mut anomaly = Anomaly::new(failure.kind(), summary);
                if let CheckTarget::Exit(_) = check.target {
                    for text in self.describe_task(process, faults) {
                        anomaly.steps.push(Step { text, edge: None });
                    }
                }
                CheckResult::invalid(&check.name, summary, vec![anomaly])
            }
        }
    }

    /// Describes the circumstances in which a task failed.
    fn describe_task(&self, task: &str, faults: &FaultTimeline) -> Vec<String> {
        let runs = self.runs.get(task).copied().unwrap_or_default();
        let mut sentences = Vec::new();
        if runs.starts > 1 {
            sentences.push(format!(
                "This was the last of {} attempts within `recovery`.",
                runs.starts
            ));
        }

        // The report has a section of its own for stalls.
        let earlier: Vec<_> = faults.windows()[..runs.earlier_faults]
            .iter()
            .filter(|fault| fault.is_planned())
            .collect();
        if !earlier.is_empty() && self.scenario.has_phase(TaskPhase::Test) {
            sentences.push(describe_faults(&earlier));
        }

        if runs.starts > 0 {
            sentences.push(format!(
                "Its output is in nodes/{task}.stdout.log and .stderr.log."
            ));
        }
        sentences
    }

    /// Adds the replaced words and the texts of `[explain]` to the anomalies in `results`.
    pub(super) fn explain(&self, results: &mut [CheckResult]) {
        for anomaly in results.iter_mut().flat_map(|check| &mut check.anomalies) {
            for replacement in &self.replacements {
                let text = replacement.clone();
                anomaly.steps.push(Step { text, edge: None });
            }

            let explanations = &self.scenario.explanations;
            if let Some((_, note)) = explanations.iter().find(|(kind, _)| *kind == anomaly.kind) {
                let text = format!("Note from the scenario: {note}");
                anomaly.steps.push(Step { text, edge: None });
            }
        }
    }
}

/// Lists the last few of the faults before a task failed.
fn describe_faults(faults: &[&FaultWindow]) -> String {
    let count = faults.len();
    let descriptions: Vec<String> = faults[count.saturating_sub(MAX_LISTED_FAULTS)..]
        .iter()
        .map(|fault| format!("\"{}\" at {}", fault.spec, format_seconds(fault.start_ns)))
        .collect();

    let list = format_list(&descriptions);
    if count > MAX_LISTED_FAULTS {
        format!("The last of {count} earlier faults: {list}.")
    } else {
        format!("Earlier faults: {list}.")
    }
}

#[cfg(test)]
mod tests;
