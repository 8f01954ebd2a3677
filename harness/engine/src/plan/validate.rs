//! Validation of plans that are read from a file, which may have been edited by hand.

use workloads::Scenario;
use workloads::fault::{Fault, VirtualTimeNeed};
use workloads::options::{MAX_DURATION_MS, MAX_DURATION_S, StartDate};
use workloads::scenario::Layout;

use super::{Plan, PlanError, PlannedFault, Trigger, validate_options};

impl Plan {
    /// Checks that the plan is consistent and can be executed.
    ///
    /// # Errors
    ///
    /// Returns the first inconsistency or out-of-range value.
    pub fn validate(&self) -> Result<(), PlanError> {
        let scenario = validate_options(&self.options)?;
        if scenario.layout(&self.options)? != self.layout {
            let message = "the processes and clients do not match the scenario and the options";
            return Err(PlanError::Invalid(message.to_owned()));
        }
        scenario.script(&self.layout, &self.options, self.seed)?;
        self.validate_script()?;
        self.validate_rounds()?;

        for (index, fault) in self.faults.iter().enumerate() {
            let target_count = match fault.action.node_fault() {
                Some(_) => self.layout.ids.len(),
                None => self.layout.endpoint_names().len(),
            };
            if let Some(problem) = fault.validation_error(target_count) {
                let number = index + 1;
                return Err(PlanError::Invalid(format!("fault {number} {problem}")));
            }
        }
        Ok(())
    }

    /// Checks that the plan can run in real time. The error quotes `reason`, which explains why
    /// virtual time is not used.
    ///
    /// # Errors
    ///
    /// Fails if the plan has a feature of virtual time, or its nodes need their own addresses.
    pub fn validate_for_real_time(
        &self,
        scenario: &Scenario,
        reason: &str,
    ) -> Result<(), PlanError> {
        let reason = reason.to_owned();
        if let Some(cause) = find_need_for_addresses(scenario, &self.layout) {
            return Err(PlanError::AddressesInRealTime { cause, reason });
        }
        if let Some(VirtualTimeNeed { feature, remedy }) = self.find_need_for_virtual_time() {
            return Err(PlanError::NeedsVirtualTime {
                feature,
                remedy,
                reason,
            });
        }
        Ok(())
    }

    /// Returns the first fault or option that works only in virtual time.
    fn find_need_for_virtual_time(&self) -> Option<VirtualTimeNeed> {
        for &kind in Fault::ALL {
            if let Some(need) = kind.definition().virtual_time
                && self.has_fault(kind)
            {
                return Some(need);
            }
        }
        if self.watches_events() {
            return Some(VirtualTimeNeed {
                feature: "`nemesis_after`",
                remedy: "Remove it",
            });
        }
        if self.layout.has_shutdown() {
            return Some(VirtualTimeNeed {
                feature: "`sigterm_after`",
                remedy: "Remove it",
            });
        }
        if let Some(StartDate::At(_)) = self.options.date {
            return Some(VirtualTimeNeed {
                feature: "A fixed `date`",
                remedy: "Remove it",
            });
        }
        if self.options.explore.is_some() {
            return Some(VirtualTimeNeed {
                feature: "--explore",
                remedy: "Remove it",
            });
        }
        None
    }

    /// Returns whether a fault of this kind is requested or planned.
    fn has_fault(&self, kind: Fault) -> bool {
        self.options.nemesis.contains(&kind)
            || self.faults.iter().any(|planned| planned.fault == kind)
    }
}

/// Returns the reason why the hosts cannot share the loopback address, if there is one.
fn find_need_for_addresses(scenario: &Scenario, layout: &Layout) -> Option<&'static str> {
    let is_address =
        |name: &str| name == "address" || name == "port" || layout.ids.iter().any(|id| id == name);
    if layout.has_adapters() {
        Some("has an adapter")
    } else if scenario.uses_variable(is_address) || !layout.addresses.is_empty() {
        Some("uses the addresses of nodes")
    } else if layout.hosts().count() < layout.processes.len() {
        Some("has several processes on one node")
    } else if has_duplicate_fixed_port(layout) {
        Some("has several nodes that listen on the same port")
    } else {
        None
    }
}

/// Returns whether a fixed port occurs more than once among all processes.
fn has_duplicate_fixed_port(layout: &Layout) -> bool {
    let mut used_ports = Vec::new();
    for process in &layout.processes {
        if !process.has_fixed_ports {
            continue;
        }
        for &port in &process.ports {
            if used_ports.contains(&port) {
                return true;
            }
            used_ports.push(port);
        }
    }
    false
}

impl PlannedFault {
    /// Describes why this fault is invalid in a cluster of `nodes` nodes, or returns `None` if it
    /// is valid.
    fn validation_error(&self, nodes: usize) -> Option<String> {
        const MAX_DURATION_NS: u64 = MAX_DURATION_S as u64 * 1_000_000_000;
        if self.begin_ns > self.end_ns || self.end_ns > MAX_DURATION_NS {
            let begin = self.begin_ns;
            let end = self.end_ns;
            return Some(format!("has an invalid time range: {begin} ns to {end} ns"));
        }

        let mut targets = self.action.nodes();
        if let Some(partition) = &self.partition {
            targets.extend(partition.groups.concat());
        }
        if let Some(node) = targets.into_iter().find(|&node| node >= nodes) {
            return Some(format!(
                "targets node {node}, but the highest node index is {}",
                nodes - 1
            ));
        }
        if matches!(self.trigger, Trigger::Sync { .. }) && !self.action.is_power() {
            return Some("waits for a sync, but only a power fault can".to_owned());
        }

        let reacts_too_late = match self.trigger {
            Trigger::Message(trigger) => trigger.reaction_ns > MAX_DURATION_NS,
            _ => false,
        };
        if reacts_too_late || !self.action.is_valid(self.fault, MAX_DURATION_MS) {
            return Some("has a value that is out of range".to_owned());
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use hardware::ClockSkew;
    use workloads::RunOptions;
    use workloads::fault::{Fault, NodeFault};
    use workloads::random::Seed;

    use super::*;
    use crate::plan::echo_options;

    /// Asserts that `edit` makes a valid plan invalid, with an error that contains `expected`.
    #[track_caller]
    fn assert_rejected(edit: fn(&mut Plan), expected: &str) {
        let options = RunOptions {
            nemesis: vec![Fault::Partition, Fault::Kill, Fault::Skew],
            ..echo_options()
        };
        let mut plan = Plan::generate(vec!["./node".to_owned()], Seed(1), options).expect("a plan");
        assert_eq!(plan.validate(), Ok(()));

        edit(&mut plan);
        let error = plan.validate().expect_err(expected).to_string();
        assert!(error.contains(expected), "{error}");
    }

    #[test]
    fn rejects_invalid_plans() {
        const HUGE_SKEW: ClockSkew = ClockSkew {
            offset_ns: i64::MIN,
            drift_ppm: 0,
        };

        assert_rejected(
            |plan| plan.options.node_count = 1_000_000_000,
            "--node-count must be",
        );
        assert_rejected(|plan| plan.options.rate = -1.0, "--rate must be");
        assert_rejected(
            |plan| plan.layout.ids.clear(),
            "the processes and clients do not match",
        );
        assert_rejected(
            |plan| plan.faults[0].action = NodeFault::Kill.on(vec![7]),
            "fault 1 targets node 7, but the highest node index is 4",
        );
        assert_rejected(
            |plan| plan.faults[0].end_ns = u64::MAX,
            "fault 1 has an invalid time range",
        );
        assert_rejected(
            |plan| plan.faults[0].action = NodeFault::Skew(HUGE_SKEW).on(vec![0]),
            "fault 1 has a value that is out of range",
        );
    }
}
