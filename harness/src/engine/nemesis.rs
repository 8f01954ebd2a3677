//! The nemesis, which injects and heals the planned faults.

use std::collections::BTreeSet;

use workloads::event::{DropReason, NodeEventKind};
use workloads::scenario::{ExpectedText, ResponseCount};

use super::phases::Phase;
use super::{Engine, Output, Timer};
use crate::plan::{ClockSkew, FaultAction, Trigger, Until};

/// The state of the planned faults, which are identified by their indices in the plan.
#[derive(Debug, Default)]
pub(super) struct Nemesis<'a> {
    pub(super) active: BTreeSet<usize>,
    pub(super) started: BTreeSet<usize>,
    countdowns: Vec<Countdown<'a>>,
}

/// A fault that waits for responses in order to start or to end.
#[derive(Debug)]
struct Countdown<'a> {
    fault: usize,
    responses: &'a ResponseCount,
    pattern: Option<ExpectedText>,
    remaining: u64,
}

impl<'a> Nemesis<'a> {
    fn await_responses(&mut self, fault: usize, responses: &'a ResponseCount) {
        self.countdowns.push(Countdown {
            fault,
            responses,
            pattern: responses.request_pattern(),
            remaining: responses.count,
        });
    }
}

impl Engine<'_> {
    /// Injects the faults that are active before any process starts, and arms those that wait for
    /// responses.
    pub(super) fn arm_faults(&mut self) {
        for (index, fault) in self.plan.faults.iter().enumerate() {
            match &fault.trigger {
                Trigger::Boot => self.inject_fault(index),
                Trigger::After(responses) => self.nemesis.await_responses(index, responses),
                Trigger::MainPhase | Trigger::Sync { .. } => {}
            }
        }
    }

    /// Schedules the faults whose times count from the start of the main phase, which is now.
    pub(super) fn schedule_faults(&mut self) {
        for (index, fault) in self.plan.faults.iter().enumerate() {
            match fault.trigger {
                Trigger::MainPhase => self
                    .timers
                    .schedule(self.now_ns + fault.begin_ns, Timer::FaultStart(index)),
                Trigger::Boot => self.schedule_end(index),
                Trigger::Sync { timeout_ns, .. } => self.await_sync(index, timeout_ns),
                Trigger::After(_) => {}
            }
        }
    }

    /// Counts a response from `to` to `from`, and starts or heals the faults that waited for it.
    /// `acknowledged` is the text of the request if the response has a 2xx status.
    pub(super) fn count_response(&mut self, (from, to): (&str, &str), acknowledged: Option<&str>) {
        let finished = self.nemesis.countdowns.extract_if(.., |countdown| {
            let is_on_link = countdown.responses.from == from && countdown.responses.to == to;
            let matches =
                |pattern: &ExpectedText| acknowledged.is_some_and(|it| pattern.check(it).is_ok());
            let counts = is_on_link && countdown.pattern.as_ref().is_none_or(matches);
            countdown.remaining = countdown.remaining.saturating_sub(counts.into());
            countdown.remaining == 0
        });
        for index in finished.map(|it| it.fault).collect::<Vec<_>>() {
            match self.nemesis.started.contains(&index) {
                true => self.stop_fault(index),
                false => self.start_fault(index),
            }
        }
    }

    /// Injects a planned fault and schedules its end. Only a scenario's own faults can start
    /// outside the main phase.
    pub(super) fn start_fault(&mut self, index: usize) {
        // A fault that waits for a sync has a second timer, for its timeout.
        if self.nemesis.started.contains(&index) {
            return;
        }
        if matches!(self.phase, Phase::Main { .. }) || self.plan.faults[index].is_scripted() {
            self.schedule_end(index);
            self.inject_fault(index);
        }
    }

    fn schedule_end(&mut self, index: usize) {
        let fault = &self.plan.faults[index];
        if let Until::Recovery | Until::Elapsed = fault.until {
            let end_ns = self.now_ns + fault.end_ns - fault.begin_ns;
            self.timers.schedule(end_ns, Timer::FaultEnd(index));
        }
    }

    fn inject_fault(&mut self, index: usize) {
        let plan = self.plan;
        let fault = &plan.faults[index];
        let is_new = self.nemesis.started.insert(index);
        debug_assert!(is_new, "fault {index} started twice");
        self.nemesis.active.insert(index);
        if let Until::After(responses) = &fault.until {
            self.nemesis.await_responses(index, responses);
        }
        self.record_fault(fault, true);
        match &fault.action {
            FaultAction::Links { links, effect } => {
                self.router.links.add_fault(index, links, *effect);
            }
            FaultAction::Connections { link, effect } => {
                self.router
                    .connection_faults
                    .insert(index, ((*link).into(), *effect));
                self.on_connection_faults_changed();
            }
            FaultAction::Kill(nodes) => nodes.iter().for_each(|&n| self.kill_node(n)),
            FaultAction::Power(nodes) => self.cut_power(nodes),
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
            FaultAction::Connections { .. } => drop(self.router.connection_faults.remove(&index)),
            FaultAction::Kill(nodes) => self.restart_nodes(nodes, false),
            FaultAction::Power(nodes) => self.restart_nodes(nodes, true),
            FaultAction::Pause(nodes) => nodes.iter().for_each(|&n| self.resume_node(n)),
            FaultAction::Skew { nodes, .. } => self.skew_nodes(nodes, ClockSkew::default()),
        }
    }

    /// Heals all active faults, except those of a scenario, which follow their own schedule.
    pub(super) fn heal_all_faults(&mut self) {
        for index in self.nemesis.active.clone() {
            if !self.plan.faults[index].is_scripted() {
                self.stop_fault(index);
            }
        }
    }

    /// Skews the clocks of `nodes`. A clock belongs to the host, so the node need not be running.
    fn skew_nodes(&mut self, nodes: &[usize], change: ClockSkew) {
        let skews = nodes.iter().map(|&node| Output::Skew(node, change));
        self.outputs.extend(skews);
    }

    pub(super) fn kill_node(&mut self, node: usize) {
        if self.nodes[node].kill() {
            self.record_node_event(node, NodeEventKind::Killed);
            self.outputs.push(Output::Kill(node));
            self.drop_held_messages(node, DropReason::NodeKilled);
            self.abandon_ops_on_node(node, "the node was killed before it answered");
            self.crash_connections(node);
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
