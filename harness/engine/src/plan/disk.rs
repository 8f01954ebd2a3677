//! Limits the damage of disk faults, and decides whether a run needs simulated disks.

use workloads::fault::FaultAction;

use super::{Plan, PlannedFault};

impl Plan {
    /// Returns whether the run needs simulated disks.
    #[must_use]
    pub fn simulates_disks(&self) -> bool {
        self.can_lose_power()
            || self.watches_events()
            || self
                .faults
                .iter()
                .any(|planned| planned.fault.is_disk_fault())
    }

    /// Moves a fault that damages disks to the minority that all such faults of the run share. A
    /// correct cluster may lose data if a majority is damaged, even one node at a time.
    pub(super) fn confine_damage(&self, fault: &mut PlannedFault) {
        if let FaultAction::Nodes { nodes, .. } = &mut fault.action
            && fault.fault.damages_disk()
        {
            let (mut minority, _) = self.failure_order();
            let eligible = self.layout.eligible_nodes(fault.fault).unwrap_or_default();
            minority.retain(|node| eligible.contains(node));
            let max_count = (eligible.len().saturating_sub(1) / 2).max(1);
            minority.truncate(nodes.len().min(max_count));
            *nodes = minority;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use workloads::fault::Fault;
    use workloads::options::{NemesisTarget, RunOptions};
    use workloads::random::Seed;

    use super::*;

    #[test]
    fn damage_stays_within_one_minority() {
        for seed in 0..40 {
            let node_count = 3 + seed as usize % 5;
            let options = RunOptions {
                node_count,
                nemesis: vec![Fault::Corrupt, Fault::DiskError],
                nemesis_target: vec![NemesisTarget::All],
                nemesis_interval: 1.0,
                ..crate::plan::echo_options()
            };
            let plan = Plan::generate(Vec::new(), Seed(seed), options).expect("a plan");

            let mut damaged_nodes = BTreeSet::new();
            for fault in &plan.faults {
                damaged_nodes.extend(fault.action.nodes());
            }
            assert_eq!(damaged_nodes.len(), (node_count - 1) / 2);
        }
    }
}
