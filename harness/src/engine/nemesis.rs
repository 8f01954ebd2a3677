//! The nemesis, which injects and heals the planned faults.

use std::collections::BTreeSet;

use workloads::event::{DropReason, NodeEventKind};

use super::phases::Phase;
use super::{Engine, Output, Timer};
use crate::plan::{ClockSkew, FaultAction};

/// The set of active faults, as indices into the plan.
#[derive(Debug, Default)]
pub(super) struct Nemesis {
    pub(super) active: BTreeSet<usize>,
}

impl Engine<'_> {
    /// Schedules all planned faults, relative to the current time.
    pub(super) fn schedule_faults(&mut self) {
        for (index, fault) in self.plan.faults.iter().enumerate() {
            self.timers
                .schedule(self.now_ns + fault.begin_ns, Timer::FaultStart(index));
        }
    }

    /// Injects a planned fault and schedules its end. Does nothing outside the main phase.
    pub(super) fn start_fault(&mut self, index: usize) {
        if !matches!(self.phase, Phase::Main { .. }) {
            return;
        }
        let plan = self.plan;
        let fault = &plan.faults[index];
        self.timers.schedule(
            self.now_ns + fault.end_ns - fault.begin_ns,
            Timer::FaultEnd(index),
        );
        let is_new = self.nemesis.active.insert(index);
        debug_assert!(is_new, "fault {index} started twice");
        self.record_fault(fault, true);
        match &fault.action {
            FaultAction::Links { links, effect } => {
                self.router.links.add_fault(index, links, *effect);
            }
            FaultAction::Kill(nodes) => nodes.iter().for_each(|&n| self.kill_node(n)),
            FaultAction::Pause(nodes) => nodes.iter().for_each(|&n| self.pause_node(n)),
            FaultAction::Skew { nodes, change } => self.skew_nodes(nodes, *change),
        }
    }

    /// Heals a fault if it is still active.
    pub(super) fn stop_fault(&mut self, index: usize) {
        if !self.nemesis.active.remove(&index) {
            return;
        }
        let plan = self.plan;
        let fault = &plan.faults[index];
        self.record_fault(fault, false);
        match &fault.action {
            FaultAction::Links { .. } => self.router.links.remove_fault(index),
            FaultAction::Kill(nodes) => nodes.iter().for_each(|&n| self.restart_node(n)),
            FaultAction::Pause(nodes) => nodes.iter().for_each(|&n| self.resume_node(n)),
            FaultAction::Skew { nodes, .. } => self.skew_nodes(nodes, ClockSkew::default()),
        }
    }

    /// Heals all active faults.
    pub(super) fn heal_all_faults(&mut self) {
        for index in self.nemesis.active.clone() {
            self.stop_fault(index);
        }
    }

    /// Skews the clocks of `nodes`. A clock belongs to the host, so the node need not be running.
    fn skew_nodes(&mut self, nodes: &[usize], change: ClockSkew) {
        let skews = nodes.iter().map(|&node| Output::Skew(node, change));
        self.outputs.extend(skews);
    }

    fn kill_node(&mut self, node: usize) {
        if self.nodes[node].kill() {
            self.record_node_event(node, NodeEventKind::Killed);
            self.outputs.push(Output::Kill(node));
            self.drop_held_messages(node, DropReason::NodeKilled);
            self.abandon_ops_on_node(node, "the node was killed before it answered");
        }
    }

    fn pause_node(&mut self, node: usize) {
        if self.nodes[node].pause() {
            self.record_node_event(node, NodeEventKind::Paused);
            self.outputs.push(Output::Pause(node));
        }
    }

    fn resume_node(&mut self, node: usize) {
        if self.nodes[node].resume() {
            self.record_node_event(node, NodeEventKind::Resumed);
            self.outputs.push(Output::Resume(node));
            self.release_held_messages(node);
        }
    }
}
