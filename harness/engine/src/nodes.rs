//! The node lifecycle: start, exit, and the effect of faults.
//!
//! Startup has a barrier: no client or peer message is delivered until every node has responded to
//! `init`. The run continues without any node that fails to start or to respond.

use checker::history::ErrorCause;
use workloads::event::{DropReason, NodeEventKind, Problem, StartError, Symptom};
use workloads::scenario::{ExitPolicy, Role};

use super::diagnose::infinite_loop::{self, Computation};
use super::node_state::{Node, NodeState, is_host_down};
use super::phases::Phase;
use super::recorder::{Message, ProblemDetails};
use super::{Engine, ExitInfo, NS_PER_MS, Timer};

impl Engine<'_> {
    /// Starts queued nodes, up to the limit on nodes between spawn and `init_ok`.
    pub(super) fn start_queued_nodes(&mut self) {
        let mut booting_count = self.nodes.iter().filter(|node| node.is_booting()).count();
        // A node may connect to a server, such as its database, before it responds to `init`.
        let has_starting_server = self
            .nodes
            .iter()
            .filter(|node| node.role == Role::Server)
            .any(|server| server.is_booting() || server.state == NodeState::Queued);

        for index in 0..self.nodes.len() {
            if booting_count >= self.limits.max_concurrent_starts {
                return;
            }
            let node = &self.nodes[index];
            if node.state != NodeState::Queued || node.role == Role::Task {
                continue;
            }
            let waits_for_server = node.role == Role::Node && has_starting_server;
            if waits_for_server
                || self.waits_for_predecessor(index)
                || self.waits_for_first_adapter(index)
            {
                continue;
            }

            self.nodes[index].start(&mut self.cx);
            booting_count += 1;
        }
    }

    /// Returns whether a process in the `after` key of `index` has yet to become ready or to
    /// succeed.
    pub(super) fn waits_for_predecessor(&self, index: usize) -> bool {
        self.plan.layout.processes[index]
            .after
            .iter()
            .any(|&other| {
                let predecessor = &self.nodes[other];
                match predecessor.role {
                    Role::Task => !predecessor.has_exited_with(0),
                    _ => predecessor.state != NodeState::Initialized && !predecessor.has_failed(),
                }
            })
    }

    pub(super) fn on_node_started(&mut self, node: usize) {
        if self.nodes[node].state != NodeState::Starting {
            return;
        }

        self.nodes[node].state = NodeState::Initializing;
        match self.nodes[node].role {
            Role::Node => {
                let request = self.init_request(node, &self.plan.layout.workload_node_ids());
                self.send_admin_request(node, &request, true, "init_ok");
                self.schedule_barrier_end(node);
            }
            Role::Server => self.update_readiness(node),
            Role::Task => self.nodes[node].state = NodeState::Up,
            Role::Adapter(_) => self.send_adapter_init(node),
        }

        // A pause may have begun while the process was down.
        if self.nemesis.keeps_paused(node) {
            self.nodes[node].pause(&mut self.cx);
        }
    }

    /// A node may need its peers to respond to `init`, so messages are held for only half of that
    /// timeout. Maelstrom does not hold them at all.
    fn schedule_barrier_end(&mut self, node: usize) {
        let options = &self.plan.options;
        if self.cx.phase == Phase::Boot {
            let delay_ms = if options.lenient {
                0
            } else {
                options.init_timeout / 2
            };
            self.cx
                .schedule_in(delay_ms * NS_PER_MS, Timer::BarrierEnd(node));
        }
    }

    pub(super) fn end_barrier(&mut self, node: usize) {
        if self.cx.phase == Phase::Boot {
            self.nodes[node].is_past_barrier = true;
            self.nodes[node].release_held(&mut self.cx);
        }
    }

    pub(super) fn on_node_start_failed(&mut self, node: usize, error: StartError) {
        self.nodes[node].state = NodeState::Dead;
        if self.nodes[node].role != Role::Node {
            self.on_process_start_failed(node, error);
            return;
        }
        let symptom = Symptom::StartFailed(error);
        self.cx
            .report_problem(node, Problem::StartFailed, symptom, ProblemDetails::NONE);
        self.nodes[node].drop_held(&mut self.cx, DropReason::NodeStartFailed);
        self.start_queued_nodes();
    }

    pub(super) fn on_node_exited(&mut self, node: usize, exit: ExitInfo) {
        if self.nodes[node].has_stopped() {
            return;
        }
        self.nodes[node].record_uptime(self.cx.now_ns);
        if self.nodes[node].has_received_sigterm {
            self.on_terminated(node, exit);
            return;
        }
        if self.nodes[node].is_stopping {
            self.on_node_stopped(node, exit);
            return;
        }
        if let Some(client) = self.cx.client_of(node) {
            self.on_adapter_exited(client, exit);
            return;
        }
        if self
            .cx
            .disk_damage()
            .may_stop(&self.nodes[node].id, self.cx.now_ns)
        {
            self.on_damaged_node_exited(node, exit);
            return;
        }
        if self.nodes[node].role != Role::Node
            || self.plan.layout.processes[node].on_exit != ExitPolicy::Fail
        {
            self.on_process_exited(node, exit);
            return;
        }

        let process = &mut self.nodes[node];
        let mut last_message = process.last_message.take();
        if process.is_booting() {
            last_message = None;
        }
        process.state = NodeState::Dead;
        process.paused = false;

        let symptom = Symptom::Exited {
            exit: exit.summary,
            last_message: last_message.as_ref().map(Message::excerpt),
        };
        let details = ProblemDetails::message(last_message.map(|message| message.id));
        self.cx
            .report_problem(node, Problem::Exited, symptom, details);
        self.abandon_work(
            node,
            DropReason::NodeExited,
            &ErrorCause::ExitedWhilePending,
        );
        self.start_queued_nodes();
    }

    /// Drops the messages and abandons the operations that wait for a process that has ended.
    pub(super) fn abandon_work(&mut self, node: usize, reason: DropReason, cause: &ErrorCause) {
        self.nodes[node].drop_held(&mut self.cx, reason);
        self.clients
            .abandon_ops_on(&mut self.cx, &self.nodes, node, cause);
        self.apply_client_actions();
    }

    pub(super) fn kill_node(&mut self, node: usize) {
        let was_alive = self.nodes[node].kill(&mut self.cx);
        if !was_alive {
            return;
        }

        self.cx.record_node_event(node, NodeEventKind::Killed);
        self.abandon_work(
            node,
            DropReason::NodeKilled,
            &ErrorCause::KilledWhilePending,
        );

        // While a host has another process, its kernel closes the sockets of a killed one.
        let host = self.plan.layout.processes[node].host;
        if is_host_down(&self.cx, &self.nodes, host) {
            self.crash_connections(host);
        }
    }

    pub(super) fn crash_connections(&mut self, host: usize) {
        self.connections.crash(&mut self.cx, &mut self.router, host);
        self.handle_connection_events();
    }

    pub(super) fn resume_node(&mut self, node: usize) {
        let was_paused = self.nodes[node].resume(&mut self.cx);
        if was_paused && let Some(client) = self.cx.client_of(node) {
            self.clients.restart_timeout(&mut self.cx, client);
            self.on_adapter_available(client);
        }
    }

    /// Checks a process that has computed without a system call for an infinite loop.
    pub(super) fn on_node_computing(&mut self, node: usize, computation: Computation) {
        // The node may be busy-waiting for a message that a fault delays.
        let may_wait =
            !computation.is_self_contained && (self.nemesis.is_active() || self.is_stalled());
        let incarnation = self.nodes[node].incarnation;
        let limit = if may_wait || !self.awaited_nodes()[node] {
            None
        } else if self.admin.is_waiting_for(node, incarnation) {
            Some(computation.limits.init)
        } else {
            Some(computation.limits.request)
        };
        infinite_loop::check(&mut self.cx, &mut self.nodes[node], computation.time, limit);
    }

    /// Returns for each node whether a client, a transcript or the harness awaits its response.
    pub fn awaited_nodes(&self) -> Vec<bool> {
        let is_script_waiting = self
            .script
            .as_ref()
            .is_some_and(|script| !script.is_complete);
        let mut is_awaited = vec![is_script_waiting; self.nodes.len()];
        for (node, incarnation) in self.admin.awaited_incarnations() {
            is_awaited[node] |= self.nodes[node].incarnation == incarnation;
        }
        for process in self.clients.awaited_processes() {
            is_awaited[process] = true;
        }
        is_awaited
    }

    pub(super) fn on_node_stdin_full(&mut self, node: usize) {
        let symptom = Symptom::NotReading;
        self.cx
            .report_problem(node, Problem::NotReading, symptom, ProblemDetails::NONE);
    }

    /// Reports a node that has not responded to `init` or to a setup request in time.
    pub(super) fn on_ready_timeout(&mut self, node: usize, incarnation: u32) {
        if self.nodes[node].incarnation != incarnation
            || self.script.is_some()
            || self.nodes[node].is_stopping
        {
            return;
        }
        let is_extended = self.try_extend_timeout(node);
        if is_extended {
            return;
        }

        if let Some(client) = self.cx.client_of(node) {
            self.on_adapter_timeout(client);
            return;
        }
        if self.nodes[node].role != Role::Node {
            self.on_process_timeout(node);
            return;
        }

        let process = &self.nodes[node];
        if process.paused && process.is_starting_up() {
            process.set_ready_timeout(&mut self.cx, self.plan.options.init_timeout);
        } else if process.is_booting() {
            self.on_init_timeout(node, incarnation);
        } else if process.state == NodeState::Initialized {
            self.on_setup_timeout(node, incarnation);
        }
    }

    /// Reports a missing response to `init`, and continues without the node.
    fn on_init_timeout(&mut self, node: usize, incarnation: u32) {
        self.nodes[node].state = NodeState::InitTimedOut;
        let symptom = Symptom::InitTimeout {
            timeout_ms: self.plan.options.init_timeout,
            msg_id: self.admin.sole_pending_id(node, incarnation).unwrap_or(1),
            output: self.nodes[node].init_output(self.limits.language),
        };
        self.cx
            .report_problem(node, Problem::NoInitOk, symptom, ProblemDetails::NONE);
        self.start_queued_nodes();
    }

    /// If the response to a setup request is missing, reports it and treats the node as ready.
    fn on_setup_timeout(&mut self, node: usize, incarnation: u32) {
        let Some((msg_id, reply_kind)) = self.admin.pending_setup(node, incarnation) else {
            return;
        };

        let symptom = Symptom::SetupTimeout {
            timeout_ms: self.plan.options.init_timeout,
            msg_id,
            reply_kind: reply_kind.to_owned(),
        };
        self.cx
            .report_problem(node, Problem::NoSetupOk, symptom, ProblemDetails::NONE);
        self.mark_node_ready(node);
    }

    /// Returns whether every node has either responded to `init` or failed.
    pub(super) fn all_nodes_initialized_or_failed(&self) -> bool {
        self.long_running_nodes()
            .all(|node| node.has_failed() || node.state == NodeState::Initialized)
    }

    /// Returns whether no node is starting up or waiting to be restarted.
    pub(super) fn is_startup_complete(&self) -> bool {
        !self.long_running_nodes().any(|node| self.is_awaited(node))
    }

    /// Returns whether the run must wait for `node` to become ready.
    fn is_awaited(&self, node: &Node) -> bool {
        let is_unready = match node.role {
            Role::Node => node.is_starting_up() || node.state == NodeState::Down,
            Role::Server | Role::Task => node.is_starting_up(),
            // A new adapter becomes ready only if its server recovers.
            Role::Adapter(_) => node.is_starting_up() && self.cx.phase == Phase::Setup,
        };
        if !is_unready {
            return false;
        }

        let stays_broken = self.cx.phase == Phase::Recovery && self.plan.is_left_broken(node.index);
        !stays_broken
            && !self.nemesis.keeps_down(node.index)
            && !self.nemesis.keeps_paused(node.index)
    }

    /// Iterates over the nodes that are not tasks.
    pub(super) fn long_running_nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.role != Role::Task)
    }

    /// Returns whether the clients use stdin and stdout, and every node is dead or has missed its
    /// `init` timeout.
    pub(super) fn all_nodes_failed(&self) -> bool {
        let mut nodes = self
            .nodes
            .iter()
            .filter(|node| node.role == Role::Node)
            .peekable();
        nodes.peek().is_some() && nodes.all(Node::has_failed)
    }

    /// Sends the setup requests and releases held messages, once the `init` barrier is passed.
    pub(super) fn set_up_all_nodes(&mut self) {
        for node in 0..self.nodes.len() {
            if self.nodes[node].state == NodeState::Initialized {
                self.set_up_node(node);
            }
            self.nodes[node].release_held(&mut self.cx);
        }
    }
}
