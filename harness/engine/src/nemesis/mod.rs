//! The nemesis, which decides when the planned faults start and end, and what they hit.
//!
//! - `effects`: the actions that inject and heal each fault.
//! - `power`: faults that wait for a sync, and the record of what a power loss undid.
//! - `triggers`: faults that wait for a rare message or an event.

mod effects;
mod power;
mod triggers;

use std::collections::{BTreeMap, BTreeSet};

use hardware::DiskFault;
use workloads::event::NodeEventKind;
use workloads::fault::{LinkEffect, LinkFault, NodeFault, ProcessState, Selection};
use workloads::scenario::{ExpectedText, ResponseCount};

use super::context::Context;
use super::ids::FaultId;
use super::recorder::Message;
use super::router::streams::Route;
use super::{TimeNs, Timer};
use crate::plan::{AwaitedEvent, Plan, PlannedFault, Trigger, Until};
pub(super) use power::record_lost_changes;

/// A change to the network or to a process that the engine must make.
#[derive(Debug)]
pub(super) enum NemesisAction {
    /// Call [`Nemesis::start`] once the previous actions have taken effect.
    Start(FaultId),
    /// Call [`Nemesis::stop`] once the previous actions have taken effect.
    Stop(FaultId),
    /// Apply an effect to the messages on these links.
    BreakLinks(FaultId, Vec<(usize, usize)>, LinkEffect),
    /// Apply an effect to the connections on this route.
    BreakConnections(FaultId, Route, LinkFault),
    /// Drop all packets from and to these hosts.
    Silence(FaultId, Vec<usize>),
    /// Remove whatever effect the fault had on the network.
    Healed(FaultId),
    /// Send a message that was held back on this link.
    Transmit(Route, Message),
    Kill(usize),
    /// Send SIGTERM to a process, and kill it if it does not exit.
    Terminate(usize),
    /// Reset the directory of a host that is down.
    Wipe(usize),
    /// Undo the unsynced changes of a process that is down.
    LosePower(usize),
    /// Start or end a fault on the disk of a process.
    SetDiskFault(usize, FaultId, Option<DiskFault>),
    /// Start a task, unless it is still running.
    RunTask(usize),
    Restart(usize),
    Pause(usize),
    Resume(usize),
}

/// The state of the planned faults.
pub(super) struct Nemesis<'a> {
    plan: &'a Plan,
    active: BTreeSet<FaultId>,
    started: BTreeSet<FaultId>,
    countdowns: Vec<Countdown<'a>>,
    /// The faults whose targets were chosen during the run, with those targets.
    aimed: BTreeMap<FaultId, PlannedFault>,
    /// The most recent leader that the adapters have reported, or that HTTP clients have found.
    leader: Option<usize>,
    /// The time at which a fault last ended.
    healed_ns: TimeNs,
    awaited_packets: BTreeSet<AwaitedPacket>,
    /// The faults that wait for an event, oldest first.
    awaited_events: Vec<(FaultId, &'a AwaitedEvent)>,
    syncs: power::SyncCounter,
    triggers: triggers::Triggers,
}

/// A fault that waits for responses in order to start or to end.
#[derive(Debug)]
struct Countdown<'a> {
    fault: FaultId,
    responses: &'a ResponseCount,
    pattern: Option<ExpectedText>,
    remaining: u64,
}

impl Countdown<'_> {
    /// Returns whether a response counts. See [`Nemesis::count_response`] for the arguments.
    fn matches(&self, (from, to): (&str, &str), acknowledged: Option<&str>) -> bool {
        if self.responses.from != from || self.responses.to != to {
            return false;
        }
        match &self.pattern {
            Some(pattern) => acknowledged.is_some_and(|request| pattern.check(request).is_ok()),
            None => true,
        }
    }
}

/// A fault that waits for a packet. The earliest packet sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct AwaitedPacket {
    number: u64,
    fault: FaultId,
    reaction_ns: u32,
}

impl<'a> Nemesis<'a> {
    pub(super) fn new(plan: &'a Plan) -> Self {
        Self {
            plan,
            active: BTreeSet::new(),
            started: BTreeSet::new(),
            countdowns: Vec::new(),
            aimed: BTreeMap::new(),
            leader: None,
            healed_ns: 0,
            awaited_packets: BTreeSet::new(),
            awaited_events: Vec::new(),
            syncs: power::SyncCounter::default(),
            triggers: triggers::Triggers::new(plan),
        }
    }

    /// Iterates over all faults, as they were planned.
    fn planned(&self) -> impl Iterator<Item = (FaultId, &'a PlannedFault)> + use<'a> {
        (0..).map(FaultId).zip(&self.plan.faults)
    }

    /// Returns a fault with its actual target.
    fn fault(&self, id: FaultId) -> &PlannedFault {
        self.aimed.get(&id).unwrap_or(&self.plan.faults[id.0])
    }

    /// Iterates over the active faults, oldest first.
    pub(super) fn active(&self) -> impl Iterator<Item = &PlannedFault> {
        self.active.iter().map(|id| self.fault(*id))
    }

    pub(super) fn is_active(&self) -> bool {
        !self.active.is_empty()
    }

    /// Returns whether a fault is active that the end of the main phase heals.
    pub(super) fn has_temporary_fault(&self) -> bool {
        !self.active().all(PlannedFault::outlasts_main_phase)
    }

    /// Returns whether such a fault is active, or any fault has ended after `time_ns`.
    pub(super) fn has_disturbed_since(&self, time_ns: TimeNs) -> bool {
        self.has_temporary_fault() || self.healed_ns > time_ns
    }

    pub(super) fn is_fault_active(&self, id: FaultId) -> bool {
        self.active.contains(&id)
    }

    /// Returns the processes that a fault hits.
    pub(super) fn victims(&self, id: FaultId) -> Vec<usize> {
        self.plan.victims(self.fault(id))
    }

    /// Iterates over the active faults that hit a process, oldest first.
    fn faults_on(&self, process: usize) -> impl Iterator<Item = &NodeFault> {
        self.active()
            .filter(move |fault| self.plan.victims(fault).contains(&process))
            .filter_map(|fault| fault.action.node_fault())
    }

    /// Returns whether an active fault keeps a process down.
    pub(super) fn keeps_down(&self, process: usize) -> bool {
        self.faults_on(process)
            .any(|fault| fault.process_state() == ProcessState::Down)
    }

    /// Returns whether an active fault makes the writes or syncs of a process fail.
    pub(super) fn has_disk_error(&self, process: usize) -> bool {
        self.faults_on(process)
            .any(|fault| fault.kind().causes_disk_errors())
    }

    /// Returns whether an active fault keeps a process paused.
    pub(super) fn keeps_paused(&self, process: usize) -> bool {
        self.faults_on(process)
            .any(|fault| fault.process_state() == ProcessState::Paused)
    }

    pub(super) fn set_leader(&mut self, node: usize) {
        self.leader = Some(node);
    }

    /// Returns the node that stands for the leader now, and the rule that chose it.
    fn find_leader(&self) -> (usize, Selection) {
        match self.leader {
            Some(leader) => (leader, Selection::Leader),
            None => (self.triggers.busiest_node(), Selection::BusiestNode),
        }
    }

    /// Starts the faults that are active before any process starts, and arms those that wait for
    /// responses.
    pub(super) fn on_boot(&mut self, cx: &mut Context<'_>) -> Vec<NemesisAction> {
        let mut actions = Vec::new();
        for (id, fault) in self.planned() {
            match &fault.trigger {
                Trigger::Boot => actions.extend(self.inject(cx, id)),
                Trigger::After(responses) => self.await_responses(id, responses),
                _ => {}
            }
        }
        actions
    }

    /// Schedules the faults whose times count from the start of the main phase, which is now.
    pub(super) fn on_main_phase(&mut self, cx: &mut Context<'_>) {
        self.awaited_events.clear();
        self.triggers.disarm();

        let round = cx.round.number;
        for (id, fault) in self.planned().filter(|(_, fault)| fault.round == round) {
            match fault.trigger {
                Trigger::MainPhase => cx.schedule_in(fault.begin_ns, Timer::FaultStart(id)),
                Trigger::Boot => schedule_end(cx, id),
                Trigger::Sync { timeout_ns, .. } => self.await_sync(cx, id, timeout_ns),
                Trigger::Message(_) => cx.schedule_in(fault.begin_ns, Timer::TriggerArmed(id)),
                Trigger::Packet {
                    number,
                    reaction_ns,
                } => {
                    self.awaited_packets.insert(AwaitedPacket {
                        number,
                        fault: id,
                        reaction_ns,
                    });
                }
                Trigger::After(_) | Trigger::Task(_) | Trigger::Recovery { .. } => {}
            }
        }
    }

    /// Heals all faults except those that outlast the main phase. Then breaks the nodes that stay
    /// broken in the final phase.
    pub(super) fn on_recovery(&self) -> Vec<NemesisAction> {
        let mut actions = Vec::new();
        for &id in &self.active {
            if !self.fault(id).outlasts_main_phase() {
                actions.push(NemesisAction::Stop(id));
            }
        }

        for (id, fault) in self.planned() {
            if matches!(fault.trigger, Trigger::Recovery { .. }) {
                actions.push(NemesisAction::Start(id));
            }
        }
        actions
    }

    /// Heals the faults of the task that has ended, and starts those of the `next` one.
    pub(super) fn on_task_change(&self, next: Option<usize>) -> Vec<NemesisAction> {
        let mut actions = Vec::new();
        for &id in &self.active {
            if self.fault(id).until == Until::TaskEnds {
                actions.push(NemesisAction::Stop(id));
            }
        }

        if let Some(task) = next {
            for (id, fault) in self.planned() {
                if fault.trigger == Trigger::Task(task) {
                    actions.push(NemesisAction::Start(id));
                }
            }
        }
        actions
    }

    /// Counts a packet of a connection that `client` has opened, and schedules the faults that
    /// waited for it.
    pub(super) fn count_packet(&mut self, cx: &mut Context<'_>, client: usize) {
        let has_begun = cx.milestones.packets > 0 || self.plan.layout.is_test(client);
        if has_begun && cx.milestones.work_end_ns.is_none() {
            cx.milestones.packets += 1;
        }

        while let Some(&packet) = self.awaited_packets.first()
            && packet.number <= cx.milestones.packets
        {
            self.awaited_packets.pop_first();
            schedule_start(cx, packet.fault, packet.reaction_ns.into());
        }
    }

    /// Gives up the faults that still wait for a packet or an event. A rolling fault happens only
    /// once, so it starts now instead.
    pub(super) fn on_tests_ended(&mut self) -> Vec<NemesisAction> {
        self.awaited_events.clear();
        std::mem::take(&mut self.awaited_packets)
            .into_iter()
            .filter(|packet| self.fault(packet.fault).fault.is_rolling())
            .map(|packet| NemesisAction::Start(packet.fault))
            .collect()
    }

    fn await_responses(&mut self, fault: FaultId, responses: &'a ResponseCount) {
        self.countdowns.push(Countdown {
            fault,
            responses,
            pattern: responses.request_pattern(),
            remaining: responses.count,
        });
    }

    /// Counts a response on a link, given as the names of the client and the server, and starts or
    /// heals the faults that waited for it. `acknowledged` is the text of the request if the
    /// response has a 2xx status.
    pub(super) fn count_response(
        &mut self,
        link: (&str, &str),
        acknowledged: Option<&str>,
    ) -> Vec<NemesisAction> {
        let mut actions = Vec::new();
        for countdown in &mut self.countdowns {
            if countdown.matches(link, acknowledged) {
                countdown.remaining = countdown.remaining.saturating_sub(1);
            }
            if countdown.remaining > 0 {
                continue;
            }
            if self.started.contains(&countdown.fault) {
                actions.push(NemesisAction::Stop(countdown.fault));
            } else {
                actions.push(NemesisAction::Start(countdown.fault));
            }
        }

        self.countdowns.retain(|countdown| countdown.remaining > 0);
        actions
    }

    /// Injects a planned fault and schedules its end. Only a scenario's own faults can start
    /// outside the main phase.
    pub(super) fn start(&mut self, cx: &mut Context<'_>, id: FaultId) -> Vec<NemesisAction> {
        record_trigger(cx, id);
        let is_due = cx.is_main_phase() && self.fault(id).round == cx.round.number;
        let is_allowed = is_due || self.fault(id).outlasts_main_phase();
        // A fault that waits for a sync has a second timer, for its timeout.
        if !is_allowed || self.started.contains(&id) {
            return Vec::new();
        }
        if let Some(event) = &self.plan.faults[id.0].aim.event
            && !self.aimed.contains_key(&id)
        {
            self.awaited_events.push((id, event));
            return Vec::new();
        }

        schedule_end(cx, id);
        self.inject(cx, id)
    }

    fn inject(&mut self, cx: &mut Context<'_>, id: FaultId) -> Vec<NemesisAction> {
        let planned = &self.plan.faults[id.0];
        let is_new = self.started.insert(id);
        debug_assert!(is_new, "{id:?} started twice");
        self.active.insert(id);

        if let Until::After(responses) = &planned.until {
            self.await_responses(id, responses);
        }
        if planned.aim.is_at_leader && !self.aimed.contains_key(&id) {
            let (node, selection) = self.find_leader();
            self.aimed.insert(id, planned.at_node(node, selection));
        }

        cx.record_fault(id, self.fault(id), true);
        self.apply_effect(cx, id)
    }

    /// Heals a fault if it is still active.
    pub(super) fn stop(&mut self, cx: &mut Context<'_>, id: FaultId) -> Vec<NemesisAction> {
        let was_active = self.active.remove(&id);
        if !was_active {
            return Vec::new();
        }
        self.healed_ns = cx.now_ns;
        let mut actions = vec![NemesisAction::Healed(id)];
        actions.extend(self.triggers.release_hold(id));
        cx.record_fault(id, self.fault(id), false);
        actions.extend(self.heal_processes(cx, id));
        actions
    }

    /// Records that some faults of the scenario have never started, if that is the case.
    pub(super) fn report_unstarted(&self, cx: &mut Context<'_>) {
        let mut total = 0;
        let mut unstarted = Vec::new();
        for (id, fault) in self.planned() {
            if fault.table.is_some() {
                total += 1;
                if !self.started.contains(&id) {
                    unstarted.push(fault);
                }
            }
        }

        if let Some(first) = unstarted.first() {
            let event = NodeEventKind::FaultsNotStarted {
                count: unstarted.len(),
                total,
                first: Box::new(self.plan.fault_spec(first)),
            };
            cx.record_node_event(0, event);
        }
    }
}

/// Schedules the start of a fault whose trigger has occurred.
fn schedule_start(cx: &mut Context<'_>, id: FaultId, delay_ns: TimeNs) {
    record_trigger(cx, id);
    cx.schedule_in(delay_ns, Timer::FaultStart(id));
}

fn schedule_end(cx: &mut Context<'_>, id: FaultId) {
    let fault = &cx.plan.faults[id.0];
    if let Until::Recovery | Until::Elapsed = fault.until {
        cx.schedule_in(fault.end_ns - fault.begin_ns, Timer::FaultEnd(id));
    }
}

/// Records that a fault has stopped waiting for its trigger, unless it already has.
pub(super) fn record_trigger(cx: &mut Context<'_>, id: FaultId) {
    cx.milestones.triggered_ns.entry(id.0).or_insert(cx.now_ns);
}
