//! Plans the faults that `--liveness majority` leaves active during the final phase.
//!
//! Healing every fault hides bugs in which a cluster only makes progress with the help of all its
//! nodes. The idea is from the liveness mode of TigerBeetle's simulator (2023).

use workloads::fault::{Fault, FaultAction, NodeFault, Partition};
use workloads::options::Liveness;
use workloads::random::RandomStream;

use super::{Plan, PlannedFault, Trigger, Until};

impl Plan {
    /// Returns the nodes in the random order in which they are chosen to fail for good, and the
    /// stream that has shuffled them.
    pub(super) fn failure_order(&self) -> (Vec<usize>, RandomStream) {
        let (mut nodes, mut random) = (
            Vec::from_iter(0..self.options.node_count),
            self.seed.stream("faults/liveness"),
        );
        random.shuffle(&mut nodes);
        (nodes, random)
    }

    /// Returns one permanent fault for each node of a random, largest minority.
    pub(super) fn liveness_faults(&self) -> Vec<PlannedFault> {
        if self.options.liveness != Some(Liveness::Majority) {
            return Vec::new();
        }
        let (count, (nodes, mut random)) = (self.options.node_count, self.failure_order());
        let can_kill = self.options.nemesis.contains(&Fault::Kill);
        let to_fault = |&node: &usize| {
            let others = || (0..count).filter(|other| *other != node);
            let (fault, action) = match random.below(3 + u64::from(can_kill)) {
                0 => (Fault::Pause, NodeFault::Pause.on(vec![node])),
                1 => {
                    let links = others().map(|to| (node, to)).collect();
                    (Fault::Oneway, FaultAction::cut(links))
                }
                2 => {
                    let links = others().flat_map(|it| [(node, it), (it, node)]).collect();
                    (Fault::Isolate, FaultAction::cut(links))
                }
                _ => (Fault::Kill, NodeFault::Kill.on(vec![node])),
            };
            PlannedFault {
                trigger: Trigger::Recovery { node },
                until: Until::RunEnds,
                partition: (fault == Fault::Isolate).then(|| Partition::isolating(vec![node])),
                ..PlannedFault::new(fault, action)
            }
        };
        nodes[..(count - 1) / 2].iter().map(to_fault).collect()
    }

    /// Returns whether a node is left broken during the final phase.
    #[must_use]
    pub fn is_left_broken(&self, node: usize) -> bool {
        self.options.liveness == Some(Liveness::Majority)
            && self
                .faults
                .iter()
                .any(|fault| fault.trigger == Trigger::Recovery { node })
    }
}
