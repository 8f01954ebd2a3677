//! The `availability` check: nodes complete nearly all requests of each kind.
//!
//! A request is *completed* if it succeeds or gets a legitimate refusal, such as a failed
//! compare-and-set. The workload's [`AvailabilityRule`] applies to the requests that `scope`
//! selects. `--availability` replaces it with Maelstrom's rule: one share of all requests.

mod scope;
mod tally;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use checker::run::{Anomaly, CheckResult, Operation};

use crate::Event;
use crate::maelstrom;
use crate::monitor::Monitor;
use crate::options::{Availability, RunOptions};
use crate::workload::{AvailabilityRule, TXN_CONFLICT, Workload};
use scope::{Conditions, Scope};
pub(crate) use tally::Tally;

/// The name of the check.
const AVAILABILITY: &str = "availability";

/// A program that completes less than this share of some kind of request does no real work, and
/// fails even with `--lenient`.
const REAL_WORK: f64 = 0.5;

/// Returns the check for a run, or `None` if it is turned off.
pub(super) fn monitor(workload: &Workload, options: &RunOptions) -> Option<Box<dyn Monitor>> {
    let rule = workload.availability.clone();
    match options.availability {
        _ if !options.has_check(AVAILABILITY) => None,
        Some(Availability(share)) => Some(Box::new(OverallShare {
            share,
            rule,
            tally: Tally::default(),
            is_cut_short: false,
        })),
        None if rule.threshold == 0.0 => None,
        None => Some(Box::new(PerKind {
            scope: Scope::new(&rule, options),
            rule,
            is_lenient: options.lenient,
            is_of_maelstrom: maelstrom::has_workload(workload),
            by_node: BTreeMap::new(),
            by_kind: BTreeMap::new(),
            without_faults: BTreeMap::new(),
            all: Tally::default(),
            blocked: Tally::default(),
            outages: BTreeMap::new(),
        })),
    }
}

fn error_name(op: &Operation) -> Option<&str> {
    op.completion.error.as_ref().map(|error| &*error.name)
}

/// The workload's rule. Takes `O(log n)` per operation, and `O(n)` memory for `n` pairs of a node
/// and a kind of request.
struct PerKind {
    rule: AvailabilityRule,
    scope: Scope,
    is_lenient: bool,
    is_of_maelstrom: bool,
    /// By kind of request and node.
    by_node: BTreeMap<(String, String), Tally>,
    by_kind: BTreeMap<String, Tally>,
    /// By kind: the requests that overlap no fault.
    without_faults: BTreeMap<String, Tally>,
    all: Tally,
    /// Timeouts during faults. Each one blocks a client for seconds, so their number understates
    /// the outage and none is tolerated.
    blocked: Tally,
    /// By node: the failures since its last completed request.
    outages: BTreeMap<String, Outage>,
}

/// The failed requests of a node that has completed none since.
#[derive(Default)]
struct Outage {
    tally: Tally,
    /// Whether the node completed any request before.
    has_served: bool,
}

impl PerKind {
    fn record(&mut self, op: &Operation) {
        // `crash` and `protocol` report these, and the end of the run is not the node's fault.
        let is_reported_elsewhere = match error_name(op) {
            Some("node-down" | "node-lost" | "interrupted") => true,
            Some("malformed-reply") => !self.is_lenient,
            _ => false,
        };
        if is_reported_elsewhere {
            return;
        }
        let is_completed = self.rule.is_completed(op);
        let outage = self.outages.entry(op.invocation.node.clone()).or_default();
        if is_completed {
            (outage.tally, outage.has_served) = (Tally::default(), true);
        }
        let Some(conditions) = self.scope.classify(op, is_completed) else {
            return;
        };
        if !is_completed {
            outage.tally.record(op, false);
        }
        let (kind, node) = (&op.invocation.f, &op.invocation.node);
        let tallies = [
            self.by_node
                .entry((kind.clone(), node.clone()))
                .or_default(),
            self.by_kind.entry(kind.clone()).or_default(),
            &mut self.all,
        ];
        for tally in tallies {
            tally.record(op, is_completed);
        }
        match conditions {
            Conditions::Healthy => {
                let tally = self.without_faults.entry(kind.clone()).or_default();
                tally.record(op, is_completed);
            }
            Conditions::Faulty if error_name(op) == Some("timeout") => {
                self.blocked.record(op, false);
            }
            Conditions::Faulty => {}
        }
    }

    /// Returns an anomaly if too many of these requests failed.
    fn violation(&self, tally: &Tally, requests: &str) -> Option<Anomaly> {
        let healthy: u64 = self.without_faults.values().map(Tally::failed).sum();
        let conditions = match healthy == self.all.failed() {
            true => " with no fault active",
            false => "",
        };
        tally.violation(self.rule.threshold, requests, conditions)
    }

    /// Returns the violations at the most informative level: by kind, by node, or in total.
    fn violations(&self) -> Vec<Anomaly> {
        let by_kind = self.by_kind.iter();
        let mut found: Vec<Anomaly> = by_kind
            .filter_map(|(kind, tally)| self.violation(tally, &format!("{kind} requests")))
            .collect();
        if found.is_empty() {
            found.extend(self.by_node.iter().filter_map(|((kind, node), tally)| {
                self.violation(tally, &format!("{kind} requests to {node}"))
            }));
        }
        if found.is_empty() {
            found.extend(self.violation(&self.all, "requests"));
        }
        if found.is_empty() && self.blocked.failed() > 0 {
            found.push(self.blocked.anomaly(
                "Unavailable: requests timed out during a fault, but this workload requires every \
                 running node to respond even when it cannot reach the others.",
            ));
        }
        if found.is_empty() {
            found.extend(self.silent_nodes());
        }
        found
    }

    /// Returns the nodes that hang. Their clients are blocked, and send too few requests to exceed
    /// the slack. Only a workload without leader changes fails a node that served at first.
    fn silent_nodes(&self) -> impl Iterator<Item = Anomaly> {
        self.outages.iter().filter_map(|(node, outage)| {
            let headline = match (outage.has_served, outage.tally.failed()) {
                (false, 1..) => format!("Unavailable: {node} did not complete any requests."),
                (true, 2..) if self.rule.under_faults => {
                    format!("Unavailable: {node} stopped completing requests.")
                }
                _ => return None,
            };
            Some(outage.tally.anomaly(&headline))
        })
    }

    fn does_real_work(&self) -> bool {
        let mut tallies = self.without_faults.values();
        // Maelstrom requires one success of each kind, with or without faults.
        let has_success = |tally: &Tally| tally.failed() < tally.total();
        self.by_kind.values().all(has_success)
            && tallies.all(|tally| tally.failed() <= tally.allowed_failures(REAL_WORK))
    }
}

impl Monitor for PerKind {
    fn name(&self) -> &'static str {
        AVAILABILITY
    }

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.scope.on_invoke(op),
            Event::Complete(op) => self.record(op),
            Event::Fault(fault) => self.scope.on_fault(fault),
            Event::Message(_) | Event::Node(_) => {}
        }
    }

    fn finish(&mut self) -> CheckResult {
        let passed = "Nearly all requests of each type completed.";
        let result = CheckResult::from_anomalies(AVAILABILITY, self.violations(), passed)
            .with_figure("ok_share", self.all.completed_share());
        match self.is_of_maelstrom && self.rule.threshold < 1.0 && self.does_real_work() {
            true => result.with_figure(maelstrom::PASSES, "it tolerates failed requests"),
            false => result,
        }
    }
}

/// The rule of `--availability`: a share of all requests, whatever the faults.
struct OverallShare {
    share: f64,
    rule: AvailabilityRule,
    tally: Tally,
    /// Whether the run ended early, so that the share is not final.
    is_cut_short: bool,
}

impl Monitor for OverallShare {
    fn name(&self) -> &'static str {
        AVAILABILITY
    }

    fn on_complete(&mut self, op: &Operation) {
        if error_name(op) == Some("interrupted") {
            self.is_cut_short = true;
            return;
        }
        // As in Maelstrom, an aborted transaction counts against the share.
        let code = op.completion.error.as_ref().and_then(|error| error.code);
        let is_completed = self.rule.is_completed(op) && code != Some(TXN_CONFLICT);
        self.tally.record(op, is_completed);
    }

    fn interrupted(&mut self) {
        self.is_cut_short = true;
    }

    fn finish(&mut self) -> CheckResult {
        let (total, failed) = (self.tally.total(), self.tally.failed());
        let share = self.tally.completed_share();
        let text = format!(
            "{} of {total} operations succeeded ({:.1}%), expected at least {:.1}%.",
            total - failed,
            100.0 * share,
            100.0 * self.share,
        );
        let is_certain = self.share == 1.0 && failed > 0;
        let result = if self.is_cut_short && !is_certain {
            CheckResult::unknown(AVAILABILITY, format!("The run was stopped early. {text}"))
        } else if share < self.share {
            CheckResult::from_anomalies(AVAILABILITY, vec![self.tally.anomaly(&text)], "")
        } else {
            CheckResult::valid(AVAILABILITY, text)
        };
        result
            .if_tested(total, "no request was sent")
            .with_figure("ok_share", share)
    }
}
