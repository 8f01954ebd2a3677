//! The results of a scenario's `[[check]]` tables, and its explanations of anomalies.

mod decision;
mod describe;
mod outage;
mod refusals;
mod task_check;
mod tasks;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use checker::report::{Anomaly, AnomalyKind, CheckResult, Evidence, Score, Step};

use crate::event::{CheckEvent, CheckOutcome, Event, NodeEvent, NodeEventKind, SelfReport};
use crate::timeline::FaultTimeline;
use crate::workload::scenario::{Check, CheckTarget, Layout, Scenario};
use decision::{Assignment, TeacherFile};
use task_check::TaskCheck;
pub(super) use tasks::crash_site;
use tasks::{Attempt, test_site};

const MAX_SILENCES: usize = 2;

/// Collects the outcomes that the engine reports for the checks of a scenario.
pub(super) struct ScenarioResults<'a> {
    scenario: &'a Scenario,
    pub(super) is_graded: bool,
    outages: outage::Outages,
    refusals: refusals::Refusals,
    /// The IDs of all copies of the process that each check is about.
    copies: Vec<Vec<String>>,
    outcomes: Vec<Outcome>,
    /// A sentence for each word that `randomize` has replaced.
    replacements: Vec<String>,
    attempts: BTreeMap<Arc<str>, Attempt>,
    /// A sentence for each process that has heard nothing from a peer, in order.
    silences: Vec<(Arc<str>, String)>,
}

/// The outcome of a check, with the process that the check is about.
struct Outcome {
    event: CheckEvent,
    process: Arc<str>,
}

impl<'a> ScenarioResults<'a> {
    pub(super) fn new(scenario: &'a Scenario, layout: &Layout) -> Self {
        let copies_of = |check: &Check| {
            let subject = check.subject(layout).into_iter();
            let copies = subject.flat_map(|process| layout.copies_of(process));
            copies.map(|copy| layout.ids[copy].clone()).collect()
        };
        Self {
            scenario,
            is_graded: false,
            outages: outage::Outages::new(layout),
            refusals: refusals::Refusals::new(layout),
            copies: scenario.checks.iter().map(copies_of).collect(),
            outcomes: Vec::new(),
            replacements: Vec::new(),
            attempts: BTreeMap::new(),
            silences: Vec::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        match event {
            Event::Node(event) => self.on_node_event(event, faults),
            Event::Message(message) if !self.scenario.checks.is_empty() => {
                self.outages.on_message(message);
                self.refusals.on_message(message);
            }
            _ => {}
        }
    }

    /// Records the starts, exits, checks and replaced words of a process.
    fn on_node_event(&mut self, event: &NodeEvent, faults: &FaultTimeline) {
        match &event.kind {
            NodeEventKind::Starting(count) => {
                self.silences.retain(|(process, _)| *process != event.node);
                let attempt = Attempt::new(*count, faults.windows().len());
                self.attempts.insert(event.node.clone(), attempt);
            }
            NodeEventKind::Exited(_) | NodeEventKind::Problem(_) => {
                let attempt = self.attempts.entry(event.node.clone()).or_default();
                attempt.earlier_faults = faults.windows().len();
                attempt.is_cut_off = self.outages.has_cut_off(&event.node, faults);
            }
            NodeEventKind::Reported(report) if let SelfReport::Test(test) = &**report => {
                let attempt = self.attempts.entry(event.node.clone()).or_default();
                let is_cut_off = self.outages.has_cut_off(&event.node, faults);
                attempt.on_test(test.clone(), faults.windows().len(), is_cut_off);
            }
            NodeEventKind::Reported(report) if let SelfReport::Runner(summary) = **report => {
                let attempt = self.attempts.entry(event.node.clone()).or_default();
                attempt.summary = Some(summary);
            }
            NodeEventKind::Checked(check) => self.outcomes.push(Outcome {
                event: CheckEvent::clone(check),
                process: event.node.clone(),
            }),
            NodeEventKind::SilentPeer { .. } => {
                let sentence = format!("{} {}.", event.node, event.describe());
                self.silences.push((event.node.clone(), sentence));
            }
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
            // A check of the traffic is about responses, and a negated one may expect a refusal.
            if !check.is_negated && !matches!(check.target, CheckTarget::Traffic(_)) {
                self.refusals.explain(&mut result);
            }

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
        let no_attempt = Attempt::default();
        let task_check = |task, failure| TaskCheck {
            scenario: self.scenario,
            check,
            task,
            attempt: self.attempts.get(task).unwrap_or(&no_attempt),
            failure,
            faults,
        };

        match &outcome.event.outcome {
            CheckOutcome::Passed(_) if task_check::demands_success(check) => {
                let assignment = self.assignment();
                let copies = self.copies[outcome.event.index].iter();
                let results = copies.map(|copy| task_check(copy, None).result(&assignment));
                let worst = results.min_by_key(|result| Reverse(result.verdict()));
                worst.expect("a check has a subject")
            }
            CheckOutcome::Passed(count) => {
                let evidence = Evidence::new(*count, "observation").ok_or("nothing was observed");
                let summary = describe::describe_pass(check, process);
                CheckResult::from_evidence(&check.name, &summary, evidence)
            }
            CheckOutcome::Unobserved(obstacle) => {
                let reason = describe::describe_obstacle(check, process, obstacle);
                CheckResult::unknown(&check.name, format!("Not tested: {reason}"))
            }
            CheckOutcome::Failed(failure) if task_check::demands_success(check) => {
                task_check(process, Some(failure)).result(&self.assignment())
            }
            CheckOutcome::Failed(failure) if let CheckTarget::Exit(_) = check.target => {
                let anomaly = task_check(process, Some(failure)).exit_anomaly(failure);
                CheckResult::from_anomaly(&check.name, anomaly)
            }
            CheckOutcome::Failed(failure) => {
                let summary = describe::describe_failure(self.scenario, check, process, failure);
                CheckResult::from_anomaly(&check.name, Anomaly::new(failure.kind(), summary))
            }
        }
    }

    fn assignment(&self) -> Assignment<'a> {
        let command = self.scenario.test_command();
        let files = self.scenario.provided_files();
        Assignment {
            is_graded: self.is_graded,
            command: command.map_or(&[], |process| &process.command),
            selected_test: command.and_then(|process| process.test.as_deref()),
            teacher_files: files
                .map(|(path, text)| TeacherFile { path, text })
                .collect(),
        }
    }

    /// Names the test that was running in the timeout of a task, which other checks report too.
    fn name_hanging_test(&self, check: &mut CheckResult) {
        for index in 0..check.anomalies.len() {
            let anomaly = &mut check.anomalies[index];
            if anomaly.kind == AnomalyKind::TimedOut
                && anomaly.site.is_none()
                && let Some(task) = anomaly.nodes.first()
                && let Some(attempt) = self.attempts.get(task.as_str())
                && let Some(test) = attempt.to_test_run(None).unfinished_test()
            {
                anomaly.site = Some(Box::new(test_site(test)));
                check.add_note(index, &describe::describe_unfinished_test(test));
            }
        }
    }

    /// Names the connections on which a failed task, or a server that it needs, may have waited.
    fn name_silent_peers(&self, check: &mut CheckResult) {
        let kind = check.anomalies.first().map(|anomaly| anomaly.kind);
        if matches!(kind, Some(AnomalyKind::TimedOut | AnomalyKind::WrongExit)) {
            for (_, sentence) in self.silences.iter().take(MAX_SILENCES) {
                check.add_note(0, sentence);
            }
        }
    }

    /// Adds the replaced words and the texts of `[explain]` to the anomalies in `results`.
    pub(super) fn explain(&self, results: &mut [CheckResult]) {
        for check in &mut *results {
            self.name_hanging_test(check);
            self.name_silent_peers(check);
        }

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

#[cfg(test)]
mod tests;
