//! A state machine with one primary: linearizable, and available while the primary is.

use std::collections::BTreeMap;

use protocol::RawValue;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::state_machine::{Response, StateMachine, command};
use crate::zoo::{Flaw, Flaws};
use crate::{Context, Handled, Message, Node};

/// Time after which a forwarded command is sent again.
const RETRY_NS: u64 = 200_000_000;

/// A call of another node: that node, and the call's id.
type Call = (String, u64);

/// The first node is the primary and executes all commands, one after the other. The others
/// forward theirs to it, again and again until it replies. It executes each once, also after a
/// restart, and so every command takes effect between its request and its reply.
pub(super) struct Primary<M> {
    flaws: Flaws,
    machine: M,
    /// The responses to forwarded updates.
    responses: BTreeMap<Call, Response>,
    /// By call: the request that waits for it.
    waiting: BTreeMap<u64, Waiting>,
}

struct Waiting {
    client: String,
    msg_id: Box<RawValue>,
}

impl Waiting {
    fn reply(&self, ctx: &mut Context, Response { kind, fields }: &Response) {
        ctx.reply_to(&self.client, &self.msg_id, kind, fields);
    }
}

/// A forwarded command, and in storage an executed one.
#[derive(Serialize, Deserialize)]
struct Record {
    command: Value,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    call: Option<Call>,
}

impl<M: StateMachine> Primary<M> {
    pub(super) fn new(flaws: Flaws, machine: M) -> Self {
        Self {
            flaws,
            machine,
            responses: BTreeMap::new(),
            waiting: BTreeMap::new(),
        }
    }

    /// Executes a command. That of a call is executed once.
    fn execute(&mut self, ctx: &mut Context, record: Record) -> Response {
        if M::is_read_only(&record.command) {
            return self.machine.respond(&record.command);
        }
        let known = record.call.as_ref().and_then(|id| self.responses.get(id));
        if let Some(known) = known.filter(|_| !self.flaws.has(Flaw::ExecutesTwice)) {
            return known.clone();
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

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        let Some(msg_id) = message.msg_id else {
            return Ok(());
        };
        let request = Waiting {
            client: message.src.clone().into_owned(),
            msg_id: msg_id.to_owned(),
        };
        let record = Record {
            command: command(message)?,
            call: None,
        };
        let primary = ctx.primary().to_owned();
        if primary == ctx.node_id() || self.flaws.has(Flaw::NoGossip) {
            let response = self.execute(ctx, record);
            request.reply(ctx, &response);
        } else {
            let call = ctx.call(&primary, "forward", &record, RETRY_NS);
            self.waiting.insert(call, request);
        }
        Ok(())
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        if message.kind == "forward" {
            let id = message.msg_id.and_then(|id| id.get().parse().ok());
            let record = Record {
                call: id.map(|id| (message.src.clone().into_owned(), id)),
                ..message.body()?
            };
            let response = self.execute(ctx, record);
            ctx.reply(message, "forward_ok", response);
        }
        Ok(())
    }

    fn answered(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        if let (Some(request), Ok(response)) = (self.waiting.remove(&call), reply.body()) {
            request.reply(ctx, &response);
        }
    }
}
