//! `lww-kv`: a key-value store with last-writer-wins registers.

use std::collections::BTreeMap;

use protocol::number;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value, json};

use super::timestamp;
use crate::element::by_text;
use crate::outbox::Outbox;
use crate::zoo::{Flaw, Flaws};
use crate::{Context, Failure, Handled, Message, Node};

/// Nodes gossip the entries that clients write. Of two entries for a key, the one with the greater
/// timestamp wins; ties are broken by the greater text of the value. So all nodes converge to the
/// same entry, whatever the order of delivery.
pub(super) struct LwwKv {
    flaws: Flaws,
    entries: BTreeMap<String, Entry>,
    outbox: Outbox<String>,
}

/// A value and the timestamp of its write, in seconds, verbatim.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Entry {
    value: Value,
    ts: Number,
}

impl Entry {
    fn beats(&self, other: &Self, flaws: Flaws) -> bool {
        let order = number::compare(&self.ts, &other.ts);
        match flaws.0 {
            Some(Flaw::FirstArrivalStays) => false,
            Some(Flaw::LastArrivalWins) => true,
            Some(Flaw::TieKeepsMine) => order.is_gt(),
            _ => order
                .then_with(|| by_text(&self.value, &other.value))
                .is_gt(),
        }
    }
}

/// The format of gossip, `kv_merge` and storage.
#[derive(Serialize, Deserialize)]
struct Entries {
    entries: BTreeMap<String, Entry>,
}

#[derive(Deserialize)]
struct Write {
    key: String,
    value: Value,
}

#[derive(Deserialize)]
struct Read {
    key: String,
}

impl LwwKv {
    pub(super) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            entries: BTreeMap::new(),
            outbox: Outbox::new(flaws),
        }
    }

    /// The name of a key, as it is stored.
    fn name(&self, key: String) -> String {
        match self.flaws.has(Flaw::FoldsCase) {
            true => key.to_lowercase(),
            false => key,
        }
    }

    /// A value, as it is stored.
    fn copy(&self, value: Value) -> Value {
        match (self.flaws.0, value.as_str()) {
            (Some(Flaw::TrimsValues), Some(text)) => text.trim().into(),
            (Some(Flaw::DigitsAreNumbers), Some(text)) => {
                text.parse::<u64>().map_or(value, Value::from)
            }
            _ => value,
        }
    }

    /// Writes a value with a greater timestamp than that of the known entry, even if that is from a
    /// clock that is ahead.
    fn write(&mut self, ctx: &mut Context, key: &str, value: Value) -> Result<Number, Failure> {
        let known = match self.flaws.has(Flaw::TrustsClock) {
            true => None,
            false => self.entries.get(key).map(|entry| &entry.ts),
        };
        let wall_ns = match self.flaws.0 {
            Some(Flaw::FirstWriteWins) if known.is_some() => {
                return Ok(timestamp::at(
                    u64::from(u32::MAX).saturating_sub(ctx.now_ns()),
                ));
            }
            Some(Flaw::CountsWrites) => 0,
            _ => ctx.wall_ns(),
        };
        let ts = timestamp::after(known, wall_ns)
            .ok_or_else(|| Failure::abort("No timestamp is greater than the one of this key"))?;
        let entry = Entry {
            value,
            ts: ts.clone(),
        };
        self.keep(ctx, key, entry);
        self.outbox.push(&key.to_owned());
        Ok(ts)
    }

    /// Merges entries; returns the keys of those that win over the known ones.
    fn merge(&mut self, ctx: &mut Context, received: Entries) -> Vec<String> {
        let mut updated = Vec::new();
        for (key, mut entry) in received.entries {
            if self.flaws.has(Flaw::StampsMerges) {
                entry.ts = timestamp::at(ctx.wall_ns());
            }
            let known = self.entries.get(&key);
            if known.is_none_or(|known| entry.beats(known, self.flaws)) {
                self.keep(ctx, &key, entry);
                updated.push(key);
            }
        }
        updated
    }

    fn keep(&mut self, ctx: &mut Context, key: &str, entry: Entry) {
        let record = Entries {
            entries: BTreeMap::from([(key.to_owned(), entry.clone())]),
        };
        ctx.store(&record);
        self.entries.insert(key.to_owned(), entry);
    }

    fn flush(&mut self, ctx: &mut Context) {
        let Self {
            entries, outbox, ..
        } = self;
        outbox.flush(ctx, "gossip", |keys| Entries {
            entries: keys
                .iter()
                .filter_map(|key| Some((key.clone(), entries.get(key)?.clone())))
                .collect(),
        });
    }
}

impl Node for LwwKv {
    fn recover(&mut self, record: &str) {
        // Records are in the order of updates: the last one is current.
        if let Ok(record) = serde_json::from_str::<Entries>(record) {
            self.entries.extend(record.entries);
        }
    }

    fn start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.entries.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        match &*message.kind {
            "write" => {
                let Write { key, value } = message.body()?;
                let ts = self.write(ctx, &self.name(key), self.copy(value))?;
                ctx.reply(message, "write_ok", json!({ "ts": ts }));
                self.flush(ctx);
            }
            "kv_read" => {
                let Read { key } = message.body()?;
                let is_there =
                    |entry: &&Entry| entry.value != "" || !self.flaws.has(Flaw::EmptyIsMissing);
                let body = match self.entries.get(&self.name(key.clone())).filter(is_there) {
                    Some(Entry { value, ts }) => json!({"key": key, "value": value, "ts": ts}),
                    None if self.flaws.has(Flaw::MissingIsNull) => {
                        json!({"key": key, "value": null, "ts": 0})
                    }
                    None => return Err(Failure::no_such_key()),
                };
                ctx.reply(message, "kv_read_ok", body);
            }
            "kv_merge" => {
                let received: Entries = message.body()?;
                let offered = received.entries.len();
                let updated = self.merge(ctx, received);
                for key in &updated {
                    self.outbox.push(key);
                }
                let count = match self.flaws.has(Flaw::CountsOffered) {
                    true => offered,
                    false => updated.len(),
                };
                ctx.reply(message, "kv_merge_ok", json!({ "updated": count }));
                self.flush(ctx);
            }
            other => return Err(Failure::not_supported(other)),
        }
        Ok(())
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        if message.kind == "gossip" {
            let received: Entries = message.body()?;
            self.merge(ctx, received);
            ctx.reply(message, "gossip_ok", ());
        }
        Ok(())
    }

    fn answered(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
        self.outbox.answered(call);
        self.flush(ctx);
    }

    fn timer(&mut self, ctx: &mut Context, _name: &'static str) {
        self.flush(ctx);
    }
}
