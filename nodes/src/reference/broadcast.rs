//! `broadcast` and `g-set`: every element reaches all nodes, by gossip along the topology.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::json;

use crate::element::Element;
use crate::outbox::Outbox;
use crate::zoo::{Flaw, Flaws};
use crate::{Context, Failure, Handled, Message, Node};

/// Time to wait for a topology before the node chooses its own.
const TOPOLOGY_TIMEOUT_NS: u64 = 1_000_000_000;
const NO_TOPOLOGY: &str = "no-topology";
/// Number of nodes from which a star replaces the topology that is suggested: its paths are too
/// long then, or its links too many.
const STAR_FROM: usize = 20;

/// The neighbours of each node.
type Topology = BTreeMap<String, BTreeSet<String>>;

/// Floods new messages to all neighbours, except the sender and the neighbours that it shares with
/// this node: they get them from the sender, or from where the sender got them. Every message is
/// stored before it is acknowledged, to clients and neighbours alike.
pub(super) struct Broadcast {
    flaws: Flaws,
    is_set: bool,
    topology: Topology,
    seen: BTreeSet<Element>,
    repeated: Vec<Element>,
    /// The last element from a client and its arrival time, for a bug.
    last_add: Option<(Element, u64)>,
    outbox: Outbox<Element>,
}

impl Broadcast {
    /// With the messages of `g-set`, which has no topology.
    pub(super) fn g_set(flaws: Flaws) -> Self {
        Self {
            is_set: true,
            ..Self::new(flaws)
        }
    }

    pub(super) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            is_set: false,
            topology: Topology::new(),
            seen: BTreeSet::new(),
            repeated: Vec::new(),
            last_add: None,
            outbox: Outbox::new(flaws),
        }
    }

    fn accept(&mut self, ctx: &mut Context, element: Element, from: &str) {
        self.outbox.settle(from, &element);
        if self.seen.contains(&element) {
            if self.flaws.has(Flaw::ListNotSet)
                || self.flaws.has(Flaw::AppendsRepeatedAdds) && from.is_empty()
            {
                self.repeated.push(element);
            }
            return;
        }
        ctx.store(&element);
        let served = self.topology.get(from);
        self.outbox.push_if(&element, |peer| {
            peer != from && !served.is_some_and(|served| served.contains(peer))
        });
        self.seen.insert(element);
    }

    /// Sets the topology. If it has changed, all messages are queued for all neighbours.
    fn set_topology(&mut self, ctx: &mut Context, topology: Topology) {
        ctx.cancel_timer(NO_TOPOLOGY);
        if self.topology != topology {
            let mine = topology.get(ctx.node_id()).into_iter().flatten();
            let neighbours: Vec<_> = mine.cloned().collect();
            let backlog: Vec<_> = self.seen.iter().cloned().collect();
            self.outbox.set_peers(ctx, &neighbours, &backlog);
            self.topology = topology;
        }
        self.flush(ctx);
    }

    fn flush(&mut self, ctx: &mut Context) {
        self.outbox
            .flush(ctx, "gossip", |batch| json!({ "messages": batch }));
    }
}

fn is_large(ctx: &Context) -> bool {
    ctx.peers().count() + 1 >= STAR_FROM
}

/// The topology where none is suggested: all nodes are neighbours, unless they are many.
fn own_topology(ctx: &Context) -> Topology {
    if is_large(ctx) {
        return star(ctx);
    }
    let ids = || ctx.peers().chain([ctx.node_id()]);
    let others = |id: &str| {
        ids()
            .filter(|other| *other != id)
            .map(str::to_owned)
            .collect()
    };
    ids().map(|id| (id.to_owned(), others(id))).collect()
}

/// The topology in which the first node is the only neighbour of all others.
fn star(ctx: &Context) -> Topology {
    let hub = ctx.primary().to_owned();
    let all = ctx.peers().chain([ctx.node_id()]).map(str::to_owned);
    match hub == ctx.node_id() {
        true => [(hub.clone(), all.filter(|id| *id != hub).collect())].into(),
        // A leaf needs no other entry than its own.
        false => [(ctx.node_id().to_owned(), [hub].into())].into(),
    }
}

#[derive(Deserialize)]
struct Neighbours {
    topology: Topology,
}

#[derive(Deserialize)]
struct NewMessage {
    #[serde(alias = "element")]
    message: Element,
}

#[derive(Deserialize)]
struct Gossip {
    messages: Vec<Element>,
}

impl Node for Broadcast {
    fn recover(&mut self, record: &str) {
        self.seen.extend(serde_json::from_str::<Element>(record));
    }

    fn start(&mut self, ctx: &mut Context) {
        match self.is_set {
            true => self.set_topology(ctx, own_topology(ctx)),
            false => ctx.set_timer(NO_TOPOLOGY, TOPOLOGY_TIMEOUT_NS),
        }
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        match &*message.kind {
            "topology" => {
                let topology = match is_large(ctx) {
                    true => star(ctx),
                    false => message.body::<Neighbours>()?.topology,
                };
                self.set_topology(ctx, topology);
                ctx.reply(message, "topology_ok", ());
            }
            "broadcast" | "add" => {
                let NewMessage { message: element } = message.body()?;
                let element = match message.msg_id {
                    Some(id) if self.flaws.has(Flaw::KeepsMsgId) => json!(id).into(),
                    _ => element,
                };
                if self.flaws.has(Flaw::ShowsOnlyLastAdd) {
                    self.last_add = Some((element.clone(), ctx.now_ns()));
                }
                self.accept(ctx, element, "");
                ctx.reply(message, &format!("{}_ok", message.kind), ());
                self.flush(ctx);
            }
            "read" => {
                if self.flaws.has(Flaw::InventsElement) {
                    self.seen.insert(json!(-1).into());
                }
                let all: Vec<&Element> = match &self.last_add {
                    Some((last, at_ns)) if ctx.now_ns() < at_ns + 50_000_000 => vec![last],
                    _ => self.seen.iter().chain(&self.repeated).collect(),
                };
                let field = if self.is_set { "value" } else { "messages" };
                ctx.reply(message, "read_ok", BTreeMap::from([(field, all)]));
            }
            other => return Err(Failure::not_supported(other)),
        }
        Ok(())
    }

    fn peer(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        if message.kind == "gossip" {
            let Gossip { messages } = message.body()?;
            let is_deaf = self.flaws.has(Flaw::FirstIsDeaf) && ctx.primary() == ctx.node_id();
            for element in messages.into_iter().filter(|_| !is_deaf) {
                self.accept(ctx, element, &message.src);
            }
            ctx.reply(message, "gossip_ok", ());
            self.flush(ctx);
        }
        Ok(())
    }

    fn answered(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
        self.outbox.answered(call);
        self.flush(ctx);
    }

    fn timer(&mut self, ctx: &mut Context, name: &'static str) {
        if name == NO_TOPOLOGY {
            self.set_topology(ctx, own_topology(ctx));
        }
        self.flush(ctx);
    }
}
