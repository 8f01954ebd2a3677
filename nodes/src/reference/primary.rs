//! Runs a state machine on a single primary node. The service is linearizable, and available while
//! the primary is reachable.

use std::collections::BTreeMap;

use protocol::RawValue;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::state_machine::{Response, StateMachine, parse_command};

/// Time after which a forwarded command is sent again.
const RETRY_INTERVAL_NS: u64 = 200_000_000;

/// Identifies a forwarded command by the forwarding node and its call ID.
type CallId = (String, u64);

/// A node that runs all commands sequentially on the primary, which is the first node. Other nodes
/// forward their commands and retry until the primary replies. The primary deduplicates retries,
/// even across restarts, so every command takes effect once, between its request and its reply.
pub(super) struct Primary<M> {
    bugs: InjectedBug,
    machine: M,
    /// The cached responses to forwarded updates, used to deduplicate retries.
    responses: BTreeMap<CallId, Response>,
    /// The client requests that were forwarded to the primary, by call ID.
    pending: BTreeMap<u64, PendingRequest>,
}

struct PendingRequest {
    client: String,
    msg_id: Box<RawValue>,
}

impl PendingRequest {
    fn reply(&self, ctx: &mut Context, response: &Response) {
        ctx.reply_to(&self.client, &self.msg_id, &response.kind, &response.fields);
    }
}

/// A command as it is forwarded to the primary and persisted there.
#[derive(Serialize, Deserialize)]
struct Record {
    command: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    call: Option<CallId>,
}

impl<M: StateMachine> Primary<M> {
    pub(super) fn new(bugs: InjectedBug, machine: M) -> Self {
        Self {
            bugs,
            machine,
            responses: BTreeMap::new(),
            pending: BTreeMap::new(),
        }
    }

    /// Executes a command, or returns the cached response if it is a retry of a forwarded update.
    fn execute(&mut self, ctx: &mut Context, record: Record) -> Response {
        if M::is_read_only(&record.command) {
            return self.machine.respond(&record.command);
        }
        if let Some(call) = &record.call
            && let Some(response) = self.responses.get(call)
            && !self.bugs.has(Bug::ExecutesTwice)
        {
            return response.clone();
        }

        ctx.store(&record);
        self.apply(record)
    }

    fn apply(&mut self, record: Record) -> Response {
        let response = self.machine.respond(&record.command);
        if let Some(call) = record.call {
            self.responses.insert(call, response.clone());
        }
        response
    }
}

impl<M: StateMachine> Node for Primary<M> {
    fn recover(&mut self, record: &str) {
        if let Ok(record) = serde_json::from_str(record) {
            self.apply(record);
        }
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        let Some(msg_id) = message.msg_id else {
            return Ok(());
        };
        let request = PendingRequest {
            client: message.src.to_string(),
            msg_id: msg_id.to_owned(),
        };
        let record = Record {
            command: parse_command(message)?,
            call: None,
        };

        let primary = ctx.primary().to_owned();
        if primary == ctx.node_id() || self.bugs.has(Bug::NoGossip) {
            let response = self.execute(ctx, record);
            request.reply(ctx, &response);
        } else {
            let call = ctx.call(&primary, "forward", &record, RETRY_INTERVAL_NS);
            self.pending.insert(call, request);
        }
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind == "forward" {
            let call_id = message.msg_id.and_then(|id| id.get().parse().ok());
            let mut record: Record = message.parse_body()?;
            record.call = call_id.map(|id| (message.src.to_string(), id));

            let response = self.execute(ctx, record);
            ctx.reply(message, "forward_ok", response);
        }
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        let Some(request) = self.pending.remove(&call) else {
            return;
        };
        if let Ok(response) = reply.parse_body() {
            request.reply(ctx, &response);
        }
    }
}
