//! The actions that inject and heal each fault.

use hardware::ClockSkew;
use workloads::fault::{FaultAction, NodeFault, ProcessState};

use super::{Nemesis, NemesisAction};
use crate::Output;
use crate::context::Context;
use crate::ids::FaultId;
use crate::router::streams::Route;

impl Nemesis<'_> {
    /// Injects a fault that has just become active.
    pub(super) fn apply_effect(&self, cx: &mut Context<'_>, id: FaultId) -> Vec<NemesisAction> {
        match &self.fault(id).action {
            FaultAction::Links { links, effect } => {
                vec![NemesisAction::BreakLinks(id, links.clone(), *effect)]
            }
            FaultAction::Connections { link, effect } => {
                let (from, to) = *link;
                let route = Route { from, to };
                vec![NemesisAction::BreakConnections(id, route, *effect)]
            }
            FaultAction::Hold(_) => Vec::new(),
            FaultAction::Nodes { effect, .. } => self.apply_node_fault(cx, id, effect),
        }
    }

    fn apply_node_fault(
        &self,
        cx: &mut Context<'_>,
        id: FaultId,
        effect: &NodeFault,
    ) -> Vec<NemesisAction> {
        // All processes stop before any disk changes, because they may share a directory.
        let mut actions = Vec::new();
        let mut disk_actions = Vec::new();
        if *effect == NodeFault::Power {
            actions.push(NemesisAction::Silence(id, self.fault(id).action.nodes()));
        }
        for process in self.plan.victims(self.fault(id)) {
            match effect {
                NodeFault::Kill => actions.push(NemesisAction::Kill(process)),
                NodeFault::Pause => actions.push(NemesisAction::Pause(process)),
                NodeFault::Restart => actions.push(NemesisAction::Terminate(process)),
                NodeFault::Upgrade => {
                    actions.push(NemesisAction::Terminate(process));
                    cx.outputs.push(Output::Upgrade(process));
                }
                NodeFault::Wipe => actions.push(NemesisAction::Kill(process)),
                NodeFault::Command => actions.push(NemesisAction::RunTask(process)),
                NodeFault::Power => {
                    actions.push(NemesisAction::Kill(process));
                    disk_actions.push(NemesisAction::LosePower(process));
                }
                NodeFault::Disk(disk) => {
                    if disk.mode.is_corruption() {
                        actions.push(NemesisAction::Kill(process));
                    }
                    disk_actions.push(NemesisAction::SetDiskFault(process, id, Some(disk.clone())));
                }
                NodeFault::Skew(_) => self.update_skew(cx, process),
            }
        }

        if *effect == NodeFault::Wipe {
            disk_actions.extend(
                self.fault(id)
                    .action
                    .nodes()
                    .into_iter()
                    .map(NemesisAction::Wipe),
            );
        }
        actions.append(&mut disk_actions);
        actions
    }

    /// Heals the processes of a fault that is no longer active. A process stays down or paused
    /// while another fault requires it.
    pub(super) fn heal_processes(&self, cx: &mut Context<'_>, id: FaultId) -> Vec<NemesisAction> {
        let fault = self.fault(id);
        let Some(effect) = fault.action.node_fault() else {
            return Vec::new();
        };

        let mut actions = Vec::new();
        for process in self.plan.victims(fault) {
            match effect {
                NodeFault::Kill
                | NodeFault::Pause
                | NodeFault::Power
                | NodeFault::Restart
                | NodeFault::Upgrade
                | NodeFault::Wipe
                | NodeFault::Command => {}
                NodeFault::Disk(disk) => {
                    if !disk.mode.is_corruption() {
                        actions.push(NemesisAction::SetDiskFault(process, id, None));
                    }
                }
                NodeFault::Skew(_) => self.update_skew(cx, process),
            }

            match effect.process_state() {
                ProcessState::Down if !self.keeps_down(process) => {
                    actions.push(NemesisAction::Restart(process));
                }
                ProcessState::Paused if !self.keeps_paused(process) => {
                    actions.push(NemesisAction::Resume(process));
                }
                ProcessState::Down | ProcessState::Paused | ProcessState::Running => {}
            }
        }
        actions
    }

    /// Gives a process the clock of the latest active fault that skews it. A clock belongs to the
    /// host, so the process need not be running.
    fn update_skew(&self, cx: &mut Context<'_>, process: usize) {
        let mut latest_skew = ClockSkew::default();
        for fault in self.faults_on(process) {
            if let NodeFault::Skew(skew) = fault {
                latest_skew = *skew;
            }
        }
        cx.outputs.push(Output::Skew(process, latest_skew));
    }
}
