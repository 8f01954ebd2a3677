//! The node lifecycle: start, `init`, setup, exit and restart.
//!
//! Startup has a barrier: no client or peer message is delivered until every node has responded to
//! `init`. The run continues without any node that fails to start or to respond.

use std::sync::Arc;
use std::time::Duration;

use checker::history::ErrorCause;
use protocol::{BodyHeader, Request, init_request};
use workloads::event::{DropReason, MessageEventKind, NodeEventKind, Problem, StartError, Symptom};

use super::admin::PendingRequest;
use super::node_state::{Node, NodeState};
use super::phases::Phase;
use super::recorder::{Message, ProblemDetails};
use super::{Engine, ExitInfo, NS_PER_MS, Output, Timer};
use workloads::scenario::{ExitPolicy, Role};

impl Engine<'_> {
    /// Starts queued nodes, up to the limit on nodes between spawn and `init_ok`.
    pub(super) fn start_queued_nodes(&mut self) {
        let busy = |n: &&Node| matches!(n.state, NodeState::Starting | NodeState::Initializing);
        let mut starting = self.nodes.iter().filter(busy).count();
        // A node may connect to a server, such as its database, before it responds to `init`.
        let is_unready = |n: &&Node| busy(n) || n.state == NodeState::Queued;
        let has_starting_server = self
            .nodes
            .iter()
            .filter(is_unready)
            .any(|n| n.role == Role::Server);
        for node in 0..self.nodes.len() {
            if starting >= self.limits.max_concurrent_starts {
                return;
            }
            if self.nodes[node].state == NodeState::Queued
                && self.nodes[node].role != Role::Task
                && !self.waits_for_first_adapter(node)
                && !(self.nodes[node].role == Role::Node && has_starting_server)
            {
                self.start_node(node);
                starting += 1;
            }
        }
    }

    pub(super) fn start_node(&mut self, node: usize) {
        let state = self.nodes[node].state;
        debug_assert!(matches!(state, NodeState::Queued | NodeState::Down));
        self.nodes[node].state = NodeState::Starting;
        self.nodes[node].incarnation += 1;
        self.nodes[node].first_line = None;
        self.nodes[node].compute_time = Duration::ZERO;
        self.nodes[node].unterminated = None;
        self.nodes[node].last_message = None;
        self.nodes[node].listening.clear();
        let incarnation = self.nodes[node].incarnation;
        self.record_node_event(node, NodeEventKind::Starting(incarnation));
        self.outputs.push(Output::Start(node));
        let limit_ns = self.plan.layout.processes[node].timeout_ms * NS_PER_MS;
        self.timers.schedule(
            self.now_ns + limit_ns,
            Timer::ReadyTimeout(node, incarnation),
        );
    }

    /// Restarts a node that the nemesis killed.
    pub(super) fn restart_node(&mut self, node: usize) {
        if self.nodes[node].state == NodeState::Down {
            self.start_node(node);
        }
    }

    pub(super) fn on_node_started(&mut self, node: usize) {
        if self.nodes[node].state == NodeState::Starting {
            self.nodes[node].state = NodeState::Initializing;
            match self.nodes[node].role {
                Role::Node => {
                    let request = self.init_request(node, &self.plan.layout.workload_node_ids());
                    self.send_admin_request(node, &request, true, "init_ok");
                }
                Role::Server => self.update_readiness(node),
                Role::Task => self.nodes[node].state = NodeState::Up,
                Role::Adapter(_) => self.send_adapter_init(node),
            }
            // A pause may have begun while the process was down.
            self.update_pause(node);
        }
    }

    /// Returns the `init` request for `node`, which serves clients, in a cluster of `ids`.
    pub(super) fn init_request(&self, node: usize, ids: &[String]) -> Request {
        let mut request = init_request(&self.nodes[node].id, ids);
        let position = self.plan.layout.workload_position(node);
        request.body.extend(
            position
                .into_iter()
                .flat_map(|it| self.generator.init_fields(it)),
        );
        request
    }

    pub(super) fn on_node_start_failed(&mut self, node: usize, error: StartError) {
        self.nodes[node].state = NodeState::Dead;
        if self.nodes[node].role != Role::Node {
            return self.on_process_start_failed(node, error);
        }
        let symptom = Symptom::StartFailed(error);
        self.report_problem(node, Problem::StartFailed, symptom, ProblemDetails::NONE);
        self.drop_held_messages(node, DropReason::NodeStartFailed);
        self.start_queued_nodes();
    }

    pub(super) fn on_node_exited(&mut self, node: usize, exit: ExitInfo) {
        if self.nodes[node].has_stopped() {
            return;
        }
        if let Some(slot) = self.plan.layout.client_of(node) {
            return self.on_adapter_exited(slot, exit);
        }
        if self.nodes[node].role != Role::Node
            || self.plan.layout.processes[node].on_exit != ExitPolicy::Fail
        {
            return self.on_process_exited(node, exit);
        }
        let before_init = matches!(
            self.nodes[node].state,
            NodeState::Starting | NodeState::Initializing
        );
        let last = self.nodes[node].last_message.take();
        let last = last.filter(|_| !before_init);
        self.nodes[node].state = NodeState::Dead;
        self.nodes[node].paused = false;
        let symptom = Symptom::Exited {
            exit: exit.summary,
            last_message: last.as_ref().map(Message::excerpt),
        };
        let details = ProblemDetails::message(last.map(|message| message.id));
        self.report_problem(node, Problem::Exited, symptom, details);
        self.drop_held_messages(node, DropReason::NodeExited);
        self.abandon_ops_on_node(node, &ErrorCause::ExitedWhilePending);
        self.start_queued_nodes();
    }

    pub(super) fn on_node_stdin_full(&mut self, node: usize) {
        let symptom = Symptom::NotReading;
        self.report_problem(node, Problem::NotReading, symptom, ProblemDetails::NONE);
    }

    /// Reports a node that has not responded to `init` or to a setup request in time.
    pub(super) fn on_ready_timeout(&mut self, node: usize, incarnation: u32) {
        if self.nodes[node].incarnation != incarnation || self.script.is_some() {
            return;
        }
        if let Some(slot) = self.plan.layout.client_of(node) {
            return self.on_adapter_timeout(slot);
        }
        if self.nodes[node].role != Role::Node {
            return self.on_process_timeout(node);
        }
        if self.nodes[node].paused && self.nodes[node].is_starting_up() {
            let limit_ns = self.plan.options.init_timeout * NS_PER_MS;
            return self.timers.schedule(
                self.now_ns + limit_ns,
                Timer::ReadyTimeout(node, incarnation),
            );
        }
        let timeout_ms = self.plan.options.init_timeout;
        match self.nodes[node].state {
            NodeState::Starting | NodeState::Initializing => {
                self.nodes[node].state = NodeState::InitTimedOut;
                let symptom = Symptom::InitTimeout {
                    timeout_ms,
                    msg_id: self.admin.sole_pending_id(node, incarnation).unwrap_or(1),
                    output: self.nodes[node].init_output(self.limits.language),
                };
                self.report_problem(node, Problem::NoInitOk, symptom, ProblemDetails::NONE);
                self.start_queued_nodes();
            }
            NodeState::Initialized => {
                // The setup response is missing. Report it and treat the node as ready.
                let Some((msg_id, reply_kind)) = self.admin.pending_setup(node, incarnation) else {
                    return;
                };
                let symptom = Symptom::SetupTimeout {
                    timeout_ms,
                    msg_id,
                    reply_kind: reply_kind.to_owned(),
                };
                self.report_problem(node, Problem::NoSetupOk, symptom, ProblemDetails::NONE);
                self.mark_node_ready(node);
            }
            _ => {}
        }
    }

    /// Sends an `init` or setup request from the admin client `c0`.
    pub(super) fn send_admin_request(
        &mut self,
        node: usize,
        request: &Request,
        is_init: bool,
        reply_kind: &'static str,
    ) {
        self.admin.destinations.push(node);
        let msg_id = self.admin.destinations.len() as u64;
        let incarnation = self.nodes[node].incarnation;
        self.admin.pending.insert(
            msg_id,
            PendingRequest {
                node,
                incarnation,
                is_init,
                reply_kind,
            },
        );
        let (src, dest) = (
            Arc::clone(&self.admin.id),
            self.node_id(self.plan.layout.node_of(node)),
        );
        let body = Arc::from(request.to_raw(msg_id));
        let message = self.recorder.new_message(&src, &dest, body, false);
        self.record_message(MessageEventKind::Send, &message, None);
        self.write_to_node(node, &message);
    }

    /// Handles a node's response to an `init` or setup request.
    pub(super) fn on_admin_reply(
        &mut self,
        from: usize,
        message: &Message,
        in_reply_to: Option<u64>,
    ) {
        let Some(PendingRequest {
            node,
            incarnation,
            is_init,
            reply_kind,
        }) = self.take_admin_request(from, message, in_reply_to)
        else {
            return;
        };
        if self.nodes[node].incarnation != incarnation {
            return;
        }
        if let Some(slot) = self.plan.layout.client_of(node)
            && self.on_adapter_response(slot, message, reply_kind)
        {
            return;
        }
        // A missing type becomes the empty string, which matches no expected type.
        let kind = BodyHeader::parse(&message.body).kind.unwrap_or_default();
        if kind != reply_kind && (is_init || kind != "error") {
            let symptom = Symptom::WrongResponseType {
                actual: kind.into_owned(),
                expected: reply_kind.to_owned(),
                body: message.excerpt(),
            };
            let problem = if is_init {
                Problem::InitRefused
            } else {
                Problem::MalformedReply
            };
            let details = ProblemDetails::message(Some(message.id));
            self.report_problem(node, problem, symptom, details);
        }
        if is_init {
            self.on_node_initialized(node);
        } else if self.admin.pending_setup(node, incarnation).is_none() {
            self.mark_node_ready(node);
        }
    }

    /// Removes and returns the admin request that a response belongs to. If `in_reply_to` is wrong
    /// or missing, falls back to the node's only pending request, so that the node can still join.
    fn take_admin_request(
        &mut self,
        from: usize,
        message: &Message,
        in_reply_to: Option<u64>,
    ) -> Option<PendingRequest> {
        if let Some(msg_id) = in_reply_to {
            let is_own = self.admin.destination(msg_id) == Some(from);
            if !is_own {
                self.report_unexpected_reply(from, message, Problem::UnsolicitedReply);
            } else if let Some(pending) = self.admin.pending.remove(&msg_id) {
                return Some(pending);
            } else {
                self.report_unexpected_reply(from, message, Problem::DuplicateReply);
                return None;
            }
        }
        let incarnation = self.nodes[from].incarnation;
        let only = self.admin.sole_pending_id(from, incarnation)?;
        self.admin.pending.remove(&only)
    }

    pub(super) fn on_node_initialized(&mut self, node: usize) {
        if matches!(
            self.nodes[node].state,
            NodeState::Initializing | NodeState::InitTimedOut
        ) {
            self.nodes[node].state = NodeState::Initialized;
            self.start_queued_nodes();
            if !matches!(self.phase, Phase::Boot) {
                self.set_up_node(node);
            }
        }
    }

    /// Sends the workload's setup requests, or marks the node as ready if there are none.
    fn set_up_node(&mut self, node: usize) {
        let position = self
            .plan
            .layout
            .workload_position(self.plan.layout.node_of(node));
        let requests = position.map_or(Vec::new(), |it| self.generator.setup_requests(it));
        if requests.is_empty() || matches!(self.nodes[node].role, Role::Server | Role::Task) {
            self.mark_node_ready(node);
            return;
        }
        let limit_ns = self.plan.options.init_timeout * NS_PER_MS;
        let incarnation = self.nodes[node].incarnation;
        self.timers.schedule(
            self.now_ns + limit_ns,
            Timer::ReadyTimeout(node, incarnation),
        );
        for (request, reply_kind) in requests {
            self.send_admin_request(node, &request, false, reply_kind);
        }
    }

    fn mark_node_ready(&mut self, node: usize) {
        if self.nodes[node].state == NodeState::Initialized {
            self.nodes[node].state = NodeState::Up;
            self.nodes[node].ready_ns = self.now_ns;
            self.record_node_event(node, NodeEventKind::Ready);
            self.release_held_messages(node);
            if let Some(slot) = self.plan.layout.client_of(node) {
                self.on_adapter_available(slot);
            }
        }
    }

    /// Returns whether messages to `node` must be held: it is paused, or nodes are still booting.
    pub(super) fn should_hold_messages(&self, node: usize) -> bool {
        self.nodes[node].paused || matches!(self.phase, Phase::Boot)
    }

    /// Delivers the messages held for a node, unless they must still be held.
    pub(super) fn release_held_messages(&mut self, node: usize) {
        if self.should_hold_messages(node) {
            return;
        }
        self.nodes[node].held_bytes = 0;
        for message in std::mem::take(&mut self.nodes[node].held) {
            self.deliver_to_node(node, &message);
        }
    }

    /// Drops the messages held for a node.
    pub(super) fn drop_held_messages(&mut self, node: usize, reason: DropReason) {
        self.nodes[node].held_bytes = 0;
        for message in std::mem::take(&mut self.nodes[node].held) {
            self.record_drop(&message, reason);
        }
    }

    /// Returns whether every node has either responded to `init` or failed.
    pub(super) fn all_nodes_initialized_or_failed(&self) -> bool {
        let settled = |n: &Node| n.has_failed() || n.state == NodeState::Initialized;
        self.long_running_nodes().all(settled)
    }

    /// Returns whether no node is starting up or waiting to be restarted.
    pub(super) fn is_startup_complete(&self) -> bool {
        let is_awaited = |node: &Node| match node.role {
            Role::Node => node.is_starting_up() || node.state == NodeState::Down,
            Role::Server | Role::Task => node.is_starting_up(),
            // A new adapter becomes ready only if its server recovers.
            Role::Adapter(_) => node.is_starting_up() && self.phase == Phase::Setup,
        };
        let has_ended = |index| self.phase == Phase::Recovery && self.plan.is_left_broken(index);
        let mut nodes = self
            .nodes
            .iter()
            .enumerate()
            .filter(|(_, it)| it.role != Role::Task);
        !nodes.any(|(index, node)| {
            is_awaited(node) && !has_ended(index) && !self.is_held_by_fault(index)
        })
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
            .filter(|it| it.role == Role::Node)
            .peekable();
        nodes.peek().is_some() && nodes.all(Node::has_failed)
    }

    /// Sends the setup requests and releases held messages, once the `init` barrier is passed.
    pub(super) fn set_up_all_nodes(&mut self) {
        for node in 0..self.nodes.len() {
            if self.nodes[node].state == NodeState::Initialized {
                self.set_up_node(node);
            }
            self.release_held_messages(node);
        }
    }
}
