//! `vector-kv`: a key-value store with vector clocks, which keeps concurrent values as siblings.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::siblings::{InsertOutcome, Sibling, Siblings};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::runtime::outbox::{Outbox, select_entries};

/// A store that keeps and gossips every value whose client-supplied vector clock is not dominated.
/// A duplicate put gets the same response as a new one.
pub(super) struct VectorKv {
    bugs: InjectedBug,
    keys: BTreeMap<String, Siblings>,
    outbox: Outbox<String>,
}

#[derive(Deserialize)]
struct PutRequest {
    key: String,
    value: Value,
    clock: Vec<u64>,
}

#[derive(Deserialize)]
struct GetRequest {
    key: String,
}

/// The body of a gossip message or storage record.
#[derive(Serialize, Deserialize)]
struct Entries {
    entries: BTreeMap<String, Siblings>,
}

impl VectorKv {
    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            keys: BTreeMap::new(),
            outbox: Outbox::new(bugs),
        }
    }

    fn put(&mut self, ctx: &mut Context, put: PutRequest) -> Value {
        let key = put.key.clone();
        let outcome = self.insert(ctx, put, self.bugs);
        if outcome == InsertOutcome::Stale {
            return json!({"status": "rejected"});
        }

        let count = self.keys.get(&key).map_or(0, |siblings| siblings.0.len());
        if count == 1 {
            json!({"status": "written"})
        } else if self.bugs.has(Bug::CountsOthers) {
            json!({"status": "conflict", "siblings": count - 1})
        } else {
            json!({"status": "conflict", "siblings": count})
        }
    }

    /// Returns the siblings for the reply to a `kv_get`.
    fn get(&self, key: &str) -> Vec<Sibling> {
        let Siblings(mut siblings) = self.keys.get(key).cloned().unwrap_or_default();
        if !siblings.is_empty() {
            match self.bugs.0 {
                Some(Bug::TicksClocks) => siblings[0].clock[0] += 1,
                Some(Bug::RepeatsSiblings) => siblings.push(siblings[0].clone()),
                _ => {}
            }
        }
        siblings
    }

    /// Adds a client's value to the siblings of its key. A new value is persisted and queued for
    /// gossip.
    fn insert(&mut self, ctx: &mut Context, put: PutRequest, bugs: InjectedBug) -> InsertOutcome {
        let PutRequest { key, value, clock } = put;
        let sibling = Sibling { value, clock };
        let siblings = self.keys.entry(key.clone()).or_default();
        let outcome = siblings.insert(sibling.clone(), bugs);
        if outcome == InsertOutcome::Inserted {
            store(ctx, &key, sibling);
            self.outbox.push(&key);
        }
        outcome
    }

    fn merge(&mut self, ctx: &mut Context, received: Entries) {
        for (key, theirs) in received.entries {
            let ours = self.keys.entry(key.clone()).or_default();
            for sibling in theirs.0 {
                if ours.merge(sibling.clone(), self.bugs) {
                    store(ctx, &key, sibling);
                }
            }
        }
    }

    fn flush(&mut self, ctx: &mut Context) {
        self.outbox.flush(ctx, "gossip", |batch| Entries {
            entries: select_entries(&self.keys, batch),
        });
    }
}

fn store(ctx: &mut Context, key: &str, sibling: Sibling) {
    let mut entries = BTreeMap::new();
    entries.insert(key.to_owned(), Siblings(vec![sibling]));
    ctx.store(&Entries { entries });
}

impl Node for VectorKv {
    fn recover(&mut self, record: &str) {
        let Ok(record) = serde_json::from_str::<Entries>(record) else {
            return;
        };

        for (key, stored) in record.entries {
            let siblings = self.keys.entry(key).or_default();
            for sibling in stored.0 {
                siblings.merge(sibling, self.bugs);
            }
        }
    }

    fn on_start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.keys.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        match &*message.kind {
            "kv_put" => {
                let status = self.put(ctx, message.parse_body()?);
                ctx.reply(message, "kv_put_ok", status);
                self.flush(ctx);
            }
            "kv_get" => {
                let GetRequest { key } = message.parse_body()?;
                let values = self.get(&key);
                ctx.reply(message, "kv_get_ok", json!({ "values": values }));
            }
            "kv_resolve" => {
                // Handled like a put. A dominated clock replaces nothing, because a later write has
                // already resolved the conflict.
                let bugs = match self.bugs.0 {
                    Some(Bug::ResolveKeeps) => InjectedBug(Some(Bug::KeepsDominated)),
                    _ => self.bugs,
                };
                self.insert(ctx, message.parse_body()?, bugs);
                ctx.reply(message, "kv_resolve_ok", json!({"status": "resolved"}));
                self.flush(ctx);
            }
            other => return Err(ErrorReply::not_supported(other)),
        }
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind == "gossip" {
            let received: Entries = message.parse_body()?;
            self.merge(ctx, received);
            ctx.reply(message, "gossip_ok", ());
        }
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
        self.outbox.on_reply(call);
        self.flush(ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context, _name: &'static str) {
        self.flush(ctx);
    }
}
