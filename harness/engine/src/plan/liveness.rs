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
        let mut nodes: Vec<usize> = (0..self.options.node_count).collect();
        let mut random = self.seed.stream("faults/liveness");
        random.shuffle(&mut nodes);
        (nodes, random)
    }

    /// Returns one permanent fault for each node of a random, largest minority.
    pub(super) fn liveness_faults(&self) -> Vec<PlannedFault> {
        if self.options.liveness != Some(Liveness::Majority) {
            return Vec::new();
        }

        let (nodes, mut random) = self.failure_order();
        let minority_size = (self.options.node_count - 1) / 2;
        let mut faults = Vec::new();
        for &node in &nodes[..minority_size] {
            faults.push(PlannedFault {
                trigger: Trigger::Recovery { node },
                until: Until::RunEnds,
                ..self.sample_node_failure(node, &mut random)
            });
        }
        faults
    }

    /// Samples a fault that takes `node` out of the cluster.
    fn sample_node_failure(&self, node: usize, random: &mut RandomStream) -> PlannedFault {
        let peers = (0..self.options.node_count).filter(|&peer| peer != node);
        let can_kill = self.options.nemesis.contains(&Fault::Kill);
        let choice_count = if can_kill { 4 } else { 3 };

        match random.below(choice_count) {
            0 => PlannedFault::new(Fault::Pause, NodeFault::Pause.on(vec![node])),
            1 => {
                let links = peers.map(|peer| (node, peer)).collect();
                PlannedFault::new(Fault::Oneway, FaultAction::cut(links))
            }
            2 => {
                let mut links = Vec::new();
                for peer in peers {
                    links.push((node, peer));
                    links.push((peer, node));
                }
                PlannedFault {
                    partition: Some(Partition::isolating(vec![node])),
                    ..PlannedFault::new(Fault::Isolate, FaultAction::cut(links))
                }
            }
            _ => PlannedFault::new(Fault::Kill, NodeFault::Kill.on(vec![node])),
        }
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
