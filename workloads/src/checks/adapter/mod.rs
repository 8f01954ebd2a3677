//! The checks of a scenario with an adapter: whether the test itself worked, and what it exercised.
//!
//! A history is evidence about a server only if the adapters that recorded it work. If they do not,
//! or if the cluster never formed, the run is `unknown` and the other checks are discarded.
//!
//! - `faults`: the operations that faults affected.
//! - `outcomes`: finds mistakes of the adapter in the outcomes of its operations.

mod faults;
mod outcomes;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use checker::Verdict;
use checker::formatting::{format_list, pluralize};
use checker::report::{CheckCategory, CheckResult, Evidence, Step};

use super::coverage::LEADER_CHANGES_STAT;
use crate::event::{
    Event, MessageEvent, MessageEventKind, NodeEvent, NodeEventKind, ProblemCategory,
};
use crate::rules::RawFields;
use crate::timeline::FaultTimeline;
use crate::workload::scenario::{Layout, Scenario};
use faults::OpTimes;
use outcomes::Outcomes;

/// The name of the check that is `unknown` if the test is broken.
const SETUP: &str = "setup";
/// Maximum number of leaders that the summary lists.
const MAX_LISTED_LEADERS: usize = 8;
/// Observes the adapters and the faults of a run. Takes `O(log n)` time per event.
pub(super) struct AdapterMonitor {
    has_prepare_steps: bool,
    /// The nodes that have not received any data over TCP.
    silent_nodes: BTreeSet<String>,
    node_count: usize,
    /// For each adapter, the last time at which it received data over TCP.
    last_data_ns: BTreeMap<String, Option<u64>>,
    /// That time for the adapter whose response was delivered last.
    responder_data_ns: Option<u64>,
    /// The first problem of an adapter, or of a server before the cluster formed.
    failure: Option<String>,
    has_formed: bool,
    /// Whether a fault has started since then. Later errors may be the server's.
    has_faults: bool,
    /// The processes that have been started again after a fault.
    restarted: BTreeSet<Arc<str>>,
    outcomes: Outcomes,
    op_times: OpTimes,
    leaders: Vec<String>,
    replacements: u64,
}

impl AdapterMonitor {
    /// Returns the monitor for a run of `scenario`, if that has an adapter.
    pub(super) fn new(scenario: &Scenario, layout: &Layout) -> Option<Self> {
        scenario.adapter.as_ref()?;

        let mut last_data_ns = BTreeMap::new();
        for client in &layout.clients {
            last_data_ns.insert(client.name.clone(), None);
        }

        Some(Self {
            has_prepare_steps: !scenario.prepare.is_empty(),
            silent_nodes: layout.ids[..layout.node_count].iter().cloned().collect(),
            node_count: layout.node_count,
            last_data_ns,
            responder_data_ns: None,
            failure: None,
            has_formed: false,
            has_faults: false,
            restarted: BTreeSet::new(),
            outcomes: Outcomes::new(scenario),
            op_times: OpTimes::default(),
            leaders: Vec::new(),
            replacements: 0,
        })
    }

    /// Handles an event. Returns false if it is a failure of the test, which no other check may
    /// attribute to the server.
    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) -> bool {
        match event {
            Event::Complete(op) => {
                let is_healthy = self.op_times.on_complete(op, faults);
                let has_server_data = self.responder_data_ns > Some(op.invocation.time_ns);
                let is_early = is_healthy && !self.has_faults;
                self.outcomes.record(op, is_early, has_server_data);
            }

            Event::Message(message) if message.kind == MessageEventKind::Deliver => {
                self.on_delivery(message);
            }
            Event::Node(node) => return self.on_node_event(node),
            Event::Fault(_) => self.has_faults |= self.has_formed,
            Event::Invoke(_) | Event::Message(_) => {}
        }
        true
    }

    fn on_delivery(&mut self, message: &MessageEvent) {
        // Every message that records bytes on a connection names that connection.
        let fields = RawFields::from_body(&message.body);
        let is_data = fields.get("connection").is_some() || fields.message_type() == "datagram";

        if let Some(last_ns) = self.last_data_ns.get_mut(&*message.dest) {
            if is_data {
                *last_ns = Some(message.time_ns);
            } else {
                self.responder_data_ns = *last_ns;
            }
        } else if is_data {
            self.silent_nodes.remove(&*message.dest);
        }
    }

    fn on_node_event(&mut self, event: &NodeEvent) -> bool {
        match &event.kind {
            NodeEventKind::Ready => self.has_formed = true,
            NodeEventKind::Starting(2..) if self.has_faults => {
                self.restarted.insert(event.node.clone());
            }
            NodeEventKind::Leader => self.leaders.push(event.node.to_string()),
            NodeEventKind::Replaced => self.replacements += 1,
            NodeEventKind::Problem(occurrence) => {
                let category = occurrence.problem.category();
                let is_adapter = self.last_data_ns.contains_key(&*event.node);
                let is_adapter_failure = is_adapter && category != ProblemCategory::Note;
                let has_never_started =
                    category == ProblemCategory::Start && !self.restarted.contains(&event.node);
                if has_never_started || is_adapter_failure {
                    let text = occurrence.describe_with_hint(&event.node, event.time_ns);
                    self.failure.get_or_insert(text);
                    return false;
                }
            }
            _ => {}
        }
        true
    }

    /// Returns the reason why the run says nothing about the server, if there is one.
    fn find_failure(&self, results: &[CheckResult]) -> Option<String> {
        if self.failure.is_some() {
            return self.failure.clone();
        }
        if !self.has_formed {
            let step = if self.has_prepare_steps {
                ", possibly in [[prepare]]"
            } else {
                ""
            };
            return Some(format!(
                "The run was stopped before the cluster formed{step}."
            ));
        }

        let has_failed = results
            .iter()
            .any(|result| result.verdict() == Verdict::Invalid);
        if let Some(mistake) = self.outcomes.find_mistake(has_failed) {
            return Some(format!("Not tested: {mistake}"));
        }
        if has_failed || self.silent_nodes.is_empty() {
            return None;
        }

        let silent_nodes: Vec<String> = self.silent_nodes.iter().cloned().collect();
        Some(format!(
            "Not tested: {} never received any data from an adapter or another node. Check the \
             addresses in the scenario, and use at least one client per node.",
            format_list(&silent_nodes)
        ))
    }

    /// Adds the leaders and the errors of the adapters to the result of the `coverage` check.
    fn extend_coverage(&self, mut result: CheckResult) -> CheckResult {
        let mut sentences = vec![result.summary];
        if let Some(leaders) = self.describe_leaders() {
            sentences.push(leaders);
        }
        if self.replacements > 0 {
            let restarts = pluralize(self.replacements, "adapter restart");
            sentences.push(format!("{restarts}."));
        }
        result.summary = sentences.join(" ") + &self.outcomes.describe_errors();

        result = result
            .with_stat("ok_during_faults", self.op_times.ok_during_faults)
            .with_stat("adapter_restarts", self.replacements);
        if !self.leaders.is_empty() {
            result = result.with_stat(LEADER_CHANGES_STAT, self.leaders.len() - 1);
        }
        result
    }

    /// Returns a sentence about the leaders, or `None` for a single node that was never named one.
    fn describe_leaders(&self) -> Option<String> {
        match &self.leaders[..] {
            [] if self.node_count > 1 => Some("The adapter named no leader.".to_owned()),
            [] => None,
            [leader] => Some(format!("The leader was always {leader}.")),
            leaders => {
                let changes = pluralize(leaders.len() - 1, "leader change");
                if leaders.len() <= MAX_LISTED_LEADERS {
                    Some(format!("{changes} ({}).", leaders.join(", ")))
                } else {
                    Some(format!("{changes}."))
                }
            }
        }
    }

    /// Adds the results of this monitor and `coverage` to those of the other checks.
    pub(super) fn complete(
        self,
        results: &mut Vec<CheckResult>,
        coverage: Option<CheckResult>,
        faults: &FaultTimeline,
    ) {
        if let Some(failure) = self.find_failure(results) {
            // A crash of the server is certain, and may be the reason why the adapter failed.
            results.retain(|check| {
                check.category == CheckCategory::Crash && !check.anomalies.is_empty()
            });
            let mut setup = CheckResult::unknown(SETUP, failure);
            // If the cluster formed, heavy faults may be the reason why nothing succeeded.
            setup.is_untested = self.failure.is_none() && self.has_formed;
            results.push(setup.with_category(CheckCategory::Setup));
            return;
        }

        for anomaly in results.iter_mut().flat_map(|check| &mut check.anomalies) {
            if let Some(text) = self.op_times.describe_between(&anomaly.ops, faults) {
                anomaly.steps.push(Step { text, edge: None });
            }
        }

        let served_count = self.last_data_ns.values().flatten().count();
        let evidence = Evidence::new(served_count as u64, "adapter")
            .ok_or("no adapter received data from a server");
        let summary = "The cluster formed, and served the adapters.";
        let setup = CheckResult::from_evidence(SETUP, summary, evidence);
        results.insert(0, setup.with_category(CheckCategory::Setup));
        if let Some(coverage) = coverage {
            results.push(self.extend_coverage(coverage));
        }
    }
}
