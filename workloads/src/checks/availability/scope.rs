//! Selects the requests that a node must complete.

use std::collections::BTreeMap;

use checker::history::{Invocation, Operation};

use crate::event::FaultEvent;
use crate::options::RunOptions;
use crate::workload::AvailabilityRule;

/// Time that nodes get to elect a leader or catch up, at startup and after a fault.
const GRACE_NS: u64 = 10_000_000_000;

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

/// A set of faults that may overlap.
#[derive(Debug, Default)]
struct FaultTracker {
    active: u32,
    last_end_ns: Option<u64>,
}

impl FaultTracker {
    fn on_fault(&mut self, fault: &FaultEvent) {
        if fault.is_start {
            self.active += 1;
        } else {
            self.active = self.active.saturating_sub(1);
            self.last_end_ns = Some(fault.time_ns);
        }
    }

    /// Returns whether a fault was active at any time from `grace_ns` before the request until now.
    fn overlaps(&self, op: &Invocation, grace_ns: u64) -> bool {
        let is_recent = |end_ns: u64| op.time_ns < end_ns + grace_ns;
        self.active > 0 || self.last_end_ns.is_some_and(is_recent)
    }
}

/// Tracks faults and startup to decide which requests are allowed to fail.
#[derive(Debug)]
pub(super) struct AvailabilityScope {
    under_faults: bool,
    /// The nodes that no fault of the run excuses.
    always_available: Vec<String>,
    /// Whether failures of Maelstrom's services are injected. If so, every request is allowed to
    /// fail.
    has_service_failures: bool,
    faults: FaultTracker,
    /// The faults that stop each node's process or skew its clock.
    node_faults: BTreeMap<String, FaultTracker>,
    /// The time by which every node must have started to serve requests.
    startup_end_ns: Option<u64>,
    /// The time of each node's first completed request.
    serving_since_ns: BTreeMap<String, u64>,
}

impl AvailabilityScope {
    pub(super) fn new(rule: &AvailabilityRule, options: &RunOptions) -> Self {
        Self {
            under_faults: rule.under_faults,
            // Random faults can leave any node without a quorum.
            always_available: if options.has_faults() || options.loss > 0.0 {
                Vec::new()
            } else {
                rule.during_scheduled_faults.clone()
            },
            has_service_failures: options.service_failure > 0.0,
            faults: FaultTracker {
                // `--loss` lasts for the whole run.
                active: u32::from(options.loss > 0.0),
                last_end_ns: None,
            },
            node_faults: BTreeMap::new(),
            startup_end_ns: None,
            serving_since_ns: BTreeMap::new(),
        }
    }

    /// Starts the startup grace period at the first invocation.
    pub(super) fn on_invoke(&mut self, op: &Invocation) {
        self.startup_end_ns.get_or_insert(op.time_ns + GRACE_NS);
    }

    /// Records the start or end of a fault.
    pub(super) fn on_fault(&mut self, fault: &FaultEvent) {
        // A node may stay out of service after its disk has failed.
        if !fault.is_start && fault.spec.kind.damages_disk() {
            return;
        }

        self.faults.on_fault(fault);
        if fault.spec.kind.targets_nodes() {
            for node in &fault.spec.nodes {
                let faults = self.node_faults.entry(node.clone()).or_default();
                faults.on_fault(fault);
            }
        }
    }

    /// Returns the fault state during an operation that has just ended, or `None` if it was allowed
    /// to fail. Final reads may fail because they are retried, and the `progress` check covers the
    /// last attempt.
    pub(super) fn classify(&mut self, op: &Operation, is_completed: bool) -> Option<FaultState> {
        let request = &op.invocation;
        if request.is_final || self.has_service_failures {
            return None;
        }
        if self.always_available.contains(&request.node) {
            return Some(self.fault_state(request));
        }
        if self.under_faults {
            if let Some(own_faults) = self.node_faults.get(&request.node)
                && own_faults.overlaps(request, GRACE_NS)
            {
                return None;
            }
            return Some(self.fault_state(request));
        }

        if is_completed && !self.serving_since_ns.contains_key(&request.node) {
            let now_ns = op.completion.time_ns;
            self.serving_since_ns.insert(request.node.clone(), now_ns);
            self.startup_end_ns = self.startup_end_ns.min(Some(now_ns + DISCOVERY_NS));
        }

        if self.is_during_startup(request) || self.faults.overlaps(request, GRACE_NS) {
            return None;
        }
        Some(FaultState::Healthy)
    }

    /// Returns the state of the system from the invocation until now, without a grace period.
    fn fault_state(&self, op: &Invocation) -> FaultState {
        if self.faults.overlaps(op, 0) {
            FaultState::Faulty
        } else {
            FaultState::Healthy
        }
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
