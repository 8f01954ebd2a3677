//! Plan reductions for shrinking. Nothing is resampled, so the remaining parts of a plan do not
//! change.

use workloads::fault::{Fault, FaultAction};
use workloads::options::LatencyDist;
use workloads::resolve_scenario;

use super::{OmittedOps, Plan, PlannedFault};

impl Plan {
    /// Returns a copy with `faults` as its fault schedule. Fault kinds that no longer occur are
    /// removed from the options.
    #[must_use]
    pub fn with_faults(&self, faults: Vec<PlannedFault>) -> Self {
        let mut plan = self.clone();
        plan.options
            .nemesis
            .retain(|kind| faults.iter().any(|planned| planned.fault == *kind));
        if !faults.iter().any(PlannedFault::is_crash_point) {
            plan.options.power_at_sync = None;
        }
        plan.faults = faults;
        plan
    }

    /// Returns a copy that issues only the operations in `kept`, given as (client index, operation
    /// number).
    #[must_use]
    pub fn with_operations(&self, kept: &[(usize, u64)]) -> Self {
        Self {
            omitted_ops: OmittedOps::all_except(kept, self.options.client_count()),
            has_reduced_load: true,
            ..self.clone()
        }
    }

    /// Returns a copy whose rounds last at most `limit_ms`. Faults that extend past the limit are
    /// truncated or removed.
    #[must_use]
    pub fn with_time_limit_ms(&self, limit_ms: u64) -> Self {
        let end_ns = limit_ms * 1_000_000;
        let mut faults = self.faults.clone();
        faults.retain(|fault| fault.begin_ns < end_ns);
        for fault in &mut faults {
            if !fault.outlasts_main_phase() {
                fault.end_ns = fault.end_ns.min(end_ns);
            }
        }

        let mut plan = self.with_faults(faults);
        for round in &mut plan.rounds {
            round.length_ns = round.length_ns.min(end_ns);
        }
        plan.options.time_limit = limit_ms as f64 / 1000.0;
        plan.has_reduced_load |= plan.options.time_limit < self.options.time_limit;
        plan
    }

    /// Returns a copy with only the first `count` nodes, and the same operation rate per client.
    /// The copy is unchanged if the scenario needs more nodes.
    #[must_use]
    pub fn with_node_count(&self, count: usize) -> Self {
        // In a smaller cluster, the damaged disks might not be a minority.
        if self
            .faults
            .iter()
            .any(|planned| planned.fault.damages_disk())
        {
            return self.clone();
        }

        let faults = self
            .faults
            .iter()
            .filter_map(|fault| fault.restrict_to_nodes(count))
            .collect();
        let mut plan = self.with_faults(faults);
        plan.options.node_count = count;

        let Ok(scenario) = resolve_scenario(&plan.options) else {
            return self.clone();
        };
        let Ok(layout) = scenario.layout(&plan.options) else {
            return self.clone();
        };
        plan.layout = layout;
        if plan.validate_script().is_err() {
            return self.clone();
        }
        plan.has_reduced_load |= count < self.options.node_count;

        let old_clients = self.options.client_count().max(1);
        let new_clients = plan.options.client_count();
        let share = new_clients as f64 / old_clients as f64;
        plan.options.rate *= share;
        for round in &mut plan.rounds {
            round.rate *= share;
        }
        plan
    }

    /// Returns a copy in which the fault at `index` lasts at most `length_ms`.
    #[must_use]
    pub fn with_max_fault_duration_ms(&self, index: usize, length_ms: u64) -> Self {
        let mut plan = self.clone();
        if let Some(fault) = plan.faults.get_mut(index) {
            fault.end_ns = fault.end_ns.min(fault.begin_ns + length_ms * 1_000_000);
        }
        plan
    }

    /// Returns a copy with fair scheduling, where threads run in the order in which they became
    /// ready.
    #[must_use]
    pub fn with_fair_schedule(&self) -> Self {
        let mut plan = self.clone();
        if plan.options.explore.take().is_some() {
            plan.switches = None;
        }
        plan
    }

    /// Returns a copy that has only these thread switches, given as (ID, length).
    #[must_use]
    pub fn with_switches(&self, kept: &[(u64, u64)]) -> Self {
        Self {
            switches: Some(kept.iter().copied().collect()),
            ..self.clone()
        }
    }

    /// Returns a copy in which every message has the mean latency.
    #[must_use]
    pub fn with_constant_latency(&self) -> Self {
        let mut plan = self.clone();
        plan.options.latency_dist = LatencyDist::Constant;
        plan
    }

    /// Returns a copy with the default latency, as if `--latency` had not been given.
    #[must_use]
    pub fn with_default_latency(&self) -> Self {
        let mut plan = self.with_constant_latency();
        // That is already the default of a lenient run.
        if !(plan.options.lenient && plan.options.latency == Some(0.0)) {
            plan.options.latency = None;
        }
        plan
    }

    /// Returns a copy in which only injected faults lose or duplicate messages, and services work.
    #[must_use]
    pub fn with_reliable_network(&self) -> Self {
        let mut plan = self.clone();
        plan.options.loss = 0.0;
        plan.options.duplicate = 0.0;
        plan.options.service_failure = 0.0;
        plan
    }

    /// Returns a copy in which only injected faults duplicate messages.
    #[must_use]
    pub fn without_duplicates(&self) -> Self {
        let mut plan = self.clone();
        plan.options.duplicate = 0.0;
        plan
    }

    /// Returns a copy without scheduled faults, and with a reliable network.
    #[must_use]
    pub fn without_faults(&self) -> Self {
        self.with_faults(Vec::new()).with_reliable_network()
    }

    /// Returns whether any fault is scheduled, or the network is unreliable.
    #[must_use]
    pub fn has_faults(&self) -> bool {
        !self.faults.is_empty() || self.with_reliable_network() != *self
    }

    /// Returns a copy without the random faults of other kinds than `kept`.
    #[must_use]
    pub fn with_fault_kinds(&self, kept: &[Fault]) -> Self {
        let mut faults = self.faults.clone();
        faults.retain(|planned| !planned.is_drawn() || kept.contains(&planned.fault));
        self.with_faults(faults)
    }
}

impl PlannedFault {
    /// Returns the duration of the fault in milliseconds, rounded up.
    #[must_use]
    pub fn duration_ms(&self) -> u64 {
        (self.end_ns - self.begin_ns).div_ceil(1_000_000)
    }

    /// Restricts the fault to the first `count` nodes. Returns `None` if it affects none of them.
    fn restrict_to_nodes(&self, count: usize) -> Option<Self> {
        let mut action = self.action.clone();
        match &mut action {
            FaultAction::Links { links, .. } => {
                links.retain(|&(from, to)| from < count && to < count);
            }
            FaultAction::Nodes { nodes, .. } => nodes.retain(|&node| node < count),
            FaultAction::Hold(_) if count < 2 => return None,
            FaultAction::Connections { .. } | FaultAction::Hold(_) => {}
        }

        if action.nodes().is_empty() {
            return None;
        }

        // The remaining links of a partition no longer form its topology.
        let keeps_topology = action == self.action || self.aim.is_at_leader;
        let partition = if keeps_topology {
            self.partition.clone()
        } else {
            None
        };
        Some(Self {
            partition,
            action,
            ..self.clone()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::echo_options;
    use workloads::RunOptions;
    use workloads::random::Seed;

    fn plan() -> Plan {
        let options = RunOptions {
            node_count: 5,
            nemesis: vec![
                Fault::Partition,
                Fault::Oneway,
                Fault::Kill,
                Fault::Loss,
                Fault::Skew,
            ],
            time_limit: 60.0,
            ..echo_options()
        };
        Plan::generate(vec!["./node".to_owned()], Seed(3), options).expect("a plan")
    }

    #[test]
    fn removing_nodes_preserves_remaining_faults() {
        let plan = plan();
        for count in 1..=5 {
            let fewer = plan.with_node_count(count);
            assert_eq!(fewer.layout.ids, plan.layout.ids[..count]);
            assert!((fewer.options.rate - count as f64).abs() < 1e-9);
            for fault in &fewer.faults {
                assert!(fault.action.nodes().iter().all(|&node| node < count));
                let original = plan
                    .faults
                    .iter()
                    .find(|other| other.begin_ns == fault.begin_ns && other.fault == fault.fault)
                    .expect("an original fault");
                assert_eq!(original.end_ns, fault.end_ns);
            }
        }

        assert_eq!(plan.with_node_count(5), plan);
        for planned in plan.with_node_count(1).faults {
            assert!(matches!(planned.fault, Fault::Kill | Fault::Skew));
        }
    }

    #[test]
    fn shorter_time_limit_truncates_faults() {
        let plan = plan().with_time_limit_ms(20_500);
        assert!((plan.options.time_limit - 20.5).abs() < 1e-9);
        assert!(!plan.faults.is_empty());
        for fault in &plan.faults {
            assert!(fault.begin_ns < fault.end_ns);
            assert!(fault.end_ns <= 20_500_000_000);
        }
    }

    #[test]
    fn description_omits_removed_nodes() {
        let plan = plan().with_node_count(2);
        let descriptions: Vec<String> = plan
            .faults
            .iter()
            .map(|fault| plan.fault_spec(fault).to_string())
            .collect();

        for description in &descriptions {
            for removed_node in ["n2", "n3", "n4"] {
                assert!(!description.contains(removed_node), "{description}");
            }
        }
        let partition = "partition: all messages dropped on n1>n0 n0>n1".to_owned();
        assert!(descriptions.contains(&partition), "{descriptions:?}");
    }

    #[test]
    fn unused_fault_kinds_are_removed_from_options() {
        let mut faults = plan().faults;
        faults.retain(|planned| planned.fault == Fault::Kill);
        assert_eq!(plan().with_faults(faults).options.nemesis, [Fault::Kill]);
    }
}
