//! Stops the processes that have `sigterm_after`, so that the final tasks and the checks see the
//! files that they write on exit.

use libc::SIGTERM;
use workloads::event::{ExitStatus, NodeEventKind, TaskOutcome};
use workloads::scenario::TaskPhase;

use super::node_state::NodeState;
use super::timers::Timer;
use super::{Engine, ExitInfo, NS_PER_MS, Output, TimeNs};

/// The time from SIGTERM to SIGKILL, as in `docker stop`.
pub(super) const GRACE_NS: TimeNs = 10_000 * NS_PER_MS;

/// The exit code with which shells and Java report SIGTERM.
const TERMINATED_CODE: i32 = 128 + SIGTERM;

impl Engine<'_> {
    pub(super) fn start_shutdown(&mut self) {
        for (index, process) in self.plan.layout.processes.iter().enumerate() {
            if let Some(delay_ms) = process.sigterm_after_ms {
                self.cx
                    .schedule_in(delay_ms * NS_PER_MS, Timer::Sigterm(index));
            }
        }
    }

    pub(super) fn send_sigterm(&mut self, index: usize) {
        self.resume_node(index);
        let node = &mut self.nodes[index];
        if node.has_stopped() {
            // It must not be restarted either.
            node.state = NodeState::Dead;
            return;
        }

        node.has_received_sigterm = true;
        self.cx.record_node_event(index, NodeEventKind::Sigterm);
        self.cx.outputs.push(Output::Terminate(index));
        self.cx.schedule_in(GRACE_NS, Timer::Sigkill(index));
    }

    /// Kills a process that has not exited after SIGTERM.
    pub(super) fn send_sigkill(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        let was_alive = node.kill(&mut self.cx);
        node.state = NodeState::Dead;
        if was_alive {
            node.outcome = Some(TaskOutcome::TimedOut);
            self.cx
                .record_node_event(index, NodeEventKind::IgnoredSigterm);
        }
    }

    /// Records an exit after SIGTERM. Even a failure is no crash, but it can explain a missing
    /// file.
    pub(super) fn on_terminated(&mut self, index: usize, exit: ExitInfo) {
        let is_clean = matches!(
            exit.summary.status,
            ExitStatus::Code(0 | TERMINATED_CODE) | ExitStatus::Signal(SIGTERM)
        );
        let node = &mut self.nodes[index];
        node.state = NodeState::Dead;
        node.outcome = (!is_clean).then(|| TaskOutcome::Exited(exit.summary.clone()));
        self.cx
            .record_node_event(index, NodeEventKind::Terminated(Box::new(exit.summary)));
    }

    /// Runs the final tasks once the processes have exited. Returns whether those have ended too.
    pub(super) fn advance_shutdown(&mut self) -> bool {
        let have_exited =
            self.plan
                .layout
                .processes
                .iter()
                .zip(&self.nodes)
                .all(|(process, node)| {
                    process.sigterm_after_ms.is_none() || node.state == NodeState::Dead
                });
        have_exited && self.advance_tasks(TaskPhase::Final)
    }
}
