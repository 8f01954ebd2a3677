//! `lww-kv`: a key-value store with last-writer-wins registers.

use std::collections::BTreeMap;

use protocol::number;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value, json};

use super::timestamp;
use crate::bugs::{Bug, InjectedBug};
use crate::reference::element::compare_by_json;
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::runtime::outbox::{Outbox, select_entries};

/// A last-writer-wins store whose nodes gossip the entries that clients write. The entry with the
/// greater timestamp wins, and ties go to the value with the greater JSON encoding. All nodes
/// therefore converge regardless of delivery order.
pub(super) struct LwwKv {
    bugs: InjectedBug,
    entries: BTreeMap<String, Entry>,
    outbox: Outbox<String>,
}

/// A value and its write timestamp in seconds. The timestamp is kept exactly as received.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Entry {
    value: Value,
    ts: Number,
}

impl Entry {
    fn supersedes(&self, other: &Self, bugs: InjectedBug) -> bool {
        let order = number::compare(&self.ts, &other.ts);
        match bugs.0 {
            Some(Bug::FirstArrival) => false,
            Some(Bug::LastArrival) => true,
            Some(Bug::TieKeepsMine) => order.is_gt(),
            _ => order
                .then_with(|| compare_by_json(&self.value, &other.value))
                .is_gt(),
        }
    }
}

/// The body of a gossip message, `kv_merge` request or storage record.
#[derive(Serialize, Deserialize)]
struct Entries {
    entries: BTreeMap<String, Entry>,
}

#[derive(Deserialize)]
struct WriteRequest {
    key: String,
    value: Value,
}

#[derive(Deserialize)]
struct ReadRequest {
    key: String,
}

impl LwwKv {
    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            entries: BTreeMap::new(),
            outbox: Outbox::new(bugs),
        }
    }

    /// Returns the key to store, which differs from `key` only with an injected bug.
    fn stored_key(&self, key: String) -> String {
        if self.bugs.has(Bug::FoldsCase) {
            key.to_lowercase()
        } else {
            key
        }
    }

    /// Returns the value to store, which differs from `value` only with an injected bug.
    fn stored_value(&self, value: Value) -> Value {
        match (self.bugs.0, value.as_str()) {
            (Some(Bug::TrimsValues), Some(text)) => text.trim().into(),
            (Some(Bug::DigitsAreNumbers), Some(text)) => match text.parse::<u64>() {
                Ok(number) => number.into(),
                Err(_) => value,
            },
            _ => value,
        }
    }

    /// Writes a value and returns its timestamp. The timestamp exceeds that of the current entry,
    /// even if that entry came from a clock that runs ahead.
    fn write(&mut self, ctx: &mut Context, key: &str, value: Value) -> Result<Number, ErrorReply> {
        let known = if self.bugs.has(Bug::TrustsClock) {
            None
        } else {
            self.entries.get(key).map(|entry| &entry.ts)
        };
        if known.is_some() && self.bugs.has(Bug::FirstWriteWins) {
            // The bug drops the write, and reports a timestamp that runs backwards.
            let countdown_ns = u64::from(u32::MAX).saturating_sub(ctx.now_ns());
            return Ok(timestamp::from_nanos(countdown_ns));
        }

        let wall_ns = if self.bugs.has(Bug::CountsWrites) {
            0
        } else {
            ctx.wall_ns()
        };
        let ts = timestamp::next_after(known, wall_ns)
            .ok_or_else(|| ErrorReply::abort("No timestamp is greater than the one of this key"))?;

        let entry = Entry {
            value,
            ts: ts.clone(),
        };
        self.store(ctx, key, entry);
        self.outbox.push(&key.to_owned());
        Ok(ts)
    }

    /// Returns the body of the reply to a `kv_read`.
    fn read(&self, key: &str) -> Result<Value, ErrorReply> {
        let stored_key = self.stored_key(key.to_owned());
        match self.entries.get(&stored_key) {
            Some(entry) if self.bugs.has(Bug::EmptyIsMissing) && entry.value == "" => {
                Err(ErrorReply::key_does_not_exist())
            }
            Some(Entry { value, ts }) => Ok(json!({"key": key, "value": value, "ts": ts})),
            None if self.bugs.has(Bug::MissingIsNull) => {
                Ok(json!({"key": key, "value": null, "ts": 0}))
            }
            None => Err(ErrorReply::key_does_not_exist()),
        }
    }

    /// Merges entries and returns the keys that were updated.
    fn merge(&mut self, ctx: &mut Context, received: Entries) -> Vec<String> {
        let mut updated = Vec::new();
        for (key, mut entry) in received.entries {
            if self.bugs.has(Bug::StampsMerges) {
                entry.ts = timestamp::from_nanos(ctx.wall_ns());
            }

            let known = self.entries.get(&key);
            if known.is_none_or(|known| entry.supersedes(known, self.bugs)) {
                self.store(ctx, &key, entry);
                updated.push(key);
            }
        }
        updated
    }

    fn store(&mut self, ctx: &mut Context, key: &str, entry: Entry) {
        let mut entries = BTreeMap::new();
        entries.insert(key.to_owned(), entry.clone());
        ctx.store(&Entries { entries });

        self.entries.insert(key.to_owned(), entry);
    }

    fn flush(&mut self, ctx: &mut Context) {
        self.outbox.flush(ctx, "gossip", |keys| Entries {
            entries: select_entries(&self.entries, keys),
        });
    }
}

impl Node for LwwKv {
    fn recover(&mut self, record: &str) {
        // Records are in update order, so the last one for a key wins.
        if let Ok(record) = serde_json::from_str::<Entries>(record) {
            self.entries.extend(record.entries);
        }
    }

    fn on_start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.entries.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        match &*message.kind {
            "write" => {
                let WriteRequest { key, value } = message.parse_body()?;
                let ts = self.write(ctx, &self.stored_key(key), self.stored_value(value))?;
                ctx.reply(message, "write_ok", json!({ "ts": ts }));
                self.flush(ctx);
            }
            "kv_read" => {
                let ReadRequest { key } = message.parse_body()?;
                let body = self.read(&key)?;
                ctx.reply(message, "kv_read_ok", body);
            }
            "kv_merge" => {
                let received: Entries = message.parse_body()?;
                let offered = received.entries.len();
                let updated = self.merge(ctx, received);
                for key in &updated {
                    self.outbox.push(key);
                }

                let count = if self.bugs.has(Bug::CountsOffered) {
                    offered
                } else {
                    updated.len()
                };
                ctx.reply(message, "kv_merge_ok", json!({ "updated": count }));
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
