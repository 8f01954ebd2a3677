//! `protocol` and `crash`: what nodes did wrong on the wire, and how they ended.

use std::collections::BTreeMap;

use checker::run::{Anomaly, CheckResult, Findings, display_text};

use crate::Event;
use crate::event::{NodeEvent, NodeEventKind, ProblemEvent};
use crate::monitor::Monitor;
use crate::problem::{Judge, Problem};

/// Maximum number of messages and operations that are evidence of one problem.
const EVIDENCE_MAX: usize = 5;

/// The problems of one judge; those of one kind and node are reported once.
#[derive(Debug)]
pub(super) struct ProblemLog {
    judge: Judge,
    first_of: BTreeMap<(Problem, String), usize>,
    reported: Vec<Reported>,
}

#[derive(Debug)]
struct Reported {
    anomaly: Anomaly,
    more: u64,
}

impl ProblemLog {
    pub(super) fn new(judge: Judge) -> Self {
        Self {
            judge,
            first_of: BTreeMap::new(),
            reported: Vec::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        if let Some((node, problem)) = problem_in(event)
            && problem.problem.def().judge == self.judge
        {
            self.add(&node.node, problem);
        }
    }

    fn add(&mut self, node: &str, event: &ProblemEvent) {
        let key = (event.problem, node.to_owned());
        let told = match self.first_of.get(&key) {
            Some(position) => {
                let told = &mut self.reported[*position];
                told.more += 1;
                told
            }
            None => {
                self.first_of.insert(key, self.reported.len());
                let mut anomaly = Anomaly::new(event.problem.def().name, sentence(event));
                anomaly.nodes.push(node.to_owned());
                self.reported.push(Reported { anomaly, more: 0 });
                let last = self.reported.len() - 1;
                &mut self.reported[last]
            }
        };
        let Anomaly { messages, ops, .. } = &mut told.anomaly;
        messages.extend(event.message.filter(|_| messages.len() < EVIDENCE_MAX));
        ops.extend(event.op.filter(|_| ops.len() < EVIDENCE_MAX));
    }

    /// What was found, in the order in which it first happened.
    pub(super) fn take(&mut self) -> Findings {
        let mut findings = Findings::new();
        for told in self.reported.drain(..) {
            findings.note(told.into_anomaly());
        }
        findings
    }
}

impl Reported {
    fn into_anomaly(self) -> Anomaly {
        let mut anomaly = self.anomaly;
        if self.more > 0 {
            anomaly.summary += &format!(" ({} more like this)", self.more);
        }
        anomaly
    }
}

/// What happened, and what to do about it.
fn sentence(event: &ProblemEvent) -> String {
    let what = display_text(&event.what);
    if event.hint.is_empty() {
        what.into_owned()
    } else {
        format!("{what} {}", display_text(&event.hint))
    }
}

fn problem_in(event: &Event) -> Option<(&NodeEvent, &ProblemEvent)> {
    match event {
        Event::Node(node) => match &node.kind {
            NodeEventKind::Problem(problem) => Some((node, problem)),
            _ => None,
        },
        _ => None,
    }
}

/// `protocol` or `crash`.
#[derive(Debug)]
pub(super) struct ProblemCheck {
    name: &'static str,
    log: ProblemLog,
    /// How often each kind of note occurred; only kept by `protocol`.
    notes: BTreeMap<Problem, u64>,
}

impl ProblemCheck {
    pub(super) fn new(name: &'static str, judge: Judge) -> Self {
        Self {
            name,
            log: ProblemLog::new(judge),
            notes: BTreeMap::new(),
        }
    }

    fn otherwise(&self) -> String {
        let mut text = match self.log.judge {
            Judge::Crash => "No crashes.",
            _ => "No protocol violations.",
        }
        .to_owned();
        for (problem, count) in &self.notes {
            let times = if *count == 1 {
                "once"
            } else {
                &format!("{count} times")
            };
            text += &format!(" Note (seen {times}): {}", problem.def().doc);
        }
        text
    }
}

impl Monitor for ProblemCheck {
    fn name(&self) -> &'static str {
        self.name
    }

    fn on_event(&mut self, event: &Event) {
        self.log.on_event(event);
        let Some((_, problem)) = problem_in(event).filter(|_| self.log.judge == Judge::Protocol)
        else {
            return;
        };
        if problem.problem.def().judge == Judge::Note {
            *self.notes.entry(problem.problem).or_default() += 1;
        }
    }

    fn is_violated(&self) -> bool {
        !self.log.reported.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let mut result = self.log.take().into_result(self.name, &self.otherwise());
        for (problem, count) in &self.notes {
            result = result.with_figure(problem.def().name, *count);
        }
        result
    }
}
