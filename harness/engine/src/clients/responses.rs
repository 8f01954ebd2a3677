//! Interprets responses, and reports those that are malformed, late, duplicated or unsolicited.
//!
//! A response may grant a lease, which the client releases without a message when it expires.

use checker::history::{ErrorCause, OpError};
use protocol::{Expected, Reply};
use serde_json::Value;
use workloads::event::{Excerpt, Exchange, Problem, Symptom};
use workloads::{Event, OpOutcome};

use super::{Clients, PendingOp};
use crate::context::Context;
use crate::ids::ClientId;
use crate::node_state::Node;
use crate::recorder::{Message, ProblemDetails};
use crate::{TimeNs, Timer};

/// The response to a pending operation.
pub(super) struct Response<'m> {
    /// The process to which errors in the response are attributed.
    pub(super) from: usize,
    pub(super) message: &'m Message,
    pub(super) pending: PendingOp,
}

impl Response<'_> {
    /// Returns excerpts of the request and of the response.
    pub(super) fn exchange(&self) -> Exchange {
        let request = Value::Object(self.pending.op.request.body.clone()).to_string();
        Exchange {
            request: Excerpt::new(request.as_bytes()),
            response: self.message.excerpt(),
        }
    }

    pub(super) fn details(&self) -> ProblemDetails {
        ProblemDetails {
            message: Some(self.message.id),
            op: Some(self.pending.invocation.index),
        }
    }
}

impl Clients<'_> {
    /// Handles a message from the process `from` to a client that responds to the request `msg_id`.
    pub(crate) fn on_message(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        from: usize,
        client: ClientId,
        message: &Message,
        msg_id: u64,
    ) {
        let state = &mut self.all[client.0];
        let answered_op = state
            .pending
            .take_if(|pending| pending.msg_id == Some(msg_id));
        if let Some(pending) = answered_op {
            let reply = serde_json::from_str(message.body.get()).map(Reply::new);
            let response = Response {
                from,
                message,
                pending,
            };
            self.on_response(cx, nodes, client, response, reply);
            return;
        }

        let was_abandoned = state.abandoned.remove(&msg_id);
        let problem = if was_abandoned {
            Problem::LateReply
        } else if (1..state.next_msg_id).contains(&msg_id) {
            Problem::DuplicateReply
        } else {
            Problem::UnsolicitedReply
        };
        cx.report_unexpected_reply(from, message, problem);
    }

    /// Completes an operation with its response, or schedules the request that must follow.
    pub(super) fn on_response(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        response: Response<'_>,
        reply: serde_json::Result<Reply>,
    ) {
        let context = self.generator_context(cx, client);
        let response_id = response.message.id;
        if let Ok(reply) = &reply
            && let Some(request) = self.generator.follow_up_request(context, reply)
        {
            self.schedule_retry(cx, client, response.pending, request, response_id);
            return;
        }

        let op = &response.pending.op;
        let outcome = match reply {
            Ok(reply) => {
                let outcome = self.generator.interpret_response(context, op, &reply);
                self.field_flaws.check(cx, self.workload, &response, reply);
                outcome
            }
            // Valid JSON that serde_json rejects, such as a lone surrogate or very deep nesting.
            Err(error) => OpOutcome::Malformed(Expected::ParsableBody(error.to_string())),
        };
        if let OpOutcome::Malformed(expected) = &outcome {
            let symptom = Symptom::MalformedResponse {
                exchange: response.exchange(),
                expected: expected.clone(),
            };
            cx.report_problem(
                response.from,
                Problem::MalformedReply,
                symptom,
                response.details(),
            );
            self.generator
                .on_op_error(context, op, &OpOutcome::malformed_error());
        }

        let invocation = response.pending.invocation;
        let outcome = match self.start_lease(cx, client, invocation.time_ns) {
            Ok(()) => outcome,
            Err(error) => OpOutcome::Fail(error),
        };
        self.complete(cx, nodes, client, invocation, outcome, Some(response_id));
    }

    /// Returns a field of a node's response that Maelstrom does not allow.
    pub(crate) fn find_extra_field(&self, message: &Message) -> Option<String> {
        let body = serde_json::from_str(message.body.get()).ok()?;
        self.workload.find_extra_field(&body).map(str::to_owned)
    }

    /// Reports the flaws that every response had. Called at the end of the run.
    pub(crate) fn report_missing_fields(&mut self, cx: &mut Context<'_>) {
        std::mem::take(&mut self.field_flaws).report(cx);
    }

    /// Schedules the expiry of the client's lease, if the last response granted one. The lease
    /// counts from `requested_ns`, so this returns an `expired` error if the response arrived too
    /// late.
    fn start_lease(
        &mut self,
        cx: &mut Context<'_>,
        client: ClientId,
        requested_ns: TimeNs,
    ) -> Result<(), OpError> {
        let context = self.generator_context(cx, client);
        let Some((release, lease_ns)) = self.generator.lease_expiry(context) else {
            return Ok(());
        };

        let expiry_ns = requested_ns + lease_ns;
        if expiry_ns <= cx.now_ns {
            return Err(ErrorCause::LeaseExpired.into());
        }

        self.all[client.0].lease_release = Some(release);
        cx.timers.schedule(expiry_ns, Timer::LeaseExpiry(client));
        Ok(())
    }

    /// Records the release of an expired lease in the history. No message is sent.
    pub(crate) fn on_lease_expired(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
    ) {
        if let Some(release) = self.all[client.0].lease_release.take() {
            let invocation = self.new_invocation(cx, client, &release, false);
            cx.emit(Event::Invoke(Box::new(invocation.clone())));
            let outcome = OpOutcome::Ok(release.value);
            self.complete(cx, nodes, client, invocation, outcome, None);
        }
    }
}
