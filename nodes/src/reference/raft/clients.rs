//! Client requests. Any node accepts a request and forwards it to the leader until it has a result.

use std::collections::BTreeMap;

use protocol::RawValue;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::log::{Op, OpId};
use super::transfer::Transfer;
use super::{FORWARD_TIMER, Raft, Role, log_bug};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::HandlerResult;
use crate::state_machine::{Kv, Response, StateMachine, parse_command};

/// Time after which a command is forwarded again.
const RETRY_INTERVAL_NS: u64 = 200_000_000;
/// Time after which a request is dropped without a response, because its client has timed out.
const REQUEST_TIMEOUT_NS: u64 = 10_000_000_000;

/// The requests that this node has accepted from its clients.
#[derive(Default)]
pub(super) struct ClientRequests {
    /// The number of requests accepted since this node started, used as the sequence number in
    /// `OpId`.
    count: u64,
    pending: BTreeMap<OpId, PendingRequest>,
    /// Cached read responses, by the command's JSON encoding. Used only by `Bug::CachedReads`.
    cache: BTreeMap<String, Response>,
}

struct PendingRequest {
    client: String,
    msg_id: Box<RawValue>,
    op: Op,
    received_ns: u64,
}

impl ClientRequests {
    /// Returns the lowest sequence number of the requests that have no response yet.
    fn oldest_pending_seq(&self) -> Option<u64> {
        self.pending.keys().next().map(|id| id.seq)
    }
}

/// The result of a forwarded command.
#[derive(Serialize, Deserialize)]
pub(super) struct ForwardResponse {
    id: OpId,
    response: Response,
}

impl Raft {
    pub(super) fn on_client_request(
        &mut self,
        ctx: &mut Context,
        message: &Message,
    ) -> HandlerResult {
        let Some(msg_id) = message.msg_id else {
            return Ok(());
        };
        let command = parse_command(message)?;
        if let Some(Response { kind, fields }) = self.respond_locally(&command) {
            ctx.reply(message, &kind, fields);
            return Ok(());
        }

        if self.requests.pending.is_empty() {
            ctx.set_timer(FORWARD_TIMER, self.variant.scale(RETRY_INTERVAL_NS));
        }

        let op = self.new_op(ctx, command);
        let request = PendingRequest {
            client: message.src.to_string(),
            msg_id: msg_id.to_owned(),
            op: op.clone(),
            received_ns: ctx.now_ns(),
        };
        self.requests.pending.insert(op.id.clone(), request);
        self.forward(ctx, op);
        Ok(())
    }

    /// Returns the response that an injected bug gives without contacting the leader, if any.
    fn respond_locally(&mut self, command: &Value) -> Option<Response> {
        match self.bugs.0 {
            Some(Bug::NoGossip) => Some(self.machine.respond(command)),
            Some(Bug::CachedReads) => self.requests.cache.get(&command.to_string()).cloned(),
            _ => None,
        }
    }

    /// Assigns the next ID to a client's command.
    fn new_op(&mut self, ctx: &mut Context, command: Value) -> Op {
        self.requests.count += 1;
        let id = OpId {
            node: ctx.node_id().to_owned(),
            incarnation: ctx.incarnation(),
            seq: self.requests.count,
        };

        let oldest_pending = self.requests.oldest_pending_seq().unwrap_or(id.seq);
        Op {
            id,
            command,
            oldest_pending: self.variant.is_full.then_some(oldest_pending),
        }
    }

    fn forward(&mut self, ctx: &mut Context, op: Op) {
        match &self.role {
            Role::Follower(Some(leader)) => ctx.send(leader, "forward", op),
            _ => self.propose(ctx, op),
        }
    }

    /// Forwards the pending commands that are at least `age_ns` old.
    fn forward_older_than(&mut self, ctx: &mut Context, age_ns: u64) {
        let overdue: Vec<Op> = self
            .requests
            .pending
            .values()
            .filter(|request| request.received_ns + age_ns <= ctx.now_ns())
            .map(|request| request.op.clone())
            .collect();
        for op in overdue {
            self.forward(ctx, op);
        }
    }

    /// Forwards all pending commands. Called when the leader changes.
    pub(super) fn forward_all(&mut self, ctx: &mut Context) {
        self.forward_older_than(ctx, 0);
    }

    /// Drops expired requests and forwards the overdue ones again.
    pub(super) fn on_forward_timeout(&mut self, ctx: &mut Context) {
        let timeout_ns = self.variant.scale(REQUEST_TIMEOUT_NS);
        let retry_ns = self.variant.scale(RETRY_INTERVAL_NS);
        let pending = &mut self.requests.pending;
        pending.retain(|_, request| ctx.now_ns() < request.received_ns + timeout_ns);

        if !pending.is_empty() {
            ctx.set_timer(FORWARD_TIMER, retry_ns);
            // Only a follower resends. A leader proposes commands locally, so they cannot be lost
            // in transit.
            if let Role::Follower(_) = self.role {
                self.forward_older_than(ctx, retry_ns);
            }
        }
    }

    /// Queues a read or appends an update to the log. Does nothing unless this node is the leader.
    pub(super) fn propose(&mut self, ctx: &mut Context, op: Op) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };

        if Kv::is_read_only(&op.command) {
            leader.queue_read(op);
            self.advance(ctx);
            return;
        }

        // A retry of an update that has been applied gets the same response again.
        if let Some(response) = self.sessions.response(&op.id) {
            self.respond(ctx, op.id, response.clone());
            return;
        }

        if let Some(Transfer::Stuck) = leader.transfer {
            if !leader.proposed.contains(&op.id) {
                log_bug(ctx, self.bugs);
                let error = ErrorReply::unavailable("Leadership transfer in progress");
                self.respond(ctx, op.id, Response::new("error", Err(error)));
            }
            return;
        }
        if leader.is_handing_over() {
            leader.held.push(op);
            return;
        }

        let is_new = leader.proposed.insert(op.id.clone());
        if !is_new && !self.bugs.has(Bug::ExecutesTwice) {
            return;
        }

        if self.bugs.has(Bug::AckBeforeCommit) && op.command["type"] == "write" {
            let response = Kv::default().respond(&op.command);
            self.respond(ctx, op.id.clone(), response);
        }
        self.append(ctx, Some(op));
    }

    /// Applies committed entries to the state machine. Duplicates are executed only once, since two
    /// leaders may have appended the same command.
    pub(super) fn apply_committed(&mut self, ctx: &mut Context) {
        while self.applied_index < self.commit_index
            && let Some(entry) = self.log.entries_after(self.applied_index).first()
        {
            self.applied_index += 1;
            let Some(op) = &entry.op else {
                continue;
            };

            let was_proposed_here = match &mut self.role {
                Role::Leader(leader) => leader.proposed.remove(&op.id),
                _ => false,
            };
            if self.sessions.is_expired(&op.id) {
                continue;
            }

            let response = match self.sessions.response(&op.id) {
                Some(response) => response.clone(),
                None => execute(ctx, &mut self.machine, &op.command, self.bugs),
            };
            if !self.bugs.has(Bug::ExecutesTwice) {
                self.sessions.insert(op, response.clone());
            }

            if was_proposed_here || op.id.node == ctx.node_id() {
                self.respond(ctx, op.id.clone(), response);
            }
        }

        self.compact_if_due(ctx);
    }

    /// Responds to the reads that have passed the read barrier. The leader must have committed an
    /// entry of its own term, and a majority must have confirmed its leadership after the read
    /// arrived.
    pub(super) fn serve_reads(&mut self, ctx: &mut Context) {
        let has_committed = self.has_committed_in_term();
        let Role::Leader(leader) = &mut self.role else {
            return;
        };

        let confirmed_seq = leader.confirmed_read_seq(&self.log);
        let last_safe_seq = if has_committed { confirmed_seq } else { 0 };
        let last_served_seq = match self.bugs.0 {
            Some(Bug::ReadWithoutBarrier) => leader.read_seq,
            Some(Bug::ReadBeforeOwnCommit) => confirmed_seq,
            _ => last_safe_seq,
        };

        for read in leader.take_reads_up_to(last_served_seq) {
            if read.seq > last_safe_seq {
                log_bug(ctx, self.bugs);
            }
            let response = self.machine.respond(&read.op.command);
            self.respond(ctx, read.op.id, response);
        }
    }

    /// Delivers a response to the node that accepted the client's request.
    fn respond(&mut self, ctx: &mut Context, id: OpId, response: Response) {
        let outcome = ForwardResponse { id, response };
        if outcome.id.node == ctx.node_id() {
            self.on_forward_response(ctx, outcome);
        } else {
            ctx.send(&outcome.id.node, "forward_res", &outcome);
        }
    }

    pub(super) fn on_forward_response(&mut self, ctx: &mut Context, outcome: ForwardResponse) {
        let Some(request) = self.requests.pending.remove(&outcome.id) else {
            return;
        };

        let Response { kind, fields } = &outcome.response;
        ctx.reply_to(&request.client, &request.msg_id, kind, fields);

        if self.bugs.has(Bug::CachedReads) && kind == "read_ok" {
            let command = request.op.command.to_string();
            self.requests.cache.insert(command, outcome.response);
        }
    }
}

/// Executes a committed command on the state machine.
fn execute(ctx: &mut Context, machine: &mut Kv, command: &Value, bugs: InjectedBug) -> Response {
    let response = machine.respond(command);
    if !bugs.has(Bug::ApplyEntryTwice) {
        return response;
    }

    let second_response = machine.respond(command);
    if second_response != response {
        log_bug(ctx, bugs);
    }
    second_response
}
