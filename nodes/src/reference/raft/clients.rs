//! Requests of clients: any node takes them, and forwards them until a leader has a result.

use std::collections::BTreeMap;

use protocol::RawValue;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::log::{Op, OpId};
use super::{FORWARD, Raft, Role, majority};
use crate::state_machine::{Kv, Response, StateMachine, command};
use crate::zoo::Flaw;
use crate::{Context, Handled, Message};

/// Time after which a command is forwarded again.
const RETRY_NS: u64 = 200_000_000;
/// Time after which a request is dropped without an answer: its client has given up.
const EXPIRY_NS: u64 = 10_000_000_000;

/// The requests of this node's clients.
#[derive(Default)]
pub(super) struct Requests {
    count: u64,
    waiting: BTreeMap<OpId, Waiting>,
    /// Responses to reads, by command, for a bug.
    cache: BTreeMap<String, Response>,
}

struct Waiting {
    client: String,
    msg_id: Box<RawValue>,
    command: Value,
    since_ns: u64,
}

/// The result of a forwarded command.
#[derive(Serialize, Deserialize)]
pub(super) struct Outcome {
    id: OpId,
    response: Response,
}

impl<M: StateMachine> Raft<M> {
    pub(super) fn on_request(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        let Some(msg_id) = message.msg_id else {
            return Ok(());
        };
        let (command, requests) = (command(message)?, &mut self.requests);
        let local = match self.flaws.0 {
            Some(Flaw::NoGossip) => Some(self.machine.respond(&command)),
            Some(Flaw::CachesReads) => requests.cache.get(&command.to_string()).cloned(),
            _ => None,
        };
        if let Some(Response { kind, fields }) = local {
            ctx.reply(message, &kind, fields);
            return Ok(());
        }
        if requests.waiting.is_empty() {
            ctx.set_timer(FORWARD, RETRY_NS);
        }
        requests.count += 1;
        let id = (ctx.node_id().to_owned(), ctx.incarnation(), requests.count);
        let waiting = Waiting {
            client: message.src.to_string(),
            msg_id: msg_id.to_owned(),
            command: command.clone(),
            since_ns: ctx.now_ns(),
        };
        requests.waiting.insert(id.clone(), waiting);
        self.forward(ctx, Op { id, command });
        Ok(())
    }

    fn forward(&mut self, ctx: &mut Context, op: Op) {
        match &self.role {
            Role::Follower(Some(leader)) => ctx.send(leader, "forward", op),
            _ => self.propose(ctx, op),
        }
    }

    /// Forwards the commands that have waited at least this long.
    fn forward_older(&mut self, ctx: &mut Context, age_ns: u64) {
        let waiting = self.requests.waiting.iter();
        let due = waiting.filter(|(_, one)| one.since_ns + age_ns <= ctx.now_ns());
        let ops = due.map(|(id, one)| Op {
            id: id.clone(),
            command: one.command.clone(),
        });
        for op in ops.collect::<Vec<_>>() {
            self.forward(ctx, op);
        }
    }

    /// There is a new leader.
    pub(super) fn forward_all(&mut self, ctx: &mut Context) {
        self.forward_older(ctx, 0);
    }

    pub(super) fn forward_again(&mut self, ctx: &mut Context) {
        let waiting = &mut self.requests.waiting;
        waiting.retain(|_, one| ctx.now_ns() < one.since_ns + EXPIRY_NS);
        if !waiting.is_empty() {
            ctx.set_timer(FORWARD, RETRY_NS);
            // A leader has lost none of its own.
            if let Role::Follower(_) = self.role {
                self.forward_older(ctx, RETRY_NS);
            }
        }
    }

    /// Takes a command, if this node leads.
    pub(super) fn propose(&mut self, ctx: &mut Context, op: Op) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if M::is_read_only(&op.command) {
            leader.round += 1;
            leader.reads.push_back((leader.round, op));
            self.advance(ctx);
        } else if let Some(response) = self.responses.get(&op.id) {
            self.respond(ctx, op.id, response.clone());
        } else if leader.proposed.insert(op.id.clone()) || self.flaws.has(Flaw::ExecutesTwice) {
            if self.flaws.has(Flaw::AcksBeforeCommit) && op.command["type"] == "write" {
                let response = Kv::default().respond(&op.command);
                self.respond(ctx, op.id.clone(), response);
            }
            self.append(ctx, Some(op));
        }
    }

    /// Applies what is committed. Two leaders can have appended the same command.
    pub(super) fn apply(&mut self, ctx: &mut Context) {
        while self.applied_index < self.commit_index
            && let Some(entry) = self.log.after(self.applied_index).first()
        {
            self.applied_index += 1;
            let Some(Op { id, command }) = &entry.op else {
                continue;
            };
            let response = self.responses.get(id).cloned().unwrap_or_else(|| {
                if self.flaws.has(Flaw::AppliesTwice) {
                    self.machine.respond(command);
                }
                self.machine.respond(command)
            });
            if !self.flaws.has(Flaw::ExecutesTwice) {
                self.responses.insert(id.clone(), response.clone());
            }
            let was_asked = match &mut self.role {
                Role::Leader(leader) => leader.proposed.remove(id),
                _ => false,
            };
            if was_asked || id.0 == ctx.node_id() {
                self.respond(ctx, id.clone(), response);
            }
        }
    }

    /// Answers the reads that have passed the barrier: the leader knows all that is committed, by
    /// an entry of its own term, and a majority has followed it after the read arrived.
    pub(super) fn answer_reads(&mut self, ctx: &mut Context) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let round = match self.log.term_at(self.commit_index) == Some(self.log.term()) {
            _ if self.flaws.has(Flaw::ReadsWithoutBarrier) => leader.round,
            true => leader.confirmed_round(majority(ctx)),
            false => 0,
        };
        let count = leader.reads.partition_point(|read| read.0 <= round);
        for (_, op) in leader.reads.drain(..count).collect::<Vec<_>>() {
            let response = self.machine.respond(&op.command);
            self.respond(ctx, op.id, response);
        }
    }

    /// Brings a result to the node that the client asked.
    fn respond(&mut self, ctx: &mut Context, id: OpId, response: Response) {
        let outcome = Outcome { id, response };
        if outcome.id.0 == ctx.node_id() {
            self.on_result(ctx, outcome);
        } else {
            ctx.send(&outcome.id.0, "forward_res", &outcome);
        }
    }

    pub(super) fn on_result(&mut self, ctx: &mut Context, Outcome { id, response }: Outcome) {
        let Some(request) = self.requests.waiting.remove(&id) else {
            return;
        };
        let Response { kind, fields } = &response;
        ctx.reply_to(&request.client, &request.msg_id, kind, fields);
        if self.flaws.has(Flaw::CachesReads) && kind == "read_ok" {
            let command = request.command.to_string();
            self.requests.cache.insert(command, response);
        }
    }
}
