//! The lifecycle of servers.

use std::collections::BTreeSet;

use checker::history::{EndReason, ErrorCause};
use core::net::SocketAddr;
use workloads::event::{
    DropReason, NodeEventKind, Problem, ServerStage, StartError, Symptom, TaskOutcome,
};
use workloads::scenario::{ExitPolicy, Role, TaskPhase};

use super::node_state::{Node, NodeState};
use super::phases::Phase;
use super::recorder::ProblemDetails;
use super::{Engine, ExitInfo, NS_PER_MS, Output, TimeNs, Timer};

/// The delay before a process that was allowed to exit is started again.
pub(super) const RESTART_DELAY_NS: TimeNs = 1000 * NS_PER_MS;

/// The time for which a restarted process must run in order to have recovered.
const STABLE_UPTIME_NS: TimeNs = 5000 * NS_PER_MS;

/// The result of preparing the programs of a scenario.
#[derive(Debug, Clone, Default)]
pub enum Setup {
    /// The programs can be started.
    #[default]
    Ready,
    /// These nodes cannot be started, each with its problem and its symptom.
    Failed(Vec<(usize, Problem, Symptom)>),
    /// The run was stopped during a build.
    Stopped,
}

impl Engine<'_> {
    /// Reports the failures from preparing the programs. Returns whether they can be started.
    pub(super) fn apply_setup(&mut self) -> bool {
        match std::mem::take(&mut self.setup) {
            Setup::Ready => return true,
            Setup::Failed(failures) => {
                for (node, problem, symptom) in failures {
                    self.report_process_problem(node, problem, symptom);
                }
            }
            Setup::Stopped => self.cx.cut_short(EndReason::Stopped),
        }
        false
    }

    pub(super) fn report_process_problem(
        &mut self,
        node: usize,
        problem: Problem,
        symptom: Symptom,
    ) {
        let is_setup_task = self.plan.layout.processes[node].runs_in(TaskPhase::Setup);
        if self.cx.phase == Phase::Boot || is_setup_task {
            self.has_failed_to_start = true;
        }
        self.cx
            .report_problem(node, problem, symptom, ProblemDetails::NONE);
    }

    pub(super) fn on_listening(&mut self, node: usize, address: SocketAddr) {
        if self.nodes[node].role == Role::Server
            && self.nodes[node].state == NodeState::Initializing
        {
            self.nodes[node].listening.push(address);
            self.update_readiness(node);
        }
    }

    pub(super) fn update_readiness(&mut self, node: usize) {
        if self.first_closed_port(node).is_none() {
            self.on_node_initialized(node);
        }
    }

    /// Returns the first port of a server on which it does not listen.
    fn first_closed_port(&self, node: usize) -> Option<u16> {
        let listening = &self.nodes[node].listening;
        let is_open = |port| listening.iter().any(|address| address.port() == port);
        self.plan.layout.processes[node]
            .ports
            .iter()
            .copied()
            .find(|port| !is_open(*port))
    }

    pub(super) fn on_process_start_failed(&mut self, node: usize, error: StartError) {
        self.nodes[node].outcome = Some(TaskOutcome::StartFailed(error.clone()));
        self.report_process_problem(node, Problem::NeverReady, Symptom::StartFailed(error));
    }

    pub(super) fn on_process_exited(&mut self, node: usize, exit: ExitInfo) {
        let process = &mut self.nodes[node];
        let was_booting = process.is_booting();
        process.state = NodeState::Dead;
        process.paused = false;
        process.outcome = Some(TaskOutcome::Exited(exit.summary.clone()));
        if process.role == Role::Task {
            self.on_task_exited(node, exit);
            return;
        }

        if exit.summary.status.is_failure() && self.never_comes_up(node) {
            let symptom = Symptom::NeverStayedUp {
                exit: exit.summary,
                starts: self.nodes[node].incarnation,
            };
            self.report_process_problem(node, Problem::NeverReady, symptom);
            self.cx.cut_short(EndReason::Stopped);
            return;
        }

        let is_before_main_phase = matches!(
            self.cx.phase,
            Phase::Boot | Phase::Setup | Phase::Ready { .. }
        );
        let is_forming = self.plan.layout.has_adapters() && is_before_main_phase;
        let policy = self.exit_policy(node);
        if policy != ExitPolicy::Fail && !is_forming {
            self.on_allowed_exit(node, exit, policy);
            return;
        }

        let (problem, stage) = if is_forming {
            (Problem::NeverReady, ServerStage::Forming)
        } else if was_booting {
            (Problem::NeverReady, ServerStage::Starting)
        } else {
            (Problem::ExitedEarly, ServerStage::Running)
        };
        let symptom = Symptom::ServerExited {
            exit: exit.summary,
            stage,
            output: exit.output,
        };
        self.report_process_problem(node, problem, symptom);
    }

    /// Returns whether a server without a port, which the run does not wait for, has used up its
    /// time to start. That time begins when everything that it may depend on works.
    fn never_comes_up(&self, node: usize) -> bool {
        let process = &self.nodes[node];
        let spec = &self.plan.layout.processes[node];
        let is_worker = process.role == Role::Server
            && spec.ports.is_empty()
            && spec.on_exit == ExitPolicy::Restart;

        let since_ns = self.cx.now_ns.saturating_sub(spec.timeout_ms * NS_PER_MS);
        let is_overdue = self
            .cx
            .milestones
            .main_phase_ns
            .is_some_and(|start_ns| start_ns < since_ns);
        let is_disturbed = self.nemesis.is_active() || self.nemesis.has_disturbed_since(since_ns);
        let is_excused = process.has_used_sockets && (is_disturbed || !self.is_startup_complete());
        is_worker && !process.has_stayed_up && is_overdue && !is_excused
    }

    /// Records an exit that is not a problem, and schedules a restart if `policy` asks for one.
    fn on_allowed_exit(&mut self, node: usize, exit: ExitInfo, policy: ExitPolicy) {
        if policy == ExitPolicy::Restart {
            self.nodes[node].state = NodeState::Down;
            self.cx.schedule_in(RESTART_DELAY_NS, Timer::Restart(node));
        }

        self.cx
            .record_node_event(node, NodeEventKind::Exited(Box::new(exit.summary)));
        if self.nodes[node].role == Role::Node {
            self.abandon_work(
                node,
                DropReason::NodeExited,
                &ErrorCause::ExitedWhilePending,
            );
        }
        self.start_queued_nodes();
    }

    /// Returns whether a process is restarted after a crash, and has yet to show that it stays up.
    pub(super) fn may_be_in_crash_loop(&self, node: &Node) -> bool {
        let has_crashed =
            matches!(&node.outcome, Some(TaskOutcome::Exited(exit)) if exit.status.is_failure());
        let is_stable =
            node.state == NodeState::Up && self.cx.now_ns >= node.ready_ns + STABLE_UPTIME_NS;
        let stays_down = node.has_failed()
            || self.nemesis.keeps_down(node.index)
            || self.cx.disk_damage().is_corrupted(&node.id);
        let restarts = self.plan.layout.processes[node.index].on_exit == ExitPolicy::Restart;
        restarts && has_crashed && !is_stable && !stays_down
    }

    /// Returns the policy for the exit of a process. If the run waits for the process to become
    /// ready, it is restarted only until its timeout has passed, because the run must end.
    fn exit_policy(&mut self, node: usize) -> ExitPolicy {
        let process = &mut self.nodes[node];
        let spec = &self.plan.layout.processes[node];
        let since_ns = *process.failing_since_ns.get_or_insert(self.cx.now_ns);

        let is_awaited = self.cx.phase == Phase::Boot || process.role == Role::Node;
        let is_overdue = self.cx.now_ns - since_ns >= spec.timeout_ms * NS_PER_MS;
        match spec.on_exit {
            ExitPolicy::Restart if is_awaited && is_overdue => ExitPolicy::Fail,
            policy => policy,
        }
    }

    /// Reports a server that is not ready in time, or stops a task that has not exited.
    pub(super) fn on_process_timeout(&mut self, node: usize) {
        // A server may not listen until it has reached the others.
        let since_ns = self
            .cx
            .now_ns
            .saturating_sub(self.plan.timeout_ms(node) * NS_PER_MS);
        let may_await_peer = self.cx.milestones.main_phase_ns.is_some()
            && self.nemesis.has_disturbed_since(since_ns);

        let process = &mut self.nodes[node];
        if process.role == Role::Task {
            self.on_task_timeout(node);
        } else if process.is_booting() && (process.paused || may_await_peer) {
            process.set_ready_timeout(&mut self.cx, self.plan.timeout_ms(node));
        } else if process.is_booting() {
            process.state = NodeState::InitTimedOut;
            let damage = self.cx.disk_damage();
            let is_excused = damage.is_corrupted(&process.id)
                || damage.has_recent_error(&process.id, self.cx.now_ns);
            if !is_excused {
                self.report_process_problem(node, Problem::NeverReady, self.not_listening(node));
            }
        }
    }

    /// Stops a task that has used up its time, unless it has already stopped.
    fn on_task_timeout(&mut self, task: usize) {
        let process = &mut self.nodes[task];
        if process.has_stopped() {
            return;
        }

        let output = match self.plan.layout.processes[task].phase {
            None | Some(TaskPhase::Fault) => Output::Kill(task),
            Some(_) => Output::Abandon(task),
        };
        self.cx.outputs.push(output);
        process.paused = false;

        process.state = NodeState::Dead;
        process.outcome = Some(TaskOutcome::TimedOut);
        self.connections.record_silence(&mut self.cx, task);
        self.crash_connections(task);

        if self.plan.layout.processes[task].on_exit == ExitPolicy::Fail {
            let symptom = Symptom::TaskTimeout {
                timeout_ms: self.plan.timeout_ms(task),
            };
            self.report_process_problem(task, Problem::TimedOut, symptom);
        }
    }

    fn not_listening(&self, node: usize) -> Symptom {
        let spec = &self.plan.layout.processes[node];
        // In real time, the numbers of assigned ports differ from those in the plan.
        let port = if spec.has_fixed_ports {
            self.first_closed_port(node)
        } else {
            None
        };

        let mut other_ports = BTreeSet::new();
        for address in &self.nodes[node].listening {
            if !spec.ports.contains(&address.port()) {
                other_ports.insert(address.port());
            }
        }

        Symptom::NotListening {
            timeout_ms: spec.timeout_ms,
            port,
            port_count: spec.ports.len(),
            other_ports: other_ports.into_iter().collect(),
        }
    }
}
