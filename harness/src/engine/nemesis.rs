//! The nemesis, which injects and heals the planned faults.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use checker::history::ErrorCause;
use workloads::event::{DropReason, NodeEventKind, Selection};
use workloads::scenario::{ExpectedText, ResponseCount};

use super::phases::Phase;
use super::{Engine, Output, TimeNs, Timer};
use crate::plan::{ClockSkew, FaultAction, PlannedFault, Trigger, Until};

/// The state of the planned faults, which are identified by their indices in the plan.
#[derive(Debug, Default)]
pub(super) struct Nemesis<'a> {
    pub(super) active: BTreeSet<usize>,
    pub(super) started: BTreeSet<usize>,
    countdowns: Vec<Countdown<'a>>,
    /// The faults whose targets were chosen during the run, with those targets.
    pub(super) aimed: BTreeMap<usize, PlannedFault>,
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

impl<'a> Engine<'a> {
    /// Returns the fault with this index, with its actual target.
    fn fault(&self, index: usize) -> Cow<'a, PlannedFault> {
        match self.nemesis.aimed.get(&index) {
            Some(aimed) => Cow::Owned(aimed.clone()),
            None => Cow::Borrowed(&self.plan.faults[index]),
        }
    }

    /// Iterates over the actions of the active faults that apply to `process`, oldest first.
    fn actions_on(&self, process: usize) -> impl Iterator<Item = FaultAction> {
        let active = self.nemesis.active.iter().map(|index| self.fault(*index));
        let own = active.filter(move |fault| self.plan.victims(fault).contains(&process));
        own.map(|fault| fault.action.clone())
    }

    /// Restarts a process that is down, unless an active fault keeps it down.
    pub(super) fn restart_unless_down(&mut self, process: usize) {
        let keeps_down = |it| matches!(it, FaultAction::Kill(_) | FaultAction::Power(_));
        if !self.actions_on(process).any(keeps_down) {
            self.restart_node(process);
        }
    }

    /// Returns whether an active fault keeps a process down or paused.
    pub(super) fn is_held_by_fault(&self, process: usize) -> bool {
        let holds = |it| {
            matches!(
                it,
                FaultAction::Kill(_) | FaultAction::Power(_) | FaultAction::Pause(_)
            )
        };
        self.actions_on(process).any(holds)
    }

    /// Pauses or resumes a process, depending on whether an active fault pauses it.
    pub(super) fn update_pause(&mut self, process: usize) {
        let is_paused = self
            .actions_on(process)
            .any(|it| matches!(it, FaultAction::Pause(_)));
        match is_paused {
            true => self.pause_node(process),
            false => self.resume_node(process),
        }
    }

    /// Gives a process the clock of the latest active fault that skews it. A clock belongs to the
    /// host, so the process need not be running.
    fn update_skew(&mut self, process: usize) {
        let skews = self.actions_on(process).filter_map(|action| match action {
            FaultAction::Skew { change, .. } => Some(change),
            _ => None,
        });
        let skew = skews.last().unwrap_or_else(ClockSkew::default);
        self.outputs.push(Output::Skew(process, skew));
    }

    /// Injects the faults that are active before any process starts, and arms those that wait for
    /// responses.
    pub(super) fn arm_faults(&mut self) {
        for (index, fault) in self.plan.faults.iter().enumerate() {
            match &fault.trigger {
                Trigger::Boot => self.inject_fault(index),
                Trigger::After(responses) => self.nemesis.await_responses(index, responses),
                _ => {}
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
                Trigger::Message(_) => self
                    .timers
                    .schedule(self.now_ns + fault.begin_ns, Timer::TriggerArmed(index)),
                Trigger::After(_) | Trigger::Recovery { .. } => {}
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
        self.record_trigger(index);
        // A fault that waits for a sync has a second timer, for its timeout.
        if self.nemesis.started.contains(&index) {
            return;
        }
        if matches!(self.phase, Phase::Main { .. }) || self.plan.faults[index].outlasts_main_phase()
        {
            self.schedule_end(index);
            self.inject_fault(index);
        }
    }

    /// Schedules the start of a fault whose trigger has occurred.
    pub(super) fn trigger_fault(&mut self, index: usize, at_ns: TimeNs) {
        self.record_trigger(index);
        self.timers.schedule(at_ns, Timer::FaultStart(index));
    }

    /// Records that a fault has stopped waiting for its trigger, unless it already has.
    pub(super) fn record_trigger(&mut self, index: usize) {
        self.milestones
            .triggered_ns
            .entry(index)
            .or_insert(self.now_ns);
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
        if fault.aim.is_at_leader && !self.nemesis.aimed.contains_key(&index) {
            let (node, selection) = match self.adapters.leader.current {
                Some(leader) => (leader, Selection::Leader),
                None => (self.busiest_node(), Selection::BusiestNode),
            };
            self.nemesis
                .aimed
                .insert(index, fault.at_node(node, selection));
        }
        let fault = &*self.fault(index);
        let victims = self.plan.victims(fault).into_iter();
        self.record_fault(index, fault, true);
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
            FaultAction::Hold(_) => {}
            FaultAction::Kill(_) => victims.for_each(|n| self.kill_node(n)),
            FaultAction::Pause(_) => victims.for_each(|n| self.pause_node(n)),
            FaultAction::Skew { .. } => victims.for_each(|n| self.update_skew(n)),
            FaultAction::Power(_) => self.cut_power(&Vec::from_iter(victims)),
        }
    }

    /// Heals a fault if it is still active.
    pub(super) fn stop_fault(&mut self, index: usize) {
        if !self.nemesis.active.remove(&index) {
            return;
        }
        let fault = &*self.fault(index);
        let victims = self.plan.victims(fault).into_iter();
        self.record_fault(index, fault, false);
        self.adapters.on_healed(self.now_ns);
        match &fault.action {
            FaultAction::Links { .. } => self.router.links.remove_fault(index),
            FaultAction::Connections { .. } => drop(self.router.connection_faults.remove(&index)),
            FaultAction::Hold(_) => self.release_hold(index),
            FaultAction::Kill(_) | FaultAction::Power(_) => {
                victims.for_each(|n| self.restart_unless_down(n));
            }
            FaultAction::Pause(_) => victims.for_each(|n| self.update_pause(n)),
            FaultAction::Skew { .. } => victims.for_each(|n| self.update_skew(n)),
        }
    }

    /// Heals all active faults, except those that outlast the main phase. Then
    /// breaks the nodes that stay broken in the final phase.
    pub(super) fn heal_all_faults(&mut self) {
        for index in self.nemesis.active.clone() {
            if !self.plan.faults[index].outlasts_main_phase() {
                self.stop_fault(index);
            }
        }
        for (index, fault) in self.plan.faults.iter().enumerate() {
            if let Trigger::Recovery { .. } = fault.trigger {
                self.start_fault(index);
            }
        }
    }

    pub(super) fn kill_node(&mut self, node: usize) {
        if self.nodes[node].kill() {
            self.record_node_event(node, NodeEventKind::Killed);
            self.outputs.push(Output::Kill(node));
            self.drop_held_messages(node, DropReason::NodeKilled);
            self.abandon_ops_on_node(node, &ErrorCause::KilledWhilePending);
            // While a host has another process, its kernel closes the sockets of a killed one.
            let host = self.plan.layout.processes[node].host;
            if self
                .plan
                .layout
                .processes_on(host)
                .all(|it| self.nodes[it].has_stopped())
            {
                self.crash_connections(host);
            }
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
            if let Some(slot) = self.plan.layout.client_of(node) {
                self.restart_timeout(slot);
                self.on_adapter_available(slot);
            }
        }
    }
}
