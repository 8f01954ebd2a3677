//! Begins and ends the planned faults.

use std::collections::BTreeSet;

use workloads::event::NodeEventKind;

use super::phases::Phase;
use super::{Core, Output, Timer};
use crate::plan::{ClockChange, FaultAction};

/// Which planned faults are active, by index.
#[derive(Debug, Default)]
pub(super) struct Nemesis {
    pub(super) active: BTreeSet<usize>,
}

impl Core<'_> {
    /// Arms all faults; their times are counted from now.
    pub(super) fn arm_faults(&mut self) {
        for (index, fault) in self.plan.faults.iter().enumerate() {
            self.timers
                .at(self.now_ns + fault.begin_ns, Timer::FaultBegins(index));
        }
    }

    pub(super) fn fault_begins(&mut self, index: usize) {
        if !matches!(self.phase, Phase::Main { .. }) {
            return;
        }
        let plan = self.plan;
        let fault = &plan.faults[index];
        self.timers.at(
            self.now_ns + fault.end_ns - fault.begin_ns,
            Timer::FaultEnds(index),
        );
        self.nemesis.active.insert(index);
        self.record_fault(fault, true);
        match &fault.action {
            FaultAction::Links { links, effect } => {
                self.router.links.disturb(index, links, *effect);
            }
            FaultAction::Kill(nodes) => nodes.iter().for_each(|&n| self.kill_node(n)),
            FaultAction::Pause(nodes) => nodes.iter().for_each(|&n| self.pause_node(n)),
            FaultAction::Skew { nodes, change } => self.skew_nodes(nodes, *change),
        }
    }

    pub(super) fn fault_ends(&mut self, index: usize) {
        if !self.nemesis.active.remove(&index) {
            return;
        }
        let plan = self.plan;
        let fault = &plan.faults[index];
        self.record_fault(fault, false);
        match &fault.action {
            FaultAction::Links { .. } => self.router.links.heal(index),
            FaultAction::Kill(nodes) => nodes.iter().for_each(|&n| self.restart_node(n)),
            FaultAction::Pause(nodes) => nodes.iter().for_each(|&n| self.resume_node(n)),
            FaultAction::Skew { nodes, .. } => self.skew_nodes(nodes, ClockChange::default()),
        }
    }

    /// Ends every fault that is still active.
    pub(super) fn heal_everything(&mut self) {
        for index in self.nemesis.active.clone() {
            self.fault_ends(index);
        }
    }

    /// Clocks belong to the place where a node lives, so it need not be there.
    fn skew_nodes(&mut self, nodes: &[usize], change: ClockChange) {
        let skews = nodes.iter().map(|&node| Output::Skew(node, change));
        self.out.extend(skews);
    }

    fn kill_node(&mut self, node: usize) {
        if self.nodes[node].kill() {
            self.record_node(node, NodeEventKind::Killed);
            self.out.push(Output::Kill(node));
            self.drop_held(node, "the node was killed");
            self.fail_requests_to(node, "the node was killed before it answered");
        }
    }

    fn pause_node(&mut self, node: usize) {
        if self.nodes[node].pause() {
            self.record_node(node, NodeEventKind::Paused);
            self.out.push(Output::Pause(node));
        }
    }

    fn resume_node(&mut self, node: usize) {
        if self.nodes[node].resume() {
            self.record_node(node, NodeEventKind::Resumed);
            self.out.push(Output::Resume(node));
            self.release_held(node);
        }
    }
}
