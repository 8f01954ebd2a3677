//! Reports responses that are malformed, late, duplicated or unsolicited.

use checker::history::Invocation;
use protocol::Expected;
use serde_json::Value;
use workloads::GeneratedOp;
use workloads::event::{Excerpt, Exchange, Problem, Symptom};

use crate::engine::Engine;
use crate::engine::recorder::{Message, ProblemDetails};

impl Engine<'_> {
    /// Reports a response that does not have the `expected` format.
    pub(super) fn report_malformed_reply(
        &mut self,
        from: usize,
        message: &Message,
        op: &GeneratedOp,
        invocation: &Invocation,
        expected: Expected,
    ) {
        let exchange = to_exchange(op, message);
        let symptom = Symptom::MalformedResponse { exchange, expected };
        let details = ProblemDetails {
            message: Some(message.id),
            op: Some(invocation.index),
        };
        self.report_problem(from, Problem::MalformedReply, symptom, details);
    }

    /// Classifies and reports a response to a request that is not pending.
    pub(super) fn on_unexpected_reply(
        &mut self,
        slot: usize,
        from: usize,
        message: &Message,
        msg_id: u64,
    ) {
        let client = &mut self.clients[slot];
        let problem = if client.abandoned.remove(&msg_id) {
            Problem::LateReply
        } else if msg_id >= 1 && msg_id < client.next_msg_id {
            Problem::DuplicateReply
        } else {
            Problem::UnsolicitedReply
        };
        self.report_unexpected_reply(from, message, problem);
    }

    /// Reports a response that is late, a duplicate, or matches no request.
    pub(in crate::engine) fn report_unexpected_reply(
        &mut self,
        from: usize,
        message: &Message,
        problem: Problem,
    ) {
        let symptom = Symptom::UnexpectedResponse {
            client: message.dest.to_string(),
            body: message.excerpt(),
        };
        let details = ProblemDetails::message(Some(message.id));
        self.report_problem(from, problem, symptom, details);
    }
}

/// Returns excerpts of the request of `op` and of its response.
pub(in crate::engine) fn to_exchange(op: &GeneratedOp, response: &Message) -> Exchange {
    let request = Value::Object(op.request.body.clone()).to_string();
    Exchange {
        request: Excerpt::new(request.as_bytes()),
        response: response.excerpt(),
    }
}
