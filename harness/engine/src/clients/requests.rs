//! Sends the request of an operation, repeats it if the node asks for that, and gives up on it.

use std::sync::Arc;

use checker::history::{EndReason, ErrorCause, Invocation, OpError};
use protocol::{RawValue, Request};
use tracing::debug;
use workloads::event::{DropReason, MessageEventKind};
use workloads::scenario::Transport;
use workloads::{Event, GeneratedOp, OpOutcome};

use super::{AdapterResult, ClientAction, Clients, PendingOp};
use crate::context::Context;
use crate::ids::ClientId;
use crate::node_state::Node;
use crate::{NS_PER_MS, TimeNs, Timer};

/// Delay before a client retries an operation that the node has not finished yet.
const RETRY_DELAY_NS: TimeNs = 10 * NS_PER_MS;
/// Time limit for an operation and all its retries, as a multiple of the request timeout.
const MAX_TIMEOUTS_PER_OP: u64 = 10;

/// Backoff after a request to an unreachable node, so that the client does not spin.
const NODE_DOWN_BACKOFF_NS: TimeNs = 50 * NS_PER_MS;

impl Clients<'_> {
    /// Records the invocation of `op` and sends its request. Fails it if the node is unreachable.
    pub(super) fn invoke(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        op: GeneratedOp,
        is_final: bool,
    ) {
        let invocation = self.new_invocation(cx, client, &op, is_final);
        let handler = &nodes[self.all[client.0].handler()];
        if let Some(reason) = handler.unreachable_reason() {
            self.fail_unreachable(cx, nodes, client, &op, invocation, reason);
            return;
        }

        self.all[client.0].pending = Some(PendingOp {
            msg_id: None,
            connection: None,
            retry_response: None,
            referral: None,
            deadline_ns: cx.now_ns + cx.plan.options.timeout * NS_PER_MS,
            op,
            invocation,
        });
        self.send_request(cx, client);
    }

    /// Sends the request of a client's pending operation, if one is waiting to be sent.
    pub(crate) fn send_request(&mut self, cx: &mut Context<'_>, client: ClientId) {
        let state = &mut self.all[client.0];
        let Some(pending) = &mut state.pending else {
            return;
        };
        if pending.msg_id.is_some() {
            return;
        }

        let msg_id = state.next_msg_id;
        pending.msg_id = Some(msg_id);
        state.next_msg_id += 1;
        if cx.plan.layout.transport == Some(Transport::Http) {
            let server = state.server(&cx.plan.layout);
            self.actions
                .push_back(ClientAction::Connect(client, server));
            return;
        }

        let body = encode_message(&pending.op.request, msg_id);
        let src = Arc::clone(&state.name);
        let dest = cx.name(state.node);
        let handler = state.handler();

        self.record_invocation(cx, client);
        let message = cx.new_message(src, dest, body, false);
        cx.record_message(MessageEventKind::Send, &message, None);
        self.actions.push_back(ClientAction::Send(handler, message));
    }

    /// Records the invocation of the pending operation, unless this is a retry. Its request must be
    /// the next message.
    pub(super) fn record_invocation(&mut self, cx: &mut Context<'_>, client: ClientId) {
        if let Some(pending) = &mut self.all[client.0].pending
            && pending.is_first_attempt()
        {
            pending.invocation.message = Some(cx.messages.total);
            cx.emit(Event::Invoke(Box::new(pending.invocation.clone())));
            self.arm_timeout(cx, client);
        }
    }

    /// Fails an operation whose node is unreachable. No request is sent, so it has no effect.
    fn fail_unreachable(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        op: &GeneratedOp,
        invocation: Invocation,
        reason: DropReason,
    ) {
        cx.emit(Event::Invoke(Box::new(invocation.clone())));

        let handler = &nodes[self.all[client.0].handler()];
        let error = unreachable_error(handler, reason);
        let context = self.generator_context(cx, client);
        self.generator.on_op_error(context, op, &error);

        let state = &mut self.all[client.0];
        state.next_op_ns = state.next_op_ns.max(cx.now_ns + NODE_DOWN_BACKOFF_NS);
        self.complete(cx, nodes, client, invocation, OpOutcome::Fail(error), None);
    }

    /// Schedules a follow-up request for an operation that the node has not finished yet.
    pub(super) fn schedule_retry(
        &mut self,
        cx: &mut Context<'_>,
        client: ClientId,
        mut pending: PendingOp,
        request: Request,
        response_id: u64,
    ) {
        let timeout_ns = cx.plan.options.timeout * NS_PER_MS;
        let last_ns = pending.invocation.time_ns + MAX_TIMEOUTS_PER_OP * timeout_ns;
        pending.msg_id = None;
        pending.retry_response = Some(response_id);
        pending.deadline_ns = last_ns.min(cx.now_ns + timeout_ns);
        pending.op.request = request;

        self.all[client.0].pending = Some(pending);
        cx.schedule_in(RETRY_DELAY_NS, Timer::Retry(client));
    }

    /// Sets the timer for the deadline of the pending operation. Each client has only one.
    fn arm_timeout(&mut self, cx: &mut Context<'_>, client: ClientId) {
        let state = &mut self.all[client.0];
        if let Some(pending) = &state.pending
            && !state.timeout_armed
        {
            state.timeout_armed = true;
            cx.timers
                .schedule(pending.deadline_ns, Timer::Timeout(client));
        }
    }

    /// Abandons a client's pending operation if its deadline has passed, and otherwise sets the
    /// timer again.
    pub(crate) fn on_timeout(&mut self, cx: &mut Context<'_>, nodes: &[Node], client: ClientId) {
        let state = &mut self.all[client.0];
        state.timeout_armed = false;
        let is_overdue = state
            .pending
            .as_ref()
            .is_some_and(|pending| pending.deadline_ns <= cx.now_ns);
        if !is_overdue {
            self.arm_timeout(cx, client);
            return;
        }

        let handler = &nodes[state.handler()];
        let has_adapter = state.adapter.is_some();
        // A paused client does not notice the time. Its timeout starts again when it is resumed.
        if has_adapter && handler.paused {
            return;
        }

        let error = handler.timeout_error(cx.plan.options.timeout);
        self.abandon_op(cx, nodes, client, error);
        if has_adapter {
            self.actions
                .push_back(ClientAction::AdapterResult(client, AdapterResult::TimedOut));
        }
    }

    /// Restarts the timeout of a client's pending operation.
    pub(crate) fn restart_timeout(&mut self, cx: &mut Context<'_>, client: ClientId) {
        if let Some(pending) = &mut self.all[client.0].pending {
            pending.deadline_ns = cx.now_ns + cx.plan.options.timeout * NS_PER_MS;
            self.arm_timeout(cx, client);
        }
    }

    /// Completes a client's pending operation without a response: `fail` if it cannot have had an
    /// effect, else `info`.
    pub(super) fn abandon_op(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        error: OpError,
    ) {
        let Some(pending) = self.all[client.0].pending.take() else {
            return;
        };
        let op = pending.invocation.index;
        debug!(
            time_ns = cx.now_ns,
            op,
            error = %error.name,
            "operation abandoned"
        );

        if let Some(connection) = pending.connection {
            self.actions.push_back(ClientAction::Disconnect(connection));
        } else if let Some(msg_id) = pending.msg_id {
            self.all[client.0].abandoned.insert(msg_id);
        }

        let context = self.generator_context(cx, client);
        self.generator.on_op_error(context, &pending.op, &error);
        // If a resend is refused, the original request has still taken effect.
        let was_not_sent = error.was_not_sent() && pending.retry_response.is_none();
        let outcome = if pending.op.is_read_only || was_not_sent {
            OpOutcome::Fail(error)
        } else {
            OpOutcome::Info(error)
        };
        self.complete(
            cx,
            nodes,
            client,
            pending.invocation,
            outcome,
            pending.retry_response,
        );
    }

    /// Abandons all pending operations on a process that can no longer respond.
    pub(crate) fn abandon_ops_on(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        process: usize,
        cause: &ErrorCause,
    ) {
        for client in self.ids() {
            if self.all[client.0].handler() == process {
                self.abandon_op(cx, nodes, client, cause.clone().into());
            }
        }
    }

    /// Abandons all pending operations at the end of the run.
    pub(crate) fn abandon_all_ops(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        reason: EndReason,
    ) {
        for client in self.ids() {
            self.abandon_op(cx, nodes, client, ErrorCause::RunEnded(reason).into());
        }
    }
}

/// Returns the error of an operation whose node or adapter is unreachable.
fn unreachable_error(handler: &Node, reason: DropReason) -> OpError {
    if let Some(init_error) = &handler.init_error {
        let mut error = OpError::from(ErrorCause::InitRefused);
        error.text.push_str(&init_error.to_string());
        return error;
    }

    let cause = match reason {
        DropReason::NodeRestarting => ErrorCause::NodeStarting,
        DropReason::NodeExited => ErrorCause::NodeExited,
        DropReason::InitTimedOut => ErrorCause::NodeNotInitialized,
        _ => ErrorCause::NodeDown,
    };
    cause.into()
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
