//! `unique-ids`: generates IDs that are unique across all nodes and restarts.

use rand::RngExt;
use serde_json::json;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};

/// An ID generator. Each ID consists of the node ID, the node's incarnation and a per-incarnation
/// counter. Only the incarnation is persisted, once per start.
pub(super) struct UniqueIds {
    bugs: InjectedBug,
    count: u64,
}

impl UniqueIds {
    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self { bugs, count: 0 }
    }

    fn next_id(&mut self, ctx: &mut Context) -> String {
        self.count += 1;
        let count = self.count;
        match self.bugs.0 {
            Some(Bug::NoNode) => format!("{}-{count}", ctx.incarnation()),
            Some(Bug::RestartsAtOne) => format!("{}-{count}", ctx.node_id()),
            Some(Bug::Milliseconds) => format!("{}", ctx.wall_ns() / 1_000_000),
            Some(Bug::FourDigits) => format!("{:04}", ctx.rng().random_range(0..10_000)),
            _ => {
                let incarnation = ctx.incarnation();
                format!("{}-{incarnation}-{count}", ctx.node_id())
            }
        }
    }
}

impl Node for UniqueIds {
    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind != "generate" {
            return Err(ErrorReply::not_supported(&message.kind));
        }
        let id = self.next_id(ctx);
        ctx.reply(message, "generate_ok", json!({ "id": id }));
        Ok(())
    }
}
