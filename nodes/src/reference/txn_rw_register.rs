//! `txn-rw-register`: transactions over registers, totally available and read committed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::runtime::outbox::{Outbox, select_entries};
use crate::state_machine::{MicroOp, parse_command, parse_micro_ops};

/// `Bug::AbortsTooLate` reports an abort if the Lamport time is a multiple of this.
const ABORT_PERIOD: u64 = 8;

/// A node that executes each transaction immediately on its local replica and gossips the last
/// write to each key. All writes of a transaction share one Lamport timestamp, greater than any the
/// node has seen, and the greatest timestamp wins. Dependencies between transactions therefore
/// follow timestamp order and cannot form a cycle (Bailis et al., "Highly Available Transactions",
/// 2013).
pub(super) struct Registers {
    bugs: InjectedBug,
    clock: u64,
    versions: Versions,
    outbox: Outbox<String>,
}

/// The latest version of each register, by the JSON encoding of its key.
type Versions = BTreeMap<String, Version>;

#[derive(Clone, Serialize, Deserialize)]
struct Version {
    /// The Lamport time, and the ID of the node that executed the transaction.
    stamp: (u64, String),
    value: Value,
}

/// The body of a gossip message or storage record.
#[derive(Default, Serialize, Deserialize)]
struct Writes {
    writes: Versions,
}

impl Registers {
    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            clock: 0,
            versions: Versions::new(),
            outbox: Outbox::new(bugs),
        }
    }

    /// Executes `txn` on the local replica without committing it. Fills in the results of its
    /// reads, and returns its writes.
    fn execute(&self, node: &str, txn: &mut [MicroOp<'_>]) -> Writes {
        let mut writes = Versions::new();
        for micro_op in txn {
            let key = micro_op.key();
            if micro_op.is_read() {
                // A transaction sees its own writes.
                let version = writes.get(&key).or_else(|| self.versions.get(&key));
                let value = match version {
                    Some(version) => version.value.clone(),
                    None if self.bugs.has(Bug::MissingIsZero) => json!(0),
                    None => Value::Null,
                };
                micro_op.set_value(value);
            } else {
                if self.bugs.has(Bug::FirstWriteStays) && writes.contains_key(&key) {
                    continue;
                }
                let version = Version {
                    stamp: (self.clock + 1, node.to_owned()),
                    value: micro_op.value().clone(),
                };
                writes.insert(key, version);
            }
        }
        Writes { writes }
    }

    fn merge(&mut self, batch: Writes) {
        for (key, version) in batch.writes {
            let (lamport_time, _) = version.stamp;
            self.clock = self.clock.max(lamport_time);

            let current = self.versions.get(&key);
            let is_newer = current.is_none_or(|current| current.stamp < version.stamp);
            if is_newer || self.bugs.has(Bug::LastArrival) {
                self.versions.insert(key, version);
            }
        }
    }

    fn flush(&mut self, ctx: &mut Context) {
        self.outbox.flush(ctx, "gossip", |keys| Writes {
            writes: select_entries(&self.versions, keys),
        });
    }
}

impl Node for Registers {
    fn recover(&mut self, record: &str) {
        self.merge(serde_json::from_str(record).unwrap_or_default());
    }

    fn on_start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.versions.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        let command = parse_command(message)?;
        let mut txn = parse_micro_ops(&command, "w")?;
        let local = self.execute(ctx.node_id(), &mut txn);

        if !local.writes.is_empty() {
            ctx.store(&local);
            for key in local.writes.keys() {
                self.outbox.push(key);
            }
            self.merge(local);
            self.flush(ctx);
            if self.bugs.has(Bug::AbortsTooLate) && self.clock.is_multiple_of(ABORT_PERIOD) {
                return Err(ErrorReply::abort("the page is full"));
            }
        }

        if self.bugs.has(Bug::AnswersReadsOnly) {
            txn.retain(MicroOp::is_read);
        }
        ctx.reply(message, "txn_ok", json!({ "txn": txn }));
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind == "gossip" {
            let received: Writes = message.parse_body()?;
            ctx.store(&received);
            self.merge(received);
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
