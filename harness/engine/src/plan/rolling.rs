//! Plans rolling restarts. Each node gets a fault of its own, which can be shrunk away. They all
//! have the same start, and the engine lets them take turns.

use workloads::fault::FaultAction;

use super::{Plan, PlannedFault};

impl Plan {
    /// Replaces each rolling fault with one for each of its nodes.
    pub(super) fn split_rolling_faults(&mut self) {
        for fault in std::mem::take(&mut self.faults) {
            match &fault.action {
                FaultAction::Nodes { nodes, effect } if fault.fault.is_rolling() => {
                    let eligible = self.layout.eligible_nodes(fault.fault).unwrap_or_default();
                    for &node in nodes.iter().filter(|node| eligible.contains(node)) {
                        self.faults.push(PlannedFault {
                            action: effect.clone().on(vec![node]),
                            ..fault.clone()
                        });
                    }
                }
                _ => self.faults.push(fault),
            }
        }
    }
}
