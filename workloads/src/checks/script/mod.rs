//! Checks a rule by passing the finished run to the user's script.

mod record;
#[cfg(test)]
mod tests;

use checker::formatting::truncate;
use checker::report::{AnomalyCollector, CheckResult, Evidence, FailureSite};
use checker::{Anomaly, AnomalyKind};
use serde::Deserialize;

use super::launcher::{LaunchError, Launcher};
use crate::event::Event;
use crate::monitor::Monitor;
use crate::rules::ScriptRule;
use crate::syntax::toml_file::single_line;
use crate::timeline::FaultTimeline;
use crate::workload::scenario::Scenario;
use record::{EventId, Record};

/// The statistic with the time of the last event that proves the first violation, in seconds. A
/// run does not stop for a script, so this time tells which round has failed.
pub const FIRST_VIOLATION_STAT: &str = "first_violation_s";

/// The length at which the sentence of a violation, or a quoted output, is cut off.
const MAX_SENTENCE_CHARS: usize = 500;
const MAX_QUOTED_CHARS: usize = 80;

/// What a script prints.
#[derive(Deserialize)]
struct Answer {
    examined: u64,
    violations: Vec<Violation>,
}

#[derive(Deserialize)]
struct Violation {
    text: String,
    events: Vec<String>,
}

/// A mistake of a script. Its message is phrased to follow the script's name.
#[derive(Debug, thiserror::Error)]
enum ScriptFailure {
    #[error(transparent)]
    Launch(#[from] LaunchError),
    #[error(
        "printed `{output}`, expected one object such as {{\"examined\": 9, \"violations\": \
         [{{\"text\": \"...\", \"events\": [\"op 3\"]}}]}} ({source}). Print logs to stderr."
    )]
    Malformed {
        output: String,
        source: serde_json::Error,
    },
    #[error("reported a violation without `events`. List the IDs of those that prove it.")]
    NoEvents,
    #[error("named the event `{0}`, expected the `id` of an operation, a message or a fault.")]
    UnknownEvent(String),
}

/// Records a run, and runs the script of a rule at its end.
pub(super) struct ScriptMonitor<'a> {
    name: &'a str,
    rule: &'a ScriptRule,
    launcher: &'a dyn Launcher,
    record: Record<'a>,
    is_interrupted: bool,
}

impl<'a> ScriptMonitor<'a> {
    pub(super) fn new(
        name: &'a str,
        rule: &'a ScriptRule,
        scenario: &'a Scenario,
        nodes: &[String],
        launcher: &'a dyn Launcher,
    ) -> Self {
        Self {
            name,
            rule,
            launcher,
            record: Record::new(scenario, nodes),
            is_interrupted: false,
        }
    }

    fn judge(&self, input: Vec<u8>) -> Result<CheckResult, ScriptFailure> {
        let output = self.launcher.run_script(&self.rule.script, input)?;
        let answer: Answer = serde_json::from_slice(&output).map_err(|source| {
            let output = single_line(&String::from_utf8_lossy(&output));
            let output = truncate(&output, MAX_QUOTED_CHARS);
            ScriptFailure::Malformed { output, source }
        })?;

        let mut found = Vec::new();
        for violation in &answer.violations {
            found.push(self.to_anomaly(violation)?);
        }
        // The earliest violation has the shortest run.
        found.sort_by(|(a, _), (b, _)| a.total_cmp(b));
        let first_s = found.first().map(|(time_s, _)| *time_s);

        let mut anomalies = AnomalyCollector::new();
        for (_, anomaly) in found {
            anomalies.push(anomaly);
        }
        let evidence = Evidence::new(answer.examined, "case").ok_or("the script examined nothing");
        let result = anomalies.into_result(self.name, &format!("{}.", self.rule.title), evidence);
        Ok(match first_s {
            Some(time_s) => result.with_stat(FIRST_VIOLATION_STAT, time_s),
            None => result,
        })
    }

    /// Returns the time of the last event of `violation`, and its anomaly.
    fn to_anomaly(&self, violation: &Violation) -> Result<(f64, Anomaly), ScriptFailure> {
        let title = &self.rule.title;
        let text = truncate(&single_line(&violation.text), MAX_SENTENCE_CHARS);
        let period = if text.ends_with('.') { "" } else { "." };
        let summary = format!("Rule \"{title}\" violated: {text}{period}");
        let mut anomaly = Anomaly::new(AnomalyKind::BrokenRule, summary);
        anomaly.site = Some(Box::new(FailureSite {
            name: title.clone(),
            location: None,
        }));

        let mut last_s = None;
        for name in &violation.events {
            let time_s = name
                .parse()
                .ok()
                .and_then(|id| self.add_event(&mut anomaly, id));
            let unknown = || ScriptFailure::UnknownEvent(truncate(name, MAX_QUOTED_CHARS));
            last_s = Some(time_s.ok_or_else(unknown)?.max(last_s.unwrap_or(0.0)));
        }

        for ids in [&mut anomaly.ops, &mut anomaly.messages] {
            ids.sort_unstable();
            ids.dedup();
        }
        anomaly.nodes.sort_unstable();
        anomaly.nodes.dedup();
        Ok((last_s.ok_or(ScriptFailure::NoEvents)?, anomaly))
    }

    /// Adds an event to the evidence, and returns its time. Returns `None` if there is none.
    fn add_event(&self, anomaly: &mut Anomaly, id: EventId) -> Option<f64> {
        match id {
            EventId::Op(index) => {
                let timed = self.record.ops.get(&index)?;
                let op = timed.completed.as_ref()?;
                anomaly.ops.push(index);
                anomaly.messages.extend(op.messages());
                anomaly.nodes.push(op.invocation.node.clone());
                Some(timed.end)
            }
            EventId::Message(id) => {
                let message = self.record.messages.get(&id)?;
                anomaly.messages.push(id);
                anomaly.nodes.push(message.src.clone());
                Some(message.sent)
            }
            // A report shows the faults anyway.
            EventId::Fault(position) => Some(self.record.faults.get(position as usize)?.start),
        }
    }

    fn describe_failure(&self, failure: &ScriptFailure) -> String {
        if self.launcher.keeps_secrets() {
            return "The script of this rule has failed, which says nothing about the program. For \
                    the teacher, `splitbrain check` on this run shows the error."
                .to_owned();
        }
        format!("The script {} {failure}", self.rule.script.path())
    }
}

impl Monitor for ScriptMonitor<'_> {
    fn name(&self) -> &str {
        self.name
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        self.record.on_event(event);
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn finish(&mut self) -> CheckResult {
        // A script would blame the nodes for work that they had no time to finish.
        if self.is_interrupted {
            return CheckResult::untested(self.name, "Not tested: the run was stopped early.");
        }

        let summary = match self.record.to_json().map(|input| self.judge(input)) {
            Ok(Ok(result)) => return result,
            Ok(Err(failure)) => self.describe_failure(&failure),
            Err(error) => format!("The run was not passed to the script, because {error}."),
        };
        CheckResult::unknown(self.name, summary)
    }
}
