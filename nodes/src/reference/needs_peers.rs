//! The bug `needs-peers`, which any node can have: it refuses requests while a peer is unreachable.

use std::collections::BTreeMap;

use serde_json::json;

use crate::{Context, Failure, Handled, Message, Node};

/// The name of the heartbeat's timer and message.
const HEARTBEAT: &str = "heartbeat";
const INTERVAL_NS: u64 = 50_000_000;
/// A peer counts as unreachable after this time without a heartbeat.
const TIMEOUT_NS: u64 = 200_000_000;

/// Wraps a correct node.
pub(super) struct NeedsPeers {
    inner: Box<dyn Node>,
    /// By peer: the time of its last heartbeat.
    heard_ns: BTreeMap<String, u64>,
}

impl NeedsPeers {
    pub(super) fn new(inner: Box<dyn Node>) -> Self {
        let heard_ns = BTreeMap::new();
        Self { inner, heard_ns }
    }
}

impl Node for NeedsPeers {
    fn recover(&mut self, record: &str) {
        self.inner.recover(record);
    }

    fn start(&mut self, ctx: &mut Context) {
        ctx.set_timer(HEARTBEAT, INTERVAL_NS);
        self.inner.start(ctx);
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        let is_silent = |heard_ns: &u64| heard_ns + TIMEOUT_NS < ctx.now_ns();
        if self.heard_ns.values().any(is_silent) {
            return Err(Failure::unavailable("a peer is unreachable"));
        }
        self.inner.handle(ctx, message)
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        if message.kind != HEARTBEAT {
            return self.inner.peer(ctx, message);
        }
        self.heard_ns.insert(message.src.to_string(), ctx.now_ns());
        Ok(())
    }

    fn answered(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        self.inner.answered(ctx, call, reply);
    }

    fn timer(&mut self, ctx: &mut Context, name: &'static str) {
        if name != HEARTBEAT {
            return self.inner.timer(ctx, name);
        }
        let peers: Vec<String> = ctx.peers().map(str::to_owned).collect();
        for peer in peers {
            ctx.send(&peer, HEARTBEAT, json!({}));
        }
        ctx.set_timer(HEARTBEAT, INTERVAL_NS);
    }
}
