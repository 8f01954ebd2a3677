//! Plan reductions for shrinking. Nothing is resampled, so the remaining parts of a plan do not
//! change.

use workloads::fault::FaultAction;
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
            .retain(|kind| faults.iter().any(|f| f.fault == *kind));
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
            ..self.clone()
        }
    }

    /// Returns a copy whose main phase lasts `limit_ms`. Faults that extend past the limit are
    /// truncated or removed.
    #[must_use]
    pub fn with_time_limit_ms(&self, limit_ms: u64) -> Self {
        let end_ns = limit_ms * 1_000_000;
        let truncate = |fault: &PlannedFault| PlannedFault {
            end_ns: if fault.outlasts_main_phase() {
                fault.end_ns
            } else {
                fault.end_ns.min(end_ns)
            },
            ..fault.clone()
        };
        let started = self.faults.iter().filter(|f| f.begin_ns < end_ns);
        let mut plan = self.with_faults(started.map(truncate).collect());
        plan.options.time_limit = limit_ms as f64 / 1000.0;
        plan
    }

    /// Returns a copy with only the first `count` nodes, and the same operation rate per client.
    /// The copy is unchanged if the scenario needs more nodes.
    #[must_use]
    pub fn with_node_count(&self, count: usize) -> Self {
        // In a smaller cluster, the damaged disks might not be a minority.
        if self.faults.iter().any(|it| it.fault.damages_disk()) {
            return self.clone();
        }
        let faults = self
            .faults
            .iter()
            .filter_map(|f| f.restrict_to_nodes(count));
        let mut plan = self.with_faults(faults.collect());
        plan.options.node_count = count;
        let scenario = resolve_scenario(&plan.options).ok();
        let Some(layout) = scenario.and_then(|it| it.layout(&plan.options).ok()) else {
            return self.clone();
        };
        plan.layout = layout;
        let (before, after) = (self.options.client_count(), plan.options.client_count());
        plan.options.rate *= after as f64 / before.max(1) as f64;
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
        plan.options.explore = None;
        plan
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
        plan.options.latency = None;
        plan
    }

    /// Returns a copy in which only injected faults lose or duplicate messages.
    #[must_use]
    pub fn with_reliable_network(&self) -> Self {
        let mut plan = self.clone();
        (plan.options.loss, plan.options.duplicate) = (0.0, 0.0);
        plan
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

        let is_effective = !action.nodes().is_empty();
        // The remaining links of a partition no longer form its topology.
        let keeps_topology = action == self.action || self.aim.is_at_leader;
        is_effective.then(|| Self {
            partition: self.partition.clone().filter(|_| keeps_topology),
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
    use workloads::fault::Fault;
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
                assert!(fault.action.nodes().iter().all(|n| *n < count));
                let same =
                    |f: &&PlannedFault| f.begin_ns == fault.begin_ns && f.fault == fault.fault;
                let before = plan.faults.iter().find(same).expect("an original fault");
                assert_eq!(before.end_ns, fault.end_ns);
            }
        }
        assert_eq!(plan.with_node_count(5), plan);
        assert!(
            plan.with_node_count(1)
                .faults
                .iter()
                .all(|f| matches!(f.fault, Fault::Kill | Fault::Skew))
        );
    }

    #[test]
    fn shorter_time_limit_truncates_faults() {
        let plan = plan().with_time_limit_ms(20_500);
        assert!((plan.options.time_limit - 20.5).abs() < 1e-9);
        assert!(!plan.faults.is_empty());
        assert!(
            plan.faults
                .iter()
                .all(|f| f.begin_ns < f.end_ns && f.end_ns <= 20_500_000_000)
        );
    }

    #[test]
    fn description_omits_removed_nodes() {
        let plan = plan();
        let descriptions = |count: usize| -> Vec<String> {
            let plan = plan.with_node_count(count);
            Vec::from_iter(plan.faults.iter().map(|f| plan.fault_spec(f).to_string()))
        };
        for description in descriptions(2) {
            let names_removed_node = ["n2", "n3", "n4"].iter().any(|n| description.contains(n));
            assert!(!names_removed_node, "{description}");
        }
        assert!(
            descriptions(2).contains(&"partition: all messages dropped on n1>n0 n0>n1".to_owned()),
            "{:?}",
            descriptions(2)
        );
    }

    #[test]
    fn unused_fault_kinds_are_removed_from_options() {
        let mut faults = plan().faults;
        faults.retain(|f| f.fault == Fault::Kill);
        assert_eq!(plan().with_faults(faults).options.nemesis, [Fault::Kill]);
    }
}
