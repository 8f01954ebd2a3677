//! The `progress` check: nodes must start, respond, and keep responding after the last fault has
//! healed.

mod function_tally;

use std::collections::BTreeMap;

use checker::formatting::pluralize;
use checker::history::{ErrorCause, ErrorName, OpError, Operation};
use checker::report::{
    Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult, Evidence, LONGER_RUN_ADVICE,
};

use super::problems::ProblemLog;
use crate::client::operations::RequiredOp;
use crate::event::{Event, MessageEventKind, NodeEventKind, ProblemCategory};
use crate::monitor::Monitor;
use crate::options::{Liveness, RunOptions};
use crate::timeline::FaultTimeline;
use crate::workload::AvailabilityRule;
use crate::workload::scenario::Scenario;
use function_tally::FunctionTally;

/// The monitor for the `progress` check. A run in which no operation was acknowledged never passes,
/// because it tested nothing.
#[derive(Debug)]
pub(super) struct ProgressCheck {
    required: Vec<RequiredOp>,
    is_scripted: bool,
    problems: ProblemLog,
    /// Returns whether the program under test responded to an operation.
    is_answered: fn(&Operation) -> bool,
    availability: AvailabilityRule,
    /// Whether any node has responded to `init`.
    any_ready: bool,
    /// Whether the run was interrupted. Nodes are then not blamed for missing responses.
    is_interrupted: bool,
    invoked: u64,
    by_function: BTreeMap<String, FunctionTally>,
    /// The final operations by node, and also by function if `liveness` requires each to succeed.
    final_by_node: BTreeMap<(String, String), FinalTally>,
    liveness: Option<Liveness>,
    has_final_reads: bool,
    /// Whether `--without progress` was given. A run that tested nothing is then `unknown`.
    is_skipped: bool,
    any_fault: bool,
    has_reduced_load: bool,
    /// The number of inter-node messages sent.
    inter_node_messages: u64,
}

/// The number of inter-node messages per operation at or above which the report suggests overload
/// as the cause of missing responses.
const OVERLOAD_MESSAGES_PER_OP: u64 = 500;

/// The errors of a program that cannot respond at the moment.
const UNAVAILABLE: [ErrorName; 7] = [
    ErrorName::Timeout,
    ErrorName::TemporarilyUnavailable,
    ErrorName::NodeDown,
    ErrorName::NodeLost,
    ErrorName::ConnectionRefused,
    ErrorName::ConnectionReset,
    ErrorName::Status,
];

/// The outcome counts for one node in the final phase.
#[derive(Debug, Default)]
struct FinalTally {
    completed: u64,
    ok: u64,
    /// The last final operation of each client since the node last responded, by process ID.
    unanswered: BTreeMap<u64, UnansweredOp>,
    last_op: u64,
}

/// A final operation to which its node did not respond.
#[derive(Debug)]
struct UnansweredOp {
    /// The history index.
    index: u64,
    /// The error, if the node reported that it is temporarily unavailable.
    error: Option<OpError>,
}

impl ProgressCheck {
    const NAME: &str = "progress";

    pub(super) fn new(scenario: &Scenario, options: &RunOptions) -> Self {
        Self {
            required: scenario.required_functions(),
            availability: scenario.workload.availability.clone(),
            is_scripted: scenario.is_scripted(),
            problems: ProblemLog::new(ProblemCategory::Progress),
            is_answered: match scenario.adapter {
                Some(_) => crate::timeline::has_server_response,
                None => Operation::has_non_transient_response,
            },
            any_ready: false,
            is_interrupted: false,
            invoked: 0,
            by_function: BTreeMap::new(),
            final_by_node: BTreeMap::new(),
            liveness: options.liveness,
            has_final_reads: scenario.workload.has_final_reads(),
            is_skipped: !options.is_check_enabled(Self::NAME),
            any_fault: false,
            has_reduced_load: false,
            inter_node_messages: 0,
        }
    }

    fn on_complete(&mut self, op: &Operation, faults: &FaultTimeline) {
        let invocation = &op.invocation;
        let tally = self.by_function.entry(invocation.f.clone()).or_default();
        tally.on_complete(op);
        tally.has_outlasted_faults |=
            self.any_fault && invocation.time_ns >= faults.excused_until_ns();

        let error = op.completion.error.as_ref();
        let may_be_unavailable = !self.availability.under_faults
            && error.is_some_and(|error| UNAVAILABLE.contains(&error.name));
        tally.has_wrong_error |= !self.availability.is_completed(op) && !may_be_unavailable;

        // An operation that the end of the run interrupted had no time to get a response.
        if !invocation.is_final || error.is_some_and(|error| error.name == ErrorName::Interrupted) {
            return;
        }

        // With `any`, a node may refuse the final writes. Only final reads can follow them.
        if self.liveness == Some(Liveness::Any) && !self.has_final_reads {
            return;
        }

        let needs_write = matches!(self.liveness, Some(Liveness::All | Liveness::Majority));
        let function = if needs_write {
            invocation.f.clone()
        } else {
            String::new()
        };
        let is_answered = (self.is_answered)(op);
        let is_regular_refusal = error
            .and_then(|error| error.code)
            .zip(self.availability.refusals.get(&invocation.f))
            .is_some_and(|(code, regular_codes)| regular_codes.contains(&code));
        let counts_refusals = if needs_write {
            invocation.f == "read"
        } else {
            is_regular_refusal
        };
        self.final_by_node
            .entry((invocation.node.clone(), function))
            .or_default()
            .on_complete(op, is_answered, counts_refusals);
    }

    /// Reports the required functions for which no operation was ever acknowledged.
    fn find_unacknowledged(&self) -> AnomalyCollector {
        let mut anomalies = AnomalyCollector::new();
        for RequiredOp { f, kind, .. } in &self.required {
            if let Some(tally) = self.by_function.get(f)
                && tally.ok == 0
                && !self.is_explained_by_faults(tally)
                && !self.is_explained_by_load(tally)
            {
                anomalies.push_with(|| tally.to_anomaly(kind));
            }
        }
        anomalies
    }

    /// Returns whether faults may explain why no operation of a function was acknowledged. A
    /// correct program can be unavailable while faults leave it without a majority.
    fn is_explained_by_faults(&self, tally: &FunctionTally) -> bool {
        self.any_fault
            && !tally.has_outlasted_faults
            && tally.ok == 0
            && tally.errors.keys().all(|error| UNAVAILABLE.contains(error))
    }

    /// Returns whether shrinking may have left only operations of a function that a correct program
    /// does not acknowledge, such as reads of missing keys or writes before an election.
    fn is_explained_by_load(&self, tally: &FunctionTally) -> bool {
        self.has_reduced_load && tally.ok == 0 && !tally.has_wrong_error
    }

    /// Returns a "not tested" message if faults may have prevented every acknowledgement of a
    /// required function.
    fn unavailable_message(&self) -> Option<String> {
        let unavailable_op = self.required.iter().find(|required| {
            self.by_function
                .get(&required.f)
                .is_some_and(|tally| self.is_explained_by_faults(tally))
        })?;
        Some(format!(
            "Not tested: no {} was ever acknowledged, possibly because of the faults. Run without \
             them to find out.",
            unavailable_op.kind
        ))
    }

    /// Returns a "not tested" message if a required function was never invoked. This is not an
    /// anomaly: it either follows from another failure or is not caused by a node.
    fn not_invoked_result(&self) -> Option<CheckResult> {
        if !self.any_ready && self.invoked == 0 {
            return Some(CheckResult::untested(
                Self::NAME,
                "Not tested: no node became ready.",
            ));
        }
        let missing: Vec<&RequiredOp> = self
            .required
            .iter()
            .filter(|required| !self.by_function.contains_key(&required.f))
            .collect();
        let first_missing = missing.first()?;

        let kinds: Vec<&str> = missing.iter().map(|op| op.kind.as_str()).collect();
        let summary = format!(
            "Not tested: no {} request was ever sent.",
            kinds.join(" or ")
        );
        let hint = match &first_missing.waits_for {
            Some(name) => {
                format!("The request needs a value for {{{name}}}, but no response provided one.")
            }
            None if self.is_scripted => "Add a [[request]] for it.".to_owned(),
            None => {
                let result = CheckResult::untested(Self::NAME, summary);
                return Some(result.with_advice(LONGER_RUN_ADVICE));
            }
        };
        Some(CheckResult::untested(
            Self::NAME,
            format!("{summary} {hint}"),
        ))
    }

    /// Returns the result for a run without anomalies, unless it passes.
    fn unknown_result(&self) -> Option<CheckResult> {
        if self.is_interrupted {
            let summary = "The run was stopped before progress could be checked.";
            return Some(CheckResult::unknown(Self::NAME, summary));
        }
        if let Some(result) = self.not_invoked_result() {
            return Some(result);
        }
        Some(CheckResult::untested(
            Self::NAME,
            self.not_acknowledged_message()?,
        ))
    }

    /// Returns a "not tested" message if a function was never acknowledged, but that is no anomaly.
    fn not_acknowledged_message(&self) -> Option<String> {
        if let Some(message) = self.unavailable_message() {
            return Some(message);
        }
        let mut tallies = self.by_function.iter();
        if let Some((f, _)) = tallies.find(|(_, tally)| self.is_explained_by_load(tally)) {
            return Some(format!(
                "Not tested: no {f} was acknowledged in this shrunk run. Replay the original run."
            ));
        }
        if !self.is_skipped {
            return None;
        }

        let unacknowledged = self.find_unacknowledged().into_failure(Self::NAME)?;
        let anomaly = unacknowledged.anomalies.first()?;
        Some(format!("Not tested. {}", anomaly.summary))
    }

    /// Reports the nodes that did not respond in the final phase.
    fn find_unresponsive(&self) -> AnomalyCollector {
        let mut anomalies = AnomalyCollector::new();
        for ((node, f), tally) in &self.final_by_node {
            if let Some((kind, text)) = tally.diagnose(node, f) {
                anomalies.push_with(|| {
                    let text = format!("{text}{}.{}", self.healed_clause(), self.overload_hint());
                    let mut anomaly = Anomaly::new(kind, text);
                    anomaly.ops = if tally.unanswered.is_empty() {
                        vec![tally.last_op]
                    } else {
                        tally.unanswered.values().map(|op| op.index).collect()
                    };
                    anomaly.nodes.push(node.clone());
                    anomaly
                });
            }
        }
        anomalies
    }

    fn healed_clause(&self) -> &'static str {
        if self.liveness == Some(Liveness::Majority) {
            ", although it was part of a healthy majority"
        } else if self.any_fault {
            ", even after all faults had healed"
        } else {
            ""
        }
    }

    /// Returns a hint if the volume of messages may have overloaded the nodes, or else an empty
    /// string.
    fn overload_hint(&self) -> String {
        let per_op = self.inter_node_messages / self.invoked.max(1);
        if per_op < OVERLOAD_MESSAGES_PER_OP {
            return String::new();
        }
        format!(
            " The nodes exchanged {per_op} messages per operation, which may have overloaded \
             them. Do not forward a message twice or respond to a response."
        )
    }
}

impl FinalTally {
    fn on_complete(&mut self, op: &Operation, is_answered: bool, counts_refusals: bool) {
        let Operation {
            invocation,
            completion,
        } = op;
        self.completed += 1;
        self.last_op = invocation.index;
        if op.is_ok() || (is_answered && counts_refusals) {
            self.ok += 1;
        }

        if is_answered {
            self.unanswered.clear();
        } else {
            let is_from_program = |error: &OpError| {
                completion.message.is_some() || error.cause == Some(ErrorCause::InitRefused)
            };
            let unanswered = UnansweredOp {
                index: invocation.index,
                error: completion.error.clone().filter(is_from_program),
            };
            self.unanswered.insert(invocation.process, unanswered);
        }
    }

    /// Returns the anomaly kind and a description if the node was stuck or unresponsive in the
    /// final phase.
    fn diagnose(&self, node: &str, f: &str) -> Option<(AnomalyKind, String)> {
        let request = format!("{f} request").trim_start().to_owned();
        if let Some(error) = self.unanswered.values().find_map(|op| op.error.as_ref()) {
            let name = error.name.to_string();
            let message = error.message();
            let response = if message.is_empty() {
                name
            } else if error.is_http_status() {
                message
            } else {
                format!("{name}: {message:?}")
            };
            let requests = pluralize(self.completed, &format!("final {request}"));
            let description =
                format!("{node} is stuck: after {requests}, it still returned {response}");
            return Some((AnomalyKind::Stuck, description));
        }

        if self.ok == 0 {
            let description = format!(
                "{node} is unresponsive: {} at the end of the run got no successful response",
                pluralize(self.completed, &request)
            );
            return Some((AnomalyKind::NoAnswer, description));
        }

        if !self.unanswered.is_empty() {
            let description =
                format!("{node} stopped responding: its last request got no response");
            return Some((AnomalyKind::NoAnswer, description));
        }
        None
    }
}

impl Monitor for ProgressCheck {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn category(&self) -> CheckCategory {
        CheckCategory::Progress
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        self.problems.on_event(event);
        match event {
            Event::Invoke(invocation) => {
                self.invoked += 1;
                let tally = self.by_function.entry(invocation.f.clone()).or_default();
                tally.invoked += 1;
            }
            Event::Complete(operation) => self.on_complete(operation, faults),
            Event::Fault(_) => self.any_fault = true,
            Event::Node(node) => self.any_ready |= matches!(node.kind, NodeEventKind::Ready),
            Event::Message(message) => {
                if message.is_internal && message.kind == MessageEventKind::Send {
                    self.inter_node_messages += 1;
                }
            }
        }
    }

    fn on_next_round(&mut self) {
        self.final_by_node.clear();
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn on_reduced_load(&mut self) {
        self.has_reduced_load = true;
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = self.problems.take_anomalies();
        if !self.is_interrupted {
            anomalies = anomalies
                .chain(self.find_unacknowledged())
                .chain(self.find_unresponsive());
        }
        if self.is_skipped {
            anomalies = AnomalyCollector::new();
        }

        if anomalies.is_empty()
            && let Some(result) = self.unknown_result()
        {
            return result;
        }

        let ok_count = self.by_function.values().map(|tally| tally.ok).sum();
        let evidence = Evidence::new(ok_count, "response").ok_or("no operation succeeded");
        anomalies.into_result(
            Self::NAME,
            "Every node started and kept responding.",
            evidence,
        )
    }
}
