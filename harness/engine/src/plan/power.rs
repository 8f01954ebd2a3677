//! Plans power losses: random ones for `--nemesis power`, and the one of `power_at_sync`.

use workloads::fault::{Fault, NodeFault};
use workloads::random::RandomStream;

use super::{Plan, PlannedFault, Trigger};

/// The time for which the nodes stay down after the power loss of `power_at_sync`.
const CRASH_POINT_DOWNTIME_NS: u64 = 100_000_000;

impl Plan {
    /// Returns whether the plan has a power fault, so that disks must be simulated.
    #[must_use]
    pub fn can_lose_power(&self) -> bool {
        self.faults.iter().any(|fault| fault.action.is_power())
    }
}

impl PlannedFault {
    /// Returns whether this is the fault of `power_at_sync`.
    pub(super) fn is_crash_point(&self) -> bool {
        matches!(self.trigger, Trigger::Sync { timeout_ns, .. } if timeout_ns.is_none())
    }
}

/// Returns the fault that cuts the power to all nodes during their sync `number`.
pub(super) fn crash_point(number: u64, ids: &[String]) -> PlannedFault {
    let nodes: Vec<usize> = (0..ids.len()).collect();
    PlannedFault {
        end_ns: CRASH_POINT_DOWNTIME_NS,
        trigger: Trigger::Sync {
            number,
            timeout_ns: None,
        },
        ..PlannedFault::new(Fault::Power, NodeFault::Power.on(nodes))
    }
}

/// Makes two of three power faults wait for one of the next few syncs of their nodes, which a
/// random time would rarely hit. The wait and the outage each get half of the fault's window.
pub(super) fn aim_at_sync(mut fault: PlannedFault, random: &mut RandomStream) -> PlannedFault {
    if !fault.action.is_power() {
        return fault;
    }

    let waits_for_sync = random.random_ratio(2, 3);
    if waits_for_sync {
        let timeout_ns = (fault.end_ns - fault.begin_ns) / 2;
        fault.end_ns -= timeout_ns;
        fault.trigger = Trigger::Sync {
            number: random.between(1, 4),
            timeout_ns: Some(timeout_ns),
        };
    }
    fault
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use workloads::RunOptions;
    use workloads::options::NemesisTarget::{self, Leader, Node, Sender};
    use workloads::random::Seed;

    use super::*;
    use crate::plan::PlanError;
    use crate::plan::echo_options;

    fn generate(options: RunOptions) -> Plan {
        Plan::generate(vec!["./node".to_owned()], Seed(1), options).expect("a plan")
    }

    #[test]
    fn random_faults_vary_in_size_and_aim() {
        let plan = generate(RunOptions {
            nemesis: vec![Fault::Power],
            nemesis_interval: 0.5,
            ..echo_options()
        });

        let mut timed_sizes = BTreeSet::new();
        let mut sync_sizes = BTreeSet::new();
        for fault in &plan.faults {
            let size = fault.action.nodes().len();
            if fault.trigger == Trigger::MainPhase {
                timed_sizes.insert(size);
            } else {
                sync_sizes.insert(size);
            }
        }

        assert_eq!(Vec::from_iter(timed_sizes), [1, 3, 5]);
        assert_eq!(Vec::from_iter(sync_sizes), [1, 3, 5]);
        assert_eq!(plan.validate(), Ok(()));
    }

    /// Generates power faults for these targets, and returns those that wait for a sync.
    fn sync_faults(targets: &[NemesisTarget]) -> Vec<PlannedFault> {
        let options = RunOptions {
            nemesis: vec![Fault::Power],
            nemesis_interval: 0.5,
            nemesis_target: targets.to_vec(),
            ..echo_options()
        };
        let mut faults = generate(options).faults;
        faults.retain(|fault| matches!(fault.trigger, Trigger::Sync { .. }));
        faults
    }

    #[test]
    fn faults_that_wait_for_a_sync_are_aimed_only_if_every_fault_must_be() {
        let unaimed_faults = sync_faults(&[Node]);
        assert!(!unaimed_faults.is_empty());
        assert_eq!(sync_faults(&[Node, Leader, Sender]), unaimed_faults);

        let aimed_count = sync_faults(&[Leader])
            .iter()
            .filter(|fault| fault.aim.is_at_leader)
            .count();
        assert_eq!(aimed_count, unaimed_faults.len());
        assert!(sync_faults(&[Sender]).is_empty());
    }

    #[test]
    fn crash_point_needs_virtual_time_until_it_is_removed() {
        let plan = generate(RunOptions {
            power_at_sync: Some(7),
            ..echo_options()
        });
        assert!(plan.can_lose_power());
        let scenario = workloads::resolve_scenario(&plan.options).expect("a scenario");
        let result = plan.validate_for_real_time(scenario, "");
        assert!(matches!(result, Err(PlanError::NeedsVirtualTime { .. })));
        let reduced = plan.with_faults(Vec::new());
        assert_eq!(reduced.validate_for_real_time(scenario, ""), Ok(()));
    }
}
