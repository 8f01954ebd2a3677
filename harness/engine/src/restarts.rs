//! Restarts with SIGTERM, of one process or of all nodes in turn.

use std::collections::VecDeque;

use checker::history::ErrorCause;
use workloads::event::{DropReason, NodeEventKind};
use workloads::fault::Fault;

use super::ids::FaultId;
use super::nemesis::record_trigger;
use super::node_state::NodeState;
use super::shutdown::GRACE_NS;
use super::{Engine, ExitInfo, NS_PER_MS, Output, TimeNs, Timer};

/// The interval at which a restart looks for the exit and for the return of its processes.
pub(super) const POLL_INTERVAL_NS: TimeNs = 100 * NS_PER_MS;

/// The time from the return of one node to the restart of the next.
const SETTLE_NS: TimeNs = 1000 * NS_PER_MS;

/// The progress of the rolling faults, each of which restarts one node.
#[derive(Default)]
pub(super) struct Rollout {
    /// The faults whose nodes have yet to return. Only the first can have started.
    steps: VecDeque<FaultId>,
}

impl Rollout {
    pub(super) fn is_finished(&self) -> bool {
        self.steps.is_empty()
    }
}

impl Engine<'_> {
    pub(super) fn terminate_node(&mut self, process: usize) {
        let node = &mut self.nodes[process];
        if !node.is_running() {
            self.kill_node(process);
        } else if !node.is_stopping {
            node.is_stopping = true;
            self.cx.record_node_event(process, NodeEventKind::Sigterm);
            self.cx.outputs.push(Output::Terminate(process));
            self.cx
                .schedule_in(GRACE_NS, Timer::GraceEnd(process, node.incarnation));
        }
    }

    pub(super) fn on_grace_end(&mut self, process: usize, incarnation: u32) {
        if self.nodes[process].incarnation == incarnation {
            self.kill_node(process);
        }
    }

    /// Records the exit of a process that the nemesis has asked to stop.
    pub(super) fn on_node_stopped(&mut self, process: usize, exit: ExitInfo) {
        let node = &mut self.nodes[process];
        node.state = NodeState::Down;
        node.is_stopping = false;
        node.paused = false;

        self.cx
            .record_node_event(process, NodeEventKind::Stopped(Box::new(exit.summary)));
        self.abandon_work(
            process,
            DropReason::NodeKilled,
            &ErrorCause::KilledWhilePending,
        );
    }

    /// Returns whether a fault cannot end yet, because one of its processes has yet to exit.
    pub(super) fn awaits_exit(&self, fault: FaultId) -> bool {
        let kind = self.plan.faults[fault.0].fault;
        let is_awaited = |process: usize| match kind {
            Fault::Command => self.is_task_running(process),
            _ => kind.is_graceful() && self.nodes[process].is_stopping,
        };
        self.nemesis.victims(fault).into_iter().any(is_awaited)
    }

    pub(super) fn enqueue_rolling_step(&mut self, fault: FaultId) {
        record_trigger(&mut self.cx, fault);
        self.rollout.steps.push_back(fault);
        if self.rollout.steps.len() == 1 {
            self.start_rolling_step(fault);
        }
    }

    fn start_rolling_step(&mut self, fault: FaultId) {
        let actions = self.nemesis.start(&mut self.cx, fault);
        self.apply_faults(actions);
        self.cx
            .schedule_in(POLL_INTERVAL_NS, Timer::RolloutPoll(fault));
    }

    /// Lets a step settle once its node is ready, or has failed to return.
    pub(super) fn poll_rolling_step(&mut self, fault: FaultId) {
        let is_returning = |&process: &usize| {
            if self.nemesis.keeps_down(process) || self.nemesis.keeps_paused(process) {
                self.nemesis.has_temporary_fault()
            } else {
                self.nodes[process].is_booting()
            }
        };
        if self.nemesis.victims(fault).iter().any(is_returning)
            || self.nemesis.is_fault_active(fault)
        {
            self.cx
                .schedule_in(POLL_INTERVAL_NS, Timer::RolloutPoll(fault));
            return;
        }

        self.cx.schedule_in(SETTLE_NS, Timer::RolloutSettled(fault));
    }

    pub(super) fn finish_rolling_step(&mut self, fault: FaultId) {
        let finished = self.rollout.steps.pop_front();
        debug_assert_eq!(finished, Some(fault));
        if let Some(&next) = self.rollout.steps.front() {
            self.start_rolling_step(next);
        }
    }
}
