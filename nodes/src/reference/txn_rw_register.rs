//! `txn-rw-register`: transactions over registers, totally available and read committed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::outbox::Outbox;
use crate::state_machine::{MicroOp, command, micro_ops};
use crate::zoo::{Flaw, Flaws};
use crate::{Context, Failure, Handled, Message, Node};

/// A node executes a transaction at once on its own copy, and gossips its last write of each key.
/// All writes of a transaction have one Lamport timestamp, above all that the node has seen, and
/// the greatest timestamp wins. So every dependency between transactions follows their timestamps
/// and none is in a cycle (Bailis and others, "Highly Available Transactions", 2013).
pub(super) struct Registers {
    flaws: Flaws,
    clock: u64,
    versions: Versions,
    outbox: Outbox<String>,
}

/// By key in JSON.
type Versions = BTreeMap<String, Version>;

#[derive(Clone, Serialize, Deserialize)]
struct Version {
    /// The clock, and the node that executed the transaction.
    stamp: (u64, String),
    value: Value,
}

/// The format of gossip and storage.
#[derive(Default, Serialize, Deserialize)]
struct Writes {
    writes: Versions,
}

impl Registers {
    pub(super) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            clock: 0,
            versions: Versions::new(),
            outbox: Outbox::new(flaws),
        }
    }

    /// Fills in the values of reads, and returns the writes.
    fn execute(&self, node: &str, txn: &mut [MicroOp<'_>]) -> Writes {
        let mut writes = Versions::new();
        for micro_op in txn {
            let key = micro_op.key();
            if micro_op.is_read() {
                micro_op.2 = match writes.get(&key).or_else(|| self.versions.get(&key)) {
                    Some(version) => version.value.clone(),
                    None if self.flaws.has(Flaw::MissingIsZero) => json!(0),
                    None => Value::Null,
                };
            } else if !(self.flaws.has(Flaw::FirstWriteStays) && writes.contains_key(&key)) {
                let (stamp, value) = ((self.clock + 1, node.to_owned()), micro_op.2.clone());
                writes.insert(key, Version { stamp, value });
            }
        }
        Writes { writes }
    }

    fn merge(&mut self, Writes { writes }: Writes) {
        for (key, version) in writes {
            self.clock = self.clock.max(version.stamp.0);
            let held = self.versions.get(&key);
            if held.is_none_or(|held| held.stamp < version.stamp) {
                self.versions.insert(key, version);
            }
        }
    }

    fn flush(&mut self, ctx: &mut Context) {
        let version = |key: &String| Some((key.clone(), self.versions.get(key)?.clone()));
        self.outbox.flush(ctx, "gossip", |keys| Writes {
            writes: keys.iter().filter_map(version).collect(),
        });
    }
}

impl Node for Registers {
    fn recover(&mut self, record: &str) {
        self.merge(serde_json::from_str(record).unwrap_or_default());
    }

    fn start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.versions.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        let command = command(message)?;
        let mut txn = micro_ops(&command, "w")?;
        let own = self.execute(ctx.node_id(), &mut txn);
        if !own.writes.is_empty() {
            ctx.store(&own);
            own.writes.keys().for_each(|key| self.outbox.push(key));
            self.merge(own);
            self.flush(ctx);
            if self.flaws.has(Flaw::AbortsTooLate) && self.clock.is_multiple_of(8) {
                return Err(Failure::abort("the page is full"));
            }
        }
        txn.retain(|micro_op| micro_op.is_read() || !self.flaws.has(Flaw::AnswersReadsOnly));
        ctx.reply(message, "txn_ok", json!({ "txn": txn }));
        Ok(())
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        if message.kind == "gossip" {
            let received: Writes = message.body()?;
            ctx.store(&received);
            self.merge(received);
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
