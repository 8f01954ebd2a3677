//! Reports responses that are malformed, late, duplicated or unsolicited.

use checker::history::Invocation;
use serde_json::Value;
use workloads::GeneratedOp;
use workloads::event::Problem;

use crate::engine::Engine;
use crate::engine::lines::quote;
use crate::engine::recorder::{Message, ProblemDetails};

impl Engine<'_> {
    /// Reports a response that does not have the `expected` format.
    pub(super) fn report_malformed_reply(
        &mut self,
        from: usize,
        message: &Message,
        op: &GeneratedOp,
        invocation: &Invocation,
        expected: &str,
    ) {
        let exchange = self.describe_exchange(from, message, op);
        let description = format!("{exchange}; expected {expected}.");
        let details = ProblemDetails {
            hint: None,
            message: Some(message.id),
            op: Some(invocation.index),
        };
        self.report_problem(from, Problem::MalformedReply, description, details);
    }

    /// Describes a request and its response, for use at the start of a problem description.
    pub(in crate::engine) fn describe_exchange(
        &self,
        from: usize,
        message: &Message,
        op: &GeneratedOp,
    ) -> String {
        let request = Value::Object(op.request.body.clone()).to_string();
        format!(
            "{} answered {} with {}",
            self.nodes[from].id,
            quote(request.as_bytes()),
            quote(message.body.get().as_bytes()),
        )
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
        let detail = match problem {
            Problem::LateReply => "that had been given up",
            Problem::DuplicateReply => "that was answered already",
            _ => "that it was never sent",
        };
        let description = format!(
            "{} answered a request of {} {detail}: {}.",
            self.nodes[from].id,
            message.dest,
            quote(message.body.get().as_bytes())
        );
        let details = ProblemDetails {
            message: Some(message.id),
            ..ProblemDetails::default()
        };
        self.report_problem(from, problem, description, details);
    }
}
