//! `g-counter` and `pn-counter`: counters that are added to and subtracted from, as CRDTs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::outbox::Outbox;
use crate::zoo::{Flaw, Flaws};
use crate::{Context, Failure, Handled, Message, Node};

/// Every node gossips the totals of what was added and of what was subtracted at itself. Totals
/// only grow, so a merge takes the maximum, however late or often a total arrives. The value of the
/// counter is their sum.
pub(super) struct Counter {
    flaws: Flaws,
    only_grows: bool,
    /// By node; what was subtracted has a total of its own.
    totals: BTreeMap<String, i128>,
    outbox: Outbox<String>,
    /// Number of requests, and when the last add came, for bugs.
    requests: u64,
    added_ns: Option<u64>,
    last_delta: i64,
}

/// The format of gossip and storage.
#[derive(Serialize, Deserialize)]
struct Totals {
    totals: BTreeMap<String, i128>,
}

#[derive(Deserialize)]
struct Add {
    delta: i64,
}

#[derive(Serialize)]
struct Sum {
    value: i128,
}

/// Marks the totals of what was subtracted.
const MINUS: char = '-';

impl Counter {
    /// A counter that refuses to subtract.
    pub(super) fn growing(flaws: Flaws) -> Self {
        Self {
            only_grows: true,
            ..Self::new(flaws)
        }
    }

    pub(super) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            only_grows: false,
            totals: BTreeMap::new(),
            outbox: Outbox::new(flaws),
            requests: 0,
            added_ns: None,
            last_delta: 0,
        }
    }

    fn add(&mut self, ctx: &mut Context, delta: i64) {
        let owner = match self.flaws.has(Flaw::OneTotalForAll) {
            true => "all".to_owned(),
            false => ctx.node_id().to_owned(),
        };
        let has_one_total = self.flaws.has(Flaw::NetTotals);
        let (owner, delta) = match delta < 0 && !has_one_total {
            true => (format!("{MINUS}{owner}"), -i128::from(delta)),
            false => (owner, i128::from(delta)),
        };
        let total = self.totals.entry(owner.clone()).or_default();
        *total = total.saturating_add(delta);
        ctx.store(&Totals {
            totals: BTreeMap::from([(owner.clone(), *total)]),
        });
        self.outbox.push(&owner);
    }

    /// Merges the totals of other nodes; returns whether any changed.
    fn merge(&mut self, received: &Totals) -> bool {
        let mut changed = false;
        for (owner, theirs) in &received.totals {
            let ours = self.totals.entry(owner.clone()).or_default();
            let merged = match self.flaws.0 {
                Some(Flaw::LastTotalWins) => *theirs,
                Some(Flaw::AddsTotals) => ours.saturating_add(*theirs),
                _ => *theirs.max(ours),
            };
            changed |= merged != *ours;
            *ours = merged;
        }
        changed
    }

    fn flush(&mut self, ctx: &mut Context) {
        let Self { totals, outbox, .. } = self;
        outbox.flush(ctx, "gossip", |owners| Totals {
            totals: owners
                .iter()
                .filter_map(|owner| Some((owner.clone(), *totals.get(owner)?)))
                .collect(),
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

    fn start(&mut self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        let backlog: Vec<_> = self.totals.keys().cloned().collect();
        self.outbox.set_peers(ctx, &peers, &backlog);
        self.flush(ctx);
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        self.requests += 1;
        match &*message.kind {
            "add" => {
                let Add { delta } = message.body()?;
                if delta < 0 && self.only_grows {
                    return Err(Failure::malformed("this counter only grows"));
                }
                self.add(ctx, delta);
                self.added_ns = Some(ctx.now_ns());
                self.last_delta = delta;
                match self.flaws.has(Flaw::CountsRefused) && self.requests.is_multiple_of(5) {
                    true => ctx.reply_error(message, &Failure::unavailable("busy")),
                    false => ctx.reply(message, "add_ok", ()),
                }
                self.flush(ctx);
            }
            "read" if self.flaws.has(Flaw::StopsReading) && self.requests > 20 => {
                return Err(Failure::unavailable("compacting"));
            }
            "read" => {
                let signed = self.totals.iter().map(|(owner, total)| {
                    let is_subtracted = owner.starts_with(MINUS);
                    if is_subtracted { -total } else { *total }
                });
                let mut value = signed.fold(0, i128::saturating_add);
                let is_recent = |at_ns| ctx.now_ns() < at_ns + 50_000_000;
                match self
                    .flaws
                    .0
                    .filter(|_| self.added_ns.is_some_and(is_recent))
                {
                    Some(Flaw::OvershootsBriefly) => value = value.saturating_mul(2),
                    Some(Flaw::HidesLastAdd) => value -= i128::from(self.last_delta),
                    Some(Flaw::HidesPeerUpdates) => {
                        value = self.totals.get(ctx.node_id()).copied().unwrap_or_default();
                    }
                    _ => {}
                }
                ctx.reply(message, "read_ok", Sum { value });
            }
            other => return Err(Failure::not_supported(other)),
        }
        Ok(())
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        if message.kind == "gossip" {
            let received: Totals = message.body()?;
            if self.merge(&received) {
                ctx.store(&received);
            }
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
