//! Sends the operations of clients as HTTP requests.

use checker::history::{ErrorCause, Invocation};
use protocol::{Body, Reply};
use workloads::http::{decode_response, message_to_request, response_to_message};
use workloads::{Event, GeneratedOp};

use super::PendingOp;
use crate::engine::connections::{HttpFailure, HttpMessage, PartialResponse, Requester, StartLine};
use crate::engine::recorder::Message;
use crate::engine::{Engine, NS_PER_MS};

impl Engine<'_> {
    /// Records an invocation, and sends its request on a new connection.
    pub(super) fn invoke_over_http(
        &mut self,
        slot: usize,
        op: GeneratedOp,
        mut invocation: Invocation,
    ) {
        let connection = self.open_request(Requester::Client(slot), self.clients[slot].node);
        invocation.message = Some(self.recorder.next_message_id());
        self.emit(Event::Invoke(Box::new(invocation.clone())));
        let deadline_ns = self.now_ns + self.plan.options.timeout * NS_PER_MS;
        let request = to_http(&op, self.is_http_workload);
        self.clients[slot].pending = Some(PendingOp {
            msg_id: 1,
            connection: Some(connection),
            retry_response: None,
            deadline_ns,
            op,
            invocation,
        });
        self.arm_timeout(slot, deadline_ns);
        self.send_request(connection, &request);
    }

    /// Sends the request of a client's pending operation again.
    pub(super) fn resend_over_http(&mut self, slot: usize) {
        let connection = self.open_request(Requester::Client(slot), self.clients[slot].node);
        if let Some(pending) = &mut self.clients[slot].pending {
            pending.connection = Some(connection);
            let request = to_http(&pending.op, self.is_http_workload);
            self.send_request(connection, &request);
        }
    }

    /// Completes a client's pending operation with its response.
    pub(in crate::engine) fn on_http_response(
        &mut self,
        slot: usize,
        message: &Message,
        response: &HttpMessage,
    ) {
        let StartLine::Response { status } = response.start_line else {
            return;
        };
        let body = decode_response(status, &response.headers, &response.body);
        if let Some(pending) = self.clients[slot].pending.take() {
            let reply = Reply::new(match self.is_http_workload {
                true => body,
                false => response_to_message(body, pending.op.reply_kind),
            });
            self.on_expected_reply(slot, self.clients[slot].node, message, pending, Ok(reply));
        }
    }

    /// Completes a client's pending operation whose connection has failed.
    pub(in crate::engine) fn on_http_failure(
        &mut self,
        slot: usize,
        failure: HttpFailure,
        partial: &PartialResponse,
    ) {
        let pending = self.clients[slot].pending.as_ref();
        // If a resend is refused, the original request has still taken effect.
        let is_first = pending.is_some_and(|pending| pending.retry_response.is_none());
        let cause = match (failure, partial) {
            (HttpFailure::Refused, _) if is_first => ErrorCause::ConnectionRefused,
            (_, PartialResponse::NotHttp(_)) => ErrorCause::NotHttp,
            _ => ErrorCause::ConnectionClosed,
        };
        self.abandon_op(slot, cause.into());
    }
}

/// Returns the HTTP request for `op`.
fn to_http(op: &GeneratedOp, is_http_workload: bool) -> Body {
    match is_http_workload {
        true => op.request.body.clone(),
        false => message_to_request(&op.request.body),
    }
}
