//! Selects the requests that a node must complete.

use std::collections::BTreeMap;

use checker::history::{Invocation, Operation};

use crate::timeline::{FaultTimeline, GRACE_NS};
use crate::workload::AvailabilityRule;

/// Time that a node gets to find the leader after another node has completed a request.
const DISCOVERY_NS: u64 = 1_000_000_000;

/// The state of the system while a request was pending.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FaultState {
    /// No fault was active.
    Healthy,
    /// A fault was active, and the workload or the scenario requires availability during it.
    Faulty,
}

/// Decides which requests are allowed to fail, because of faults or during startup.
#[derive(Debug)]
pub(super) struct AvailabilityScope {
    under_faults: bool,
    /// The nodes that no scheduled fault excuses.
    always_available: Vec<String>,

    /// The time by which every node must have started to serve requests.
    startup_end_ns: Option<u64>,
    /// The time of each node's first completed request.
    serving_since_ns: BTreeMap<String, u64>,
}

impl AvailabilityScope {
    pub(super) fn new(rule: &AvailabilityRule) -> Self {
        Self {
            under_faults: rule.under_faults,
            always_available: rule.during_scheduled_faults.clone(),
            startup_end_ns: None,
            serving_since_ns: BTreeMap::new(),
        }
    }

    /// Starts the startup grace period at the first invocation.
    pub(super) fn on_invoke(&mut self, op: &Invocation) {
        self.startup_end_ns.get_or_insert(op.time_ns + GRACE_NS);
    }

    /// Returns the fault state during an operation that has just ended, or `None` if it was allowed
    /// to fail. Final reads may fail because they are retried, and the `progress` check covers the
    /// last attempt.
    pub(super) fn classify(
        &mut self,
        op: &Operation,
        is_completed: bool,
        faults: &FaultTimeline,
    ) -> Option<FaultState> {
        let request = &op.invocation;
        if request.is_final || faults.permanent.fails_services {
            return None;
        }
        if self.always_available.contains(&request.node) && !has_random_fault(request, faults) {
            return Some(fault_state(request, faults));
        }

        if self.under_faults {
            let was_hit = faults
                .excuses(request.time_ns)
                .any(|fault| fault.targets(&request.node));
            if was_hit || faults.disks().is_out_of_service(&request.node) {
                return None;
            }
            return Some(fault_state(request, faults));
        }

        if is_completed && !self.serving_since_ns.contains_key(&request.node) {
            let now_ns = op.completion.time_ns;
            self.serving_since_ns.insert(request.node.clone(), now_ns);
            self.startup_end_ns = self.startup_end_ns.min(Some(now_ns + DISCOVERY_NS));
        }

        if self.is_during_startup(request) || request.time_ns < faults.excused_until_ns() {
            return None;
        }
        Some(FaultState::Healthy)
    }

    /// Returns whether the node may still have been waiting for the first leader.
    fn is_during_startup(&self, op: &Invocation) -> bool {
        let was_serving = self
            .serving_since_ns
            .get(&op.node)
            .is_some_and(|since_ns| op.time_ns >= *since_ns);
        !was_serving && self.startup_end_ns.is_none_or(|end_ns| op.time_ns < end_ns)
    }
}

/// Returns whether a random fault may have left the node of `request` without a quorum.
fn has_random_fault(request: &Invocation, faults: &FaultTimeline) -> bool {
    faults.permanent.loses_messages
        || faults
            .excuses(request.time_ns)
            .any(|fault| fault.spec.table.is_none())
}

/// Returns the state of the system from the invocation until now, without a grace period.
fn fault_state(request: &Invocation, faults: &FaultTimeline) -> FaultState {
    if faults.permanent.loses_messages || faults.since(request.time_ns).next().is_some() {
        FaultState::Faulty
    } else {
        FaultState::Healthy
    }
}
