//! Simulated clients. Each has at most one pending request, which it writes to the stdin of its
//! node or sends to a server over HTTP.

pub(super) mod bad_replies;
mod final_ops;
mod http;
mod leases;

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::history::{EndReason, ErrorCause, Invocation, OpError};
use protocol::{Expected, RawValue, Reply, Request};
use tracing::debug;
use workloads::event::{DropReason, MessageEventKind};
use workloads::random::RandomStream;
use workloads::{ClientContext, Event, GeneratedOp, Generator, OpOutcome};

use super::phases::Phase;
use super::recorder::Message;
use super::{Engine, NS_PER_MS, TimeNs, Timer};
use crate::plan::Plan;
use workloads::scenario::{ClientSpec, Role, Transport};

/// A client that sends operations to one node, one at a time.
pub(super) struct Client {
    pub(super) id: Arc<str>,
    /// The node of the current or the next operation.
    node: usize,
    /// The process that receives the requests instead of the node.
    adapter: Option<usize>,
    next_msg_id: u64,
    pending: Option<PendingOp>,
    /// The release operation to record when the client's lease expires. While this is set, the
    /// client sends no requests.
    lease_release: Option<GeneratedOp>,
    /// The `msg_id`s of abandoned requests, which may still get a late response.
    abandoned: BTreeSet<u64>,
    next_op_ns: TimeNs,
    timeout_armed: bool,
    /// Number of main-phase operations generated for this client, including skipped ones.
    generated_ops: u64,
    pub(super) pace_rng: RandomStream,
    pub(super) op_rng: RandomStream,
}

struct PendingOp {
    msg_id: u64,
    /// The connection of an HTTP request.
    connection: Option<vtime::ConnectionId>,
    /// The message ID of the last response that asked the client to retry.
    retry_response: Option<u64>,
    deadline_ns: TimeNs,
    op: GeneratedOp,
    invocation: Invocation,
}

impl Client {
    /// Returns whether the client has no pending operation and holds no lease.
    pub(super) fn is_idle(&self) -> bool {
        self.pending.is_none() && self.lease_release.is_none()
    }

    /// Returns whether this client has a pending request to `node`.
    pub(super) fn is_waiting_for(&self, node: usize) -> bool {
        (self.node == node || self.adapter == Some(node)) && self.pending.is_some()
    }
}

/// Delay before a client retries an operation that the node has not finished yet.
const RETRY_DELAY_NS: TimeNs = 10 * NS_PER_MS;
/// Time limit for an operation and all its retries, as a multiple of the request timeout.
const MAX_TIMEOUTS_PER_OP: u64 = 10;

/// Backoff after a request to an unreachable node, so that the client does not spin.
const NODE_DOWN_BACKOFF_NS: TimeNs = 50 * NS_PER_MS;

/// Creates the clients of a plan, and passes their shares of reads to `generator`.
pub(super) fn create_clients(plan: &Plan, generator: &mut dyn Generator) -> Vec<Client> {
    let specs = plan.layout.clients.iter().enumerate();
    for (slot, share) in specs
        .clone()
        .filter_map(|(slot, it)| Some((slot, it.reads?)))
    {
        generator.set_read_share(slot, share);
    }
    let client = |(slot, spec): (usize, &ClientSpec)| Client {
        id: spec.name.as_str().into(),
        node: spec.nodes[0],
        adapter: plan.layout.adapter(slot),
        next_msg_id: 1,
        pending: None,
        lease_release: None,
        abandoned: BTreeSet::new(),
        next_op_ns: 0,
        timeout_armed: false,
        generated_ops: 0,
        pace_rng: plan.seed.stream(&format!("process/{slot}/pace")),
        op_rng: plan.seed.stream(&format!("process/{slot}/ops")),
    };
    specs.map(client).collect()
}

/// Returns the body of the message for `request`. An HTTP request gets the type `request`.
fn encode_message(request: &Request, msg_id: u64) -> Arc<RawValue> {
    if request.body.contains_key("type") {
        return request.to_raw(msg_id).into();
    }
    let mut typed = Request::new("request");
    typed.body.extend(request.body.clone());
    typed.to_raw(msg_id).into()
}

impl Engine<'_> {
    /// Schedules each client's first operation after a random delay.
    pub(super) fn start_clients(&mut self) {
        if self.plan.options.rate == 0.0 {
            return;
        }
        for slot in 0..self.clients.len() {
            let gap_ns = self.sample_interval_ns(slot) / 2;
            self.clients[slot].next_op_ns = self.now_ns + gap_ns;
            self.timers
                .schedule(self.now_ns + gap_ns, Timer::Client(slot));
        }
    }

    /// Samples the interval between two operations of a client: uniform in [0, 2 * mean).
    fn sample_interval_ns(&mut self, slot: usize) -> TimeNs {
        let mean_ns = self.clients.len() as f64 / self.plan.options.rate * 1e9;
        (self.clients[slot].pace_rng.next_f64() * 2.0 * mean_ns) as TimeNs
    }

    /// Generates and invokes the client's next main-phase operation, if the client is idle.
    pub(super) fn on_client_timer(&mut self, slot: usize) {
        // The main phase of a cluster lasts longer while a foreground process is running.
        let is_open = matches!(self.phase, Phase::Main { end_ns } if self.now_ns <= end_ns);
        if !is_open || !self.clients[slot].is_idle() || self.defer_to_adapter(slot) {
            return;
        }
        let nodes = &self.plan.layout.clients[slot].nodes;
        self.clients[slot].node = nodes[self.clients[slot].generated_ops as usize % nodes.len()];
        let process = self.client_context(slot);
        let gap_ns = self.sample_interval_ns(slot);
        let client = &mut self.clients[slot];
        // A client that has fallen behind does not catch up, which would cause a burst.
        client.next_op_ns = client.next_op_ns.max(self.now_ns.saturating_sub(gap_ns)) + gap_ns;
        let op = self.generator.next(process, &mut client.op_rng);
        match op.filter(|_| self.try_issue(slot)) {
            Some(op) => self.invoke(slot, op, false),
            None => self.schedule_next_op(slot),
        }
    }

    /// Counts a generated operation, and returns false if the plan skips it. A skipped operation
    /// still uses its time slot, so the other operations keep their timing.
    fn try_issue(&mut self, slot: usize) -> bool {
        let number = self.clients[slot].generated_ops;
        self.clients[slot].generated_ops += 1;
        !self.plan.omitted_ops.contains(slot, number)
    }

    fn client_context(&self, slot: usize) -> ClientContext {
        let position = self.plan.layout.workload_position(self.clients[slot].node);
        let has_peer_messages = self.recorder.peer_message_count > 0;
        ClientContext {
            slot,
            node: position.expect("a client uses only the nodes of the workload"),
            nodes_communicate: has_peer_messages,
        }
    }

    fn schedule_next_op(&mut self, slot: usize) {
        let mut nodes = self.plan.layout.clients[slot]
            .nodes
            .iter()
            .map(|it| &self.nodes[*it]);
        let is_gone = nodes.all(|node| node.role == Role::Node && node.is_dead());
        if matches!(self.phase, Phase::Main { .. })
            && !is_gone
            && self.clients[slot].lease_release.is_none()
        {
            let at_ns = self.clients[slot].next_op_ns.max(self.now_ns);
            self.timers.schedule(at_ns, Timer::Client(slot));
        }
    }

    /// Assigns an operation its history index and builds its invocation.
    fn new_invocation(&mut self, slot: usize, op: &GeneratedOp, is_final: bool) -> Invocation {
        debug_assert!(
            self.clients[slot].is_idle(),
            "client {slot} has two operations"
        );
        self.recorder.op_count += 1;
        let (index, process) = self.recorder.history.invoke(slot);
        let node = self.clients[slot].node;
        Invocation {
            index,
            time_ns: self.now_ns,
            process,
            f: op.f.to_owned(),
            key: op.key.clone(),
            value: op.value.clone(),
            node: self.nodes[node].id.to_string(),
            message: None,
            is_final,
        }
    }

    /// Records the invocation of `op` and sends its request. Fails it if the node is unreachable.
    pub(super) fn invoke(&mut self, slot: usize, op: GeneratedOp, is_final: bool) {
        let mut invocation = self.new_invocation(slot, &op, is_final);
        let node = self.clients[slot].node;
        let handler = self.request_handler(slot, node);
        if let Some(reason) = self.nodes[handler].unreachable_reason() {
            self.emit(Event::Invoke(Box::new(invocation.clone())));
            self.fail_unreachable(slot, &op, invocation, reason);
            return;
        }
        if self.plan.layout.transport == Some(Transport::Http) {
            return self.invoke_over_http(slot, op, invocation);
        }
        let (src, dest) = (Arc::clone(&self.clients[slot].id), self.node_id(node));
        let msg_id = self.clients[slot].next_msg_id;
        self.clients[slot].next_msg_id += 1;
        let message =
            self.recorder
                .new_message(&src, &dest, encode_message(&op.request, msg_id), false);
        invocation.message = Some(message.id);
        self.emit(Event::Invoke(Box::new(invocation.clone())));
        let deadline_ns = self.now_ns + self.plan.options.timeout * NS_PER_MS;
        self.clients[slot].pending = Some(PendingOp {
            msg_id,
            connection: None,
            retry_response: None,
            deadline_ns,
            op,
            invocation,
        });
        self.arm_timeout(slot, deadline_ns);
        self.record_message(MessageEventKind::Send, &message, None);
        self.deliver_to_node(self.request_handler(slot, node), &message);
    }

    /// Fails an operation whose node is unreachable. No request is sent, so it has no effect.
    fn fail_unreachable(
        &mut self,
        slot: usize,
        op: &GeneratedOp,
        invocation: Invocation,
        reason: DropReason,
    ) {
        let error = OpError::from(match reason {
            DropReason::NodeRestarting => ErrorCause::NodeStarting,
            DropReason::NodeExited => ErrorCause::NodeExited,
            DropReason::InitTimedOut => ErrorCause::NodeNotInitialized,
            _ => ErrorCause::NodeDown,
        });
        let process = self.client_context(slot);
        self.generator.on_op_error(process, op, &error);
        self.complete(slot, invocation, OpOutcome::Fail(error), None);
        let client = &mut self.clients[slot];
        client.next_op_ns = client.next_op_ns.max(self.now_ns + NODE_DOWN_BACKOFF_NS);
        self.schedule_next_op(slot);
    }

    fn arm_timeout(&mut self, slot: usize, deadline_ns: TimeNs) {
        if !std::mem::replace(&mut self.clients[slot].timeout_armed, true) {
            self.timers.schedule(deadline_ns, Timer::Timeout(slot));
        }
    }

    /// Abandons the client's pending operation if its deadline has passed. Each client has only one
    /// timeout timer, so the timer is re-armed if the deadline is now later.
    pub(super) fn on_client_timeout(&mut self, slot: usize) {
        self.clients[slot].timeout_armed = false;
        let Some(deadline_ns) = self.clients[slot].pending.as_ref().map(|w| w.deadline_ns) else {
            return;
        };
        if deadline_ns > self.now_ns {
            self.arm_timeout(slot, deadline_ns);
            return;
        }
        let handler = self.request_handler(slot, self.clients[slot].node);
        // A paused client does not notice the time. Its timeout starts again when it is resumed.
        if self.plan.layout.has_adapters() && self.nodes[handler].paused {
            return;
        }
        let error = self.nodes[handler].timeout_error(self.plan.options.timeout);
        self.abandon_op(slot, error);
        self.replace_adapter(slot);
    }

    /// Restarts the timeout of a client's pending operation.
    pub(super) fn restart_timeout(&mut self, slot: usize) {
        let deadline_ns = self.now_ns + self.plan.options.timeout * NS_PER_MS;
        if let Some(pending) = &mut self.clients[slot].pending {
            pending.deadline_ns = deadline_ns;
            self.arm_timeout(slot, deadline_ns);
        }
    }

    /// Completes a client's pending operation without a response: `fail` if it cannot have had an
    /// effect, else `info`.
    fn abandon_op(&mut self, slot: usize, error: OpError) {
        let Some(pending) = self.clients[slot].pending.take() else {
            return;
        };
        let (time_ns, op) = (self.now_ns, pending.invocation.index);
        debug!(time_ns, op, error = error.name, "operation abandoned");
        match pending.connection {
            Some(connection) => drop(self.cancel_request(connection)),
            None => drop(self.clients[slot].abandoned.insert(pending.msg_id)),
        }
        let process = self.client_context(slot);
        self.generator.on_op_error(process, &pending.op, &error);
        let completion = match pending.op.is_read_only || error.was_not_sent() {
            true => OpOutcome::Fail(error),
            false => OpOutcome::Info(error),
        };
        self.complete(slot, pending.invocation, completion, pending.retry_response);
        self.schedule_next_op(slot);
    }

    /// Abandons all pending operations on a node that can no longer respond.
    pub(super) fn abandon_ops_on_node(&mut self, node: usize, cause: &ErrorCause) {
        for slot in 0..self.clients.len() {
            if self.request_handler(slot, self.clients[slot].node) == node {
                self.abandon_op(slot, cause.clone().into());
            }
        }
    }

    /// Abandons all pending operations at the end of the run.
    pub(super) fn abandon_all_ops(&mut self, reason: EndReason) {
        for slot in 0..self.clients.len() {
            self.abandon_op(slot, ErrorCause::RunEnded(reason).into());
        }
    }

    /// Handles a message to a client that responds to the request `msg_id`.
    pub(super) fn on_client_reply(
        &mut self,
        slot: usize,
        from: usize,
        message: &Message,
        msg_id: u64,
    ) {
        let client = &mut self.clients[slot];
        match client.pending.take_if(|w| w.msg_id == msg_id) {
            Some(pending) => {
                let reply = serde_json::from_str(message.body.get()).map(Reply::new);
                self.on_expected_reply(slot, from, message, pending, reply);
            }
            None => self.on_unexpected_reply(slot, from, message, msg_id),
        }
    }

    fn on_expected_reply(
        &mut self,
        slot: usize,
        from: usize,
        message: &Message,
        pending: PendingOp,
        reply: serde_json::Result<Reply>,
    ) {
        let process = self.client_context(slot);
        if let Ok(reply) = &reply
            && let Some(request) = self.generator.follow_up_request(process, reply)
        {
            self.schedule_retry(slot, pending, request, message.id);
            return;
        }
        let PendingOp { op, invocation, .. } = pending;
        let outcome = match reply {
            Ok(reply) => {
                let outcome = self.generator.interpret_response(process, &op, &reply);
                let about = (message, &op, invocation.index);
                self.check_field_encodings(from, about, reply.into_encodings());
                outcome
            }
            // Valid JSON that serde_json rejects, such as a lone surrogate or very deep nesting.
            Err(error) => OpOutcome::Malformed(Expected::ParsableBody(error.to_string())),
        };
        if let OpOutcome::Malformed(expected) = &outcome {
            self.report_malformed_reply(from, message, &op, &invocation, expected.clone());
            let error = OpOutcome::malformed_error();
            self.generator.on_op_error(process, &op, &error);
        }
        let outcome = self
            .start_lease(slot, invocation.time_ns)
            .map_or_else(OpOutcome::Fail, |()| outcome);
        self.complete(slot, invocation, outcome, Some(message.id));
        self.schedule_next_op(slot);
    }

    /// Schedules a follow-up request for an operation that the node has not finished yet.
    fn schedule_retry(
        &mut self,
        slot: usize,
        pending: PendingOp,
        request: Request,
        response_id: u64,
    ) {
        let timeout_ns = self.plan.options.timeout * NS_PER_MS;
        let last_ns = pending.invocation.time_ns + MAX_TIMEOUTS_PER_OP * timeout_ns;
        self.clients[slot].pending = Some(PendingOp {
            msg_id: 0,
            retry_response: Some(response_id),
            deadline_ns: last_ns.min(self.now_ns + timeout_ns),
            op: GeneratedOp {
                request,
                ..pending.op
            },
            ..pending
        });
        self.timers
            .schedule(self.now_ns + RETRY_DELAY_NS, Timer::Retry(slot));
    }

    /// Sends the follow-up request that `schedule_retry` prepared, if it is still pending.
    pub(super) fn send_retry(&mut self, slot: usize) {
        let client = &mut self.clients[slot];
        let Some(pending) = client.pending.as_mut().filter(|w| w.msg_id == 0) else {
            return;
        };
        pending.msg_id = client.next_msg_id;
        client.next_msg_id += 1;
        let (src, node) = (Arc::clone(&client.id), client.node);
        if pending.connection.is_some() {
            return self.resend_over_http(slot);
        }
        let body = encode_message(&pending.op.request, pending.msg_id);
        let dest = self.node_id(node);
        let message = self.recorder.new_message(&src, &dest, body, false);
        self.record_message(MessageEventKind::Send, &message, None);
        self.deliver_to_node(self.request_handler(slot, node), &message);
    }

    /// Records the completion of an operation.
    fn complete(
        &mut self,
        slot: usize,
        invocation: Invocation,
        completion: OpOutcome,
        message: Option<u64>,
    ) {
        debug_assert!(
            self.clients[slot].pending.is_none(),
            "a completed request is pending"
        );
        debug_assert!(
            invocation.time_ns <= self.now_ns,
            "completion before invocation"
        );
        let history = &mut self.recorder.history;
        let operation = history.complete(slot, invocation, completion, message, self.now_ns);
        self.count_unanswered_read(self.clients[slot].node, &operation);
        let is_stuck = self.is_adapter_stuck(slot, &operation);
        self.emit(Event::Complete(Box::new(operation)));
        if is_stuck {
            self.replace_adapter(slot);
        }
    }

    /// Returns whether no client has a pending operation or holds a lease.
    pub(super) fn all_clients_idle(&self) -> bool {
        self.clients.iter().all(Client::is_idle) && self.adapters.are_idle()
    }
}

#[cfg(test)]
mod tests;
