//! The implementation of [`Generator`] for declarative operations.

use checker::history::{ErrorName, OpError};
use protocol::{Body, Expected, Reply, Request};
use serde_json::Value;

use super::{BoundOp, TemplateGenerator, build_request};
use crate::client::conflict::Conflict;
use crate::client::generator::{
    ClientContext, GeneratedOp, Generator, OpOutcome, ScriptError, default_interpret_response,
};
use crate::client::http::HttpMeaning;
use crate::client::operations::exchange::ResponseKind;
use crate::random::RandomStream;
use crate::syntax::pattern::{OwnedBindings, Pattern, to_plain_string};

/// Returns the error for a response that matches a pattern other than `ok`.
fn refusal(reply: &Reply) -> OpError {
    OpError {
        code: reply.error_code(),
        name: ErrorName::Refused,
        text: reply.get("text").map(to_plain_string).unwrap_or_default(),
        cause: None,
    }
}

/// Builds a further request of a pending operation, whose bindings lack the client's `session`.
fn build_with_session(
    template: &Pattern,
    bindings: &OwnedBindings,
    session: &OwnedBindings,
) -> Request {
    let mut complete = bindings.clone();
    complete.inherit(session.clone());
    build_request(template, &complete)
}

impl Generator for TemplateGenerator<'_> {
    fn init_fields(&self, node: usize) -> Body {
        let mut body = match &self.operations.init {
            Some(init) => build_request(init, &self.node_bindings(node)).body,
            None => Body::new(),
        };
        if !self.operations.peer_clients.is_empty() {
            body.insert(
                "node_ids".to_owned(),
                self.builtins.get_or_null("nodes").clone(),
            );
        }
        body
    }

    fn setup_requests(&self, node: usize) -> Vec<(Request, String)> {
        let mut requests = Vec::new();
        for exchange in &self.operations.setup {
            let request = build_request(&exchange.invoke, &self.node_bindings(node));
            requests.push((request, exchange.reply_kind().to_owned()));
        }
        requests
    }

    fn set_read_share(&mut self, slot: usize, share: f64) {
        self.slots[slot].read_share = Some(share);
    }

    fn on_round_start(&mut self, _: usize) {
        for slot in &mut self.slots {
            slot.final_ops = None;
        }
        // The last round has read them. Only replicas that must converge are compared on all.
        if !self.keys.is_empty() && !self.requires_convergence {
            self.keys.clear();
        }
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        self.drain_budget += 1;
        if let Some(op) = self.start_follow_up(process, random) {
            return Some(op);
        }

        let index = self.choose_independent_op(process.slot, random)?;
        let inherited = OwnedBindings::default();
        self.start_op(BoundOp::unbound(index), inherited, process, random)
    }

    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        self.drain_budget += 1;
        self.start_follow_up(process, random)
            .or_else(|| self.start_conflict_op(conflict, process, random))
    }

    fn has_follow_up(&self, slot: usize) -> bool {
        let last_op = self.slots[slot].last_ok.as_ref();
        last_op.is_some_and(|op| self.candidates(Some(op.index), slot).next().is_some())
    }

    fn scripted_op(
        &mut self,
        process: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        self.drain_budget += 1;
        let Some(bound_op) = self.match_request(request) else {
            return Err(ScriptError::UnknownRequest);
        };

        let mut random = self.fallback_random.clone();
        self.start_op(bound_op, OwnedBindings::default(), process, &mut random)
            .ok_or(ScriptError::UnknownRequest)
    }

    fn next_final_op(&mut self, _: u32, step: u32, process: ClientContext) -> Option<GeneratedOp> {
        if step == 0 {
            self.slots[process.slot].final_ops = Some(self.final_ops(process.slot));
        }

        let mut random = self.fallback_random.clone();
        let mut op = self.start_follow_up(process, &mut random);
        while op.is_none() {
            let bound_op = self.slots[process.slot].final_ops.as_mut()?.pop_front()?;
            op = self.start_op(bound_op, OwnedBindings::default(), process, &mut random);
        }
        self.fallback_random = random;
        op
    }

    fn http_meaning(&self, process: ClientContext, response: &Body) -> HttpMeaning {
        let Some(BoundOp { index, bindings }) = &self.slots[process.slot].pending else {
            return HttpMeaning::Unspecified;
        };
        let exchange = &self.operations.ops[*index].exchange;
        match exchange.match_response(&Value::Object(response.clone()), bindings) {
            Some((ResponseKind::NotLeader, _)) => HttpMeaning::NotLeader,
            Some(_) => HttpMeaning::Outcome,
            None => HttpMeaning::Unspecified,
        }
    }

    fn follow_up_request(&mut self, process: ClientContext, reply: &Reply) -> Option<Request> {
        let client = &mut self.slots[process.slot];
        let BoundOp { index, bindings } = client.pending.as_mut()?;
        let op = &self.operations.ops[*index];
        let may_poll = op.exchange.patterns(ResponseKind::NotYet).next().is_some();
        if !may_poll && !client.should_resend {
            return None;
        }

        let response_match = if op.exchange.is_http() {
            let body = Value::Object(reply.body.clone());
            op.exchange.match_response(&body, bindings)
        } else {
            op.match_response(&reply.clone(), bindings).ok()?
        };

        match response_match? {
            (ResponseKind::NotYet, mut captured) => {
                // Keep only the variables that the poll uses, such as a job ID. Others, such as a
                // queue position, may change.
                let poll = op.poll.as_ref().unwrap_or(&op.exchange.invoke);
                captured.retain(|name, _| poll.variables().contains(name));
                bindings.inherit(captured);
                Some(build_with_session(poll, bindings, &client.session))
            }
            (ResponseKind::Ok, _) if client.should_resend => {
                client.should_resend = false;
                client.has_resent = true;
                Some(build_with_session(
                    &op.exchange.invoke,
                    bindings,
                    &client.session,
                ))
            }
            _ => None,
        }
    }

    fn lease_expiry(&mut self, process: ClientContext) -> Option<(GeneratedOp, u64)> {
        let client = &mut self.slots[process.slot];
        let last_index = client.last_ok.as_ref()?.index;
        let ops = &self.operations.ops;
        let index = ops
            .iter()
            .position(|op| op.after == Some(last_index) && op.expires_ns.is_some())?;
        let delay_ns = ops[index].expires_ns?;

        let inherited = client.last_ok.take()?.bindings;
        let mut random = self.fallback_random.clone();
        let expiry = self.start_op(BoundOp::unbound(index), inherited, process, &mut random)?;
        Some((expiry, delay_ns))
    }

    fn extract_result(
        &mut self,
        _: ClientContext,
        op: &GeneratedOp,
        _: &Reply,
    ) -> Result<Value, Expected> {
        Ok(op.value.clone())
    }

    fn on_op_error(&mut self, process: ClientContext, _: &GeneratedOp, error: &OpError) {
        let pending = self.slots[process.slot].pending.take();
        if let Some(op) = pending
            && error.was_not_sent()
        {
            self.retry_release(process.slot, op.index);
        }
    }

    fn interpret_response(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> OpOutcome {
        let slot = process.slot;
        let Some(pending) = self.slots[slot].pending.take() else {
            return default_interpret_response(self, process, op, reply);
        };

        let index = pending.index;
        let definition = &self.operations.ops[index];
        // A node or an adapter may also respond to an HTTP request with an error message.
        let outcome = if definition.exchange.is_http() && reply.error_code().is_none() {
            self.interpret_http(slot, &pending, reply)
        } else {
            match definition.match_response(reply, &pending.bindings) {
                Ok(Some((ResponseKind::Ok, captured))) => self.complete_op(slot, index, captured),
                Ok(Some((ResponseKind::Fail, _))) => OpOutcome::Fail(refusal(reply)),
                Ok(Some(_)) => OpOutcome::Info(refusal(reply)),
                Ok(None) => default_interpret_response(self, process, op, reply),
                Err(expected) => OpOutcome::Malformed(expected),
            }
        };

        match outcome {
            // The resend failed, but the original request took effect.
            OpOutcome::Fail(error) if self.slots[slot].has_resent => OpOutcome::Info(error),
            OpOutcome::Fail(error) => {
                self.retry_release(slot, index);
                OpOutcome::Fail(error)
            }
            other => other,
        }
    }
}
