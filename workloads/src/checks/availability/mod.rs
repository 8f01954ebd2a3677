//! The `availability` check: nodes complete nearly all requests of each kind.
//!
//! A request is *completed* if it succeeds or gets a legitimate refusal, such as a failed
//! compare-and-set. The workload's [`AvailabilityRule`] applies to the requests that `scope`
//! selects. `--availability` replaces it with Maelstrom's rule: a minimum fraction of all requests.

mod scope;
mod tally;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use checker::history::{ErrorName, Operation};
use checker::report::{Anomaly, AnomalyCollector, CheckCategory, CheckResult, Evidence};
use protocol::error_code::TXN_CONFLICT;

use crate::event::Event;
use crate::monitor::Monitor;
use crate::options::{Availability, RunOptions};
use crate::timeline::FaultTimeline;
use crate::workload::{AvailabilityRule, Workload};
use scope::{AvailabilityScope, FaultState};
use tally::RequestTally;

/// The name of the check.
const AVAILABILITY: &str = "availability";

/// The fraction of each kind of request that a program must complete to pass with `--lenient`.
const LENIENT_THRESHOLD: f64 = 0.5;

/// Returns the check for a run, or `None` if it is turned off.
pub(super) fn new_monitor(workload: &Workload, options: &RunOptions) -> Option<Box<dyn Monitor>> {
    if !options.is_check_enabled(AVAILABILITY) {
        return None;
    }

    let rule = workload.availability.clone();
    match options.availability {
        Some(Availability(share)) => Some(Box::new(OverallMonitor {
            threshold: share,
            rule,
            tally: RequestTally::default(),
            is_interrupted: false,
        })),
        None if rule.threshold == 0.0 => None,
        None => Some(Box::new(PerKindMonitor {
            scope: AvailabilityScope::new(&rule),
            rule,
            is_lenient: options.lenient,
            is_maelstrom_workload: workload.is_from_maelstrom(),
            by_node: BTreeMap::new(),
            by_kind: BTreeMap::new(),
            without_faults: BTreeMap::new(),
            all: RequestTally::default(),
            blocked: RequestTally::default(),
            outages: BTreeMap::new(),
        })),
    }
}

fn error_name(op: &Operation) -> Option<&ErrorName> {
    op.completion.error.as_ref().map(|error| &error.name)
}

/// Checks the workload's availability rule. Takes `O(log n)` time per operation and `O(n)` memory,
/// for `n` pairs of a node and a kind of request.
struct PerKindMonitor {
    rule: AvailabilityRule,
    scope: AvailabilityScope,
    is_lenient: bool,
    is_maelstrom_workload: bool,
    /// The counts by kind of request and node.
    by_node: BTreeMap<(String, String), RequestTally>,
    by_kind: BTreeMap<String, RequestTally>,
    /// The counts by kind of request, for requests that overlap no fault.
    without_faults: BTreeMap<String, RequestTally>,
    all: RequestTally,
    /// Timeouts during faults. Each one blocks a client for seconds, so their number understates
    /// the outage and none is tolerated.
    blocked: RequestTally,
    /// The failures of each node since its last completed request.
    outages: BTreeMap<String, Outage>,
}

/// The failed requests of a node since its last completed request.
#[derive(Default)]
struct Outage {
    tally: RequestTally,
    /// Whether the node completed any request before.
    has_served: bool,
}

impl PerKindMonitor {
    fn record(&mut self, op: &Operation, faults: &FaultTimeline) {
        // The `crash` and `protocol` checks report lost nodes and malformed replies. An interrupted
        // request is not the node's fault.
        let is_reported_elsewhere = match error_name(op) {
            Some(ErrorName::NodeDown | ErrorName::NodeLost | ErrorName::Interrupted) => true,
            Some(ErrorName::MalformedReply) => !self.is_lenient,
            _ => false,
        };

        if is_reported_elsewhere {
            return;
        }

        let kind = &op.invocation.f;
        let node = &op.invocation.node;
        let is_completed = self.rule.is_completed(op);
        let outage = self.outages.entry(node.clone()).or_default();
        if is_completed {
            outage.tally = RequestTally::default();
            outage.has_served = true;
        }

        let Some(fault_state) = self.scope.classify(op, is_completed, faults) else {
            return;
        };

        if !is_completed {
            outage.tally.record(op, false);
        }

        self.by_node
            .entry((kind.clone(), node.clone()))
            .or_default()
            .record(op, is_completed);
        self.by_kind
            .entry(kind.clone())
            .or_default()
            .record(op, is_completed);
        self.all.record(op, is_completed);

        match fault_state {
            FaultState::Healthy => {
                let tally = self.without_faults.entry(kind.clone()).or_default();
                tally.record(op, is_completed);
            }
            FaultState::Faulty
                if self.rule.under_faults && error_name(op) == Some(&ErrorName::Timeout) =>
            {
                self.blocked.record(op, false);
            }
            FaultState::Faulty => {}
        }
    }

    /// Returns an anomaly if too many of these requests failed.
    fn violation(&self, tally: &RequestTally, requests: &str) -> Option<Anomaly> {
        let healthy_failures: u64 = self.without_faults.values().map(RequestTally::failed).sum();
        let conditions = if healthy_failures == self.all.failed() {
            " with no fault active"
        } else {
            ""
        };
        tally.violation(self.rule.threshold, requests, conditions)
    }

    /// Returns the violations at the most informative level: by kind, by node, or in total.
    fn violations(&self) -> Vec<Anomaly> {
        let by_kind: Vec<Anomaly> = self
            .by_kind
            .iter()
            .filter_map(|(kind, tally)| self.violation(tally, &format!("{kind} requests")))
            .collect();
        if !by_kind.is_empty() {
            return by_kind;
        }

        let by_node: Vec<Anomaly> = self
            .by_node
            .iter()
            .filter_map(|((kind, node), tally)| {
                self.violation(tally, &format!("{kind} requests to {node}"))
            })
            .collect();

        if !by_node.is_empty() {
            return by_node;
        }

        if let Some(anomaly) = self.violation(&self.all, "requests") {
            return vec![anomaly];
        }
        if self.blocked.failed() > 0 {
            return vec![self.blocked.to_anomaly(
                "Unavailable: requests timed out, but this workload requires every running node to \
                 respond, even when the others are slow or unreachable.",
            )];
        }
        self.unresponsive_nodes()
    }

    /// Returns an anomaly for each node that hangs. Its clients are blocked, so they send too few
    /// requests to exceed the allowed number of failures. A node that responded at first only fails
    /// if the workload requires availability under faults.
    fn unresponsive_nodes(&self) -> Vec<Anomaly> {
        let mut anomalies = Vec::new();
        for (node, outage) in &self.outages {
            let failures = outage.tally.failed();
            let headline = if !outage.has_served && failures > 0 {
                format!("Unavailable: {node} did not complete any requests.")
            } else if self.rule.under_faults && failures > 1 {
                format!("Unavailable: {node} stopped completing requests.")
            } else {
                continue;
            };
            anomalies.push(outage.tally.to_anomaly(&headline));
        }
        anomalies
    }

    fn meets_lenient_threshold(&self) -> bool {
        // Maelstrom requires one success of each kind, with or without faults.
        let has_success = |tally: &RequestTally| tally.failed() < tally.total();
        let has_few_failures =
            |tally: &RequestTally| tally.failed() <= tally.allowed_failures(LENIENT_THRESHOLD);
        self.by_kind.values().all(has_success) && self.without_faults.values().all(has_few_failures)
    }
}

impl Monitor for PerKindMonitor {
    fn name(&self) -> &'static str {
        AVAILABILITY
    }

    fn category(&self) -> CheckCategory {
        CheckCategory::Performance
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        match event {
            Event::Invoke(op) => self.scope.on_invoke(op),
            Event::Complete(op) => self.record(op, faults),
            Event::Fault(_) | Event::Message(_) | Event::Node(_) => {}
        }
    }

    fn is_optional(&self) -> bool {
        self.rule.during_scheduled_faults.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let pass_summary = "Nearly all requests of each type completed.";
        let evidence = Evidence::new(self.all.total(), "request")
            .ok_or("faults or the startup excused every request");
        let mut result = AnomalyCollector::from(self.violations())
            .into_result(AVAILABILITY, pass_summary, evidence)
            .with_stat("ok_share", self.all.completed_fraction());

        let maelstrom_passes = !result.anomalies.is_empty()
            && self.is_maelstrom_workload
            && self.rule.threshold < 1.0
            && self.meets_lenient_threshold();
        if maelstrom_passes {
            result.maelstrom_passes = Some("it tolerates failed requests".to_owned());
        }
        result
    }
}

/// Checks the `--availability` rule: a minimum fraction of all requests must complete, regardless
/// of faults.
struct OverallMonitor {
    threshold: f64,
    rule: AvailabilityRule,
    tally: RequestTally,
    /// Whether the run was stopped early, so that the fraction is not final.
    is_interrupted: bool,
}

impl Monitor for OverallMonitor {
    fn name(&self) -> &'static str {
        AVAILABILITY
    }

    fn category(&self) -> CheckCategory {
        CheckCategory::Performance
    }

    fn on_reduced_load(&mut self) {
        // The few requests that are left may be those that a correct program is allowed to fail.
        if self.threshold < 1.0 {
            self.threshold = 0.0;
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        if error_name(op) == Some(&ErrorName::Interrupted) {
            self.is_interrupted = true;
            return;
        }
        // As in Maelstrom, an aborted transaction counts against the share.
        let code = op.completion.error.as_ref().and_then(|error| error.code);
        let is_completed = self.rule.is_completed(op) && code != Some(TXN_CONFLICT);
        self.tally.record(op, is_completed);
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn finish(&mut self) -> CheckResult {
        let total = self.tally.total();
        let failed = self.tally.failed();
        let share = self.tally.completed_fraction();
        let text = format!(
            "{} of {total} operations succeeded ({:.1}%), expected at least {:.1}%.",
            total - failed,
            100.0 * share,
            100.0 * self.threshold,
        );

        let is_certain = self.threshold == 1.0 && failed > 0;
        let result = if self.is_interrupted && !is_certain {
            CheckResult::unknown(AVAILABILITY, format!("The run was stopped early. {text}"))
        } else if share < self.threshold {
            CheckResult::from_anomaly(AVAILABILITY, self.tally.to_anomaly(&text))
        } else {
            let evidence = Evidence::new(total, "request").ok_or("no request was sent");
            CheckResult::from_evidence(AVAILABILITY, &text, evidence)
        };

        result.with_stat("ok_share", share)
    }
}
