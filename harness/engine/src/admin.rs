//! The `init` and setup requests, which the harness sends as the client `c0`.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::{BodyHeader, RawValue, Request, init_request};
use workloads::event::{Excerpt, Exchange, MessageEventKind, NodeEventKind, Problem, Symptom};
use workloads::scenario::Role;

use super::Engine;
use super::node_state::NodeState;
use super::phases::Phase;
use super::recorder::{Message, ProblemDetails};

/// The client `c0`, through which the harness sends `init` and setup requests.
pub(super) struct AdminClient {
    id: Arc<str>,
    /// The destination node of each request, indexed by `msg_id - 1`.
    destinations: Vec<usize>,
    /// The requests that await a response, keyed by `msg_id`.
    pending: BTreeMap<u64, PendingRequest>,
}

/// A request that has not received a response yet.
struct PendingRequest {
    node: usize,
    incarnation: u32,
    is_init: bool,
    reply_kind: String,
    body: Arc<RawValue>,
}

impl PendingRequest {
    /// Returns whether the request was sent to this incarnation of a node.
    fn is_for(&self, node: usize, incarnation: u32) -> bool {
        self.node == node && self.incarnation == incarnation
    }
}

impl AdminClient {
    /// Creates a client that has sent no requests.
    pub(super) fn new() -> Self {
        Self {
            id: "c0".into(),
            destinations: Vec::new(),
            pending: BTreeMap::new(),
        }
    }

    /// Returns the node to which the request `msg_id` was sent.
    fn destination(&self, msg_id: u64) -> Option<usize> {
        let position = usize::try_from(msg_id.checked_sub(1)?).ok()?;
        self.destinations.get(position).copied()
    }

    /// Returns the `msg_id` of the pending request to this incarnation of a node, if there is
    /// exactly one.
    pub(super) fn sole_pending_id(&self, node: usize, incarnation: u32) -> Option<u64> {
        let mut requests = self
            .pending
            .iter()
            .filter(|(_, request)| request.is_for(node, incarnation));
        let (msg_id, _) = requests.next()?;
        let is_sole = requests.next().is_none();
        is_sole.then_some(*msg_id)
    }

    /// Returns the node and its incarnation for each pending request.
    pub(super) fn awaited_incarnations(&self) -> impl Iterator<Item = (usize, u32)> {
        self.pending
            .values()
            .map(|request| (request.node, request.incarnation))
    }

    /// Returns whether a request to this incarnation of a node is pending.
    pub(super) fn is_waiting_for(&self, node: usize, incarnation: u32) -> bool {
        self.pending
            .values()
            .any(|request| request.is_for(node, incarnation))
    }

    /// Returns the `msg_id` and the expected response type of the pending setup request to this
    /// incarnation of a node.
    pub(super) fn pending_setup(&self, node: usize, incarnation: u32) -> Option<(u64, &str)> {
        self.pending
            .iter()
            .find(|(_, pending)| pending.is_for(node, incarnation) && !pending.is_init)
            .map(|(msg_id, pending)| (*msg_id, pending.reply_kind.as_str()))
    }
}

impl Engine<'_> {
    /// Returns the `init` request for `node`, which serves clients, in a cluster of `ids`.
    pub(super) fn init_request(&self, node: usize, ids: &[String]) -> Request {
        let mut request = init_request(&self.nodes[node].id, ids);
        if let Some(position) = self.plan.layout.workload_position(node) {
            let fields = self.clients.generator().init_fields(position);
            request.body.extend(fields);
        }
        request
    }

    /// Sends an `init` or setup request from the admin client `c0`.
    pub(super) fn send_admin_request(
        &mut self,
        node: usize,
        request: &Request,
        is_init: bool,
        reply_kind: &str,
    ) {
        self.admin.destinations.push(node);
        let msg_id = self.admin.destinations.len() as u64;
        let body = Arc::from(request.to_raw(msg_id));
        let pending = PendingRequest {
            node,
            incarnation: self.nodes[node].incarnation,
            is_init,
            reply_kind: reply_kind.to_owned(),
            body: Arc::clone(&body),
        };
        self.admin.pending.insert(msg_id, pending);

        let src = Arc::clone(&self.admin.id);
        let dest = self.cx.name(self.plan.layout.node_of(node));
        let message = self.cx.new_message(src, dest, body, false);
        self.cx
            .record_message(MessageEventKind::Send, &message, None);
        self.nodes[node].write(&mut self.cx, &message);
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
            body,
        }) = self.take_admin_request(from, message, in_reply_to)
        else {
            return;
        };
        if self.nodes[node].incarnation != incarnation {
            return;
        }
        if let Some(client) = self.cx.client_of(node) {
            let is_handled = self.on_adapter_response(client, message, &reply_kind);
            if is_handled {
                return;
            }
        }

        // A missing type becomes the empty string, which matches no expected type.
        let kind = BodyHeader::parse(&message.body).kind.unwrap_or_default();
        let is_setup_error = !is_init && kind == "error";
        if kind != reply_kind && !is_setup_error {
            let symptom = Symptom::WrongResponseType {
                actual: kind.into_owned(),
                expected: reply_kind,
                body: message.excerpt(),
            };
            let problem = if is_init {
                Problem::InitRefused
            } else {
                Problem::MalformedReply
            };
            let details = ProblemDetails::message(Some(message.id));
            self.cx.report_problem(node, problem, symptom, details);
        }
        if is_init {
            self.on_node_initialized(node);
            return;
        }
        self.check_setup_fields(node, &body, message);
        if self.admin.pending_setup(node, incarnation).is_none() {
            self.mark_node_ready(node);
        }
    }

    /// Reports an extra field in the response to a setup request. It ends a test of Maelstrom.
    fn check_setup_fields(&mut self, node: usize, request: &RawValue, response: &Message) {
        let Some(field) = self.clients.find_extra_field(response) else {
            return;
        };
        let problem = if self.plan.options.lenient {
            Problem::RejectedReply
        } else {
            Problem::ExtraField
        };
        let exchange = Exchange {
            request: Excerpt::new(request.get().as_bytes()),
            response: response.excerpt(),
        };
        let symptom = Symptom::ExtraField { exchange, field };
        let details = ProblemDetails::message(Some(response.id));
        self.cx.report_problem(node, problem, symptom, details);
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
                self.cx
                    .report_unexpected_reply(from, message, Problem::UnsolicitedReply);
            } else if let Some(pending) = self.admin.pending.remove(&msg_id) {
                return Some(pending);
            } else {
                self.cx
                    .report_unexpected_reply(from, message, Problem::DuplicateReply);
                return None;
            }
        }

        let incarnation = self.nodes[from].incarnation;
        let msg_id = self.admin.sole_pending_id(from, incarnation)?;
        self.admin.pending.remove(&msg_id)
    }

    pub(super) fn on_node_initialized(&mut self, node: usize) {
        let state = self.nodes[node].state;
        if !matches!(state, NodeState::Initializing | NodeState::InitTimedOut) {
            return;
        }

        self.nodes[node].state = NodeState::Initialized;
        self.start_queued_nodes();
        if self.cx.phase != Phase::Boot {
            self.set_up_node(node);
        }
    }

    /// Sends the workload's setup requests, or marks the node as ready if there are none.
    pub(super) fn set_up_node(&mut self, node: usize) {
        let layout = &self.plan.layout;
        let requests = match layout.workload_position(layout.node_of(node)) {
            Some(position) => self.clients.generator().setup_requests(position),
            None => Vec::new(),
        };
        if requests.is_empty() || matches!(self.nodes[node].role, Role::Server | Role::Task) {
            self.mark_node_ready(node);
            return;
        }

        self.nodes[node].set_ready_timeout(&mut self.cx, self.plan.options.init_timeout);
        for (request, reply_kind) in requests {
            self.send_admin_request(node, &request, false, &reply_kind);
        }
    }

    pub(super) fn mark_node_ready(&mut self, node: usize) {
        let process = &mut self.nodes[node];
        if process.state != NodeState::Initialized {
            return;
        }

        process.state = NodeState::Up;
        process.ready_ns = self.cx.now_ns;
        process.failing_since_ns = None;
        process.init_error = None;
        self.cx.record_node_event(node, NodeEventKind::Ready);

        process.release_held(&mut self.cx);
        if let Some(client) = self.cx.client_of(node) {
            self.on_adapter_available(client);
        }
    }
}
