//! The `needs-peers` bug, which makes any node reject requests while a peer is unreachable.

use std::collections::BTreeMap;

use serde_json::json;

use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};

/// The name of the heartbeat's timer and message.
const HEARTBEAT: &str = "heartbeat";
const INTERVAL_NS: u64 = 50_000_000;
/// A peer counts as unreachable after this time without a heartbeat.
const TIMEOUT_NS: u64 = 200_000_000;

/// A wrapper that makes a correct node unavailable while any peer's heartbeats are missing.
pub(super) struct NeedsPeers {
    inner: Box<dyn Node>,
    /// The time of the last heartbeat from each peer.
    last_heartbeat_ns: BTreeMap<String, u64>,
}

impl NeedsPeers {
    pub(super) fn new(inner: Box<dyn Node>) -> Self {
        Self {
            inner,
            last_heartbeat_ns: BTreeMap::new(),
        }
    }
}

impl Node for NeedsPeers {
    fn recover(&mut self, record: &str) {
        self.inner.recover(record);
    }

    fn on_start(&mut self, ctx: &mut Context) {
        ctx.set_timer(HEARTBEAT, INTERVAL_NS);
        self.inner.on_start(ctx);
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        let is_timed_out = |last_ns: &u64| last_ns + TIMEOUT_NS < ctx.now_ns();
        if self.last_heartbeat_ns.values().any(is_timed_out) {
            return Err(ErrorReply::unavailable("a peer is unreachable"));
        }
        self.inner.on_request(ctx, message)
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind != HEARTBEAT {
            return self.inner.on_peer_message(ctx, message);
        }
        self.last_heartbeat_ns
            .insert(message.src.to_string(), ctx.now_ns());
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        self.inner.on_reply(ctx, call, reply);
    }

    fn on_timer(&mut self, ctx: &mut Context, name: &'static str) {
        if name != HEARTBEAT {
            self.inner.on_timer(ctx, name);
            return;
        }

        let peers: Vec<String> = ctx.peers().map(str::to_owned).collect();
        for peer in peers {
            ctx.send(&peer, HEARTBEAT, json!({}));
        }
        ctx.set_timer(HEARTBEAT, INTERVAL_NS);
    }
}
