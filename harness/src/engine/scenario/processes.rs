//! The lifecycle of servers and tasks.

use core::net::SocketAddr;
use std::collections::BTreeSet;

use checker::history::{EndReason, ErrorCause};
use workloads::event::{
    DropReason, NodeEventKind, Problem, ServerStage, StartError, Symptom, TaskOutcome,
};
use workloads::scenario::ExitPolicy;

use super::Setup;
use crate::engine::node_state::NodeState;
use crate::engine::phases::Phase;
use crate::engine::recorder::ProblemDetails;
use crate::engine::{Engine, ExitInfo, NS_PER_MS, Output, TimeNs, Timer};
use workloads::scenario::Role;

/// The delay before a server with `on_exit = "restart"` is started again.
const RESTART_DELAY_NS: TimeNs = 1000 * NS_PER_MS;

impl Engine<'_> {
    /// Reports the failures from preparing the programs. Returns whether they can be started.
    pub(in crate::engine) fn apply_setup(&mut self) -> bool {
        match std::mem::take(&mut self.scenario.setup) {
            Setup::Ready => return true,
            Setup::Failed(failures) => {
                for (node, problem, symptom) in failures {
                    self.report_process_problem(node, problem, symptom);
                }
            }
            Setup::Stopped => {
                self.checks.on_interrupt();
                self.abort_reason = Some(EndReason::Stopped);
            }
        }
        false
    }

    fn report_process_problem(&mut self, node: usize, problem: Problem, symptom: Symptom) {
        self.scenario.has_failed_to_start |= self.phase == Phase::Boot;
        self.report_problem(node, problem, symptom, ProblemDetails::NONE);
    }

    pub(in crate::engine) fn on_listening(&mut self, node: usize, address: SocketAddr) {
        if self.nodes[node].role == Role::Server
            && self.nodes[node].state == NodeState::Initializing
        {
            self.nodes[node].listening.push(address);
            self.update_readiness(node);
        }
    }

    pub(in crate::engine) fn update_readiness(&mut self, node: usize) {
        if self.first_closed_port(node).is_none() {
            self.on_node_initialized(node);
        }
    }

    /// Returns the first port of a server on which it does not listen.
    fn first_closed_port(&self, node: usize) -> Option<u16> {
        let is_open = |port| {
            self.nodes[node]
                .listening
                .iter()
                .any(|it| it.port() == port)
        };
        self.plan.layout.processes[node]
            .ports
            .iter()
            .copied()
            .find(|port| !is_open(*port))
    }

    pub(in crate::engine) fn on_process_start_failed(&mut self, node: usize, error: StartError) {
        self.nodes[node].outcome = Some(TaskOutcome::StartFailed(error.clone()));
        self.report_process_problem(node, Problem::NeverReady, Symptom::StartFailed(error));
    }

    pub(in crate::engine) fn on_process_exited(&mut self, node: usize, exit: ExitInfo) {
        let state = std::mem::replace(&mut self.nodes[node].state, NodeState::Dead);
        self.nodes[node].paused = false;
        self.nodes[node].outcome = Some(TaskOutcome::Exited(exit.summary.clone()));
        if self.nodes[node].role == Role::Task {
            return self.record_node_event(node, NodeEventKind::Exited(Box::new(exit.summary)));
        }
        let is_forming =
            self.plan.layout.has_adapters() && matches!(self.phase, Phase::Boot | Phase::Setup);
        let policy = self.plan.layout.processes[node].on_exit;
        if policy != ExitPolicy::Fail && !is_forming {
            if policy == ExitPolicy::Restart {
                self.nodes[node].state = NodeState::Down;
                self.timers
                    .schedule(self.now_ns + RESTART_DELAY_NS, Timer::Restart(node));
            }
            self.record_node_event(node, NodeEventKind::Exited(Box::new(exit.summary)));
            if self.nodes[node].role == Role::Node {
                self.drop_held_messages(node, DropReason::NodeExited);
                self.abandon_ops_on_node(node, &ErrorCause::ExitedWhilePending);
            }
            return self.start_queued_nodes();
        }
        let (problem, stage) = match state {
            _ if is_forming => (Problem::NeverReady, ServerStage::Forming),
            NodeState::Starting | NodeState::Initializing => {
                (Problem::NeverReady, ServerStage::Starting)
            }
            _ => (Problem::ExitedEarly, ServerStage::Running),
        };
        let symptom = Symptom::ServerExited {
            exit: exit.summary,
            stage,
            output: exit.output,
        };
        self.report_process_problem(node, problem, symptom);
    }

    /// Reports a server that is not ready in time, or stops a task that has not exited.
    pub(in crate::engine) fn on_process_timeout(&mut self, node: usize) {
        let (state, spec) = (&mut self.nodes[node], &self.plan.layout.processes[node]);
        if state.role == Role::Task && state.kill() {
            (state.state, state.outcome) = (NodeState::Dead, Some(TaskOutcome::TimedOut));
            self.outputs.push(Output::Kill(node));
            self.crash_connections(node);
            if spec.on_exit == ExitPolicy::Fail {
                let symptom = Symptom::TaskTimeout {
                    timeout_ms: spec.timeout_ms,
                };
                self.report_process_problem(node, Problem::TimedOut, symptom);
            }
        } else if matches!(state.state, NodeState::Starting | NodeState::Initializing)
            && !state.paused
        {
            state.state = NodeState::InitTimedOut;
            let symptom = self.not_listening(node);
            self.report_process_problem(node, Problem::NeverReady, symptom);
        }
    }

    fn not_listening(&self, node: usize) -> Symptom {
        let (state, spec) = (&self.nodes[node], &self.plan.layout.processes[node]);
        // In real time, the numbers of assigned ports differ from those in the plan.
        let listening: BTreeSet<u16> = state.listening.iter().map(SocketAddr::port).collect();
        let others = listening.into_iter().filter(|it| !spec.ports.contains(it));
        Symptom::NotListening {
            timeout_ms: spec.timeout_ms,
            port: self
                .first_closed_port(node)
                .filter(|_| spec.has_fixed_ports),
            port_count: spec.ports.len(),
            other_ports: others.collect(),
        }
    }

    /// Starts the next task, unless one is running. Returns whether all tasks have ended.
    pub(in crate::engine) fn advance_tasks(&mut self) -> bool {
        let is_unfinished = |node: &usize| {
            let node = &self.nodes[*node];
            node.state == NodeState::Queued || !node.has_stopped()
        };
        let Some(node) = self.scenario.tasks.iter().copied().find(is_unfinished) else {
            return true;
        };
        if self.nodes[node].state == NodeState::Queued {
            self.start_node(node);
        }
        false
    }
}
