//! `broadcast` and `g-set`: delivers every element to all nodes by gossip along the topology.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::json;

use crate::bugs::{Bug, InjectedBug};
use crate::reference::element::Element;
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::runtime::outbox::Outbox;

/// Time to wait for a topology before the node chooses its own.
const TOPOLOGY_TIMEOUT_NS: u64 = 1_000_000_000;
const TOPOLOGY_TIMER: &str = "no-topology";
/// The cluster size from which a star replaces the suggested topology, which would have too many
/// hops or too many links.
const MIN_STAR_NODES: usize = 20;

/// The neighbours of each node.
type Topology = BTreeMap<String, BTreeSet<String>>;

/// A node that floods each new message to its neighbours. It skips the sender and the sender's
/// neighbours, which receive the message on another path. Every message is persisted before it is
/// acknowledged to a client or a neighbour.
pub(super) struct Broadcast {
    bugs: InjectedBug,
    is_g_set: bool,
    topology: Topology,
    seen: BTreeSet<Element>,
    /// Repeated elements that reads also return. Filled only by injected bugs.
    duplicates: Vec<Element>,
    /// The last element added by a client, with its arrival time in nanoseconds. Used only by
    /// `Bug::ShowsOnlyLast`.
    last_add: Option<(Element, u64)>,
    outbox: Outbox<Element>,
}

impl Broadcast {
    /// Creates a node for the `g-set` workload, which does not send a topology.
    pub(super) fn g_set(bugs: InjectedBug) -> Self {
        Self {
            is_g_set: true,
            ..Self::new(bugs)
        }
    }

    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            is_g_set: false,
            topology: Topology::new(),
            seen: BTreeSet::new(),
            duplicates: Vec::new(),
            last_add: None,
            outbox: Outbox::new(bugs),
        }
    }

    /// Persists a new element and queues it for the neighbours. `from` is the peer that sent it, or
    /// empty if it came from a client.
    fn accept(&mut self, ctx: &mut Context, element: Element, from: &str) {
        self.outbox.mark_delivered(from, &element);
        if self.seen.contains(&element) {
            if self.bugs.has(Bug::ListNotSet)
                || self.bugs.has(Bug::AppendsRepeatedAdds) && from.is_empty()
            {
                self.duplicates.push(element);
            }
            return;
        }
        ctx.store(&element);
        let sender_neighbours = self.topology.get(from);
        self.outbox.push_if(&element, |peer| {
            peer != from && !sender_neighbours.is_some_and(|neighbours| neighbours.contains(peer))
        });
        self.seen.insert(element);
    }

    /// Sets the topology. If it has changed, all messages are queued for all neighbours.
    fn set_topology(&mut self, ctx: &mut Context, topology: Topology) {
        ctx.cancel_timer(TOPOLOGY_TIMER);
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

fn is_large_cluster(ctx: &Context) -> bool {
    ctx.peers().count() + 1 >= MIN_STAR_NODES
}

/// Returns the topology to use if none is suggested: a full mesh, or a star in a large cluster.
fn default_topology(ctx: &Context) -> Topology {
    if is_large_cluster(ctx) {
        return star_topology(ctx);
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

/// Returns this node's entry of a star topology whose hub is the first node.
fn star_topology(ctx: &Context) -> Topology {
    let hub = ctx.primary().to_owned();
    let all = ctx.peers().chain([ctx.node_id()]).map(str::to_owned);
    match hub == ctx.node_id() {
        true => [(hub.clone(), all.filter(|id| *id != hub).collect())].into(),
        // A leaf needs only its own entry.
        false => [(ctx.node_id().to_owned(), [hub].into())].into(),
    }
}

#[derive(Deserialize)]
struct TopologyRequest {
    topology: Topology,
}

#[derive(Deserialize)]
struct BroadcastRequest {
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

    fn on_start(&mut self, ctx: &mut Context) {
        match self.is_g_set {
            true => self.set_topology(ctx, default_topology(ctx)),
            false => ctx.set_timer(TOPOLOGY_TIMER, TOPOLOGY_TIMEOUT_NS),
        }
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        match &*message.kind {
            "topology" => {
                let topology = match is_large_cluster(ctx) {
                    true => star_topology(ctx),
                    false => message.parse_body::<TopologyRequest>()?.topology,
                };
                self.set_topology(ctx, topology);
                ctx.reply(message, "topology_ok", ());
            }
            "broadcast" | "add" => {
                let BroadcastRequest { message: element } = message.parse_body()?;
                let element = match message.msg_id {
                    Some(id) if self.bugs.has(Bug::KeepsMsgId) => json!(id).into(),
                    _ => element,
                };
                if self.bugs.has(Bug::ShowsOnlyLast) {
                    self.last_add = Some((element.clone(), ctx.now_ns()));
                }
                self.accept(ctx, element, "");
                ctx.reply(message, &format!("{}_ok", message.kind), ());
                self.flush(ctx);
            }
            "read" => {
                if self.bugs.has(Bug::InventsElement) {
                    self.seen.insert(json!(-1).into());
                }
                let all: Vec<&Element> = match &self.last_add {
                    Some((last, at_ns)) if ctx.now_ns() < at_ns + 50_000_000 => vec![last],
                    _ => self.seen.iter().chain(&self.duplicates).collect(),
                };
                let field = if self.is_g_set { "value" } else { "messages" };
                ctx.reply(message, "read_ok", BTreeMap::from([(field, all)]));
            }
            other => return Err(ErrorReply::not_supported(other)),
        }
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind == "gossip" {
            let Gossip { messages } = message.parse_body()?;
            let ignores_gossip = self.bugs.has(Bug::FirstIsDeaf) && ctx.primary() == ctx.node_id();
            for element in messages.into_iter().filter(|_| !ignores_gossip) {
                self.accept(ctx, element, &message.src);
            }
            ctx.reply(message, "gossip_ok", ());
            self.flush(ctx);
        }
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
        self.outbox.on_reply(call);
        self.flush(ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context, name: &'static str) {
        if name == TOPOLOGY_TIMER {
            self.set_topology(ctx, default_topology(ctx));
        }
        self.flush(ctx);
    }
}
