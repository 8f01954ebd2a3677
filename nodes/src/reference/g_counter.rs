//! `g-counter` and `pn-counter`: grow-only and positive-negative counter CRDTs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::runtime::outbox::{Outbox, select_entries};

/// A counter CRDT. Each node gossips the totals of its own increments and decrements. Totals only
/// grow, so merging by maximum tolerates late and duplicate messages. The counter's value is the
/// sum of all increments minus the sum of all decrements.
pub(super) struct Counter {
    bugs: InjectedBug,
    is_grow_only: bool,
    /// The totals of increments and of decrements, by node ID. For decrements, the node ID is
    /// prefixed with `DECREMENT_PREFIX`.
    totals: BTreeMap<String, i128>,
    outbox: Outbox<String>,
    /// The number of client requests. This and the following fields are used only by injected bugs.
    requests: u64,
    last_add_ns: Option<u64>,
    last_delta: i64,
}

/// The body of a gossip message or storage record.
#[derive(Serialize, Deserialize)]
struct Totals {
    totals: BTreeMap<String, i128>,
}

#[derive(Deserialize)]
struct AddRequest {
    delta: i64,
}

#[derive(Serialize)]
struct ReadResponse {
    value: i128,
}

/// The key prefix of decrement totals.
const DECREMENT_PREFIX: char = '-';
/// Time after an add during which some injected bugs distort reads.
const RECENT_ADD_NS: u64 = 50_000_000;
/// `Bug::CountsRefused` refuses an add if the number of requests is a multiple of this.
const REFUSAL_PERIOD: u64 = 5;
/// The number of requests after which `Bug::StopsReading` refuses reads.
const STOP_READING_AFTER: u64 = 20;

impl Counter {
    /// Creates a counter that rejects negative deltas.
    pub(super) fn grow_only(bugs: InjectedBug) -> Self {
        Self {
            is_grow_only: true,
            ..Self::new(bugs)
        }
    }

    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            is_grow_only: false,
            totals: BTreeMap::new(),
            outbox: Outbox::new(bugs),
            requests: 0,
            last_add_ns: None,
            last_delta: 0,
        }
    }

    fn add(&mut self, ctx: &mut Context, delta: i64) {
        // The bug merges the totals of all nodes in a grow-only counter, and a node's increments
        // and decrements otherwise.
        let has_one_total = self.bugs.has(Bug::OneTotal);
        let mut owner = if has_one_total && self.is_grow_only {
            "all".to_owned()
        } else {
            ctx.node_id().to_owned()
        };
        let mut amount = i128::from(delta);
        if delta < 0 && !has_one_total {
            owner = format!("{DECREMENT_PREFIX}{owner}");
            amount = -amount;
        }

        let total = self.totals.entry(owner.clone()).or_default();
        *total = total.saturating_add(amount);

        let mut totals = BTreeMap::new();
        totals.insert(owner.clone(), *total);
        ctx.store(&Totals { totals });
        self.outbox.push(&owner);
    }

    /// Returns the sum of all increments minus the sum of all decrements.
    fn value(&self) -> i128 {
        let mut value: i128 = 0;
        for (owner, &total) in &self.totals {
            let is_decrement = owner.starts_with(DECREMENT_PREFIX);
            let change = if is_decrement { -total } else { total };
            value = value.saturating_add(change);
        }
        value
    }

    /// Returns the result of a read, which differs from the value only with an injected bug.
    fn read(&self, ctx: &Context) -> i128 {
        let value = self.value();
        let has_recent_add = self
            .last_add_ns
            .is_some_and(|add_ns| ctx.now_ns() < add_ns + RECENT_ADD_NS);
        if !has_recent_add {
            return value;
        }

        match self.bugs.0 {
            Some(Bug::OvershootsBriefly) => value.saturating_mul(2),
            Some(Bug::HidesLastAdd) => value - i128::from(self.last_delta),
            Some(Bug::HidesPeers) => self.totals.get(ctx.node_id()).copied().unwrap_or(0),
            _ => value,
        }
    }

    /// Merges the totals from another node. Returns whether any total changed.
    fn merge(&mut self, received: &Totals) -> bool {
        let mut changed = false;
        for (owner, theirs) in &received.totals {
            let ours = self.totals.entry(owner.clone()).or_default();
            let merged = match self.bugs.0 {
                Some(Bug::LastTotalWins) => *theirs,
                Some(Bug::AddsTotals) => ours.saturating_add(*theirs),
                _ => *theirs.max(ours),
            };
            changed |= merged != *ours;
            *ours = merged;
        }
        changed
    }

    fn flush(&mut self, ctx: &mut Context) {
        self.outbox.flush(ctx, "gossip", |owners| Totals {
            totals: select_entries(&self.totals, owners),
        });
    }
}

impl Node for Counter {
    fn recover(&mut self, record: &str) {
        if let Ok(record) = serde_json::from_str::<Totals>(record) {
            for (owner, total) in record.totals {
                let known = self.totals.entry(owner).or_default();
                *known = total.max(*known);
            }
        }
    }

    fn on_start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.totals.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        self.requests += 1;
        match &*message.kind {
            "add" => {
                let AddRequest { delta } = message.parse_body()?;
                if delta < 0 && self.is_grow_only {
                    return Err(ErrorReply::malformed("this counter only grows"));
                }

                self.add(ctx, delta);
                self.last_add_ns = Some(ctx.now_ns());
                self.last_delta = delta;
                if self.bugs.has(Bug::CountsRefused) && self.requests.is_multiple_of(REFUSAL_PERIOD)
                {
                    ctx.reply_error(message, &ErrorReply::unavailable("busy"));
                } else {
                    ctx.reply(message, "add_ok", ());
                }
                self.flush(ctx);
            }
            "read" if self.bugs.has(Bug::StopsReading) && self.requests > STOP_READING_AFTER => {
                return Err(ErrorReply::unavailable("compacting"));
            }
            "read" => {
                let value = self.read(ctx);
                ctx.reply(message, "read_ok", ReadResponse { value });
            }
            other => return Err(ErrorReply::not_supported(other)),
        }
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind == "gossip" {
            let received: Totals = message.parse_body()?;
            if self.merge(&received) {
                ctx.store(&received);
            }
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
