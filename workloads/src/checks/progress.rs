//! The `progress` check: nodes must start, respond, and keep responding after the last fault has
//! healed.

use std::collections::BTreeMap;

use checker::formatting::pluralize;
use checker::history::{ErrorCause, OpError, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckCategory, CheckResult};

use super::problems::ProblemLog;
use crate::client::operations::RequiredOp;
use crate::event::{Event, MessageEventKind, NodeEventKind, ProblemCategory};
use crate::monitor::Monitor;
use crate::options::{Liveness, RunOptions};
use crate::workload::scenario::Scenario;

/// The monitor for the `progress` check. A run in which no operation was acknowledged never passes,
/// because it tested nothing.
#[derive(Debug)]
pub(super) struct ProgressCheck {
    required: Vec<RequiredOp>,
    is_scripted: bool,
    problems: ProblemLog,
    /// Returns whether the program under test responded to an operation.
    is_answered: fn(&Operation) -> bool,
    /// Whether any node has responded to `init`.
    any_ready: bool,
    /// Whether the run was interrupted. Nodes are then not blamed for missing responses.
    is_interrupted: bool,
    invoked: u64,
    by_function: BTreeMap<String, FunctionTally>,
    /// The final operations by node, and also by function if `liveness` requires each to succeed.
    final_by_node: BTreeMap<(String, String), FinalTally>,
    liveness: Option<Liveness>,
    /// Whether `--without progress` was given. A run that tested nothing is then `unknown`.
    is_skipped: bool,
    any_fault: bool,
    /// The number of inter-node messages sent.
    inter_node_messages: u64,
}

/// The number of inter-node messages per operation at or above which the report suggests overload
/// as the cause of missing responses.
const OVERLOAD_MESSAGES_PER_OP: u64 = 500;

/// The outcome counts for the operations of one function.
#[derive(Debug, Default)]
struct FunctionTally {
    invoked: u64,
    ok: u64,
    errors: BTreeMap<String, u64>,
    /// The first operation that was not acknowledged, as evidence.
    first_failure: Option<Anomaly>,
    /// The first HTTP response that did not show success.
    first_http_error: Option<OpError>,
}

/// The outcome counts for one node in the final phase.
#[derive(Debug, Default)]
struct FinalTally {
    completed: u64,
    ok: u64,
    /// The last final operation of each client since the node last responded. Maps the process ID
    /// to the history index and, if the node reported that it is temporarily unavailable, the
    /// error.
    unanswered: BTreeMap<u64, (u64, Option<OpError>)>,
    last_op: u64,
}

impl ProgressCheck {
    const NAME: &str = "progress";

    pub(super) fn new(scenario: &Scenario, options: &RunOptions) -> Self {
        Self {
            required: scenario.required_functions(),
            is_scripted: scenario.is_scripted(),
            problems: ProblemLog::new(ProblemCategory::Progress),
            is_answered: match scenario.adapter {
                Some(_) => super::adapter::has_server_response,
                None => Operation::has_non_transient_response,
            },
            any_ready: false,
            is_interrupted: false,
            invoked: 0,
            by_function: BTreeMap::new(),
            final_by_node: BTreeMap::new(),
            liveness: options.liveness,
            is_skipped: !options.is_check_enabled(Self::NAME),
            any_fault: false,
            inter_node_messages: 0,
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let name = op.completion.error.as_ref().map(|e| e.name.as_str());
        let tally = self.by_function.entry(op.invocation.f.clone()).or_default();
        tally.ok += u64::from(op.is_ok());
        if let Some(name) = name {
            *tally.errors.entry(name.to_owned()).or_default() += 1;
            let evidence = || Anomaly::new(AnomalyKind::NoAnswer, "").with_op(op);
            tally.first_failure.get_or_insert_with(evidence);
        }
        if let (Some(error), None) = (&op.completion.error, &tally.first_http_error)
            && let Some(ErrorCause::HttpResponse { .. }) = error.cause
        {
            tally.first_http_error = Some(error.clone());
        }
        // An operation that the end of the run interrupted had no time to get a response.
        if op.invocation.is_final && name != Some("interrupted") {
            let f = self.liveness.map(|_| op.invocation.f.clone());
            let node = self
                .final_by_node
                .entry((op.invocation.node.clone(), f.unwrap_or_default()))
                .or_default();
            node.on_complete(
                op,
                (self.is_answered)(op),
                self.liveness.is_some() && op.invocation.f == "read",
            );
        }
    }

    /// Reports the required functions for which no operation was ever acknowledged.
    fn find_unacknowledged(&self) -> AnomalyCollector {
        let mut anomalies = AnomalyCollector::new();
        for RequiredOp { f, kind, .. } in &self.required {
            let tally = self.by_function.get(f).filter(|tally| tally.ok == 0);
            if let Some(tally) = tally.filter(|tally| !self.is_explained_by_faults(tally)) {
                anomalies.push_with(|| tally.to_anomaly(kind));
            }
        }
        anomalies
    }

    /// Returns whether faults may explain why no operation of a function was acknowledged. A
    /// correct program can be unavailable while faults leave it without a majority.
    fn is_explained_by_faults(&self, tally: &FunctionTally) -> bool {
        let unavailable = [
            "timeout",
            "temporarily-unavailable",
            "node-down",
            "node-lost",
            "connection-refused",
            "connection-reset",
            "status",
        ];
        let mut errors = tally.errors.keys();
        self.any_fault && tally.ok == 0 && errors.all(|name| unavailable.contains(&name.as_str()))
    }

    /// Returns a "not tested" message if faults may have prevented every acknowledgement of a
    /// required function.
    fn unavailable_message(&self) -> Option<String> {
        let is_unavailable = |required: &&RequiredOp| {
            let tally = self.by_function.get(&required.f);
            tally.is_some_and(|tally| self.is_explained_by_faults(tally))
        };
        Some(format!(
            "Not tested: no {} was ever acknowledged, possibly because of the faults. Run without \
             --nemesis to find out.",
            self.required.iter().find(is_unavailable)?.kind
        ))
    }

    /// Returns a "not tested" message if a required function was never invoked. This is not an
    /// anomaly: it either follows from another failure or is not caused by a node.
    fn not_invoked_message(&self) -> Option<String> {
        if !self.any_ready && self.invoked == 0 {
            return Some("Not tested: no node became ready.".to_owned());
        }
        let missing = self.required.iter();
        let mut missing = missing.filter(|required| !self.by_function.contains_key(&required.f));
        let kinds: Vec<&str> = missing
            .clone()
            .map(|required| required.kind.as_str())
            .collect();
        let hint = match &missing.next()?.waits_for {
            Some(name) => format!(
                "The request needs a value for {{{name}}}, but no response \
                provided one."
            ),
            None if self.is_scripted => "Add a [[request]] for it.".to_owned(),
            None => "Increase the rate or the time limit.".to_owned(),
        };
        Some(format!(
            "Not tested: no {} request was ever sent. {hint}",
            kinds.join(" or ")
        ))
    }

    /// Reports the nodes that did not respond in the final phase.
    fn find_unresponsive(&self) -> AnomalyCollector {
        let mut anomalies = AnomalyCollector::new();
        for ((node, f), tally) in &self.final_by_node {
            if let Some((kind, text)) = tally.diagnose(node, f) {
                anomalies.push_with(|| {
                    let text = format!("{text}{}.{}", self.healed_clause(), self.overload_hint());
                    let mut anomaly = Anomaly::new(kind, text);
                    anomaly.ops = match tally.unanswered.len() {
                        0 => vec![tally.last_op],
                        _ => tally.unanswered.values().map(|(op, _)| *op).collect(),
                    };
                    anomaly.nodes.push(node.clone());
                    anomaly
                });
            }
        }
        anomalies
    }

    fn healed_clause(&self) -> &'static str {
        match (self.liveness, self.any_fault) {
            (Some(Liveness::Majority), _) => ", although it was part of a healthy majority",
            (_, true) => ", even after all faults had healed",
            (_, false) => "",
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

impl FunctionTally {
    fn to_anomaly(&self, kind: &str) -> Anomaly {
        let errors: Vec<String> = self
            .errors
            .iter()
            .map(|(name, count)| format!("{count} {name}"))
            .collect();
        let advice = match &self.first_http_error {
            Some(error) => format!(
                "The first response had {}. {}",
                error.message(),
                http_hint(error)
            ),
            None if self.errors.keys().eq(["timeout"]) => {
                format!("The program hangs, or does not respond to {kind}.")
            }
            None => format!("Check that the program handles {kind} and responds to every request."),
        };
        let text = format!(
            "No {kind} was ever acknowledged ({} sent: {}). {advice}",
            self.invoked,
            errors.join(", ")
        );
        Anomaly {
            summary: text,
            ..self
                .first_failure
                .clone()
                .unwrap_or_else(|| Anomaly::new(AnomalyKind::NoAnswer, ""))
        }
    }
}

/// Returns the likely cause of an HTTP response that did not show success, and what to do.
fn http_hint(error: &OpError) -> &'static str {
    match error.code {
        Some(404 | 405 | 501) => {
            "If the program uses another path or method, change `invoke` in the workload."
        }
        Some(400 | 411 | 415 | 422) => {
            "If the program expects another body, change `invoke` in the workload."
        }
        Some(200..300) => "If the program's response is right, change `ok` in the workload.",
        _ => "See nodes/NAME.stderr.log in the run directory.",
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
        self.ok += u64::from(op.is_ok() || is_answered && counts_refusals);
        if is_answered {
            self.unanswered.clear();
        } else {
            let is_from_program = |it: &OpError| {
                completion.message.is_some() || it.cause == Some(ErrorCause::InitRefused)
            };
            let error = completion.error.clone().filter(is_from_program);
            self.unanswered
                .insert(invocation.process, (invocation.index, error));
        }
    }

    /// Returns the anomaly kind and a description if the node was stuck or unresponsive in the
    /// final phase.
    fn diagnose(&self, node: &str, f: &str) -> Option<(AnomalyKind, String)> {
        let request = format!("{f} request").trim_start().to_owned();
        let mut errors = self
            .unanswered
            .values()
            .filter_map(|(_, error)| error.as_ref());
        if let Some(error) = errors.next() {
            let name = &error.name;
            let text = match error.message() {
                message if message.is_empty() => message,
                message => format!(": {message:?}"),
            };
            let requests = pluralize(self.completed, &format!("final {request}"));
            let description =
                format!("{node} is stuck: after {requests}, it still returned {name}{text}");
            return Some((AnomalyKind::Stuck, description));
        }
        if self.ok == 0 {
            let description = format!(
                "{node} is unresponsive: {} at the end of the run got no successful response",
                pluralize(self.completed, &request)
            );
            return Some((AnomalyKind::NoAnswer, description));
        }
        let description = || format!("{node} stopped responding: its last request got no response");
        (!self.unanswered.is_empty()).then(|| (AnomalyKind::NoAnswer, description()))
    }
}

impl Monitor for ProgressCheck {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn category(&self) -> CheckCategory {
        CheckCategory::Progress
    }

    fn on_event(&mut self, event: &Event) {
        self.problems.on_event(event);
        match event {
            Event::Invoke(invocation) => {
                self.invoked += 1;
                self.by_function
                    .entry(invocation.f.clone())
                    .or_default()
                    .invoked += 1;
            }
            Event::Complete(operation) => self.on_complete(operation),
            Event::Fault(_) => self.any_fault = true,
            Event::Node(node) => self.any_ready |= matches!(node.kind, NodeEventKind::Ready),
            Event::Message(message) => {
                let sent = message.is_internal && message.kind == MessageEventKind::Send;
                self.inter_node_messages += u64::from(sent);
            }
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = self.problems.take_anomalies();
        if !self.is_interrupted {
            anomalies = anomalies
                .chain(self.find_unacknowledged())
                .chain(self.find_unresponsive());
        }
        let mut unknown_reason = match self.is_interrupted {
            true => Some("The run was stopped before progress could be checked.".to_owned()),
            false => self
                .not_invoked_message()
                .or_else(|| self.unavailable_message()),
        };
        if self.is_skipped {
            let unacknowledged = self
                .find_unacknowledged()
                .into_result(Self::NAME, "")
                .anomalies;
            let unacknowledged = unacknowledged
                .first()
                .map(|first| format!("Not tested. {}", first.summary));
            (anomalies, unknown_reason) =
                (AnomalyCollector::new(), unknown_reason.or(unacknowledged));
        }
        match unknown_reason {
            Some(unknown_reason) if anomalies.is_empty() => CheckResult {
                is_untested: !self.is_interrupted,
                ..CheckResult::unknown(Self::NAME, unknown_reason)
            },
            _ => anomalies.into_result(Self::NAME, "Every node started and kept responding."),
        }
    }
}
