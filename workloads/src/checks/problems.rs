//! The `protocol` and `crash` checks, which report protocol violations and unexpected node exits.

use std::collections::BTreeMap;

use checker::report::{Anomaly, AnomalyCollector, CheckCategory, CheckResult, Evidence};
use rustc_hash::FxHashSet;

use super::crash_loops::CrashLoops;
use super::maelstrom::MALFORMED_RESPONSES;
use super::scenario::crash_site;
use crate::event::{
    Event, MessageEventKind, NodeEvent, NodeEventKind, Problem, ProblemCategory, ProblemEvent,
    Symptom,
};
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;
use crate::workload::scenario::Layout;

/// Maximum number of messages, and of operations, that are kept as evidence for one problem.
const MAX_EVIDENCE: usize = 5;

/// Collects the problems of one category. Problems of the same kind on the same node are reported
/// once.
#[derive(Debug)]
pub(super) struct ProblemLog {
    category: ProblemCategory,
    /// The problems of other categories that count too.
    others: &'static [Problem],
    group_indices: BTreeMap<(Problem, String), usize>,
    groups: Vec<ProblemGroup>,
}

/// The problems of one kind on one node.
#[derive(Debug)]
struct ProblemGroup {
    anomaly: Anomaly,
    repeats: u64,
}

impl ProblemLog {
    pub(super) fn new(category: ProblemCategory) -> Self {
        Self {
            category,
            others: &[],
            group_indices: BTreeMap::new(),
            groups: Vec::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        if let Some((node, problem)) = as_problem(event)
            && self.accepts(problem.problem)
        {
            self.add(&node.node, node.time_ns, problem);
        }
    }

    fn accepts(&self, problem: Problem) -> bool {
        problem.category() == self.category || self.others.contains(&problem)
    }

    fn add(&mut self, node: &str, time_ns: u64, event: &ProblemEvent) {
        let key = (event.problem, node.to_owned());
        let index = if let Some(&index) = self.group_indices.get(&key) {
            self.groups[index].repeats += 1;
            index
        } else {
            let summary = event.describe_with_hint(node, time_ns);
            let mut anomaly = Anomaly::new(event.problem.kind(), summary);
            anomaly.nodes.push(node.to_owned());
            if let Symptom::Exited { exit, .. }
            | Symptom::ServerExited { exit, .. }
            | Symptom::NeverStayedUp { exit, .. } = &event.symptom
            {
                anomaly.site = crash_site(exit).map(Box::new);
            }

            let index = self.groups.len();
            self.group_indices.insert(key, index);
            self.groups.push(ProblemGroup {
                anomaly,
                repeats: 0,
            });
            index
        };

        let anomaly = &mut self.groups[index].anomaly;
        if let Some(message) = event.message
            && anomaly.messages.len() < MAX_EVIDENCE
        {
            anomaly.messages.push(message);
        }
        if let Some(op) = event.op
            && anomaly.ops.len() < MAX_EVIDENCE
        {
            anomaly.ops.push(op);
        }
    }

    /// Removes and returns the anomalies, in order of first occurrence. Malformed responses come
    /// last, because a lenient run fails only for the others.
    pub(super) fn take_anomalies(&mut self) -> AnomalyCollector {
        self.groups
            .sort_by_key(|group| MALFORMED_RESPONSES.contains(&group.anomaly.kind));

        let mut anomalies = AnomalyCollector::new();
        for group in self.groups.drain(..) {
            anomalies.push(group.into_anomaly());
        }
        anomalies
    }
}

impl ProblemGroup {
    fn into_anomaly(self) -> Anomaly {
        let mut anomaly = self.anomaly;
        if self.repeats > 0 {
            anomaly.summary += &format!(" ({} more like this)", self.repeats);
        }
        anomaly
    }
}

fn as_problem(event: &Event) -> Option<(&NodeEvent, &ProblemEvent)> {
    match event {
        Event::Node(node) => match &node.kind {
            NodeEventKind::Problem(problem) => Some((node, problem)),
            _ => None,
        },
        _ => None,
    }
}

/// The monitor for the `start`, `protocol` or `crash` check.
#[derive(Debug)]
pub(super) struct ProblemCheck {
    name: &'static str,
    log: ProblemLog,
    processes: FxHashSet<String>,
    /// The messages from programs for the `protocol` check, and the started programs otherwise.
    observed_count: u64,
    /// The number of occurrences of each problem in the `Note` category, which is mentioned in the
    /// summary but does not fail the check. Only the `protocol` check collects these.
    notes: BTreeMap<Problem, u64>,
    /// Only the `crash` check passes events to this.
    crash_loops: CrashLoops,
}

impl ProblemCheck {
    pub(super) fn new(name: &'static str, category: ProblemCategory, layout: &Layout) -> Self {
        Self {
            name,
            log: ProblemLog::new(category),
            processes: layout.ids.iter().cloned().collect(),
            observed_count: 0,
            notes: BTreeMap::new(),
            crash_loops: CrashLoops::new(layout),
        }
    }

    /// Lets problems of other categories fail this check too.
    pub(super) fn with_others(mut self, others: &'static [Problem]) -> Self {
        self.log.others = others;
        self
    }

    /// Returns whether `event` gives this check something to examine.
    fn is_observation(&self, event: &Event) -> bool {
        let checks_messages = self.log.category == ProblemCategory::Protocol;
        match event {
            Event::Message(message)
                if checks_messages && message.kind == MessageEventKind::Send =>
            {
                message.is_internal || self.processes.contains(message.actual_sender())
            }
            Event::Node(event) if !checks_messages => {
                matches!(event.kind, NodeEventKind::Starting(1))
            }
            _ => false,
        }
    }

    fn pass_summary(&self) -> String {
        if let Some(crashes) = self.crash_loops.describe_allowed() {
            return crashes;
        }

        let mut text = match self.log.category {
            ProblemCategory::Crash => "No crashes.",
            ProblemCategory::Start => "All programs started.",
            _ => "No protocol violations.",
        }
        .to_owned();

        for (problem, count) in &self.notes {
            let times = if *count == 1 {
                "once"
            } else {
                &format!("{count} times")
            };
            text += &format!(" Warning (seen {times}): {}", problem.kind().meaning());
        }
        text
    }
}

impl Monitor for ProblemCheck {
    fn name(&self) -> &'static str {
        self.name
    }

    fn category(&self) -> CheckCategory {
        match self.log.category {
            ProblemCategory::Start => CheckCategory::Setup,
            ProblemCategory::Crash => CheckCategory::Crash,
            ProblemCategory::Progress => CheckCategory::Progress,
            ProblemCategory::Protocol | ProblemCategory::Note => CheckCategory::Protocol,
        }
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        self.log.on_event(event);
        if self.log.category == ProblemCategory::Crash {
            self.crash_loops.on_event(event, faults);
        }
        if self.is_observation(event) {
            self.observed_count += 1;
        }

        if self.log.category == ProblemCategory::Protocol
            && let Some((_, problem)) = as_problem(event)
            && problem.problem.category() == ProblemCategory::Note
        {
            *self.notes.entry(problem.problem).or_default() += 1;
        }
    }

    fn is_violated(&self) -> bool {
        !self.log.groups.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = self.log.take_anomalies();
        for anomaly in self.crash_loops.anomalies() {
            anomalies.push(anomaly);
        }
        if anomalies.is_empty()
            && let Some(doubt) = self.crash_loops.describe_doubt()
        {
            return CheckResult::unknown(self.name, doubt);
        }

        let (noun, lack) = match self.log.category {
            ProblemCategory::Protocol => ("message", "no node sent a message"),
            _ => ("program", "no program was started"),
        };
        let evidence = Evidence::new(self.observed_count, noun).ok_or(lack);
        let mut result = anomalies.into_result(self.name, &self.pass_summary(), evidence);
        if result.is_untested {
            // The usual advice to try a longer run would not help.
            result.summary = format!("Not tested: {lack}.");
        }

        for (problem, count) in &self.notes {
            result = result.with_stat(problem.kind().as_str(), *count);
        }
        result
    }
}
