//! Converts a planned fault, which refers to nodes by index, to the form that events record.

use workloads::fault::{FaultEffect, FaultSpec, Partition, Selection};

use super::{Plan, PlannedFault, Trigger};

impl Plan {
    /// Returns `fault` with the names of its targets.
    #[must_use]
    pub fn fault_spec(&self, fault: &PlannedFault) -> FaultSpec {
        let names = self.layout.endpoint_names();
        let pending = pending_selection(fault);
        let name_all = |nodes: &[usize]| {
            // Until its target is chosen, a fault is written for a placeholder node.
            if pending.is_some() {
                return Vec::new();
            }
            nodes.iter().map(|&node| names[node].to_owned()).collect()
        };

        let effect = match &fault.partition {
            Some(Partition { shape, groups }) => Some(FaultEffect::Partition(Partition {
                shape: *shape,
                groups: groups.iter().map(|group| name_all(group)).collect(),
            })),
            None => FaultEffect::from_action(&fault.action, &names),
        };
        let nodes = name_all(&fault.action.nodes());

        // A process that is a node of its own is named once.
        let process = fault
            .aim
            .process
            .clone()
            .filter(|name| !nodes.contains(name));

        FaultSpec {
            kind: fault.fault,
            nodes,
            effect,
            process,
            selection: fault.aim.selection.clone().or(pending),
            table: fault.table,
            is_final: matches!(fault.trigger, Trigger::Recovery { .. }),
        }
    }
}

/// Returns the rule that will choose the target of a fault, if that has yet to happen.
fn pending_selection(fault: &PlannedFault) -> Option<Selection> {
    if fault.aim.selection.is_some() {
        return None;
    }
    if let Some(event) = &fault.aim.event {
        return Some(Selection::Event(event.name.clone()));
    }
    if matches!(fault.trigger, Trigger::Message(_)) {
        return Some(Selection::Sender(None));
    }
    fault.aim.is_at_leader.then_some(Selection::Leader)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::mem::discriminant;

    use workloads::RunOptions;
    use workloads::fault::{Fault, NodeFault};
    use workloads::options::NemesisTarget;
    use workloads::random::Seed;

    use super::*;
    use crate::plan::echo_options;

    /// Describes the first fault of each kind and effect.
    fn describe_faults(target: NemesisTarget, nemesis: &[Fault]) -> String {
        let options = RunOptions {
            node_count: 5,
            nemesis: nemesis.to_vec(),
            nemesis_interval: 0.2,
            nemesis_target: vec![target],
            ..echo_options()
        };
        let plan = Plan::generate(vec!["./node".to_owned()], Seed(1), options).expect("a plan");
        let mut examples = BTreeMap::new();
        for fault in &plan.faults {
            let shape = fault
                .partition
                .as_ref()
                .map(|partition| discriminant(&partition.shape));
            let effect = fault.action.node_fault();
            let drifts = matches!(effect, Some(NodeFault::Skew(skew)) if skew.drift_ppm != 0);
            let variant = (fault.fault, format!("{shape:?}"), drifts);
            examples
                .entry(variant)
                .or_insert_with(|| format!("{}\n", plan.fault_spec(fault)));
        }
        examples.into_values().collect()
    }

    #[test]
    fn describes_every_kind_of_fault() {
        let faults = crate::plan::workload_faults();
        insta::assert_snapshot!(describe_faults(NemesisTarget::Node, &faults));
    }

    #[test]
    fn describes_targets_that_are_not_chosen_yet() {
        let nemesis = [Fault::Partition, Fault::Reorder, Fault::Kill];
        insta::assert_snapshot!(describe_faults(NemesisTarget::Sender, &nemesis), @r"
        partition: the sender
        reorder: a rare message is held back
        kill: the sender
        ");
        let kill = describe_faults(NemesisTarget::Leader, &[Fault::Kill]);
        insta::assert_snapshot!(kill, @"kill: the leader");
    }
}
